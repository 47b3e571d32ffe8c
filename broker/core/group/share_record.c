/* share_record.c - see share_record.h.
 *
 * The metadata hash of type 11 is written as 0 and never read.  A new coordinator runs the assignor
 * instead, which changes nothing if the stored assignment fits the topics. */
#include "broker/core/group/share_record.h"

#include "broker/core/group/share_priv.h"
#include "kafka/share_current_record.h"
#include "kafka/share_epoch_record.h"
#include "kafka/share_member_record.h"
#include "kafka/share_partitions_record.h"
#include "kafka/share_target_epoch_record.h"
#include "kafka/share_target_record.h"

#define PARTITIONS_MAX 1000000 /* of a topic; higher numbers in a record are ignored */

struct output {
	const struct share_group *group;
	share_group_put_fn *put;
	void *arg;
	struct arena *arena;
};

const struct schema *share_group_get_key_schema(int16_t type)
{
	return type == RECORD_SHARE_MEMBER || type == RECORD_SHARE_TARGET ||
			       type == RECORD_SHARE_CURRENT
		       ? &share_member_record_key_schema
		       : &share_epoch_record_key_schema;
}

static const struct schema *get_value_schema(int16_t type)
{
	switch (type) {
	case RECORD_SHARE_MEMBER: return &share_member_record_value_schema;
	case RECORD_SHARE_EPOCH: return &share_epoch_record_value_schema;
	case RECORD_SHARE_TARGET_EPOCH: return &share_target_epoch_record_value_schema;
	case RECORD_SHARE_TARGET: return &share_target_record_value_schema;
	case RECORD_SHARE_CURRENT: return &share_current_record_value_schema;
	case RECORD_SHARE_PARTITIONS: return &share_partitions_record_value_schema;
	default: return NULL;
	}
}

/* ---- writing --------------------------------------------------------------------------------- */

static void put_record(const struct output *o, int16_t type, struct str member, const void *value)
{
	o->put(o->arg, type, &(struct share_member_record_key){ o->group->id, member },
	       get_value_schema(type), value);
}

static void put_member_tombstones(const struct output *o, struct str member)
{
	put_record(o, RECORD_SHARE_CURRENT, member, NULL);
	put_record(o, RECORD_SHARE_TARGET, member, NULL);
	put_record(o, RECORD_SHARE_MEMBER, member, NULL);
}

static void put_member(const struct output *o, const struct share_group_member *m)
{
	struct share_member_record_value v = { m->rack, m->client_id, m->client_host,
					       m->subscription->names, m->subscription->n_names };

	put_record(o, RECORD_SHARE_MEMBER, m->id, &v);
}

static void put_target(const struct output *o, const struct share_group_member *m)
{
	struct share_group_run *runs;
	int32_t n = share_group_split_set(o->group, &m->target, o->arena, &runs);
	struct share_target_record_value v = {
		schema_new(&share_target_record_value_topic_partition_schema, o->arena, n), n
	};

	for (int32_t i = 0; i < n; i++)
		v.topic_partitions[i] = (struct share_target_record_value_topic_partition){
			runs[i].topic->id, runs[i].partitions, runs[i].n
		};
	put_record(o, RECORD_SHARE_TARGET, m->id, &v);
}

/* The state is always 0, stable: nothing is revoked. */
static void put_current(const struct output *o, const struct share_group_member *m)
{
	struct share_group_run *runs;
	int32_t n = share_group_split_set(o->group, &m->assigned, o->arena, &runs);
	struct share_current_record_value v = {
		.member_epoch = m->epoch,
		.previous_member_epoch = m->previous_epoch,
		.assigned_partitions = schema_new(
			&share_current_record_value_assigned_partition_schema, o->arena, n),
		.n_assigned_partitions = n,
	};

	for (int32_t i = 0; i < n; i++)
		v.assigned_partitions[i] = (struct share_current_record_value_assigned_partition){
			runs[i].topic->id, runs[i].partitions, runs[i].n
		};
	put_record(o, RECORD_SHARE_CURRENT, m->id, &v);
}

static struct share_partitions_record_value_topic
list_stage(const struct output *o, const struct share_group_entry *t, enum share_stage stage)
{
	struct share_partitions_record_value_topic v = {
		t->id, t->name, arena_must(o->arena, sizeof(int32_t) * (size_t)t->n_stages), 0
	};

	for (int32_t p = 0; p < t->n_stages; p++)
		if (t->stages[p] == stage)
			v.partitions[v.n_partitions++] = p;
	return v;
}

static void put_partitions(const struct output *o)
{
	int32_t n = o->group->n_topics;
	struct share_partitions_record_value v = {
		.initializing_topics =
			schema_new(&share_partitions_record_value_topic_schema, o->arena, n),
		.initialized_topics =
			schema_new(&share_partitions_record_value_topic_schema, o->arena, n),
		.deleting_topics = schema_new(&share_partitions_record_value_deleting_topic_schema,
					      o->arena, n),
	};

	for (int32_t i = 0; i < n; i++) {
		const struct share_group_entry *t = o->group->topics[i];

		if (t && t->n_initializing > 0)
			v.initializing_topics[v.n_initializing_topics++] =
				list_stage(o, t, SHARE_STAGE_INITIALIZING);
		if (t && t->n_initialized > 0)
			v.initialized_topics[v.n_initialized_topics++] =
				list_stage(o, t, SHARE_STAGE_INITIALIZED);
		if (t && t->is_deleting)
			v.deleting_topics[v.n_deleting_topics++] =
				(struct share_partitions_record_value_deleting_topic){
					t->id, t->name, t->n_stages
				};
	}
	put_record(o, RECORD_SHARE_PARTITIONS, STR(""), &v);
}

/* A removal also changes the epoch. */
bool share_group_has_changes(const struct share_group *g)
{
	return g->changes != 0 || !list_empty(&g->changed);
}

/* Tombstones come first, because a member may have joined again with the same id. */
void share_group_write_changes(struct share_group *g, share_group_put_fn *put, void *arg)
{
	struct arena arena;
	const struct output o = { g, put, arg, &arena };

	arena_init(&arena, SHARE_WORK_BYTES_MAX);
	LIST_FOR (x, &g->removed, struct share_group_tombstone, node) {
		if (!x->is_written)
			put_member_tombstones(&o, x->id);
		x->is_written = true;
	}
	LIST_FOR (m, &g->changed, struct share_group_member, changed)
		if (m->changes & SHARE_CHANGED_MEMBER)
			put_member(&o, m);
	if (g->changes & SHARE_CHANGED_EPOCH)
		put_record(&o, RECORD_SHARE_EPOCH, STR(""),
			   &(struct share_epoch_record_value){ .epoch = g->epoch });
	LIST_FOR (m, &g->changed, struct share_group_member, changed)
		if (m->changes & SHARE_CHANGED_TARGET)
			put_target(&o, m);
	if (g->changes & SHARE_CHANGED_TARGET_EPOCH)
		put_record(&o, RECORD_SHARE_TARGET_EPOCH, STR(""),
			   &(struct share_target_epoch_record_value){ g->target_epoch,
								      g->target_wall_ms });
	LIST_FOR (m, &g->changed, struct share_group_member, changed) {
		if (m->changes & SHARE_CHANGED_CURRENT)
			put_current(&o, m);
		m->changes = 0;
		list_remove(&m->changed);
	}
	if (g->changes & SHARE_CHANGED_PARTITIONS)
		put_partitions(&o);
	g->changes = 0;
	arena_fini(&arena);
}

void share_group_forget_tombstones(struct share_group *g)
{
	LIST_FOR (x, &g->removed, struct share_group_tombstone, node)
		if (x->is_written) {
			list_remove(&x->node);
			mem_free(x);
		}
}

void share_group_mark_all(struct share_group *g)
{
	g->changes = SHARE_CHANGED_ALL;
	LIST_FOR (x, &g->removed, struct share_group_tombstone, node)
		x->is_written = false;
	LIST_FOR (m, &g->members, struct share_group_member, node)
		share_group_mark_member(g, m, SHARE_CHANGED_ALL);
}

void share_group_write_tombstones(const struct share_group *g, share_group_put_fn *put, void *arg)
{
	const struct output o = { g, put, arg, NULL };

	ASSERT(g->by_id.n == 0);
	LIST_FOR (x, &g->removed, struct share_group_tombstone, node)
		put_member_tombstones(&o, x->id);
	put_record(&o, RECORD_SHARE_TARGET_EPOCH, STR(""), NULL);
	put_record(&o, RECORD_SHARE_PARTITIONS, STR(""), NULL);
	put_record(&o, RECORD_SHARE_EPOCH, STR(""), NULL);
}

/* ---- replay ---------------------------------------------------------------------------------- */

static struct share_group_member *make_member(struct share_group *g, struct str id)
{
	struct share_group_member *m = strmap_find(&g->by_id, id);

	return m ? m : share_group_add_member(g, id);
}

static void replay_member(struct share_group *g, struct share_group_member *m,
			  const struct share_member_record_value *v)
{
	member_set_text(&m->rack, v->rack_id);
	member_set_text(&m->client_id, v->client_id);
	member_set_text(&m->client_host, v->client_host);
	(void)share_group_subscribe(g, m, v->subscribed_topic_names, v->n_subscribed_topic_names);
}

static void add_run(struct share_group *g, struct partition_set *set, struct uuid topic,
		    const int32_t *partitions, int32_t n)
{
	int32_t number = share_group_add_topic(g, topic)->number;

	for (int32_t i = 0; i < n; i++)
		if (partitions[i] >= 0 && partitions[i] < PARTITIONS_MAX)
			partition_set_add(set, (struct part){ number, partitions[i], 0 });
}

static void replay_target(struct share_group *g, struct share_group_member *m,
			  const struct share_target_record_value *v)
{
	partition_set_free(&m->target);
	for (int32_t i = 0; i < v->n_topic_partitions; i++)
		add_run(g, &m->target, v->topic_partitions[i].topic_id,
			v->topic_partitions[i].partitions, v->topic_partitions[i].n_partitions);
	partition_set_sort(&m->target);
}

static void replay_current(struct share_group *g, struct share_group_member *m,
			   const struct share_current_record_value *v)
{
	m->epoch = v->member_epoch;
	m->previous_epoch = v->previous_member_epoch;
	partition_set_free(&m->assigned);
	for (int32_t i = 0; i < v->n_assigned_partitions; i++)
		add_run(g, &m->assigned, v->assigned_partitions[i].topic_id,
			v->assigned_partitions[i].partitions,
			v->assigned_partitions[i].n_partitions);
	partition_set_sort(&m->assigned);
}

static void replay_stage(struct share_group *g, const struct share_partitions_record_value_topic *v,
			 enum share_stage stage)
{
	struct share_group_entry *t = share_group_add_topic(g, v->topic_id);

	member_set_text(&t->name, v->topic_name);
	for (int32_t i = 0; i < v->n_partitions; i++)
		if (v->partitions[i] >= 0 && v->partitions[i] < PARTITIONS_MAX)
			share_group_set_stage(g, t, v->partitions[i], stage);
}

/* Kafka lists a partition twice while it resets or deletes its state; the later list wins. */
static void replay_partitions(struct share_group *g, const struct share_partitions_record_value *v)
{
	for (int32_t i = 0; i < g->n_topics; i++)
		if (g->topics[i])
			share_group_forget_state(g, g->topics[i]);
	for (int32_t i = 0; i < v->n_initializing_topics; i++)
		replay_stage(g, &v->initializing_topics[i], SHARE_STAGE_INITIALIZING);
	for (int32_t i = 0; i < v->n_initialized_topics; i++)
		replay_stage(g, &v->initialized_topics[i], SHARE_STAGE_INITIALIZED);
	for (int32_t i = 0; i < v->n_deleting_topics; i++) {
		struct share_group_entry *t =
			share_group_add_topic(g, v->deleting_topics[i].topic_id);

		member_set_text(&t->name, v->deleting_topics[i].topic_name);
		share_group_reserve_stages(
			t, i32_min(v->deleting_topics[i].n_partitions, PARTITIONS_MAX));
		share_group_begin_deletion(g, t);
	}
}

static void replay_target_epoch(struct share_group *g,
				const struct share_target_epoch_record_value *v)
{
	g->target_epoch = v->assignment_epoch;
	g->target_wall_ms = v->assignment_timestamp;
}

static void replay_value(struct share_group *g, int16_t type, struct str member, const void *v)
{
	switch (type) {
	case RECORD_SHARE_MEMBER: replay_member(g, make_member(g, member), v); break;
	case RECORD_SHARE_EPOCH:
		g->epoch = ((const struct share_epoch_record_value *)v)->epoch;
		break;
	case RECORD_SHARE_TARGET_EPOCH: replay_target_epoch(g, v); break;
	case RECORD_SHARE_TARGET: replay_target(g, make_member(g, member), v); break;
	case RECORD_SHARE_CURRENT: replay_current(g, make_member(g, member), v); break;
	default: replay_partitions(g, v); break;
	}
}

static void replay_tombstone(struct share_group *g, int16_t type, struct str member)
{
	struct share_group_member *m = strmap_find(&g->by_id, member);

	if (type == RECORD_SHARE_PARTITIONS)
		replay_partitions(g, &(struct share_partitions_record_value){ 0 });
	else if (m && type == RECORD_SHARE_TARGET)
		partition_set_free(&m->target);
	else if (m && type == RECORD_SHARE_CURRENT)
		partition_set_free(&m->assigned);
	else if (m && type == RECORD_SHARE_MEMBER)
		share_group_free_member(g, m);
}

enum err share_group_replay(struct share_group *g, int16_t type, struct str member,
			    struct str value)
{
	const struct schema *schema = get_value_schema(type);
	struct arena arena;
	struct reader r;
	enum err e;
	void *v;

	if (!schema)
		return ERR_UNSUPPORTED;
	if (str_null(value)) {
		replay_tombstone(g, type, member);
		return ERR_OK;
	}
	arena_init(&arena, SHARE_WORK_BYTES_MAX);
	v = arena_must(&arena, schema->size);
	reader_init(&r, value.at, value.n);
	if (!(e = reader_i16(&r) == 0 ? schema_decode(schema, 0, &r, &arena, v) : ERR_CORRUPT))
		replay_value(g, type, member, v);
	arena_fini(&arena);
	return e;
}

/* Kafka may leave epochs below 1, which a member cannot be given. */
void share_group_finish_replay(struct share_group *g, const struct share_group_now *now)
{
	g->target_epoch = i32_max(g->target_epoch, 1);
	g->epoch = i32_max(g->epoch, g->target_epoch);
	g->changes = 0;
	g->is_stale = true;
	g->wake_ms = now->ms;
	LIST_FOR (m, &g->members, struct share_group_member, node)
		m->deadline_ms = now->ms + now->session_ms;
}
