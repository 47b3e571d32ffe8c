/* replication_factor.c - raises the replication factor of a coordinator's topic as brokers join.
 *
 * The first request creates the topic, perhaps while only one broker is up.  The coordinator of
 * partition 0 checks periodically and asks the controller for the missing replicas. */
#include "broker/coord/coord_priv.h"

#include "broker/shard/base/ctl.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/meta/placement/placer.h"

#define LOOK_MS 5000
#define ASK_MS 30000
#define SEED 1 /* any; equal images make equal plans */

struct asked {
	struct ctl_call call;
	struct arena arena;
};

static void ask(struct coord *, const struct image_topic *, int32_t factor);

static int32_t factor_wanted(const struct coord *c)
{
	const struct image *im = c->p->shard->image;
	int32_t n = 0;

	for (int32_t i = 0; i < im->n_brokers; i++)
		n += !im->brokers[i]->is_fenced;
	return i32_min(n, c->kind->replicas(c->p->shard->broker->conf));
}

/* A move that is under way, whoever asked for it, is waited for. */
static void on_timer(void *arg)
{
	struct coord *c = arg;
	const struct image_topic *t = image_topic_by_id(c->p->shard->image, c->p->topic_id);
	int32_t factor = factor_wanted(c);
	bool is_short = false, is_moving = false;

	for (int32_t i = 0; t && i < t->n_partitions; i++) {
		is_short |= image_partition(t, i)->replicas.n < factor;
		is_moving |= image_is_moving(image_partition(t, i));
	}
	if (is_short && !is_moving)
		ask(c, t, factor);
	timer_after_ms(c->env, &c->replication, LOOK_MS);
}

void coord_watch_replication(struct coord *c)
{
	timer_init(&c->replication, on_timer, c);
	if (c->p->number == 0)
		timer_after_ms(c->env, &c->replication, LOOK_MS);
}

/* NULL: there are not enough brokers that take part. */
static struct placer_row *plan(struct arena *a, const struct image *im, const struct image_topic *t,
			       int32_t factor)
{
	struct placer_row *rows = arena_must(a, sizeof(*rows) * (size_t)t->n_partitions);

	for (int32_t i = 0; i < t->n_partitions; i++) {
		rows[i].replicas = image_partition(t, i)->replicas;
		while (rows[i].replicas.n < factor)
			rows[i].replicas.v[rows[i].replicas.n++] = PLACER_OPEN;
	}
	return placer_place(placer_new(a, im, SEED), rows, t->n_partitions, PLACER_FILL) ? rows
											 : NULL;
}

/* What was refused is asked for again with the next look. */
static void answered(struct ctl_call *call)
{
	struct asked *x = CONTAINER_OF(call, struct asked, call);

	if (call->code != KERR_NONE)
		log_warn_if(call->code != KERR_NOT_CONTROLLER, "group",
			    "the replication factor of an internal topic could not be raised; the "
			    "broker retries",
			    F_Z("error", kerr_name(call->code)), F_STR("message", call->message));
	arena_fini(&x->arena);
	mem_free(x);
}

static void ask(struct coord *c, const struct image_topic *t, int32_t factor)
{
	struct asked *x = mem_alloc(sizeof(*x));
	Weir__ReassignPartitions *m;
	struct placer_row *rows;

	arena_init(&x->arena, (size_t)64 << 20);
	if (!(rows = plan(&x->arena, c->p->shard->image, t, factor))) {
		arena_fini(&x->arena);
		mem_free(x);
		return;
	}
	m = arena_must(&x->arena, sizeof(*m));
	weir__reassign_partitions__init(m);
	m->partitions = arena_must(&x->arena, sizeof(void *) * (size_t)t->n_partitions);
	for (int32_t i = 0; i < t->n_partitions; i++) {
		Weir__ReassignPartition *p = arena_must(&x->arena, sizeof(*p));
		if (image_partition(t, i)->replicas.n >= factor)
			continue;
		weir__reassign_partition__init(p);
		p->topic = (char *)(uintptr_t)arena_str(&x->arena, t->name).at;
		p->partition = i;
		p->replicas = image_ids_make_message(&x->arena, &rows[i].replicas);
		p->planned_from =
			image_ids_make_message(&x->arena, &image_partition(t, i)->replicas);
		m->partitions[m->n_partitions++] = p;
	}
	x->call = (struct ctl_call){ .request = arena_must(&x->arena, sizeof(Weir__Request)),
				     .timeout_ms = ASK_MS,
				     .arena = &x->arena,
				     .done = answered };
	weir__request__init(x->call.request);
	x->call.request->body_case = WEIR__REQUEST__BODY_REASSIGN_PARTITIONS;
	x->call.request->reassign_partitions = m;
	log_info("group",
		 "raising the replication factor of an internal topic, because more brokers are "
		 "available",
		 F_STR("topic", t->name), F_I64("replicas", factor),
		 F_I64("partitions", m->n_partitions));
	ctl_ask(c->p->shard, &x->call);
}
