/* plan_by_load.c - see plan_by_load.h. */
#include "controller/cli/model/placement/plan_by_load.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/placement/balancer.h"

#include <stdlib.h>

struct ordered_move {
	const Weir__BalancerMove *move;
	size_t position; /* in the plan: a later move of a partition builds on an earlier one */
};

static int compare_partitions(const Weir__BalancerMove *a, const Weir__BalancerMove *b)
{
	int d = strcmp(a->topic, b->topic);

	return d ? d : (a->partition > b->partition) - (a->partition < b->partition);
}

static int compare_moves(const void *a, const void *b)
{
	const struct ordered_move *x = a, *y = b;
	int d = compare_partitions(x->move, y->move);

	return d ? d : (x->position > y->position) - (x->position < y->position);
}

/* The planner counts on the space that earlier moves free, but here all copies run at once. */
static int check_disk(struct cli *cli, const Weir__BalancerPlan *plan,
		      const Weir__BalancedBroker *b, size_t disk)
{
	const Weir__DiskLoad *d = b->disks[disk];
	int64_t incoming = 0;

	for (size_t i = 0; i < plan->n_moves; i++) {
		const Weir__BalancerMove *m = plan->moves[i];

		if (m->to == b->id && (!m->to_disk || strcmp(m->to_disk, d->path) == 0))
			incoming += m->bytes;
	}
	if (incoming == 0 || b->before->disk_bytes[disk] + incoming <= d->capacity_bytes)
		return CLI_OK;
	return cli_fail(cli, CLI_UNSAFE,
			"%s of broker %d has no space for %s of new replicas until others have "
			"left; weir balancer apply moves them in order",
			text_of_user(cli, d->path), b->id, text_of_bytes(cli, incoming));
}

static int check_space(struct cli *cli, const Weir__BalancerPlan *plan)
{
	int code = CLI_OK;

	for (size_t i = 0; !code && i < plan->n_brokers; i++) {
		const Weir__BalancedBroker *b = plan->brokers[i];
		size_t n = b->before ? size_min(b->n_disks, b->before->n_disk_bytes) : 0;

		for (size_t disk = 0; !code && disk < n; disk++)
			code = check_disk(cli, plan, b, disk);
	}
	return code;
}

static int32_t find_replica(const struct image_ids *replicas, int32_t broker)
{
	for (int32_t i = 0; i < replicas->n; i++)
		if (replicas->v[i] == broker)
			return i;
	return -1;
}

/* Returns false if the move does not fit the replicas. */
static bool apply_move(const Weir__BalancerMove *m, struct image_ids *replicas)
{
	int32_t from = find_replica(replicas, m->from), to = find_replica(replicas, m->to);

	if (m->kind == WEIR__BALANCER_MOVE__KIND__REPLICA) {
		if (from < 0 || to >= 0)
			return false;
		replicas->v[from] = m->to;
		return true;
	}
	if (m->kind == WEIR__BALANCER_MOVE__KIND__LEADER && to >= 0) {
		replicas->v[to] = replicas->v[0];
		replicas->v[0] = m->to;
	}
	return to >= 0;
}

/* Names a log directory only where the broker has a choice. */
static void choose_dir(struct cli *cli, const Weir__BalancerPlan *plan, const Weir__BalancerMove *m,
		       struct plan_item *item)
{
	const Weir__BalancedBroker *b = balancer_find_broker(plan, m->to);
	int32_t at = find_replica(&item->replicas, m->to);
	size_t bytes = (size_t)item->replicas.n * sizeof(*item->dirs);

	if (m->kind == WEIR__BALANCER_MOVE__KIND__LEADER || !m->to_disk || !b || b->n_disks < 2 ||
	    at < 0)
		return;
	if (!item->dirs)
		item->dirs = memset(arena_must(&cli->mem, bytes), 0, bytes);
	item->dirs[at] = str_of(m->to_disk);
}

static int add_partition(struct cli *cli, const struct image *im, const Weir__BalancerPlan *moves,
			 const struct ordered_move *v, size_t n, struct plan *plan)
{
	const Weir__BalancerMove *first = v[0].move;
	const struct image_topic *t = image_topic_named(im, str_of(first->topic));
	const struct image_partition *now = t ? image_partition(t, first->partition) : NULL;
	bool is_valid = now && !image_is_moving(now);
	struct image_ids replicas = is_valid ? now->replicas : (struct image_ids){ .n = 0 };

	for (size_t i = 0; is_valid && i < n; i++)
		is_valid = apply_move(v[i].move, &replicas);
	if (!is_valid)
		return cli_fail(cli, CLI_UNSAFE,
				"%s-%d has changed since the plan was made; run the command again",
				first->topic, first->partition);
	plan_add(cli, plan, str_of(first->topic), first->partition, now, &replicas);
	for (size_t i = 0; i < n; i++)
		choose_dir(cli, moves, v[i].move, &plan->v[plan->n - 1]);
	return CLI_OK;
}

int plan_by_load(struct cli *cli, const struct image *im, const Weir__BalancerPlan *moves,
		 struct plan *plan)
{
	size_t n = moves->n_moves;
	struct ordered_move *v = arena_must(&cli->mem, (n + 1) * sizeof(*v));
	int code = check_space(cli, moves);

	for (size_t i = 0; i < n; i++)
		v[i] = (struct ordered_move){ moves->moves[i], i };
	qsort(v, n, sizeof(*v), compare_moves);
	for (size_t begin = 0, end = 0; !code && begin < n; begin = end) {
		while (end < n && compare_partitions(v[begin].move, v[end].move) == 0)
			end++;
		code = add_partition(cli, im, moves, v + begin, end - begin, plan);
	}
	return code;
}
