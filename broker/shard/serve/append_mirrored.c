/* append_mirrored.c - see append_mirrored.h.  copy_rules.h judges each batch. */
#include "broker/shard/serve/append_mirrored.h"

#include <stdio.h>

#include "broker/log/holes.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/dirs/space.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/partition_write.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/tier/tier_task.h"
#include "common/base/log.h"
#include "common/meta/restoring.h"
#include "common/wire/marker.h"

#define NO_COORDINATOR (-1) /* the coordinator epoch of an operator's abort, as in Kafka */

struct group { /* batches for one writev; they point into the fetch response */
	struct plog_batch v[WRITE_GROUP_BATCHES];
	int n;
	int64_t bytes;
};

struct restart {
	struct discard_cut cut;
	int32_t last_epoch;
	uint8_t batch[];
};

static const struct discard below_source = { DISCARD_SOURCE_LOG_START, EVIDENCE_LEADER_LOG_START };

static enum mirrored_result judge_error(struct partition *p, enum err e)
{
	if (e && (plog_failed(p->log) || !partition_note_full(p, e)))
		partition_fail(p, e);
	if (p->state != PARTITION_OPEN)
		return MIRRORED_OFFLINE;
	if (e == ERR_PENDING)
		return MIRRORED_PENDING;
	return e ? MIRRORED_FULL : MIRRORED_OK;
}

static bool is_log_empty(const struct partition *p)
{
	return plog_start(p->log) == plog_end(p->log);
}

/* In neither tier. */
static bool has_no_records(const struct partition *p)
{
	return is_log_empty(p) && partition_get_start(p) == plog_end(p->log);
}

int64_t mirrored_get_position(const struct partition *p)
{
	return i64_max(p->replica.log_end, p->copy.skipped_to);
}

/* The log end that a stopping leader has reported must stay its end. */
static bool admits_records(const struct partition *p)
{
	return partition_is_leader(p) && p->mirroring.is_copy &&
	       p->copy.topic_state != WEIR__MIRROR_TOPIC_STATE__MIRROR_STOPPING &&
	       p->copy.topic_state != WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED;
}

enum mirrored_result mirrored_check_room(struct partition *p)
{
	if (partition_fail_if_lost(p))
		return MIRRORED_OFFLINE;
	if (!admits_records(p) || p->discarding.is_cutting)
		return MIRRORED_BUSY;
	if (dirs_is_full(p->shard->broker->dirs, p->dir) || replica_needs_full(&p->replica))
		return MIRRORED_FULL;
	if (!replica_has_enough(&p->replica) ||
	    copy_window_is_full(&p->copy.window, p->replica.high_watermark))
		return MIRRORED_BUSY;
	return MIRRORED_OK;
}

/* ---- transactions whose end was not copied --------------------------------------------------- */

static enum err write_abort(struct partition *p, const struct producer_entry *e)
{
	struct marker abort = { .coordinator_epoch = NO_COORDINATOR };
	uint8_t at[MARKER_BYTES_MAX];
	size_t n = marker_write(at, &abort, e->id, e->epoch, env_wall_ms(p->shard->env));
	int64_t id = e->id; /* the marker may remove the entry */
	enum err err = partition_write_own_batch(p, at, n, plog_end(p->log));

	if (!err)
		log_warn("mirror", "aborted a transaction whose end was not copied",
			 F_Z("partition", p->dir_name), F_I64("producer_id", id),
			 F_I64("marker_offset", plog_end(p->log) - 1));
	return err;
}

/* The markers take offsets below `limit`.  If there are too few, none is written: any of the
 * transactions may have ended in the gap, and would then stay open for ever, or be committed with
 * its producer's next one.
 *
 * Entries with an open transaction are never removed, so the rows stay valid. */
static enum mirrored_result abort_open(struct partition *p, int64_t limit)
{
	const struct producer_entry **rows;
	int32_t n = 0;
	bool has_room;
	enum err e = partition_know_producers(p);

	if (e || producers_first_open(&p->producers) < 0 || limit <= plog_end(p->log))
		return judge_error(p, e);
	rows = mem_alloc(sizeof(*rows) * (size_t)(producers_count(&p->producers) + 1));
	MAP_FOR (slot, &p->producers.by_id)
		if (((const struct producer_entry *)slot->value)->txn_first_offset >= 0)
			rows[n++] = slot->value;
	has_room = n <= limit - plog_end(p->log);
	for (int32_t i = 0; has_room && !e && i < n; i++)
		e = write_abort(p, rows[i]);
	mem_free(rows);
	return has_room ? judge_error(p, e) : MIRRORED_NARROW_GAP;
}

/* ---- the source's batches -------------------------------------------------------------------- */

static void end_restart(struct discard_cut *c, enum err e)
{
	struct restart *r = CONTAINER_OF(c, struct restart, cut);
	struct partition *p = c->change.p;

	if (!e) {
		copy_state_adopt_last_epoch(p, r->last_epoch, c->offset);
		counts_add(&p->shard->counts, p->counts, COUNT_BYTES_IN, c->batch.size);
		counts_add(&p->shard->counts, p->counts, COUNT_RECORDS_IN, c->batch.n_records);
	} else if (e != ERR_CLOSED) {
		(void)judge_error(p, e);
	}
	mem_free(r);
}

/* With `first`: the source's log starts inside that batch, and so does the copy. */
static enum mirrored_result restart_empty_log(struct partition *p, int64_t offset,
					      int32_t last_epoch, const struct batch *first)
{
	struct restart *r = mem_alloc(sizeof(*r) + (first ? (size_t)first->size : 0));

	r->cut = (struct discard_cut){
		.kind = CUT_WHOLE, .offset = offset, .why = below_source, .done = end_restart
	};
	r->last_epoch = last_epoch;
	if (first) {
		r->cut.batch = *first;
		r->cut.batch.at = memcpy(r->batch, first->at, (size_t)first->size);
	}
	discard_submit_cut(p, &r->cut);
	return MIRRORED_BUSY;
}

static enum mirrored_result write_group(struct partition *p, const struct group *g,
					struct mirrored_append *out)
{
	int64_t end = plog_end(p->log), first = g->v[0].view.base_offset;
	enum mirrored_result result = end < p->copy.skipped_to ? abort_open(p, first) : MIRRORED_OK;
	enum err e;

	/* A log that was emptied after the skip can restart, which ends its transactions. */
	if (result == MIRRORED_NARROW_GAP ? has_no_records(p) : !result && first < end)
		return restart_empty_log(p, first, EPOCH_NONE, &g->v[0].view);
	if (result)
		return result;
	if ((e = partition_write_new(p, g->v, g->n)))
		return judge_error(p, e);
	copy_window_add(&p->copy.window, p->replica.high_watermark, end, g->bytes);
	out->bytes += g->bytes;
	for (int i = 0; i < g->n; i++) {
		out->records += g->v[i].view.n_records;
		out->newest_timestamp_ms =
			i64_max(out->newest_timestamp_ms, g->v[i].view.max_timestamp_ms);
	}
	return judge_error(p, ERR_OK);
}

/* A group must fit one segment. */
static bool is_group_full(const struct group *g, const struct batch *next)
{
	return g->n == WRITE_GROUP_BATCHES || g->bytes >= WRITE_GROUP_BYTES ||
	       (g->n > 0 && batch_last_offset(next) - g->v[0].view.base_offset > HOLE_WIDE);
}

/* A stale copy that an operator has kept may have transactions open whose markers the source has
 * compacted away.  They cannot be aborted, because a marker may also still follow. */
static bool may_pass_lost_marker(const struct partition *p, int64_t next, const struct batch *b)
{
	int64_t first_open;

	if (next >= p->mirroring.gap_end || next < p->copy.skipped_to)
		return false;
	first_open = producers_first_open(&p->producers);
	return first_open >= 0 && first_open < p->mirroring.truncate_offset &&
	       (b->base_offset > next || (b->n_records == 0 && (b->attributes & BATCH_CONTROL)));
}

/* The batches before one that is refused are kept. */
static enum mirrored_result write_records(struct partition *p, struct str rest,
					  struct mirrored_append *out)
{
	struct copy_cursor cursor = { plog_end(p->log), epoch_cache_latest(&p->epochs),
				      p->replica.leader_epoch, is_log_empty(p) };
	not_zeroed struct group g;
	enum mirrored_result result;
	enum copy_verdict verdict;
	const char *fault;
	struct batch b;
	enum err e;

	if (cursor.next < p->mirroring.gap_end && (e = partition_know_producers(p)))
		return judge_error(p, e);
	g.bytes = g.n = 0;
	for (int64_t next = cursor.next;
	     (verdict = copy_judge_batch(&cursor, rest, &b, &fault)) <= COPY_SKIP;
	     next = cursor.next) {
		rest = (struct str){ rest.at + b.size, rest.n - (size_t)b.size };
		if (verdict == COPY_SKIP)
			continue;
		if (is_group_full(&g, &b) || (g.n > 0 && may_pass_lost_marker(p, next, &b))) {
			if ((result = write_group(p, &g, out)))
				return result;
			g.bytes = g.n = 0;
		}
		if (may_pass_lost_marker(p, next, &b))
			return MIRRORED_NARROW_GAP;
		g.v[g.n++] = (struct plog_batch){ b.at, b.at + BATCH_HEADER_BYTES, b };
		g.bytes += b.size;
	}
	if (g.n > 0 && (result = write_group(p, &g, out)))
		return result;
	if (verdict == COPY_INCOMPLETE)
		return MIRRORED_OK;
	out->epoch = i32_max(b.leader_epoch, 0);
	if (verdict == COPY_NEEDS_EPOCH)
		return MIRRORED_NEEDS_EPOCH;
	snprintf(out->text, sizeof(out->text), "the source's batch at offset %lld is refused: %s",
		 (long long)mirrored_get_position(p), fault);
	return MIRRORED_INVALID;
}

void mirrored_append(struct partition *p, struct str records, struct mirrored_append *out)
{
	out->bytes = out->records = 0;
	out->newest_timestamp_ms = out->epoch = -1;
	out->text[0] = '\0';
	if (!(out->result = mirrored_check_room(p)))
		out->result = write_records(p, records, out);
}

/* ---- the source's log start ------------------------------------------------------------------ */

/* The source's log may start inside a batch, so a log with records does not end there: its gap is
 * written with the next batch, unless the source has none. */
enum mirrored_result mirrored_skip_to(struct partition *p, int64_t source_log_start,
				      int64_t source_end, int32_t source_epoch)
{
	enum mirrored_result room = mirrored_check_room(p);

	if (room != MIRRORED_OK || source_log_start <= plog_end(p->log))
		return room;
	if (source_log_start > INT64_MAX - INT32_MAX)
		return MIRRORED_INVALID;
	if (has_no_records(p))
		return restart_empty_log(p, source_log_start, source_epoch, NULL);
	if (source_end != source_log_start) {
		p->copy.skipped_to = source_log_start;
		return MIRRORED_OK;
	}
	if ((room = abort_open(p, source_end)) || plog_end(p->log) == source_end)
		return room;
	return judge_error(p, partition_write_empty_batch(p, source_end - 1));
}

enum mirrored_result mirrored_trim(struct partition *p, int64_t source_log_start)
{
	int64_t wanted = i64_min(source_log_start, p->replica.log_end);
	int64_t committed = i64_min(wanted, p->replica.high_watermark);
	enum mirrored_result result = MIRRORED_OK;

	if (partition_fail_if_lost(p))
		return MIRRORED_OFFLINE;
	if (!partition_is_leader(p) || !p->mirroring.is_copy || p->discarding.is_cutting)
		return MIRRORED_BUSY;
	if (committed > partition_get_start(p) &&
	    !tier_task_raise_start(p, committed, below_source))
		result = judge_error(p, discard_log_start(p, committed, below_source));
	return result == MIRRORED_OK && committed < wanted ? MIRRORED_BUSY : result;
}

/* ---- the end of a copy ----------------------------------------------------------------------- */

/* A failover's markers are the last batches of the log, so any leader finds them again. */
static int32_t find_failover_aborts(const struct partition *p)
{
	int64_t offset = plog_end(p->log) - 1;
	int32_t i = p->aborted.n;

	for (; i > 0 && p->aborted.v[i - 1].last_offset == offset; i--, offset--) {
		const struct producer_entry *e =
			producers_find(&p->producers, p->aborted.v[i - 1].producer_id);

		if (!e || e->coordinator_epoch != NO_COORDINATOR)
			break;
	}
	return i;
}

/* The markers may use the reserve of a full disk, like a coordinator's. */
enum mirrored_result
mirrored_abort_open(struct partition *p,
		    void (*each)(void *arg, int64_t producer_id, int64_t first_offset), void *arg)
{
	enum mirrored_result result;

	if (partition_fail_if_lost(p))
		return MIRRORED_OFFLINE;
	if (!partition_is_leader(p) || p->mirroring.is_copy ||
	    p->copy.topic_state != WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER)
		return MIRRORED_BUSY;
	if ((result = abort_open(p, INT64_MAX)))
		return result;
	for (int32_t i = find_failover_aborts(p); i < p->aborted.n; i++)
		each(arg, p->aborted.v[i].producer_id, p->aborted.v[i].first_offset);
	return MIRRORED_OK;
}

/* The high watermark of an empty log jumps before the followers do, so they are asked too. */
bool mirrored_is_settled(const struct partition *p)
{
	const struct replica *r = &p->replica;

	if (!partition_is_leader(p) || r->high_watermark < r->log_end || p->doubts_producers ||
	    p->discarding.is_cutting || producers_first_open(&p->producers) >= 0)
		return false;
	/* Below min.insync.replicas, an eligible replica with a longer log may yet be elected. */
	if (!replica_has_enough(r))
		return false;
	for (int32_t i = 0; r->log_end > 0 && i < r->n_peers; i++) {
		const struct replica_peer *peer = &replica_peers(r)[i];

		if (peer->id != r->self && (r->isr & 1u << i) && peer->log_end < r->log_end)
			return false;
	}
	return true;
}

int64_t mirrored_find_highest_producer(const struct partition *p)
{
	int64_t highest = -1;

	MAP_FOR (slot, &p->producers.by_id) {
		const struct producer_entry *e = slot->value;

		if (!producer_id_is_restored(e->id))
			highest = i64_max(highest, e->id);
	}
	return highest;
}
