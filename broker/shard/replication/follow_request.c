/* follow_request.c - builds a fetcher's requests: one Fetch for all of its partitions, and
 * ListOffsets for a log that is out of its leader's range. */
#include <stdatomic.h>

#include "broker/log/holes.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/replication/follow_priv.h"
#include "broker/shard/replication/reconcile.h"
#include "broker/shard/base/shard.h"
#include "common/base/mark.h"
#include "kafka/apis.h"
#include "kafka/fetch.h"
#include "kafka/list_offsets.h"

#define MEMBERS_PER_WAIT 256
#define WAIT_MS_MAX 3000 /* well below the patience with the leader */
#define HELD_WAIT_MS 5   /* without a session, no second fetch ends the poll for a held member */

static void send_fetch(struct follow *, enum asked_kind);
static void fill_fetch(struct follow *, struct fetch_request *);
static int32_t piece(const struct partition *);
static void fill_forgotten(struct follow *, struct fetch_request *);
static void send_range(struct follow *, struct partition *);
static void send_request(struct follow *, enum asked_kind, const void *);

/* A poll that ends with nothing costs both sides a look at each partition of the session, so one of
 * thousands is longer.  News end it at once, whatever its length.  A leader counts from the fetch's
 * arrival: one that waited for as long as a follower may lag would cost the place in the ISR. */
static int64_t wait_ms(const struct follow *f)
{
	const struct broker_conf *c = f->shard->broker->conf;
	int64_t longer = (int64_t)c->fetch_wait_ms * f->n_members / MEMBERS_PER_WAIT;

	return i64_max(i64_min(c->fetch_wait_ms, c->lag_max_ms / 2 + 1),
		       i64_min(longer, i64_min(c->lag_max_ms / 6, WAIT_MS_MAX)));
}

static bool is_out(const struct follow *f, enum asked_kind kind)
{
	return f->asked[kind].call.remote != NULL;
}

static bool has_urgent(const struct follow *f)
{
	for (const struct list *n = f->changes.next; n != &f->changes; n = n->next)
		if (CONTAINER_OF(n, const struct partition, follow.change)->follow.is_urgent)
			return true;
	return false;
}

static bool has_fetching(const struct follow *f)
{
	LIST_FOR (p, &f->members, struct partition, follow.node)
		if (p->follow.state == FOLLOW_FETCHING)
			return true;
	return false;
}

/* Does a member wait for a job on its log? */
static bool has_waiting(const struct follow *f)
{
	if (f->n_held > 0)
		return true;
	LIST_FOR (p, &f->members, struct partition, follow.node)
		if (p->discarding.is_cutting)
			return true;
	return false;
}

static void ask_ranges(struct follow *f)
{
	LIST_FOR (p, &f->members, struct partition, follow.node)
		if (p->follow.needs_range) {
			send_range(f, p);
			return;
		}
	f->has_ranging = false;
}

/* A fetch tells the leader that all before it is stored: here that means on the disk.  Within a
 * session it tells only of those that changed, and there may be thousands of others. */
static bool is_stored(const struct follow *f)
{
	if (!f->is_synced)
		return true;
	LIST_FOR (p, &f->changes, struct partition, follow.change)
		if (!flushing_is_over(p))
			return false;
	if (f->session_id != 0)
		return true;
	LIST_FOR (p, &f->members, struct partition, follow.node)
		if (p->follow.state == FOLLOW_FETCHING && !flushing_is_over(p))
			return false;
	return true;
}

static bool is_full(const struct partition *p)
{
	return dirs_is_full(p->shard->broker->dirs, p->dir);
}

/* The leader's session keeps what it was told last, so a disk that became full or has space again
 * is a change of all its partitions. */
static void note_space_changes(struct follow *f)
{
	uint32_t n = atomic_load(&f->shard->broker->dirs->n_space_changes);

	if (n == f->space_changes)
		return;
	f->space_changes = n;
	LIST_FOR (p, &f->members, struct partition, follow.node)
		if (p->follow.state == FOLLOW_FETCHING && p->follow.told_full != is_full(p)) {
			p->follow.is_urgent = true;
			follow_note_change(p);
		}
}

/* Normally one fetch in flight.  A second one goes out for a partition that was just added: the
 * leader ends the long poll of the first when it reads it.  In a bulk fetcher, it would bring the
 * same records again. */
void follow_ask_more(struct follow *f)
{
	bool is_first_out = is_out(f, ASKED_FETCH), is_second_out = is_out(f, ASKED_SECOND_FETCH);

	if (!peer_is_up(f->remote))
		return;
	if (f->has_ranging && !f->is_ranging)
		ask_ranges(f);
	note_space_changes(f);
	if (!is_stored(f))
		return; /* follow_flushed */
	if (!has_fetching(f) && (f->n_forgotten == 0 || has_waiting(f)))
		return; /* the leader would respond at once to a session without partitions */
	if (!is_first_out && !is_second_out)
		send_fetch(f, ASKED_FETCH);
	else if (is_first_out != is_second_out && f->session_id != 0 && !f->is_bulk &&
		 has_urgent(f))
		send_fetch(f, is_first_out ? ASKED_SECOND_FETCH : ASKED_FETCH);
}

/* The session's epoch is counted here, when the request is made; the leader counts when it reads
 * it. */
static void send_fetch(struct follow *f, enum asked_kind kind)
{
	struct fetch_request in;
	const struct broker_conf *c = f->shard->broker->conf;
	const struct image_broker *self = image_broker(f->shard->image, c->node_id);

	schema_init(&fetch_request_schema, &in);
	in.replica_state.replica_id = c->node_id;
	in.replica_state.replica_epoch = self ? self->epoch : -1;
	in.max_wait_ms = (int32_t)wait_ms(f);
	in.min_bytes = i32_max(c->fetch_min_bytes, 1); /* 0: neither would ever rest */
	if (f->is_synced && c->fetch_linger_ms > 0 && f->linger.min_bytes > in.min_bytes) {
		MARK(follower_fetch_lingers);
		in.min_bytes = f->linger.min_bytes;
		in.max_wait_ms = i32_min(in.max_wait_ms, c->fetch_linger_ms);
	}
	if (f->session_id == 0 && has_waiting(f))
		in.max_wait_ms = i32_min(in.max_wait_ms, HELD_WAIT_MS);
	in.max_bytes = c->fetch_response_bytes;
	in.session_id = f->session_id;
	in.session_epoch = f->session_epoch;
	in.rack_id = STR("");
	fill_fetch(f, &in);
	fill_forgotten(f, &in);
	if (in.n_topics == 0 && f->session_id == 0)
		return; /* everybody rests */
	if (f->session_id != 0)
		f->session_epoch = f->session_epoch == INT32_MAX ? 1 : f->session_epoch + 1;
	send_request(f, kind, &in);
	arena_reset(&f->arena);
}

/* A full request lists every member that fetches, an incremental one those that changed. */
static void fill_fetch(struct follow *f, struct fetch_request *in)
{
	bool full = f->session_id == 0;
	int32_t n = 0;

	if (full) {
		LIST_FOR (p, &f->members, struct partition, follow.node)
			if (p->follow.state == FOLLOW_FETCHING)
				follow_note_change(p);
	}
	for (struct list *l = f->changes.next; l != &f->changes; l = l->next)
		n++;
	in->topics = schema_new(&fetch_request_topic_schema, &f->arena, n);
	while (!list_empty(&f->changes)) {
		struct partition *p =
			CONTAINER_OF(f->changes.next, struct partition, follow.change);
		list_remove(&p->follow.change);
		if (p->follow.state != FOLLOW_FETCHING)
			continue;
		struct fetch_request_topic *t = &in->topics[in->n_topics++];
		t->topic_id = p->topic_id;
		t->n_partitions = 1;
		t->partitions = schema_new(&fetch_request_partition_schema, &f->arena, 1);
		t->partitions[0].partition = p->number;
		t->partitions[0].current_leader_epoch = p->replica.leader_epoch;
		t->partitions[0].fetch_offset = p->replica.log_end;
		t->partitions[0].last_fetched_epoch = reconcile_fetch_epoch(p);
		t->partitions[0].log_start_offset = p->durable_start.offset;
		t->partitions[0].partition_max_bytes = piece(p);
		t->partitions[0].producers_from = producer_sync_from(p);
		t->partitions[0].is_full = p->follow.told_full = is_full(p);
		t->partitions[0].stream_token = p->follow.stream_token;
		t->partitions[0].is_probe = p->follow.is_probing;
		if (reconcile_predates_loss(p)) {
			t->partitions[0].is_probe = t->partitions[0].predates_loss = true;
			t->partitions[0].was_compacted = plog_was_compacted(p->log);
		}
		p->follow.in_session = true;
		p->follow.is_urgent = false;
	}
}

static int32_t piece(const struct partition *p)
{
	int32_t max = p->shard->broker->conf->fetch_bytes;

	if (copy_pacing_limits_replica(p, p->replica.self))
		max = copy_pacing_limit_piece(p, max);
	return partition_throttles(p, p->replica.self)
		       ? throttle_piece(p->shard->dynamic.follower_throttle, max)
		       : max;
}

static void fill_forgotten(struct follow *f, struct fetch_request *in)
{
	if (f->session_id != 0 && f->n_forgotten > 0) {
		in->forgotten_topics_data = schema_new(&fetch_request_forgotten_topic_schema,
						       &f->arena, f->n_forgotten);
		in->n_forgotten_topics_data = f->n_forgotten;
		for (int32_t i = 0; i < f->n_forgotten; i++) {
			struct fetch_request_forgotten_topic *t = &in->forgotten_topics_data[i];
			t->topic_id = f->forgotten[i].topic_id;
			t->partitions = arena_must(&f->arena, sizeof(int32_t));
			t->partitions[0] = f->forgotten[i].partition;
			t->n_partitions = 1;
		}
	}
	f->n_forgotten = 0;
}

static void send_request(struct follow *f, enum asked_kind kind, const void *in)
{
	bool is_fetch = kind < ASKED_END;

	f->asked[kind].number = ++f->n_asked;
	peer_send(f->remote, &f->asked[kind].call, is_fetch ? API_FETCH : API_LIST_OFFSETS,
		  is_fetch ? FETCH_VERSION : OFFSETS_VERSION, in);
}

static void send_range(struct follow *f, struct partition *p)
{
	static const int64_t times[ASKED_KINDS] = { [ASKED_END] = -1, [ASKED_START] = -2 };

	f->is_ranging = true;
	f->ranged = (struct forgotten){ p->topic_id, p->number };
	for (enum asked_kind kind = ASKED_END; kind <= ASKED_START; kind++) {
		struct list_offsets_request in;
		struct list_offsets_request_topic t;
		struct list_offsets_request_partition one;
		schema_init(&list_offsets_request_schema, &in);
		schema_init(&list_offsets_request_topic_schema, &t);
		schema_init(&list_offsets_request_partition_schema, &one);
		in.replica_id = f->shard->broker->conf->node_id;
		in.topics = &t;
		in.n_topics = 1;
		t.name = p->topic;
		t.partitions = &one;
		t.n_partitions = 1;
		one.partition_index = p->number;
		one.current_leader_epoch = p->replica.leader_epoch;
		one.timestamp = times[kind];
		send_request(f, kind, &in);
	}
}
