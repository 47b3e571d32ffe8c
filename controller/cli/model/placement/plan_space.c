/* plan_space.c - see plan_space.h. */
#include "controller/cli/model/placement/plan_space.h"

#include <stdio.h>

#include "common/meta/health/evidence.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/broker_dirs.h"
#include "controller/cli/model/placement/replica_places.h"

/* -1: the item copies nothing, or the partition has no leader. */
static int32_t find_source(const struct image *im, const struct plan_item *item)
{
	const struct image_topic *t = image_topic_named(im, item->topic);
	const struct image_partition *p = t ? image_partition(t, item->partition) : NULL;

	return p && (item->dirs || plan_adds_replica(item)) ? p->leader : -1;
}

static void read_sizes(struct cli *cli, const struct image *im, const struct image_broker *source,
		       const struct plan *plan, int64_t *sizes)
{
	struct describe_log_dirs_response dirs;

	if (broker_dirs_ask(cli, source, &dirs))
		return;
	for (int32_t d = 0; d < dirs.n_results; d++)
		for (int32_t i = 0; i < dirs.results[d].n_topics; i++) {
			const struct describe_log_dirs_response_topic *t =
				&dirs.results[d].topics[i];

			for (int32_t k = 0; k < t->n_partitions; k++) {
				const struct plan_item *item = plan_find_sorted(
					plan, t->name, t->partitions[k].partition_index);

				if (item && !t->partitions[k].is_future_key &&
				    find_source(im, item) == source->id)
					sizes[item - plan->v] = t->partitions[k].partition_size;
			}
		}
}

/* Above the reserve; -1: unknown. */
static int64_t get_free_bytes(const Weir__LogDirCondition *d)
{
	return d->has_free_bytes ? i64_max(d->free_bytes - d->free_bytes_min, 0) : -1;
}

/* -1: unknown. */
static int64_t sum_free_bytes(const struct view *v, int32_t broker)
{
	const Weir__BrokerState *s = evidence_find_report(v->controller, broker);
	int64_t sum = 0;

	if (!s || !s->condition)
		return -1;
	for (size_t i = 0; i < s->condition->n_dirs; i++) {
		const Weir__LogDirCondition *d = s->condition->dirs[i];

		if (d->is_offline)
			continue;
		if (!d->has_free_bytes)
			return -1;
		sum += i64_min(get_free_bytes(d), INT64_MAX - sum);
	}
	return sum;
}

static void check_target(struct cli *cli, const struct view *v, int32_t broker,
			 const struct plan *plan, const int64_t *sizes)
{
	int64_t free_bytes = sum_free_bytes(v, broker), bytes = 0;

	for (int i = 0; i < plan->n; i++)
		if (plan_adds_replica(&plan->v[i]) && image_ids_has(&plan->v[i].replicas, broker) &&
		    !image_ids_has(&plan->v[i].old, broker))
			bytes += sizes[i];
	if (free_bytes >= 0 && bytes > free_bytes)
		fprintf(stderr,
			"warning: broker %d is to receive %s, but has space for %s. A full disk "
			"also "
			"stops the writes to its other partitions; to undo a move: weir replicas "
			"cancel\n",
			broker, text_of_bytes(cli, bytes), text_of_bytes(cli, free_bytes));
}

/* A replica that is already there, or on its way, has taken its space or a part of it. */
static int64_t sum_planned_bytes(const struct plan *plan, const int64_t *sizes,
				 const struct replica_places *places, int32_t broker,
				 struct str dir)
{
	int64_t bytes = 0;

	for (int i = 0; i < places->n; i++) {
		const struct replica_place *p = &places->v[i];

		if (p->broker == broker && str_eq(p->planned, dir) && !str_eq(p->dir, dir) &&
		    !replica_place_is_moving_as_planned(p))
			bytes += sizes[plan_find_sorted(plan, p->topic, p->partition) - plan->v];
	}
	return bytes;
}

static void check_dirs(struct cli *cli, const struct view *v, int32_t broker,
		       const struct plan *plan, const int64_t *sizes,
		       const struct replica_places *places)
{
	const Weir__BrokerState *s = evidence_find_report(v->controller, broker);

	for (size_t i = 0; s && s->condition && i < s->condition->n_dirs; i++) {
		struct str dir = str_of(s->condition->dirs[i]->path);
		int64_t free_bytes = get_free_bytes(s->condition->dirs[i]);
		int64_t bytes = sum_planned_bytes(plan, sizes, places, broker, dir);

		if (free_bytes >= 0 && bytes > free_bytes)
			fprintf(stderr,
				"warning: log directory %s of broker %d is to receive %s, but has "
				"space for %s. The broker gives up the moves that do not fit\n",
				text_of_user_str(cli, dir), broker, text_of_bytes(cli, bytes),
				text_of_bytes(cli, free_bytes));
	}
}

void plan_warn_of_space(struct cli *cli, const struct view *v, const struct plan *plan)
{
	const struct image *im = v->image;
	int64_t *sizes = mem_alloc((size_t)(plan->n + 1) * sizeof(*sizes));
	struct replica_places places = replica_places_find_planned(cli, im, plan);

	for (int32_t b = 0; b < im->n_brokers; b++)
		for (int i = 0; i < plan->n; i++)
			if (find_source(im, &plan->v[i]) == im->brokers[b]->id) {
				read_sizes(cli, im, im->brokers[b], plan, sizes);
				break;
			}
	for (int32_t b = 0; b < im->n_brokers; b++) {
		check_target(cli, v, im->brokers[b]->id, plan, sizes);
		check_dirs(cli, v, im->brokers[b]->id, plan, sizes, &places);
	}
	mem_free(sizes);
}
