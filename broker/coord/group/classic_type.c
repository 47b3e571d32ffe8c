/* classic_type.c - the operations of a classic group (classic_group.h). */
#include "broker/coord/group/classic_type.h"

#include "broker/coord/group/downgrade.h"
#include "broker/core/group/subscription.h"
#include "common/base/log.h"
#include "kafka/consumer_protocol.h"
#include "kafka/group_record.h"
#include "kafka/heartbeat.h"

#define GROUP_RECORD_VERSION 3              /* as Kafka writes it */
#define MEMBER_BYTES_MAX ((size_t)64 << 20) /* a subscription or an assignment, decoded */

static bool owns_record(int16_t type)
{
	return type == RECORD_GROUP;
}

/* Only a group's last record is decoded, by `restore`: a long log has thousands of them. */
static bool replay(struct coord *c, int16_t type, struct reader *key, const struct record *r)
{
	struct group_record_key k;
	struct coord_group *g;

	(void)type;
	if (schema_decode(&group_record_key_schema, 0, key, NULL, &k))
		return false;
	g = coord_group_make(c, k.group);
	mem_free((void *)(uintptr_t)g->loaded.at);
	g->loaded = (struct str){ 0 };
	if (!str_null(r->value)) {
		char *copy = mem_alloc(r->value.n + 1);
		memcpy(copy, r->value.at, r->value.n);
		g->loaded = (struct str){ copy, r->value.n };
	}
	return true;
}

static void restore(struct coord_group *g)
{
	struct group_record_value v;
	struct reader r;
	struct arena a;
	int16_t version;

	if (str_null(g->loaded))
		return;
	arena_init(&a, CLASSIC_RECORD_BYTES_MAX);
	reader_init(&r, g->loaded.at, g->loaded.n);
	version = reader_i16(&r);
	if (version < 0 || version > 4 ||
	    schema_decode(&group_record_value_schema, version, &r, &a, &v)) {
		log_warn("group",
			 "the group's metadata record cannot be read, so its members must rejoin",
			 F_STR("group", g->id));
	} else {
		classic_load(&g->classic, &v, env_mono_ms(g->at->env));
		g->is_stored = true;
	}
	arena_fini(&a);
	mem_free((void *)(uintptr_t)g->loaded.at);
	g->loaded = (struct str){ 0 };
}

static void write_records(struct coord_group *g)
{
	struct group_record_value v;
	struct arena a;

	coord_downgrade_retry(g);
	g->is_unsaved = false;
	arena_init(&a, CLASSIC_RECORD_BYTES_MAX);
	classic_save(&g->classic, &a, &v);
	coord_add(g->at, RECORD_GROUP, &group_record_key_schema,
		  &(struct group_record_key){ .group = g->id }, GROUP_RECORD_VERSION,
		  &group_record_value_schema, &v);
	arena_fini(&a);
}

static void write_failed(struct coord_group *g)
{
	g->is_unsaved = true;
}

static void write_tombstones(struct coord_group *g)
{
	coord_downgrade_retry(g);
	coord_add(g->at, RECORD_GROUP, &group_record_key_schema,
		  &(struct group_record_key){ g->id }, 0, NULL, NULL);
}

static void close_group(struct coord_group *g, struct list *failed)
{
	coord_classic_reset(g, KERR_NOT_COORDINATOR, failed);
}

static int64_t get_wake_ms(const struct coord_group *g)
{
	return g->classic.wake_ms;
}

static void on_timer(struct coord_group *g)
{
	(void)coord_classic_step(g, &(struct classic_event){ .kind = CLASSIC_EV_TICK });
}

static struct group_status describe(const struct coord_group *g)
{
	enum classic_state state = g->classic.state;

	return (struct group_status){
		.state = classic_state_name(&g->classic),
		.waits_for = state == CLASSIC_COMPLETING
				     ? "the rebalance waits for the group leader's assignment"
				     : "the rebalance waits for members to join again",
		.protocol_type = g->classic.protocol_type,
		.n_members = classic_size(&g->classic),
		.has_pending_members = g->classic.pending_by_id.n > 0,
		.has_records = g->is_stored,
		.has_unsaved_changes = g->is_unsaved,
		.can_rewrite = state == CLASSIC_STABLE || state == CLASSIC_EMPTY,
	};
}

static bool is_empty(const struct coord_group *g)
{
	return g->classic.state == CLASSIC_EMPTY;
}

static bool is_blank(const struct coord_group *g)
{
	return classic_is_blank(&g->classic);
}

/* The metadata and assignments of other protocols, such as Connect's, are opaque. */
static bool has_consumers(const struct coord_group *g)
{
	return str_eq(g->classic.protocol_type, STR("consumer"));
}

/* A subscription that cannot be parsed may name any topic. */
static bool reads(const struct coord_group *g, struct str topic)
{
	bool is_read = false;

	LIST_FOR (m, &g->classic.members, struct classic_member, node) {
		struct str metadata = classic_metadata(&g->classic, m);
		struct consumer_protocol_subscription s;
		struct arena a;

		if (is_read || !has_consumers(g))
			break;
		if (str_null(metadata) && m->n_protocols > 0)
			metadata = m->protocols[0].metadata;
		arena_init(&a, MEMBER_BYTES_MAX);
		is_read = subscription_read(metadata, &a, &s) != ERR_OK;
		for (int32_t i = 0; !is_read && i < s.n_topics; i++)
			is_read = str_eq(s.topics[i], topic);
		arena_fini(&a);
	}
	return is_read;
}

static void list_assigned(const struct coord_group *g, group_assigned_fn *fn, void *arg)
{
	if (g->classic.state != CLASSIC_STABLE || !has_consumers(g))
		return;
	LIST_FOR (m, &g->classic.members, struct classic_member, node) {
		struct consumer_protocol_assignment v;
		struct arena a;

		arena_init(&a, MEMBER_BYTES_MAX);
		if (!assignment_read(m->assignment, &a, &v))
			for (int32_t i = 0; i < v.n_assigned_partitions; i++)
				fn(arg, v.assigned_partitions[i].topic,
				   v.assigned_partitions[i].partitions,
				   v.assigned_partitions[i].n_partitions);
		arena_fini(&a);
	}
}

static int32_t list_awaited(const struct coord_group *g, struct group_awaited *v, int32_t cap)
{
	enum classic_state state = g->classic.state;
	int32_t n = 0;

	LIST_FOR (m, &g->classic.members, struct classic_member, node) {
		bool must_join = state == CLASSIC_PREPARING && !m->join;
		bool must_assign =
			state == CLASSIC_COMPLETING && m == g->classic.leader && !m->has_synced;

		if ((must_join || must_assign) && n++ < cap)
			*v++ = (struct group_awaited){ m->id, m->instance, m->client_id,
						       m->client_host };
	}
	return n;
}

static enum kerr may_commit(struct coord_group *g, const struct group_commit *commit)
{
	struct classic_event ev = {
		.kind = commit->is_transactional ? CLASSIC_EV_TXN_COMMIT : CLASSIC_EV_COMMIT,
		.member = { commit->member_id, commit->instance, commit->generation },
	};

	return coord_classic_step(g, &ev);
}

/* While the subscriptions of its members are not known, the group keeps all its offsets. */
static int64_t get_retention_start_ms(const struct coord_group *g)
{
	if (is_empty(g))
		return g->classic.since_ms;
	return g->classic.state == CLASSIC_STABLE && has_consumers(g) ? 0 : INT64_MAX;
}

static void on_join(struct coord_group *g, struct coord_request *a, struct classic_join *j)
{
	(void)a;
	(void)coord_classic_step(g, &(struct classic_event){ .kind = CLASSIC_EV_JOIN, .join = j });
}

static void on_sync(struct coord_group *g, struct coord_request *a, struct classic_sync *s)
{
	(void)a;
	(void)coord_classic_step(g, &(struct classic_event){ .kind = CLASSIC_EV_SYNC, .sync = s });
}

static void on_heartbeat(struct coord_group *g, struct coord_request *a)
{
	const struct heartbeat_request *in = a->in;
	struct classic_event ev = {
		.kind = CLASSIC_EV_HEARTBEAT,
		.member = { in->member_id, in->group_instance_id, in->generation_id },
	};

	((struct heartbeat_response *)a->out)->error_code = (int16_t)coord_classic_step(g, &ev);
	coord_respond(a, KERR_NONE);
}

/* The group may not exist, or may go with one of its members. */
static enum kerr remove_member(struct coord_request *a, struct str id, struct str instance)
{
	struct coord_group *g = coord_group(a->at, a->group);
	struct classic_event ev = { .kind = CLASSIC_EV_LEAVE, .member = { id, instance, -1 } };

	return g ? coord_classic_step(g, &ev) : KERR_UNKNOWN_MEMBER_ID;
}

static void on_leave(struct coord_group *g, struct coord_request *a)
{
	(void)g;
	coord_remove_members(a, remove_member);
	coord_respond(a, KERR_NONE);
}

const struct group_type classic_group_type = {
	.name = "classic",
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
	.get_retention_start_ms = get_retention_start_ms,
	.join = on_join,
	.sync = on_sync,
	.heartbeat = on_heartbeat,
	.leave = on_leave,
};
