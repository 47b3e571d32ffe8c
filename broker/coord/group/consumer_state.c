/* consumer_state.c - the records of a group of the new protocol: what a step has changed is written, and read
 * back by the next coordinator.
 *
 * A reply leaves when everything that the group has written is committed, whether this heartbeat
 * changed something or not: it may tell of what another one changed. */
#include "broker/coord/group/consumer_state.h"

#include "broker/coord/group/conf.h"
#include "broker/coord/group/stalled_rebalance.h"
#include "broker/core/group/consumer_classic.h"
#include "broker/core/group/consumer_record.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "kafka/group_record.h"

#define RECORD_BYTES_MAX ((size_t)256 << 20) /* a classic group's record */

struct saving {
	struct coord_write write;
	struct coord_group *group;
	struct coord_request *ask;
	coord_next_answer *answer;
	bool is_news;       /* it has records of the group */
	bool has_tombstone; /* and one for the classic group that it was */
};
struct out {
	struct coord_group *group;
	bool has_tombstone;
};

static void saved(struct coord_write *, enum kerr);
static void late(struct coord_write *);
static void log_news(struct coord_group *);
static void count(struct coord_group *);
static void hand_back(struct coord_group *, struct saving *);
static struct saving *saving_new(struct coord_group *, struct coord_request *, coord_next_answer *,
				 bool is_news);
static void put(void *arg, int16_t type, const struct schema *key_schema, const void *key,
		const struct schema *value_schema, const void *value);

void coord_next_save(struct coord_group *g, struct coord_request *ask, coord_next_answer *fn)
{
	struct out out = { .group = g };
	const struct consumer_writer to = { put, &out };
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);
	struct saving *s;
	bool is_news;

	if (consumer_is_outdated(g->next, &conf, g->at->home->rules.size_max)) {
		hand_back(g, saving_new(g, ask, fn, true));
		return;
	}
	consumer_refresh(g->next, &now);
	is_news = consumer_save(g->next, &to);
	count(g);
	log_news(g);
	coord_group_set_clock(g);
	if (is_news || (ask && g->n_writes > 0 && coord_is_behind(g->at))) {
		s = saving_new(g, ask, fn, is_news);
		s->has_tombstone = out.has_tombstone;
		if (is_news)
			coord_write(g->at, &s->write);
		else
			coord_write_behind(g->at, &s->write);
		coord_next_wake(g);
		return;
	}
	coord_next_wake(g);
	if (ask)
		fn(ask, KERR_NONE);
}

static struct saving *saving_new(struct coord_group *g, struct coord_request *ask,
				 coord_next_answer *fn, bool is_news)
{
	struct saving *s = mem_alloc(sizeof(*s));

	*s = (struct saving){ .write = { .done = saved, .late = late },
			      .group = g,
			      .ask = ask,
			      .answer = fn,
			      .is_news = is_news };
	g->n_writes++;
	g->n_saves += is_news;
	return s;
}

/* Its members share the shard's time. */
static void count(struct coord_group *g)
{
	int32_t n = g->next ? (int32_t)g->next->by_id.n : 0;

	g->at->home->n_beating += n - g->n_beating;
	g->n_beating = n;
}

/* The last member of the new protocol is gone: the others have a group of their own kind again. */
static void hand_back(struct coord_group *g, struct saving *s)
{
	struct group_record_value v;
	struct arena a;
	struct list asks;

	list_init(&asks);
	coord_next_dismiss(g, KERR_UNKNOWN_MEMBER_ID, &asks);
	arena_init(&a, RECORD_BYTES_MAX);
	consumer_hand_back(g->next, &a, &v);
	classic_load(&g->core, &v, env_mono_ms(g->at->env));
	arena_fini(&a);
	coord_next_bury(g);
	coord_next_forget(g);
	coord_group_record(g);
	g->is_stored = true;
	coord_write(g->at, &s->write);
	(void)coord_group_step(g, &(struct classic_event){ .kind = CLASSIC_EV_REBALANCE });
	coord_answer_all(&asks);
}

/* Before the first record comes the tombstone of the classic group that it was. */
static void put(void *arg, int16_t type, const struct schema *key_schema, const void *key,
		const struct schema *value_schema, const void *value)
{
	struct out *out = arg;
	struct coord_group *g = out->group;

	if (g->is_stored) {
		out->has_tombstone = true;
		g->is_stored = false;
		coord_add(g->at, RECORD_GROUP, &group_record_key_schema,
			  &(struct group_record_key){ g->id }, 0, NULL, NULL);
	}
	coord_add(g->at, type, key_schema, key, 0, value_schema, value);
}

/* What could not be written is written with the next change: members are where they are. */
static void saved(struct coord_write *w, enum kerr e)
{
	struct saving *s = CONTAINER_OF(w, struct saving, write);
	struct coord_group *g = s->group;
	struct coord_request *ask = s->ask;
	coord_next_answer *fn = s->answer;

	g->n_saves -= s->is_news;
	if (e != KERR_NONE && g->next) {
		g->is_stored |= s->has_tombstone;
		if (s->is_news)
			consumer_not_saved(g->next);
	} else if (g->next && g->n_saves == 0) {
		consumer_saved(g->next);
	}
	mem_free(s);
	coord_group_unpin(g);
	if (ask)
		fn(ask, e);
}

static void late(struct coord_write *w)
{
	struct saving *s = CONTAINER_OF(w, struct saving, write);
	struct coord_request *ask = s->ask;

	s->ask = NULL;
	if (ask)
		s->answer(ask, KERR_COORDINATOR_NOT_AVAILABLE);
}

static void log_news(struct coord_group *g)
{
	struct consumer_group *next = g->next;
	int64_t now = env_mono_ms(g->at->env);

	if (next->news.cause) {
		log_info("group", "rebalance", F_STR("group", g->id),
			 F_Z("cause", next->news.cause), F_Z("member", next->news.who),
			 F_I64("epoch", next->epoch));
		if (g->rebalance_ms == 0) {
			g->rebalance_ms = now;
			coord_held_watch(g);
		}
		next->news.cause = NULL;
	}
	if (g->rebalance_ms == 0 || !consumer_is_settled(next))
		return;
	log_info("group", next->by_id.n > 0 ? "stable" : "empty", F_STR("group", g->id),
		 F_I64("epoch", next->epoch), F_I64("members", next->by_id.n),
		 F_I64("took_ms", now - g->rebalance_ms));
	g->rebalance_ms = 0;
}

void coord_next_tick(struct coord_group *g)
{
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);

	consumer_tick(g->next, &now);
	coord_next_save(g, NULL, NULL);
}

/* Of a group that changed its protocol the later records hold. */
void coord_next_load(struct coord_group *g, int16_t type, struct str second, struct str value,
		     int64_t offset)
{
	if (!g->next && str_null(value))
		return;
	if (!g->next)
		g->next = consumer_group_new(g->id, g->at->groups.seed);
	if (consumer_load(g->next, type, second, value))
		log_warn("group", "a record cannot be read and is left out", F_STR("group", g->id),
			 F_I64("offset", offset), F_I64("type", type));
}

void coord_next_restore(struct coord_group *g)
{
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);

	if (g->next->epoch == 0 || !str_null(g->loaded)) {
		consumer_group_free(g->next);
		g->next = NULL;
		return;
	}
	consumer_loaded(g->next, &now);
	count(g);
}

void coord_next_record(struct coord_group *g)
{
	struct out out = { .group = g };
	const struct consumer_writer to = { put, &out };

	consumer_change_all(g->next);
	(void)consumer_save(g->next, &to);
}

void coord_next_not_recorded(struct coord_group *g)
{
	if (g->next)
		consumer_not_saved(g->next);
}

void coord_next_bury(struct coord_group *g)
{
	struct out out = { .group = g };
	const struct consumer_writer to = { put, &out };

	consumer_bury(g->next, &to);
}

void coord_next_end(struct coord_group *g)
{
	struct saving *s = mem_alloc(sizeof(*s));

	g->core.since_ms = g->next->target_wall_ms; /* it has been empty since then */
	coord_next_bury(g);
	coord_next_forget(g);
	*s = (struct saving){ .write = { .done = saved }, .group = g };
	g->n_writes++;
	coord_write(g->at, &s->write);
}

void coord_next_forget(struct coord_group *g)
{
	if (g->next)
		consumer_group_free(g->next);
	g->next = NULL;
	count(g);
}
