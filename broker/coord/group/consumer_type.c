/* consumer_type.c - the operations of a consumer group (consumer_group.h), and its records.
 *
 * A response is sent when everything that the group has written is committed, whether or not this
 * heartbeat changed something: it may reveal what another one changed. */
#include "broker/coord/group/consumer_type.h"

#include "broker/coord/group/conf.h"
#include "broker/coord/group/downgrade.h"
#include "broker/coord/group/heartbeat_pace.h"
#include "broker/coord/group/stalled_rebalance.h"
#include "broker/core/group/consumer_classic.h"
#include "broker/core/group/consumer_record.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "kafka/consumer_epoch_record.h"
#include "kafka/consumer_member_record.h"
#include "kafka/group_record.h"

struct saving {
	struct coord_write write;
	struct coord_group *group;
	struct coord_request *ask;
	coord_consumer_answer *answer;
	bool is_news;       /* it has records of the group */
	bool has_tombstone; /* and one for the classic group that it was */
};
struct out {
	struct coord_group *group;
	bool has_tombstone;
};

static struct saving *saving_new(struct coord_group *, struct coord_request *,
				 coord_consumer_answer *, bool is_news);

static struct consumer_group *state_of(const struct coord_group *g)
{
	return g->state;
}

static void count(struct coord_group *g)
{
	coord_pace_count_members(g, consumer_of(g) ? (int32_t)state_of(g)->by_id.n : 0);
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
		classic_group_type.write_tombstones(g);
	}
	coord_add(g->at, type, key_schema, key, 0, value_schema, value);
}

/* Returns the state of the consumer group, which is the caller's. */
static struct consumer_group *become_classic(struct coord_group *g)
{
	struct consumer_group *state = g->state;

	g->state = NULL;
	g->type = &classic_group_type;
	count(g);
	return state;
}

static void log_news(struct coord_group *g)
{
	struct consumer_group *group = g->state;
	int64_t now = env_mono_ms(g->at->env);

	if (group->news.cause) {
		log_info("group", "rebalance", F_STR("group", g->id),
			 F_Z("cause", group->news.cause), F_Z("member", group->news.who),
			 F_I64("epoch", group->epoch));
		if (g->rebalance_ms == 0) {
			g->rebalance_ms = now;
			coord_stall_watch(g);
		}
		group->news.cause = NULL;
	}
	if (g->rebalance_ms == 0 || !consumer_is_settled(group))
		return;
	log_info("group", group->by_id.n > 0 ? "stable" : "empty", F_STR("group", g->id),
		 F_I64("epoch", group->epoch), F_I64("members", group->by_id.n),
		 F_I64("took_ms", now - g->rebalance_ms));
	g->rebalance_ms = 0;
}

/* Only members of the classic protocol are left, so the group becomes a classic group again. */
static void hand_back(struct coord_group *g, struct saving *s)
{
	struct group_record_value v;
	struct arena a;
	struct list asks;

	list_init(&asks);
	coord_consumer_dismiss(g, KERR_UNKNOWN_MEMBER_ID, &asks);
	arena_init(&a, CLASSIC_RECORD_BYTES_MAX);
	consumer_hand_back(g->state, &a, &v);
	classic_load(&g->classic, &v, env_mono_ms(g->at->env));
	arena_fini(&a);
	coord_downgrade_write(g, become_classic(g));
	classic_group_type.write_records(g);
	g->is_stored = true;
	coord_write(g->at, &s->write);
	(void)coord_classic_step(g, &(struct classic_event){ .kind = CLASSIC_EV_REBALANCE });
	coord_respond_all(&asks, KERR_NONE);
}

void coord_consumer_save(struct coord_group *g, struct coord_request *ask,
			 coord_consumer_answer *fn)
{
	struct out out = { .group = g };
	const struct consumer_writer to = { put, &out };
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);
	struct saving *s;
	bool is_news;

	if (consumer_is_outdated(g->state, &conf, group_shard_of(g->at)->rules.size_max)) {
		hand_back(g, saving_new(g, ask, fn, true));
		return;
	}
	consumer_refresh(g->state, &now);
	is_news = consumer_save(g->state, &to);
	count(g);
	log_news(g);
	coord_group_set_clock(g);
	if (is_news || (ask && coord_group_is_uncommitted(g))) {
		s = saving_new(g, ask, fn, is_news);
		s->has_tombstone = out.has_tombstone;
		if (is_news)
			coord_write(g->at, &s->write);
		else
			coord_write_behind(g->at, &s->write);
		coord_consumer_wake(g);
		return;
	}
	coord_consumer_wake(g);
	if (ask)
		fn(ask, KERR_NONE);
}

/* What could not be written is written with the next change: members are where they are. */
static void saved(struct coord_write *w, enum kerr e)
{
	struct saving *s = CONTAINER_OF(w, struct saving, write);
	struct coord_group *g = s->group;
	struct coord_request *ask = s->ask;
	coord_consumer_answer *fn = s->answer;

	g->n_saves -= s->is_news;
	if (e != KERR_NONE && consumer_of(g)) {
		g->is_stored |= s->has_tombstone;
		if (s->is_news)
			consumer_not_saved(g->state);
	} else if (consumer_of(g) && g->n_saves == 0) {
		consumer_saved(g->state);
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

static struct saving *saving_new(struct coord_group *g, struct coord_request *ask,
				 coord_consumer_answer *fn, bool is_news)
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

void coord_consumer_end(struct coord_group *g)
{
	g->classic.since_ms = state_of(g)->target_wall_ms; /* it has been empty since then */
	g->is_unsaved = g->is_stored; /* a failed upgrade has left an old classic record */
	coord_downgrade_write(g, become_classic(g));
}

/* ---- operations ------------------------------------------------------------------------------ */

static bool owns_record(int16_t type)
{
	return (type >= RECORD_CONSUMER_EPOCH && type <= RECORD_CONSUMER_CURRENT) ||
	       type == RECORD_CONSUMER_PATTERN;
}

/* Their keys are a group, and behind it a member or a pattern, or nothing. */
static bool replay(struct coord *c, int16_t type, struct reader *key, const struct record *r)
{
	struct consumer_member_record_key k = { { 0 }, { 0 } };
	bool has_second = type != RECORD_CONSUMER_EPOCH && type != RECORD_CONSUMER_TARGET_EPOCH &&
			  type != RECORD_CONSUMER_PARTITIONS;
	struct coord_group *g;

	if (schema_decode(has_second ? &consumer_member_record_key_schema
				     : &consumer_epoch_record_key_schema,
			  0, key, NULL, &k))
		return false;
	if (type == RECORD_CONSUMER_PARTITIONS)
		return true;
	g = coord_group_make(c, k.group);
	if (!consumer_of(g) && str_null(r->value))
		return true;
	if (!consumer_of(g)) {
		coord_group_clear(g); /* it may have been a share group */
		g->type = &consumer_group_type;
		g->state = consumer_group_new(g->id, groups_of(c)->by_id.seed);
	}
	if (consumer_load(g->state, type, k.member, r->value))
		log_warn("group", "a record cannot be read and is left out", F_STR("group", g->id),
			 F_I64("offset", r->offset), F_I64("type", type));
	return true;
}

/* If the group changed its type, the later records count. */
static void restore(struct coord_group *g)
{
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);

	if (state_of(g)->epoch == 0 || !str_null(g->loaded)) {
		consumer_group_free(become_classic(g));
		g->type->restore(g);
		return;
	}
	consumer_loaded(g->state, &now);
	count(g);
}

static void write_records(struct coord_group *g)
{
	consumer_change_all(g->state);
	(void)consumer_save(g->state,
			    &(struct consumer_writer){ put, &(struct out){ .group = g } });
}

static void write_tombstones(struct coord_group *g)
{
	consumer_bury(g->state, &(struct consumer_writer){ put, &(struct out){ .group = g } });
	classic_group_type.write_tombstones(g);
}

static void write_failed(struct coord_group *g)
{
	consumer_not_saved(g->state);
}

static void close_group(struct coord_group *g, struct list *failed)
{
	coord_consumer_dismiss(g, KERR_NOT_COORDINATOR, failed);
	coord_downgrade_close(g);
	if (consumer_of(g))
		consumer_group_free(become_classic(g));
}

static int64_t get_wake_ms(const struct coord_group *g)
{
	return state_of(g)->wake_ms;
}

static void on_timer(struct coord_group *g)
{
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);

	consumer_tick(g->state, &now);
	coord_consumer_save(g, NULL, NULL);
}

static struct group_status describe(const struct coord_group *g)
{
	const struct consumer_group *group = g->state;

	return (struct group_status){
		.state = consumer_state_name(group),
		.waits_for = "the rebalance waits for members to revoke partitions",
		.protocol_type = STR("consumer"),
		.n_members = (int32_t)group->by_id.n,
		.has_records = true,
		.has_unsaved_changes = group->changes != 0,
		.can_rewrite = true,
	};
}

static bool is_empty(const struct coord_group *g)
{
	return state_of(g)->by_id.n == 0;
}

static bool is_blank(const struct coord_group *g)
{
	return consumer_is_blank(g->state);
}

static bool reads(const struct coord_group *g, struct str topic)
{
	return consumer_reads(g->state, topic);
}

static void list_assigned(const struct coord_group *g, group_assigned_fn *fn, void *arg)
{
	const struct consumer_group *group = g->state;

	LIST_FOR (m, &group->members, struct consumer_member, node)
		for (int32_t i = 0; i < m->assigned.n; i++)
			fn(arg, group->topics[m->assigned.v[i].topic]->name,
			   &m->assigned.v[i].number, 1);
}

static int32_t list_awaited(const struct coord_group *g, struct group_awaited *v, int32_t cap)
{
	const struct consumer_group *group = g->state;
	int32_t n = 0;

	LIST_FOR (m, &group->members, struct consumer_member, node)
		if (m->revoke_ms != INT64_MAX && n++ < cap)
			*v++ = (struct group_awaited){ m->id, m->instance, m->client_id,
						       m->client_host };
	return n;
}

/* OffsetCommit has a member epoch from version 9 on. */
static enum kerr may_commit(struct coord_group *g, const struct group_commit *commit)
{
	const struct consumer_place *v;
	int32_t n = 0;

	if (!commit->is_transactional && commit->request->version < 9 &&
	    consumer_speaks_new(g->state, commit->member_id))
		return KERR_UNSUPPORTED_VERSION;
	v = commit->list_partitions(commit->request, &n);
	return consumer_may_commit_to(g->state, commit->member_id, commit->generation, v, n);
}

static enum kerr may_fetch(const struct coord_group *g, struct str member, int32_t epoch)
{
	return consumer_may_commit(g->state, member, epoch);
}

static int64_t get_retention_start_ms(const struct coord_group *g)
{
	return is_empty(g) ? state_of(g)->target_wall_ms : 0;
}

const struct group_type consumer_group_type = {
	.name = "consumer",
	.owns_record = owns_record,
	.replay = replay,
	.restore = restore,
	.write_records = write_records,
	.write_tombstones = write_tombstones,
	.write_failed = write_failed,
	.close = close_group,
	.get_wake_ms = get_wake_ms,
	.on_timer = on_timer,
	.describe = describe,
	.is_empty = is_empty,
	.is_blank = is_blank,
	.reads = reads,
	.list_assigned = list_assigned,
	.list_awaited = list_awaited,
	.may_commit = may_commit,
	.may_fetch = may_fetch,
	.get_retention_start_ms = get_retention_start_ms,
	.join = coord_consumer_join,
	.sync = coord_consumer_sync,
	.heartbeat = coord_consumer_heartbeat,
	.leave = coord_consumer_leave,
};
