/* states.c - serves the requests of the share coordinator, and replays its partition.
 *
 *   request -> decide the next state -> record -> committed -> the state changes -> response
 *
 * A record that cannot be written therefore changes nothing.  Every request but a summary writes
 * one: a broker that has lost the partition without knowing it cannot commit, and so confirms
 * nothing from its stale state. */
#include "broker/coord/share/states.h"

#include "broker/coord/share/states_priv.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"
#include "common/meta/mirrors.h"

#define ENTRIES_MAX 1000000 /* of one coordinator */
#define SCRATCH_BYTES_MAX ((size_t)256 << 20)

/* ---- entries --------------------------------------------------------------------------------- */

struct str share_state_format_key(char *room, struct str group, struct uuid topic_id,
				  int32_t partition)
{
	char id[UUID_TEXT];
	struct text rest;

	if (group.n > 0)
		memcpy(room, group.at, group.n);
	uuid_text(topic_id, id);
	text_init(&rest, room + group.n, SHARE_KEY_EXTRA_BYTES);
	text_printf(&rest, ":%s:%d", id, partition);
	return (struct str){ room, group.n + rest.n };
}

static struct share_entry *add_entry(struct coord *c, struct share_snapshot_record_key id)
{
	struct share_entry *e = mem_alloc(sizeof(*e) + id.group_id.n + SHARE_KEY_EXTRA_BYTES);

	e->at = c;
	e->key = share_state_format_key(e->text, id.group_id, id.topic_id, id.partition);
	e->id = id;
	e->id.group_id.at = e->text;
	strmap_put(&shares_of(c)->by_key, e->key, e);
	return e;
}

static void remove_entry(struct share_entry *e)
{
	strmap_remove(&shares_of(e->at)->by_key, e->key);
	stored_state_fini(&e->state);
	mem_free(e);
}

/* ---- records --------------------------------------------------------------------------------- */

static void give_state(struct coord_request *request, const struct stored_state *s)
{
	struct share_state_call *call = CONTAINER_OF(request, struct share_state_call, request);
	struct share_state_op *op = &call->op;

	op->state_epoch = s->state_epoch;
	op->leader_epoch = s->leader_epoch;
	op->start_offset = s->start_offset;
	op->n_complete = s->n_complete;
	if (op->verb != SHARE_STATE_READ || s->n_ranges == 0)
		return;
	call->read = mem_alloc(sizeof(*s->ranges) * (size_t)s->n_ranges);
	memcpy(call->read, s->ranges, sizeof(*s->ranges) * (size_t)s->n_ranges);
	op->ranges = call->read;
	op->n_ranges = s->n_ranges;
}

static void take_next_state(struct share_entry *e)
{
	stored_state_fini(&e->state);
	e->state = e->next;
	e->has_state = !e->is_deleting;
	if (e->state.n_updates > 0)
		return;
	e->snapshot_offset = e->next_offset;
	e->snapshot_ms = env_wall_ms(e->at->env);
	e->topic_deleted_ms = e->next_topic_deleted_ms;
}

/* Waiting requests go first, so that none that the response causes overtakes them. */
static void on_written(struct coord_write *w, enum kerr error)
{
	struct share_entry *e = CONTAINER_OF(w, struct share_entry, write);
	struct coord *c = e->at;
	struct coord_request *request = e->request;
	bool has_waiters = e->has_waiters;

	if (error == KERR_NONE)
		take_next_state(e);
	else
		stored_state_fini(&e->next);
	if (error == KERR_NONE && request)
		give_state(request, &e->state);
	e->next = (struct stored_state){ 0 };
	e->request = NULL;
	e->is_writing = e->is_deleting = e->has_waiters = false;
	if (!e->has_state)
		remove_entry(e);
	if (has_waiters && c->state == COORD_READY)
		coord_release(c, KERR_NONE);
	if (request)
		coord_respond(request, error);
}

static void on_late(struct coord_write *w)
{
	struct share_entry *e = CONTAINER_OF(w, struct share_entry, write);
	struct coord_request *request = e->request;

	e->request = NULL;
	if (request)
		coord_respond(request, KERR_COORDINATOR_NOT_AVAILABLE);
}

static void begin_write(struct share_entry *e)
{
	arena_reset(&shares_of(e->at)->scratch);
	e->is_writing = true;
	e->write = (struct coord_write){ .done = on_written, .late = on_late };
	coord_write(e->at, &e->write);
}

static void write_snapshot(struct share_entry *e, int64_t topic_deleted_ms)
{
	struct coord *c = e->at;
	const struct stored_state *s = &e->next;
	struct share_snapshot_record_value v = {
		.snapshot_epoch = s->snapshot_epoch,
		.state_epoch = s->state_epoch,
		.leader_epoch = s->leader_epoch,
		.start_offset = s->start_offset,
		.delivery_complete_count = s->n_complete,
		.create_timestamp = e->created_ms,
		.write_timestamp = env_wall_ms(c->env),
		.state_batches = state_batches_pack(&shares_of(c)->scratch, s->ranges, s->n_ranges),
		.n_state_batches = s->n_ranges,
	};
	uint8_t header[STATE_RECORD_HEADER_BYTES];
	struct record r = { 0 };

	if (topic_deleted_ms > 0)
		state_record_add_header(&r, topic_deleted_ms, header);
	e->next_topic_deleted_ms = topic_deleted_ms;
	e->next_offset = coord_get_next_offset(c);
	coord_add_record(c, &r, STATE_RECORD_SNAPSHOT, &share_snapshot_record_key_schema, &e->id, 0,
			 &share_snapshot_record_value_schema, &v);
	begin_write(e);
}

static void write_update(struct share_entry *e, const struct state_change *change)
{
	struct share_update_record_value v = {
		.snapshot_epoch = e->next.snapshot_epoch,
		.leader_epoch = e->next.leader_epoch,
		.start_offset = e->next.start_offset,
		.delivery_complete_count = e->next.n_complete,
		.state_batches = state_batches_pack(&shares_of(e->at)->scratch, change->ranges,
						    change->n_ranges),
		.n_state_batches = change->n_ranges,
	};

	coord_add(e->at, STATE_RECORD_UPDATE, &share_snapshot_record_key_schema, &e->id, 0,
		  &share_update_record_value_schema, &v);
	begin_write(e);
}

void share_entry_write_snapshot(struct share_entry *e, int64_t topic_deleted_ms)
{
	stored_state_snapshot(&e->state, &e->next);
	write_snapshot(e, topic_deleted_ms);
}

void share_entry_delete(struct share_entry *e)
{
	e->is_deleting = true;
	coord_add(e->at, STATE_RECORD_SNAPSHOT, &share_snapshot_record_key_schema, &e->id, 0, NULL,
		  NULL);
	begin_write(e);
}

/* ---- requests -------------------------------------------------------------------------------- */

static struct state_change make_change(const struct share_state_op *op)
{
	if (op->verb == SHARE_STATE_READ)
		return (struct state_change){ -1, op->leader_epoch, -1, -1, NULL, 0 };
	return (struct state_change){ op->state_epoch,  op->leader_epoch, op->n_complete,
				      op->start_offset, op->ranges,       op->n_ranges };
}

/* The leader epoch tells which cuts and which records of the log came after a state.  A new state
 * precedes only the cut that an unclean election has yet to record.  Among a copy's records it gets
 * the lowest such epoch, because the mirror takes a higher one for local progress. */
static int32_t choose_leader_epoch(const struct image_partition *p, int64_t start_offset)
{
	int32_t cut_epoch = p->cuts.n > 0 ? log_cuts_get_epoch(&p->cuts) : -1;

	if (p->mirroring.is_copy || start_offset <= p->mirroring.copied_end)
		return cut_epoch;
	return i32_max(cut_epoch, p->leader_epoch - p->is_recovering);
}

static struct state_refusal initialize_state(const struct share_entry *e,
					     const struct share_state_op *op,
					     const struct image_partition *p,
					     struct stored_state *next)
{
	struct state_refusal refusal = stored_state_initialize(
		e ? &e->state : NULL, op->state_epoch, op->start_offset, next);

	if (p && (!e || e->state.state_epoch != op->state_epoch))
		next->leader_epoch = choose_leader_epoch(p, op->start_offset);
	return refusal;
}

/* The partition's leader rewinds the state when it next loads it.  A summary anticipates that. */
static void lower_summary(const struct coord *c, const struct stored_state *s,
			  struct share_state_op *op)
{
	const struct image_topic *t = image_topic_by_id(c->p->shard->image, op->topic_id);
	const struct image_partition *p = t ? image_partition(t, op->partition) : NULL;
	int64_t end = p ? mirror_lower_position(p, s->leader_epoch, INT64_MAX) : INT64_MAX;

	op->start_offset = i64_min(s->start_offset, end);
	for (int32_t i = s->n_ranges - 1; i >= 0 && s->ranges[i].last >= end; i--) {
		const struct state_range *r = &s->ranges[i];

		if (record_state_is_final(r->state) && op->n_complete > 0)
			op->n_complete -= (int32_t)i64_min(op->n_complete,
							   r->last + 1 - i64_max(r->first, end));
	}
}

/* A request that timed out may arrive after the group has begun again.  Older brokers send no
 * epoch. */
static struct state_refusal check_deletion(const struct share_entry *e,
					   const struct share_state_op *op)
{
	if (e && e->has_state && op->state_epoch >= 0 && op->state_epoch != e->state.state_epoch)
		return (struct state_refusal){ KERR_FENCED_STATE_EPOCH,
					       "The share partition was initialized again." };
	return (struct state_refusal){ KERR_NONE, NULL };
}

static struct state_refusal decide_next(struct coord *c, const struct share_entry *e,
					const struct share_state_op *op, struct stored_state *next)
{
	const struct shard *s = c->p->shard;
	const struct image_topic *t = image_topic_by_id(s->image, op->topic_id);
	struct state_change change = make_change(op);
	int32_t updates_max = s->broker->conf->share_updates_per_snapshot;

	if (op->verb == SHARE_STATE_DELETE)
		return check_deletion(e, op);
	if (!t || op->partition >= t->n_partitions)
		return (struct state_refusal){ KERR_UNKNOWN_TOPIC_OR_PARTITION, NULL };
	if (op->verb == SHARE_STATE_INITIALIZE && !e && shares_of(c)->by_key.n >= ENTRIES_MAX)
		return (struct state_refusal){
			KERR_INVALID_REQUEST,
			"The coordinator has too many share partitions: delete unused share groups."
		};
	if (op->verb == SHARE_STATE_INITIALIZE)
		return initialize_state(e, op, image_partition(t, op->partition), next);
	if (e && (e->snapshot_offset < shares_of(c)->rewrite_below || e->topic_deleted_ms > 0))
		updates_max = 0;
	return stored_state_write(e ? &e->state : NULL, &change, updates_max, next);
}

static void change_state(struct coord *c, struct share_entry *e, struct share_state_call *call)
{
	struct share_state_op *op = &call->op;
	struct stored_state next = { 0 };
	struct state_refusal refusal = decide_next(c, e, op, &next);
	struct state_change change = make_change(op);

	if (refusal.error != KERR_NONE) {
		op->message = refusal.message;
		coord_respond(&call->request, refusal.error);
		return;
	}
	if (!e) {
		e = add_entry(c, (struct share_snapshot_record_key){ .group_id = op->group,
								     .topic_id = op->topic_id,
								     .partition = op->partition });
		e->created_ms = env_wall_ms(c->env);
	}
	e->request = &call->request;
	e->next = next;
	if (op->verb == SHARE_STATE_DELETE)
		share_entry_delete(e);
	else if (next.n_updates == 0)
		write_snapshot(e, 0);
	else
		write_update(e, &change);
}

void coord_serve_share_state(struct coord *c, struct coord_request *request)
{
	static const struct stored_state none = { .leader_epoch = -1,
						  .n_complete = -1,
						  .start_offset = -1 };
	struct share_state_call *call = CONTAINER_OF(request, struct share_state_call, request);
	struct share_entry *e = strmap_find(&shares_of(c)->by_key, request->group);

	if (call->op.verb == SHARE_STATE_SUMMARIZE) {
		give_state(request, e && e->has_state ? &e->state : &none);
		if (e && e->has_state)
			lower_summary(c, &e->state, &call->op);
		coord_respond(request, KERR_NONE);
	} else if (e && e->is_writing) {
		e->has_waiters = true;
		coord_wait(c, request);
	} else {
		change_state(c, e, call);
	}
}

/* ---- with the leadership --------------------------------------------------------------------- */

/* Pruning can leave updates without their snapshot; a later snapshot or tombstone follows them. */
static bool apply_record(struct coord *c, const struct state_record *r, int64_t offset)
{
	char *room = arena_must(&shares_of(c)->scratch, r->key.group_id.n + SHARE_KEY_EXTRA_BYTES);
	struct share_entry *e = strmap_find(
		&shares_of(c)->by_key,
		share_state_format_key(room, r->key.group_id, r->key.topic_id, r->key.partition));
	struct stored_state state = { 0 };

	if (r->is_tombstone && e)
		remove_entry(e);
	if (r->is_tombstone)
		return true;
	if (r->type == STATE_RECORD_UPDATE)
		return !e || stored_state_replay_update(&e->state, &r->change);
	if (!stored_state_replay_snapshot(&state, r->snapshot_epoch, &r->change))
		return false;
	if (!e)
		e = add_entry(c, r->key);
	stored_state_fini(&e->state);
	e->state = state;
	e->has_state = true;
	e->snapshot_offset = offset;
	e->snapshot_ms = r->written_ms;
	e->created_ms = r->created_ms;
	e->topic_deleted_ms = r->topic_deleted_ms;
	return true;
}

static void replay_record(struct coord *c, const struct batch *b, const struct record *r)
{
	struct state_record parsed;
	enum err e = state_record_parse(r, &shares_of(c)->scratch, &parsed);

	(void)b;
	if (e != ERR_UNSUPPORTED && (e || !apply_record(c, &parsed, r->offset)))
		log_warn("share", "a record of share state cannot be read and is left out",
			 F_Z("partition", c->p->dir_name), F_I64("offset", r->offset));
	arena_reset(&shares_of(c)->scratch);
}

static void open_coord(struct coord *c)
{
	strmap_init(&shares_of(c)->by_key, prng_u64(&c->env->prng));
	arena_init(&shares_of(c)->scratch, SCRATCH_BYTES_MAX);
}

static void close_coord(struct coord *c)
{
	timer_clear(c->env, &shares_of(c)->prune);
	STRMAP_FOR (slot, &shares_of(c)->by_key) {
		stored_state_fini(&((struct share_entry *)slot->value)->state);
		mem_free(slot->value);
	}
	strmap_fini(&shares_of(c)->by_key);
	arena_fini(&shares_of(c)->scratch);
}

static int32_t get_replicas(const struct broker_conf *conf)
{
	return conf->share_replicas;
}

const struct coord_kind share_coord_kind = {
	.topic = SHARE_TOPIC_NAME,
	.data_bytes = sizeof(struct share_coord),
	.waits_for_commit = true,
	.replicas = get_replicas,
	.open = open_coord,
	.replay = replay_record,
	.start = share_prune_start,
	.close = close_coord,
};
