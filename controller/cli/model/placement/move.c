/* move.c - ReassignPartitions, and the configs that throttle replication. */
#include "controller/cli/model/placement/move.h"
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/link.h"

#include <inttypes.h>

#define LEADER_RATE "leader.replication.throttled.rate"
#define FOLLOWER_RATE "follower.replication.throttled.rate"
#define LEADER_REPLICAS "leader.replication.throttled.replicas"
#define FOLLOWER_REPLICAS "follower.replication.throttled.replicas"

static int throttle_by_configs(struct cli *, const struct plan *);

static char *text(struct cli *cli, struct str s)
{
	return (char *)(uintptr_t)cli_z(cli, s);
}

static void fill(struct cli *cli, const struct plan *plan, bool cancel,
		 Weir__ReassignPartitions *reassign)
{
	weir__reassign_partitions__init(reassign);
	reassign->partitions =
		arena_must(&cli->mem, (size_t)(plan->n + 1) * sizeof(*reassign->partitions));
	for (int i = 0; i < plan->n; i++) {
		Weir__ReassignPartition *p = reassign->partitions[reassign->n_partitions++] =
			arena_must(&cli->mem, sizeof(*p));

		weir__reassign_partition__init(p);
		p->topic = text(cli, plan->v[i].topic);
		p->partition = plan->v[i].partition;
		p->replicas =
			cancel ? NULL : image_ids_make_message(&cli->mem, &plan->v[i].replicas);
		if (plan->v[i].planned_from.n > 0)
			p->planned_from =
				image_ids_make_message(&cli->mem, &plan->v[i].planned_from);
	}
	reassign->has_avoids_drained = true;
	/* The dry run of an undrain leaves its broker drained. */
	reassign->avoids_drained = plan->kind != PLAN_LISTED &&
				   !(plan->kind == PLAN_UNDRAIN && cli_switch(cli, "dry-run"));
	reassign->has_timeout_ms = true;
	reassign->timeout_ms = (int32_t)cli->timeout_ms;
}

static int take_results(struct cli *cli, const struct plan *plan, const Weir__Response *response,
			const Weir__ReassignResults **out)
{
	if (response->body_case != WEIR__RESPONSE__BODY_REASSIGNMENTS ||
	    response->reassignments->n_partitions != (size_t)plan->n)
		return link_fail_unexpected(cli, "reassign partitions");
	*out = response->reassignments;
	return CLI_OK;
}

int move_check(struct cli *cli, const struct plan *plan, bool cancel,
	       const Weir__ReassignResults **out)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__ReassignPartitions reassign;
	Weir__Response *response;
	bool is_known;
	int code;

	*out = NULL;
	if (cli_flag(cli, "saved"))
		return CLI_OK;
	fill(cli, plan, cancel, &reassign);
	request.body_case = WEIR__REQUEST__BODY_CHECK_REASSIGNMENT;
	request.check_reassignment = &reassign;
	code = link_try(cli, &request, "check the plan", &is_known, &response);
	return code || !is_known ? code : take_results(cli, plan, response, out);
}

/* A controller that cannot check a plan knows no throttle of a move either: it gets the configs
 * that make one, before the move, and they stay until somebody takes them back. */
static int throttle(struct cli *cli, struct plan *plan, Weir__ReassignPartitions *reassign)
{
	const Weir__ReassignResults *known;
	int code = move_check(cli, plan, false, &known);

	plan->is_throttle_left = !code && !known;
	if (code || !known)
		return code ? code : throttle_by_configs(cli, plan);
	reassign->has_throttle = true;
	reassign->throttle = plan->rate;
	return CLI_OK;
}

int move_submit(struct cli *cli, struct plan *plan, bool cancel, const Weir__ReassignResults **out)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__ReassignPartitions reassign;
	Weir__Response *response;
	int code;

	fill(cli, plan, cancel, &reassign);
	if (plan->rate > 0 && !cancel && (code = throttle(cli, plan, &reassign)))
		return code;
	request.body_case = WEIR__REQUEST__BODY_REASSIGN_PARTITIONS;
	request.reassign_partitions = &reassign;
	if ((code = link_call(cli, &request, "reassign partitions", &response)))
		return code;
	return take_results(cli, plan, response, out);
}

static const struct image_partition *find_partition(const struct image *im,
						    const struct plan_item *item)
{
	const struct image_topic *t = image_topic_named(im, item->topic);

	return t ? image_partition(t, item->partition) : NULL;
}

int move_count(const struct image *im, const struct plan *plan)
{
	int n = 0;

	for (int i = 0; i < plan->n; i++) {
		const struct image_partition *p = find_partition(im, &plan->v[i]);

		n += p && image_is_moving(p);
	}
	return n;
}

void move_progress_init(struct move_progress *progress, struct arena *mem, const struct plan *plan)
{
	*progress = (struct move_progress){
		.plan = plan,
		.has_arrived = arena_must(mem, (size_t)plan->n * sizeof(bool) + 1),
		.n_moving = plan->n,
	};
}

/* The order is ignored: moving a leader changes it. */
static bool has_same_brokers(const struct image_ids *a, const struct image_ids *b)
{
	return a->n == b->n && image_ids_without(a, b).n == 0;
}

void move_progress_update(struct move_progress *progress, const struct image *im)
{
	progress->n_moving = progress->n_deleted = progress->n_diverted = 0;
	for (int i = 0; i < progress->plan->n; i++) {
		const struct plan_item *item = &progress->plan->v[i];
		const struct image_partition *p = find_partition(im, item);

		if (progress->has_arrived[i])
			continue;
		if (!p) {
			progress->n_deleted++;
		} else if (image_is_moving(p)) {
			progress->n_moving++;
		} else if (has_same_brokers(&p->replicas, &item->replicas)) {
			progress->has_arrived[i] = true;
		} else {
			progress->n_diverted++;
			progress->diverted = item;
		}
	}
}

/* ---- throttle ------------------------------------------------------------------------------ */

struct changes {
	struct cli *cli;
	Weir__AlterConfigsResource **v;
	size_t n, cap;
};

static void change(struct changes *c, int32_t type, const char *name, const char *const *keys,
		   const char *const *values)
{
	Weir__AlterConfigsResource *r = arena_must(&c->cli->mem, sizeof(*r));

	ASSERT(c->n < c->cap);
	weir__alter_configs_resource__init(r);
	r->type = type;
	r->name = (char *)(uintptr_t)name;
	r->configs = arena_must(&c->cli->mem, 2 * sizeof(*r->configs));
	for (int i = 0; i < 2; i++) {
		Weir__AlterConfig *one = r->configs[r->n_configs++] =
			arena_must(&c->cli->mem, sizeof(*one));

		weir__alter_config__init(one);
		one->name = (char *)(uintptr_t)keys[i];
		one->op = values ? WEIR__CONFIG_OP__CONFIG_SET : WEIR__CONFIG_OP__CONFIG_DELETE;
		one->value = values ? (char *)(uintptr_t)values[i] : NULL;
	}
	c->v[c->n++] = r;
}

/* "0:1,0:2": whom the partitions of one topic are read from, and who reads. */
static void list_throttled(const struct plan *plan, int from, int to, struct text *leaders,
			   struct text *followers)
{
	for (int i = from; i < to; i++) {
		const struct plan_item *p = &plan->v[i];

		/* Any of the old ones may come to lead while it lasts; Kafka's tool lists the same
		 * (KIP-73). */
		for (int32_t k = 0; k < p->old.n; k++)
			text_printf(leaders, "%s%d:%d", leaders->n ? "," : "", p->partition,
				    p->old.v[k]);
		for (int32_t k = 0; k < p->replicas.n; k++)
			if (!image_ids_has(&p->old, p->replicas.v[k]))
				text_printf(followers, "%s%d:%d", followers->n ? "," : "",
					    p->partition, p->replicas.v[k]);
	}
}

static void change_topics(struct changes *c, const struct plan *plan, bool set)
{
	static const char *const keys[] = { LEADER_REPLICAS, FOLLOWER_REPLICAS };

	for (int from = 0, to; from < plan->n; from = to) {
		size_t cap = 64;
		struct text leaders, followers;
		const char *values[2];

		/* The config is the topic's: all its partitions go into one value, which the plan's
		 * order keeps together. */
		for (to = from; to < plan->n && str_eq(plan->v[to].topic, plan->v[from].topic);
		     to++)
			cap += 24 * IMAGE_REPLICAS_MAX;
		text_init(&leaders, arena_must(&c->cli->mem, cap), cap);
		text_init(&followers, arena_must(&c->cli->mem, cap), cap);
		list_throttled(plan, from, to, &leaders, &followers);
		values[0] = leaders.at;
		values[1] = followers.at;
		change(c, IMAGE_TOPIC, cli_z(c->cli, plan->v[from].topic), keys,
		       set ? values : NULL);
	}
}

/* A topic or broker that is gone meanwhile has no throttle any more. */
static int check(struct cli *cli, const Weir__Response *response, bool set)
{
	if (response->body_case != WEIR__RESPONSE__BODY_CONFIGS)
		return link_fail_unexpected(cli, "throttle");
	for (size_t i = 0; set && i < response->configs->n_resources; i++) {
		const Weir__ConfigResult *r = response->configs->resources[i];

		if (r->code)
			return cli_fail_code(cli, r->code,
					     str_of(r->message ? r->message : kerr_text(r->code)),
					     "throttle %s", r->name);
	}
	return CLI_OK;
}

/* rate 0: takes them away. */
static int alter(struct cli *cli, const struct image *im, const struct plan *plan, int64_t rate)
{
	static const char *const keys[] = { LEADER_RATE, FOLLOWER_RATE };
	const char *text = arena_printf(&cli->mem, "%" PRId64, rate).at;
	const char *values[] = { text, text };
	struct changes c = { .cli = cli, .cap = (size_t)(plan->n + im->n_brokers + 1) };
	Weir__AlterConfigs alter = WEIR__ALTER_CONFIGS__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	int code;

	c.v = arena_must(&cli->mem, c.cap * sizeof(*c.v));
	for (int32_t i = 0; i < im->n_brokers; i++)
		change(&c, IMAGE_BROKER, arena_printf(&cli->mem, "%d", im->brokers[i]->id).at, keys,
		       rate > 0 ? values : NULL);
	change_topics(&c, plan, rate > 0);
	alter.resources = c.v;
	alter.n_resources = c.n;
	request.body_case = WEIR__REQUEST__BODY_ALTER_CONFIGS;
	request.alter_configs = &alter;
	if ((code = link_call(cli, &request, "throttle replication", &response)))
		return code;
	return check(cli, response, rate > 0);
}

int move_unthrottle(struct cli *cli, const struct image *im, const struct plan *plan)
{
	return alter(cli, im, plan, 0);
}

static int throttle_by_configs(struct cli *cli, const struct plan *plan)
{
	struct view v;
	int code = view_load_for_change(cli, &v);

	if (!code)
		code = alter(cli, v.image, plan, plan->rate);
	view_fini(&v);
	return code;
}
