/* share_type.c - the operations of a share group (share_group.h), and its writes. */
#include "broker/coord/group/share_type.h"

#include "broker/coord/group/classic_type.h"
#include "broker/coord/group/conf.h"
#include "broker/coord/group/heartbeat_pace.h"
#include "broker/coord/group/share_job.h"
#include "broker/coord/share/share_conf.h"
#include "broker/core/group/share_record.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"
#include "kafka/join_group.h"
#include "kafka/share_group_heartbeat.h"
#include "kafka/share_member_record.h"

#define BACKOFF_MS_MIN 50
#define BACKOFF_MS_MAX 1000
#define LOADING_MS 10 /* the timer waits so long for the other groups to be restored */

struct save {
	struct coord_write write;
	struct coord_group *group;
	struct list heartbeats; /* struct coord_request */
	coord_share_saved_fn *then;
	bool has_records;
};

static struct share_group *get_core(const struct coord_group *g)
{
	return ((struct coord_share *)g->state)->core;
}

struct coord_group *coord_share_create(struct coord *c, struct str id)
{
	struct coord_group *g = coord_group_make(c, id);
	struct coord_share *share = mem_alloc(sizeof(*share));

	share->core = share_group_new(g->id, groups_of(c)->by_id.seed);
	list_init(&share->parked);
	g->type = &share_group_type;
	g->state = share;
	return g;
}

struct share_group_now coord_share_get_now(const struct coord_group *g)
{
	const struct shard *s = g->at->p->shard;
	struct share_conf conf = share_conf_resolve(s, g->id);

	return (struct share_group_now){ .ms = env_mono_ms(g->at->env),
					 .wall_ms = env_wall_ms(g->at->env),
					 .image = s->image,
					 .topics = coord_topics_version(g->at),
					 .session_ms = conf.session_ms,
					 .assignment_ms = conf.assignment_ms,
					 .size_max = conf.size_max };
}

struct str coord_share_explain_absence(struct coord_request *a, const struct coord_group *g)
{
	int length = (int)size_min(a->group.n, 249);

	if (!g)
		return arena_printf(a->arena, "Group %.*s not found.", length, a->group.at);
	return arena_printf(a->arena,
			    "Group %.*s is not a share group. It is a %s group: use another group "
			    "id, or delete that group.",
			    length, a->group.at, g->type->name);
}

void coord_share_set_retry(struct coord_group *g, enum kerr e)
{
	struct coord_share *share = g->state;

	share->backoff_ms = e == KERR_NONE ? 0
					   : i32_min(i32_max(2 * share->backoff_ms, BACKOFF_MS_MIN),
						     BACKOFF_MS_MAX);
	share->retry_ms = env_mono_ms(g->at->env) + share->backoff_ms;
	coord_group_set_clock(g);
}

/* ---- writes ---------------------------------------------------------------------------------- */

static void add_record(void *coord, int16_t type, const void *key,
		       const struct schema *value_schema, const void *value)
{
	coord_add(coord, type, share_group_get_key_schema(type), key, 0, value_schema, value);
}

static void complete_heartbeats(struct list *heartbeats, enum kerr e)
{
	struct coord_request *a;

	while ((a = LIST_FIRST(heartbeats, struct coord_request, node))) {
		list_remove(&a->node);
		coord_share_complete_heartbeat(a, e);
	}
}

/* The members stay as they are, and the next write brings the log up to date. */
static void on_write_failed(struct coord_group *g)
{
	share_group_mark_all(get_core(g));
	coord_share_set_retry(g, KERR_COORDINATOR_NOT_AVAILABLE);
}

static void on_saved(struct coord_write *w, enum kerr e)
{
	struct save *s = CONTAINER_OF(w, struct save, write);
	struct coord_group *g = s->group;
	coord_share_saved_fn *then = s->then;

	g->n_saves -= s->has_records;
	if (share_of(g) && e != KERR_NONE && s->has_records)
		on_write_failed(g);
	else if (share_of(g) && e == KERR_NONE && s->has_records && g->n_saves == 0)
		share_group_forget_tombstones(get_core(g));
	complete_heartbeats(&s->heartbeats, e);
	mem_free(s);
	coord_group_unpin(g); /* a group with a job is a share group, and stays */
	if (then)
		then(g, e);
}

static void on_save_late(struct coord_write *w)
{
	struct save *s = CONTAINER_OF(w, struct save, write);

	complete_heartbeats(&s->heartbeats, KERR_COORDINATOR_NOT_AVAILABLE);
	if (s->then)
		coord_share_job_time_out(s->group);
}

static struct save *start_save(struct coord_group *g, bool has_records, coord_share_saved_fn *then)
{
	struct save *s = mem_alloc(sizeof(*s));

	*s = (struct save){ .write = { .done = on_saved, .late = on_save_late },
			    .group = g,
			    .then = then,
			    .has_records = has_records };
	list_init(&s->heartbeats);
	g->n_writes++;
	g->n_saves += has_records;
	if (has_records)
		coord_write(g->at, &s->write);
	else
		coord_write_behind(g->at, &s->write);
	return s;
}

/* A response waits for earlier writes and for replayed records, too, because it reveals them. */
void coord_share_save(struct coord_group *g, struct coord_request *heartbeat,
		      coord_share_saved_fn *then)
{
	struct share_group_now now = coord_share_get_now(g);
	struct share_group *core = get_core(g);
	bool has_records, is_uncommitted;
	struct list heartbeats;

	list_init(&heartbeats);
	if (heartbeat)
		list_push_back(&heartbeats, &heartbeat->node);
	share_group_refresh(core, &now);
	if (!heartbeat || core->changes) /* not for the records of one member alone */
		coord_share_collect_news(g, &heartbeats);
	if ((has_records = share_group_has_changes(core)))
		share_group_write_changes(core, add_record, g->at);
	is_uncommitted = coord_group_is_uncommitted(g);
	if (has_records || (is_uncommitted && (then || !list_empty(&heartbeats)))) {
		struct save *s = start_save(g, has_records, then);

		LIST_FOR (a, &heartbeats, struct coord_request, node) {
			list_remove(&a->node);
			list_push_back(&s->heartbeats, &a->node);
		}
		then = NULL;
	}
	coord_pace_count_members(g, (int32_t)core->by_id.n);
	coord_share_job_start_due(g);
	coord_group_set_clock(g);
	complete_heartbeats(&heartbeats, KERR_NONE);
	if (then)
		then(g, KERR_NONE);
}

void coord_share_save_tombstones(struct coord_group *g, coord_share_saved_fn *then)
{
	share_group_write_tombstones(get_core(g), add_record, g->at);
	(void)start_save(g, true, then);
}

static void write_records(struct coord_group *g)
{
	share_group_mark_all(get_core(g));
	share_group_write_changes(get_core(g), add_record, g->at);
}

/* ---- replay ---------------------------------------------------------------------------------- */

static bool owns_record(int16_t type)
{
	return type >= RECORD_SHARE_MEMBER && type <= RECORD_SHARE_PARTITIONS;
}

/* Any value makes the group: Kafka writes only type 15 for one that an offset reset creates. */
static bool replay(struct coord *c, int16_t type, struct reader *key, const struct record *r)
{
	struct share_member_record_key k = { STR(""), STR("") };
	struct coord_group *g;

	if (schema_decode(share_group_get_key_schema(type), 0, key, NULL, &k))
		return false;
	g = coord_group_make(c, k.group_id);
	if (str_null(r->value) && (!share_of(g) || type == RECORD_SHARE_EPOCH)) {
		if (share_of(g))
			coord_group_clear(g);
		return true;
	}
	if (!share_of(g)) {
		coord_group_clear(g);
		g = coord_share_create(c, k.group_id);
	}
	return share_group_replay(get_core(g), type, k.member_id, r->value) == ERR_OK;
}

/* An earlier release ignores share groups, and may have given the id to a classic group. */
static void restore(struct coord_group *g)
{
	struct share_group_now now = coord_share_get_now(g);

	if (!str_null(g->loaded)) {
		coord_group_clear(g);
		g->type->restore(g);
		return;
	}
	share_group_finish_replay(get_core(g), &now);
	share_group_refresh(get_core(g), &now);
	coord_pace_count_members(g, (int32_t)get_core(g)->by_id.n);
}

/* ---- other operations ------------------------------------------------------------------------ */

static void close_group(struct coord_group *g, struct list *failed)
{
	struct coord_share *share = share_of(g);

	if (!share)
		return;
	coord_share_job_cancel(g);
	LIST_FOR (a, &share->parked, struct coord_request, node) {
		coord_unpark(a);
		schema_init(&share_group_heartbeat_response_schema, a->out);
		((struct share_group_heartbeat_response *)a->out)->error_code =
			KERR_NOT_COORDINATOR;
		list_push_back(failed, &a->node);
	}
	coord_pace_count_members(g, 0);
	share_group_free(share->core);
	mem_free(share);
	g->state = NULL;
	g->type = &classic_group_type;
}

static int64_t get_wake_ms(const struct coord_group *g)
{
	const struct coord_share *share = g->state;
	bool has_work = share->core->has_state_work || share_group_has_changes(share->core);

	return i64_min(share->core->wake_ms, has_work && !share->job ? share->retry_ms : INT64_MAX);
}

static void on_timer(struct coord_group *g)
{
	struct share_group_now now = coord_share_get_now(g);

	if (g->at->state != COORD_READY) {
		timer_after_ms(g->at->env, &g->wake, LOADING_MS);
		return;
	}
	share_group_tick(get_core(g), &now);
	coord_share_save(g, NULL, NULL);
}

static struct group_status describe(const struct coord_group *g)
{
	return (struct group_status){ .state = share_group_get_state_name(get_core(g)),
				      .protocol_type = STR("share"),
				      .n_members = (int32_t)get_core(g)->by_id.n,
				      .has_records = true,
				      .can_rewrite = true };
}

static bool is_empty(const struct coord_group *g)
{
	return get_core(g)->by_id.n == 0;
}

static bool is_blank(const struct coord_group *g)
{
	(void)g;
	return false;
}

static bool reads(const struct coord_group *g, struct str topic)
{
	return share_group_subscribes_to(get_core(g), topic);
}

static void list_assigned(const struct coord_group *g, group_assigned_fn *fn, void *arg)
{
	const struct share_group *core = get_core(g);

	LIST_FOR (m, &core->members, struct share_group_member, node)
		for (int32_t i = 0; i < m->assigned.n; i++) {
			const struct share_group_entry *t = core->topics[m->assigned.v[i].topic];

			if (t->n_partitions > 0)
				fn(arg, t->name, &m->assigned.v[i].number, 1);
		}
}

static int32_t list_awaited(const struct coord_group *g, struct group_awaited *v, int32_t cap)
{
	(void)g, (void)v, (void)cap;
	return 0;
}

static int64_t get_retention_start_ms(const struct coord_group *g)
{
	(void)g;
	return INT64_MAX;
}

/* ---- requests of consumers ------------------------------------------------------------------- */

/* These responses have no error message, and clients show only the name of the error. */
static void log_refusal(const struct coord_group *g, const struct coord_request *a)
{
	log_warn("share", "a consumer uses the id of a share group: give it another group.id",
		 F_STR("group", g->id), F_STR("client", a->client_id),
		 F_STR("host", a->client_host));
}

static enum kerr refuse_commit(struct coord_group *g, const struct group_commit *commit)
{
	log_refusal(g, commit->request);
	return KERR_GROUP_ID_NOT_FOUND;
}

static void refuse_join(struct coord_group *g, struct coord_request *a, struct classic_join *j)
{
	(void)j;
	log_refusal(g, a);
	((struct join_group_response *)a->out)->error_code = KERR_INCONSISTENT_GROUP_PROTOCOL;
	coord_respond(a, KERR_NONE);
}

static void refuse_member(struct coord_group *g, struct coord_request *a)
{
	(void)g;
	coord_respond(a, KERR_UNKNOWN_MEMBER_ID);
}

static void refuse_sync(struct coord_group *g, struct coord_request *a, struct classic_sync *s)
{
	(void)s;
	refuse_member(g, a);
}

static enum kerr find_no_member(struct coord_request *a, struct str id, struct str instance)
{
	(void)a, (void)id, (void)instance;
	return KERR_UNKNOWN_MEMBER_ID;
}

static void refuse_leave(struct coord_group *g, struct coord_request *a)
{
	(void)g;
	coord_remove_members(a, find_no_member);
	coord_respond(a, KERR_NONE);
}

const struct group_type share_group_type = {
	.name = "share",
	.lacks_offsets = true,
	.owns_record = owns_record,
	.replay = replay,
	.restore = restore,
	.write_records = write_records,
	.write_failed = on_write_failed,
	.remove = coord_share_delete_group,
	.close = close_group,
	.get_wake_ms = get_wake_ms,
	.on_timer = on_timer,
	.describe = describe,
	.is_empty = is_empty,
	.is_blank = is_blank,
	.reads = reads,
	.list_assigned = list_assigned,
	.list_awaited = list_awaited,
	.may_commit = refuse_commit,
	.get_retention_start_ms = get_retention_start_ms,
	.join = refuse_join,
	.sync = refuse_sync,
	.heartbeat = refuse_member,
	.leave = refuse_leave,
};
