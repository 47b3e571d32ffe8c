/* Appends what the leader sent byte for byte, or cuts the log where the leader says it diverges.
 *
 * Order matters (KAFKA-14704): a diverging answer is worked before anything of it is believed, its
 * high watermark least of all.  Only batches of an epoch at or below the one we fetched in are
 * taken (KAFKA-18723): the caller drops answers to requests of an earlier epoch. */
#include "broker/shard/replication/follow_apply.h"

#include "broker/log/holes.h"
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/replication/follow.h"
#include "broker/shard/partition/partition_write.h"
#include "broker/shard/replication/lost_start.h"
#include "broker/shard/replication/reconcile.h"
#include "broker/shard/replication/replica_report.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/space.h"
#include "broker/shard/tier/remote_lookup.h"
#include "common/base/log.h"
#include "common/base/mark.h"

/* For so long a follower waits to compare its log with the object store. */
#define FAILING_STORE_WAIT_MS 3000
#define SLOW_STORE_WAIT_MS 30000

struct piece { /* batches to be written by one writev */
	struct plog_batch v[WRITE_GROUP_BATCHES];
	int n;
	int64_t next; /* offset after the last of them */
};

struct follower_cut {
	struct discard_cut cut;
	int64_t high_watermark, leader_start, leader_high_watermark;
	uint8_t batch[];
};

static bool is_throttled(const struct partition *, int64_t bytes);
static bool is_paced(struct partition *, const struct fetch_response_partition *, int64_t from);
static enum follow_verdict refused(struct partition *, int16_t code);
static enum follow_verdict truncate_log(struct partition *,
					const struct fetch_response_partition *);
static bool ends_in_store(const struct partition *, int64_t leader_start);
static enum follow_verdict skip_to_local_start(struct partition *, int64_t leader_start,
					       int64_t leader_end);
static enum follow_verdict fetch_anew(struct partition *, const struct fetch_response_partition *);
static enum err append_all(struct partition *, const struct fetch_response_partition *,
			   bool *is_refused);
static enum follow_verdict restart_log(struct partition *, int64_t offset, struct discard,
				       const struct batch *first);
static bool accept_holes(struct partition *, const struct fetch_response_partition *);
static bool take_batch(struct partition *, struct piece *, const struct batch *);
static enum err write_piece(struct partition *, struct piece *);

static const struct discard behind_leader = { DISCARD_BEHIND_LEADER, EVIDENCE_LEADER_LOG_START };
static const struct discard overcompacted = { DISCARD_OVERCOMPACTED, EVIDENCE_UNCLEAN_ELECTION };

/* The other side of reconcile_skips_records.  A log that has an epoch was emptied by retention, and
 * the response is to a second fetch from its old end. */
static bool is_sent_back(const struct partition *p, const struct fetch_response_partition *r)
{
	return r->is_ineligible && r->records.n <= 0 && reconcile_fetch_epoch(p) < 0 &&
	       plog_start(p->log) == plog_end(p->log) && plog_start(p->log) > r->log_start_offset;
}

/* The leader has agreed with this log, so it has all of its records.  A leader that doubts its own
 * producers lets any follower join the ISR, which the replica must leave before it is emptied. */
static enum follow_verdict regain_start(struct partition *p, int64_t leader_start)
{
	static const struct discard why = { DISCARD_LOST_START, EVIDENCE_COMMITTED_COPY };

	if (leader_start >= plog_start(p->log) || p->reconcile.is_forgetting_start) {
		lost_start_forget(p);
	} else if (partition_is_in_sync(p, p->replica.self) || reconcile_is_in_elr(p)) {
		replica_report_free(p);
		replica_report_lost(p, REPLICA_REPORT_SHORT);
	} else {
		return restart_log(p, leader_start, why, NULL);
	}
	return FOLLOW_REST;
}

/* Errors first, then divergence, then records; the leader's marks are believed only at the end. */
enum follow_verdict follow_apply(struct partition *p, const struct fetch_response_partition *r)
{
	bool is_refused = false, must_wait;
	int64_t from = p->replica.log_end;
	enum err e = ERR_OK;

	if (partition_fail_if_lost(p))
		return FOLLOW_DEAD;
	if (r->error_code == KERR_OFFSET_MOVED_TO_TIERED_STORAGE &&
	    ends_in_store(p, r->log_start_offset))
		return skip_to_local_start(p, r->log_start_offset, r->high_watermark);
	if (r->error_code != KERR_NONE)
		return refused(p, r->error_code);
	if (r->diverging_epoch.end_offset >= 0 || r->diverging_epoch.epoch >= 0)
		return truncate_log(p, r);
	if (reconcile_has_uncompared_tail(p, r->log_start_offset, r->is_ineligible) ||
	    is_sent_back(p, r))
		return restart_log(p, r->log_start_offset, behind_leader, NULL);
	if (r->is_ineligible && reconcile_predates_loss(p) && r->log_start_offset < from)
		return restart_log(p, r->log_start_offset, overcompacted, NULL);
	if (p->mirroring.is_copy && p->conf.is_compacted &&
	    reconcile_missed_source_tombstones(p, r->log_start_offset, r->high_watermark))
		return fetch_anew(p, r);
	reconcile_pass_loss(p);
	p->reconcile.checkpointed_high_watermark = 0;
	if (p->reconcile.has_lost_start && r->log_start_offset >= 0)
		return regain_start(p, r->log_start_offset);
	p->reconcile.expired_to = i64_max(p->reconcile.expired_to, r->tombstones_removed_to);
	if (r->tombstones_removed_to > p->reconcile.tombstones_removed_to) {
		if (reconcile_missed_tombstones(p, r->tombstones_removed_to))
			return fetch_anew(p, r);
		p->reconcile.tombstones_removed_to = r->tombstones_removed_to;
	}
	/* Without its records the response still tells the log start, which frees space.  A leader
	 * that has not heard of the full disk yet is told at once. */
	if (r->records.n > 0 && !space_admits_fetched(p, r->uses_reserve))
		is_refused = p->follow.told_full;
	else if (r->records.n > 0)
		e = append_all(p, r, &is_refused);
	if (partition_note_full(p, e)) {
		is_refused = true; /* what came before the end of the disk counts */
	} else if (e) {
		partition_fail(p, e);
		return FOLLOW_DEAD;
	}
	if (p->discarding.is_cutting) /* by take_batch */
		return FOLLOW_CUT;
	producer_sync_take(p, r->producers);
	partition_step(p,
		       &(struct replica_event){ .kind = REPLICA_EV_APPENDED,
						.now_ms = env_mono_ms(p->shard->env),
						.appended = { plog_end(p->log), r->high_watermark,
							      r->log_start_offset } });
	if (p->state != PARTITION_OPEN)
		return FOLLOW_DEAD;
	if (e == ERR_PENDING)
		return FOLLOW_HOLD;
	if (is_refused)
		return FOLLOW_REST;
	must_wait = is_throttled(p, r->records.n);
	return is_paced(p, r, from) || must_wait ? FOLLOW_WAIT : FOLLOW_GO_ON;
}

/* The balancer's limit; the log ended at `from` before the response. */
static bool is_paced(struct partition *p, const struct fetch_response_partition *r, int64_t from)
{
	int64_t end = p->replica.log_end, backlog = r->high_watermark - end;

	if (end <= from || !copy_pacing_limits_replica(p, p->replica.self))
		return false;
	copy_pacing_charge(p, COPY_FROM_LEADER, backlog, end - from, r->records.n);
	return copy_pacing_get_wait_us(p, COPY_FROM_LEADER, backlog) > 0;
}

/* Counted when it has come; the next piece waits. */
static bool is_throttled(const struct partition *p, int64_t bytes)
{
	struct throttle *t = &p->shard->broker->follower_throttle;
	int64_t rate = p->shard->dynamic.follower_throttle, now_us;

	if (rate == THROTTLE_NONE || !partition_throttles(p, p->replica.self))
		return false;
	now_us = env_mono_us(p->shard->env);
	throttle_take(t, rate, now_us, bytes);
	return throttle_wait_us(t, rate, now_us) > 0;
}

static enum follow_verdict refused(struct partition *p, int16_t code)
{
	if (code == KERR_OFFSET_OUT_OF_RANGE)
		return FOLLOW_ASK_RANGE;
	if (code == KERR_FENCED_LEADER_EPOCH) {
		MARK(follower_fenced);
		log_info("follow", "fenced by the leader, waiting for metadata",
			 F_Z("partition", p->dir_name),
			 F_I64("leader_epoch", p->replica.leader_epoch),
			 F_I64("leader", p->replica.leader));
		return FOLLOW_GIVE_UP;
	}
	return FOLLOW_REST;
}

/* A second fetch may be in flight for the old end; a compacted log would append its records behind
 * a gap. */
static enum follow_verdict judge_cut(struct partition *p, const struct discard_cut *c, enum err e)
{
	follow_drop_responses(p);
	reconcile_end_offer(p);
	p->follow.comparing_since_ms = 0;
	if (!e || e == ERR_CLOSED)
		return FOLLOW_GO_ON;
	if (e == ERR_DENIED)
		return FOLLOW_REST;
	if ((plog_end(p->log) == c->old_end || c->batch.at) && !plog_failed(p->log) &&
	    partition_note_full(p, e))
		return FOLLOW_REST; /* nothing was changed, or the log is still empty */
	partition_fail(p, e);
	return FOLLOW_DEAD;
}

static void end_cut(struct discard_cut *c, enum err e)
{
	struct partition *p = c->change.p;

	if (!e && plog_start(p->log) == plog_end(p->log))
		reconcile_pass_loss(p);
	if (!e && c->batch.at)
		counts_add(&p->shard->counts, p->counts, COUNT_COPIED_IN, c->batch.size);
	follow_end_cut(p, judge_cut(p, c, e));
	mem_free(CONTAINER_OF(c, struct follower_cut, cut));
}

static enum follow_verdict restart_log(struct partition *p, int64_t offset, struct discard why,
				       const struct batch *first)
{
	struct follower_cut *f = mem_alloc(sizeof(*f) + (first ? (size_t)first->size : 0));

	f->cut = (struct discard_cut){
		.kind = CUT_WHOLE, .offset = offset, .why = why, .done = end_cut
	};
	if (first) {
		f->cut.batch = *first;
		f->cut.batch.at = memcpy(f->batch, first->at, (size_t)first->size);
	}
	discard_submit_cut(p, &f->cut);
	return FOLLOW_CUT;
}

static void gather_evidence(struct discard_cut *c)
{
	c->why = reconcile_truncation(c->change.p, c->offset);
}

static void end_truncation(struct discard_cut *c, enum err e)
{
	const struct follower_cut *f = CONTAINER_OF(c, struct follower_cut, cut);
	struct partition *p = c->change.p;

	if (e == ERR_DENIED)
		reconcile_report_refusal(p, c->offset, f->leader_start, f->leader_high_watermark);
	if (!e && c->offset < f->high_watermark)
		log_warn("follow", "truncating below the high watermark",
			 F_Z("partition", p->dir_name), F_I64("high_watermark", f->high_watermark),
			 F_I64("to", c->offset));
	if (!e) {
		MARK(follower_truncates);
		log_info("follow", "truncate", F_Z("partition", p->dir_name),
			 F_I64("from", c->old_end), F_I64("to", c->offset),
			 F_I64("leader", p->replica.leader),
			 F_I64("leader_epoch", p->replica.leader_epoch));
	}
	end_cut(c, e);
}

static enum follow_verdict truncate_at(struct partition *p, int64_t to, int64_t leader_start,
				       int64_t leader_high_watermark)
{
	struct follower_cut *f = mem_alloc(sizeof(*f));

	f->cut = (struct discard_cut){
		.kind = CUT_END, .offset = to, .prepare = gather_evidence, .done = end_truncation
	};
	f->high_watermark = p->replica.high_watermark;
	f->leader_start = leader_start;
	f->leader_high_watermark = leader_high_watermark;
	discard_submit_cut(p, &f->cut);
	return FOLLOW_CUT;
}

static bool ends_in_store(const struct partition *p, int64_t leader_start)
{
	const struct remote_log *remote = partition_get_remote(p);
	int64_t end = plog_end(p->log);

	return remote && end <= leader_start && end > i64_max(remote->start, plog_start(p->log));
}

static bool keep_waiting_for_store(struct partition *p, enum err e)
{
	int64_t now_ms = env_mono_ms(p->shard->env);

	if (!p->follow.comparing_since_ms)
		p->follow.comparing_since_ms = now_ms;
	return now_ms - p->follow.comparing_since_ms <
	       (e == ERR_PENDING ? SLOW_STORE_WAIT_MS : FAILING_STORE_WAIT_MS);
}

/* The leader cannot compare records that are only in the store, and it may have been restored from
 * a backup.  An outage of the store must not keep the replica out of the ISR, so the records then
 * go to the trash. */
static enum follow_verdict skip_to_local_start(struct partition *p, int64_t leader_start,
					       int64_t leader_end)
{
	static const struct discard uncompared = { DISCARD_BEHIND_REMOTE, EVIDENCE_COMMITTED_COPY };
	int64_t offset;
	enum err e;

	if (plog_end(p->log) > partition_get_remote(p)->end) /* late metadata, or a gap */
		return FOLLOW_REST;
	e = remote_lookup_find_divergence(p, &offset);
	if (e && (reconcile_is_in_conflict(p) || keep_waiting_for_store(p, e)))
		return FOLLOW_REST;
	if (offset < plog_end(p->log))
		return truncate_at(p, offset, leader_start, leader_end);
	return restart_log(p, leader_start, e ? uncompared : behind_leader, NULL);
}

static enum follow_verdict truncate_log(struct partition *p,
					const struct fetch_response_partition *r)
{
	struct epoch_entry leader_end = { r->diverging_epoch.epoch, r->diverging_epoch.end_offset };
	int64_t end = plog_end(p->log);
	int64_t to = epoch_cache_truncation_point(&p->epochs, leader_end, p->replica.high_watermark,
						  end);

	if (to < end && ends_in_store(p, r->log_start_offset))
		return skip_to_local_start(p, r->log_start_offset, r->high_watermark);
	if (to == leader_end.start_offset && reconcile_offer_log(p, to)) {
		follow_drop_responses(p);
		return FOLLOW_GO_ON;
	}
	reconcile_end_offer(p);
	if (to >= end && epoch_cache_latest(&p->epochs) <= leader_end.epoch)
		return FOLLOW_REST; /* nothing to truncate: the next fetch will match */
	return truncate_at(p, to, r->log_start_offset, r->high_watermark);
}

/* Otherwise this replica would keep deleted keys, or transactions without an end, for ever. */
static enum follow_verdict fetch_anew(struct partition *p, const struct fetch_response_partition *r)
{
	struct discard why = { DISCARD_MISSED_TOMBSTONES, EVIDENCE_COMMITTED_COPY };

	MARK(follower_missed_tombstones);
	return restart_log(p, r->log_start_offset, why, NULL);
}

/* No CRC covers a base offset, so a gap may be damage.  The batches of one response are from one
 * segment, and the next of them begins at `rest`. */
static bool is_in_order(const struct piece *piece, const struct batch *b, const uint8_t *rest,
			const uint8_t *end)
{
	struct batch next;

	if (piece->n > 0 && batch_last_offset(b) - piece->v[0].view.base_offset > INT32_MAX)
		return false;
	return batch_view(&next, rest, end - rest) != BATCH_OK ||
	       next.base_offset > batch_last_offset(b);
}

/* A partial batch at the end is cut off by the leader's byte limit: it comes again. */
static enum err append_all(struct partition *p, const struct fetch_response_partition *r,
			   bool *is_refused)
{
	not_zeroed struct piece piece;
	const uint8_t *at = r->records.at, *end = at + r->records.n;
	enum err e;

	piece.n = 0;
	piece.next = plog_end(p->log);
	while (at < end) {
		struct batch b;
		if (batch_view(&b, at, end - at) != BATCH_OK || b.size > end - at)
			break;
		at += b.size;
		if (batch_last_offset(&b) < piece.next && plog_start(p->log) < plog_end(p->log))
			continue; /* an answer that overlaps an earlier one */
		if (b.base_offset > piece.next && is_in_order(&piece, &b, at, end) &&
		    accept_holes(p, r))
			piece.next = b.base_offset;
		if (!take_batch(p, &piece, &b)) {
			*is_refused = true;
			break;
		}
		if (piece.n == WRITE_GROUP_BATCHES && (e = write_piece(p, &piece)))
			return e;
	}
	return plog_failed(p->log) ? ERR_IO : write_piece(p, &piece);
}

/* False: there should be none.  A log that the leader has compacted has some. */
static bool accept_holes(struct partition *p, const struct fetch_response_partition *r)
{
	if (!r->has_holes && !p->conf.is_compacted)
		return false;
	MARK(holes_from_the_leader);
	return true;
}

/* Everything is checked as if the leader were a stranger: epoch, CRC, continuity. */
static bool take_batch(struct partition *p, struct piece *piece, const struct batch *b)
{
	if (b->leader_epoch < EPOCH_NONE || b->leader_epoch > p->replica.leader_epoch ||
	    !batch_crc_ok(b)) {
		log_warn("follow", "a batch from the leader is not acceptable",
			 F_Z("partition", p->dir_name), F_I64("base_offset", b->base_offset),
			 F_I64("batch_epoch", b->leader_epoch),
			 F_I64("leader_epoch", p->replica.leader_epoch));
		return false;
	}
	if (b->base_offset != piece->next) {
		/* An empty log whose start lies inside the leader's first batch begins at that
		 * batch. */
		bool straddles = piece->n == 0 && plog_start(p->log) == plog_end(p->log) &&
				 b->base_offset < piece->next &&
				 batch_last_offset(b) >= piece->next;
		if (straddles) {
			(void)restart_log(p, b->base_offset, behind_leader, b);
		} else {
			MARK(gap_in_what_the_leader_sent);
			log_warn("follow", "a batch from the leader does not continue the log",
				 F_Z("partition", p->dir_name),
				 F_I64("base_offset", b->base_offset),
				 F_I64("log_end", piece->next));
		}
		return false;
	}
	piece->v[piece->n++] = (struct plog_batch){ b->at, b->at + BATCH_HEADER_BYTES, *b };
	piece->next = batch_last_offset(b) + 1;
	return true;
}

/* The replica learns of the new log end when all is written. */
static enum err write_piece(struct partition *p, struct piece *piece)
{
	enum err e = piece->n > 0 ? partition_write_batches(p, piece->v, piece->n) : ERR_OK;

	for (int i = 0; !e && i < piece->n; i++)
		counts_add(&p->shard->counts, p->counts, COUNT_COPIED_IN, piece->v[i].view.size);
	piece->n = 0;
	return e;
}

/* Ahead of the leader: truncate to its end; all that it has counts as committed, as this response
 * does not say.  Behind its start: nothing we hold is of use any more.  Otherwise the leader's log
 * moved between the two requests: fetch again. */
enum follow_verdict follow_fit_range(struct partition *p, int64_t leader_start, int64_t leader_end)
{
	int64_t end = plog_end(p->log);

	if (leader_end < end)
		return truncate_at(p, leader_end, leader_start,
				   leader_start < leader_end ? leader_end + 1 : 0);
	if (leader_start <= end)
		return FOLLOW_GO_ON;
	if (ends_in_store(p, leader_start))
		return skip_to_local_start(p, leader_start, leader_end);
	/* A new replica of a partition whose oldest records are deleted always begins so. */
	log_warn_if(end > 0 && !partition_get_remote(p), "follow",
		    "the replica is behind the leader's log start: its log restarts at that offset",
		    F_Z("partition", p->dir_name), F_I64("log_end", end),
		    F_I64("leader_start", leader_start));
	MARK(follower_begins_at_the_leaders_start);
	return restart_log(p, leader_start, behind_leader, NULL);
}
