/* read.c - reading for fetches, and who waits for what.
 *
 *   read_call_send -> work -> read_all -> one op after the other: fencing, divergence, plog_read
 *     enough or an error    call_return
 *     else, if it may wait  each op watches its partition (p->watches)
 *   read_wake (append, high watermark, role) -> shard->ready -> read_ready at the end of the turn
 *
 * A follower's fetch is also an event of the replica: FETCHED_BY moves the high watermark and the
 * ISR. */
#include "broker/shard/serve/read.h"

#include "broker/core/partition/replica_selector.h"
#include "broker/log/holes.h"
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/replication/reconcile.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/serve/pinned_files.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/space.h"
#include "broker/shard/tier/remote_lookup.h"
#include "broker/shard/tier/remote_read.h"
#include "common/base/mark.h"

#define CONSUMER_ID (-1)
#define PRODUCERS_MAX 10000          /* about 1 MB, at most 3 */
#define COPIED_BYTES_MAX 65536       /* of one call: no queue limit counts these copies */
#define UNPINNED_BYTES_MAX (2 << 20) /* that one fetch copies instead of pinning files */

static void work(struct call *);
static void go_back(struct read_call *);
static void read_all(struct read_call *, bool only_woken);
static void read_one(struct read_call *, struct read_op *, bool min_one, int64_t budget);
static bool know_transactions(const struct read_call *, struct read_op *, struct partition *);
static void tell_aborted(struct read_op *, const struct aborted *);
static bool lacks_producers(const struct read_op *, const struct partition *);
static bool is_throttled(const struct read_call *, const struct read_op *, struct partition *,
			 int64_t *max);
static void charge_throttles(const struct read_call *, const struct read_op *, struct partition *);
static enum kerr check(const struct read_call *, struct read_op *, const struct partition *);
static enum kerr check_follower(const struct read_call *, const struct partition *);
static bool diverges(const struct read_call *, struct read_op *, const struct partition *);
static void cancel_arrives(struct mail *);
static void cancel_returns(struct mail *);

void read_call_send(struct read_call *c)
{
	ASSERT(c->trip == READ_HOME);
	c->trip = READ_OUT;
	c->call.work = work;
	call_send(&c->call);
}

void read_call_home(struct read_call *c)
{
	ASSERT(c->trip == READ_OUT || c->trip == READ_RECALLED);
	c->trip = c->trip == READ_OUT ? READ_HOME : READ_RECALL_OUT;
	c->bytes_home = c->bytes;
}

static void work(struct call *call)
{
	struct read_call *c = CONTAINER_OF(call, struct read_call, call);

	read_all(c, c->is_sparse);
	c->stage = READ_AGAIN;
	if (c->found != READ_LITTLE || !c->may_wait)
		go_back(c);
	else
		read_park(c);
}

/* Counters never go back: bytes that were counted and then did not fit their response are taken off
 * the partition's next reads. */
static void count_bytes(const struct read_call *c, struct read_op *op)
{
	int64_t n = op->data.n - op->n_counted, ahead = i64_min(n, *op->overcounted);

	*op->overcounted -= ahead;
	op->n_counted = op->data.n;
	if (op->load)
		op->load->read_bytes += n - ahead;
	counts_add(&c->call.to->counts, op->counts,
		   c->replica >= 0 ? COUNT_COPIED_OUT : COUNT_BYTES_OUT, n - ahead);
}

/* A call that is sent again to wait for min_bytes counts once. */
static void go_back(struct read_call *c)
{
	struct counts *counts = &c->call.to->counts;

	for (struct read_op *op = c->ops; op; op = op->next) {
		if (!op->is_counted)
			counts_add(counts, op->counts, COUNT_ASKED_OUT, 1);
		op->is_counted = true;
		if (op->error != KERR_NONE)
			counts_add(counts, op->counts, COUNT_REFUSED_OUT, 1);
		else if (op->data.n > op->n_counted)
			count_bytes(c, op);
	}
	call_return(&c->call);
}

void read_op_release(struct read_op *op)
{
	read_op_drop_records(op);
	mem_free(op->aborted);
	op->aborted = NULL;
	op->n_aborted = op->n_searched = 0;
	producer_sync_release(op);
}

static void count_disk_wait(struct read_call *c, bool has_cold)
{
	int64_t now_us = has_cold || c->cold_since_us ? env_mono_us(c->call.to->env) : 0;

	if (c->cold_since_us)
		c->disk_wait_us += now_us - c->cold_since_us;
	c->cold_since_us = has_cold ? now_us : 0;
}

/* True: the lack of room has held records back.  Only one op of a call may fall back on a pin. */
static bool charge_copy(struct read_call *c, const struct read_op *op)
{
	if (!op->must_copy)
		return false;
	c->copy_room = op->data.file ? 0 : c->copy_room - op->data.n;
	return c->copy_room <= 0 || (op->data.n > 0 && op->has_rest);
}

/* Reads in the order of the request, within the limits of read_limit.c.  When a limit holds records
 * back, waiting for min_bytes would not bring them: the response is due.  So it is with records
 * that the page cache does not keep, and with remote ones, which would pin their cache. */
static void read_all(struct read_call *c, bool only_woken)
{
	struct read_budget budget = { .left = c->bytes_max };
	int64_t bytes = 0;
	bool is_urgent = false, has_cold = false;

	c->producers_room = PRODUCERS_MAX;
	c->copy_room = UNPINNED_BYTES_MAX / c->call.to->broker->n_shards;
	for (struct read_op *op = c->ops; op; op = op->next) {
		if (!only_woken || op->woken) {
			bool was_cold = op->is_cold;

			read_op_release(op);
			read_one(c, op, !budget.has_records, budget.is_full ? 0 : budget.left);
			read_op_keep_records(op, c->call.to, c->copy_room);
			is_urgent |= op->woken == READ_NEWS && !c->ends_soon;
			is_urgent |= op->data.cold || (op->is_remote && op->data.n > 0) ||
				     (c->waits_for_disk && was_cold && !op->is_cold);
		}
		op->woken = READ_ASLEEP;
		is_urgent |= charge_copy(c, op);
		/* Java retries at once, so an error of the store waits for the fetch's timeout. */
		is_urgent |= (op->error != KERR_NONE && !op->is_remote) ||
			     op->diverging.epoch != EPOCH_NONE || op->producers ||
			     op->preferred_replica >= 0 || (op->is_probe && op->has_more);
		has_cold |= op->is_cold;
		c->last_cold = op->is_cold ? op : c->last_cold;
		if (!op->has_more || op->is_cold)
			continue;
		int64_t n = read_budget_take(&budget, op);
		bool is_oversized = n > 0 && n > op->max_bytes;
		if (is_oversized && !c->is_only)
			budget.left += n; /* it is not sent if another shard has the first batch */
		is_urgent |= budget.is_full || is_oversized || (n == 0 && budget.has_records);
		bytes += n;
	}
	count_disk_wait(c, has_cold);
	c->bytes = bytes;
	c->found = is_urgent ? READ_URGENT : bytes >= c->threshold ? READ_ENOUGH : READ_LITTLE;
}

static int64_t get_start(const struct read_call *c, const struct partition *p)
{
	return c->replica >= 0 ? p->replica.log_start : partition_get_start(p);
}

/* A follower may have dropped records before its metadata shows their upload, so only the leader
 * can tell a consumer that they are gone. */
static enum kerr check_start(const struct read_call *c, const struct read_op *op,
			     const struct partition *p)
{
	if (op->offset < p->replica.log_start && c->replica == CONSUMER_ID &&
	    p->shard->broker->object_store && !partition_is_leader(p)) {
		const struct remote_log *remote = partition_get_remote(p);

		if (!remote || op->offset >= remote->end)
			return KERR_NOT_LEADER_OR_FOLLOWER;
	}
	return op->offset < get_start(c, p) ? KERR_OFFSET_OUT_OF_RANGE : KERR_NONE;
}

static void tell_offsets(const struct read_call *c, struct read_op *op, const struct partition *p)
{
	op->high_watermark = p->replica.high_watermark;
	op->last_stable = partition_last_stable(p);
	op->log_start = get_start(c, p);
	op->is_ineligible = c->replica >= 0 && op->offset == op->log_start &&
			    op->offset > op->log_start_of_follower &&
			    reconcile_is_ineligible(p, c->replica);
}

static void tell_divergence(const struct read_call *c, struct read_op *op, struct partition *p)
{
	if (c->replica < 0 || !reconcile_favour_follower(p, c->replica, c->replica_epoch,
							 op->offset, op->last_fetched_epoch)) {
		tell_offsets(c, op, p);
		return;
	}
	op->diverging = (struct epoch_entry){ EPOCH_NONE, OFFSET_NONE };
	op->error = KERR_LEADER_NOT_AVAILABLE;
}

static void tell_restart(const struct read_call *c, struct read_op *op, const struct partition *p)
{
	tell_offsets(c, op, p);
	op->is_ineligible = op->has_more = true;
}

/* The fetch does not count, and gets its response at once.  Followers of 0.3.0 would not go back,
 * and send no probes. */
static bool send_back_to_start(const struct read_call *c, struct read_op *op,
			       const struct partition *p)
{
	if (c->replica < 0 || !op->is_probe ||
	    !reconcile_skips_records(p, c->replica, op->offset, op->last_fetched_epoch))
		return false;
	tell_restart(c, op, p);
	return true;
}

/* The same for a compacted log from before a loss.  The follower retries while it may be elected,
 * and while this log may need a repair from it. */
static bool replace_compacted_log(const struct read_call *c, struct read_op *op,
				  struct partition *p)
{
	if (c->replica < 0 || !op->is_probe || !op->predates_loss ||
	    !(op->was_compacted || plog_was_compacted(p->log)))
		return false;
	if (reconcile_is_ineligible(p, c->replica) && scrubbing_confirm_log(p))
		tell_restart(c, op, p);
	else
		op->error = KERR_LEADER_NOT_AVAILABLE;
	return true;
}

/* A fetch at N proves that the follower holds everything below N: count it before reading, and
 * never a fetch that was told to diverge (KAFKA-13141) or that does not know our epoch. */
static void count_fetch(const struct read_call *c, const struct read_op *op, struct partition *p)
{
	int64_t now_ms = env_mono_ms(c->call.to->env);

	copy_pacing_note_fetch(p, c->replica, op->offset, now_ms);
	partition_step(p, &(struct replica_event){
				  .kind = REPLICA_EV_FETCHED_BY,
				  .now_ms = now_ms,
				  .fetched = { c->replica, c->replica_epoch, op->offset,
					       op->log_start_of_follower, lacks_producers(op, p),
					       c->unseen_ms, op->is_full,
					       op->is_full && space_opens_reserve(p) } });
}

static bool redirect_consumer(const struct read_call *c, struct read_op *op,
			      const struct partition *p)
{
	if (c->n_nearby > 0 && partition_is_leader(p))
		op->preferred_replica =
			replica_select_follower(&p->replica, c->nearby, c->n_nearby, op->offset);
	return op->preferred_replica >= 0;
}

static void wait_for_disk(struct read_op *op, const struct partition *p)
{
	op->error = cold_read_check_wait(p);
	op->is_cold = op->has_more = op->error == KERR_NONE;
}

static void wait_for_store(struct read_op *op, const struct partition *p, enum err e)
{
	if (e == ERR_PENDING) {
		wait_for_disk(op, p);
		op->is_remote = op->has_rest = op->is_cold;
		return;
	}
	op->error = KERR_KAFKA_STORAGE_ERROR;
	op->is_remote = op->has_more = true;
	op->has_rest = false;
}

/* False: the local log has the next records, from range->offset on. */
static bool read_remote(const struct read_call *c, struct read_op *op, const struct partition *p,
			struct read_range *range)
{
	const struct aborted *aborted = NULL;
	enum err e = remote_read_records(p, range, &op->data, &aborted);

	if (e == ERR_NOT_FOUND)
		return false;
	op->is_remote = true;
	op->has_rest = op->data.n == 0 || op->data.next_offset < range->bound;
	if (e)
		wait_for_store(op, p, e);
	else if (c->committed_only)
		tell_aborted(op, aborted);
	return true;
}

/* A follower that catches up copies the files, segment by segment. */
static bool read_cached(struct read_call *c, struct read_op *op, const struct partition *p,
			int64_t bound, int64_t max)
{
	struct shard *s = p->shard;
	struct tail_span span;

	if (!c->is_tailing || c->copied_bytes > COPIED_BYTES_MAX ||
	    (c->replica >= 0 && !partition_is_in_sync(p, c->replica)))
		return false;
	if (!tail_cache_find(&s->tail, p->tail, op->offset, bound, &span) || span.bytes > max)
		return false;
	/* A read ends with its segment, so that no response depends on the age of the cache. */
	if (plog_segment_base(p->log, bound - 1) > op->offset)
		return false;
	c->copied_bytes += span.bytes;
	op->cached = buf_new(s->env->bufs, (size_t)span.bytes);
	tail_cache_copy(&s->tail, &span, op->cached->at);
	op->data = (struct plog_read){ .n = span.bytes,
				       .first_offset = op->offset,
				       .next_offset = span.next_offset };
	return true;
}

static void read_records(struct read_call *c, struct read_op *op, struct partition *p, bool min_one,
			 int64_t budget)
{
	const struct replica *r = &p->replica;
	int64_t bound = read_bound(c, p), max = i64_min(op->max_bytes, budget);
	unsigned flags =
		(min_one ? PLOG_READ_MIN_ONE : 0) | (c->replica < 0 ? PLOG_READ_RECORDS : 0);
	struct read_range range;
	enum err e = ERR_OK;

	op->must_copy = op->offset < bound && !pinned_files_has_room(p->shard, c->replica >= 0);
	if (op->must_copy)
		max = i64_min(max, i64_max(c->copy_room, 0));
	range = (struct read_range){ op->offset, bound, max, min_one };
	op->has_more = op->has_rest = op->offset < bound;
	if (op->is_probe || (op->is_full && replica_withholds(r, c->replica)))
		return;
	if (!op->has_more || (max <= 0 && !min_one) || is_throttled(c, op, p, &max))
		return;
	if (op->offset < r->log_start && c->replica < 0 && read_remote(c, op, p, &range))
		return;
	if ((op->error = scrubbing_admits(p, range.offset, &bound)) != KERR_NONE)
		return;
	if (!read_cached(c, op, p, bound, max))
		e = scrubbing_read(p, range.offset, bound, max, flags, &op->data);
	op->has_rest = op->data.n == 0 || op->data.next_offset < bound;
	op->has_holes = c->replica != CONSUMER_ID && plog_has_holes(p->log);
	op->tombstones_removed_to = /* a negative id may be that of a repair (repair_fetch.h) */
		c->replica < 0 ? p->reconcile.expired_to : p->reconcile.tombstones_removed_to;
	op->compacted_to = op->has_holes && c->replica < 0 ? partition_get_clean_end(p) : 0;
	if (e == ERR_PENDING) {
		wait_for_disk(op, p);
		return;
	}
	cold_read_note_disk(p, &op->data);
	if (e == ERR_NOT_FOUND)
		op->error = KERR_OFFSET_OUT_OF_RANGE;
	else if (e)
		op->error = KERR_KAFKA_STORAGE_ERROR;
	else if (c->committed_only)
		tell_aborted(op, &p->aborted);
	if (e == ERR_CORRUPT && scrubbing_suspect(p, range.offset))
		return; /* the reader retries until the batch is repaired */
	if (op->error == KERR_KAFKA_STORAGE_ERROR && e != ERR_NOFILES)
		partition_fail(p, e);
	else if (c->replica >= 0 && op->data.n > 0)
		charge_throttles(c, op, p);
}

static void read_one(struct read_call *c, struct read_op *op, bool min_one, int64_t budget)
{
	struct partition *p = partition_find(c->call.to, op->topic_id, op->partition);
	struct replica *r;

	op->high_watermark = op->last_stable = op->log_start = -1;
	op->diverging = (struct epoch_entry){ EPOCH_NONE, OFFSET_NONE };
	op->leader = op->leader_epoch_now = op->preferred_replica = -1;
	op->has_more = op->has_rest = op->is_cold = op->is_remote = op->is_streamed = false;
	op->must_copy = false;
	op->counts = p ? p->counts : NULL;
	op->overcounted = p ? &p->overcounted[c->replica >= 0] : NULL;
	op->load = p && c->replica < 0 && partition_is_leader(p) ? &p->load : NULL;
	if (p)
		(void)partition_fail_if_lost(p); /* check says so */
	if ((op->error = check(c, op, p)) != KERR_NONE)
		return;
	r = &p->replica;
	if (c->replica >= 0)
		stream_update_fetch(p, c, op);
	if ((op->error = check_start(c, op, p)) != KERR_NONE || replace_compacted_log(c, op, p))
		return;
	if (op->last_fetched_epoch >= 0 && diverges(c, op, p)) {
		tell_divergence(c, op, p);
		return;
	}
	if (op->error == KERR_NONE && !op->is_cold && op->offset > r->log_end)
		op->error = KERR_OFFSET_OUT_OF_RANGE;
	if (op->error != KERR_NONE)
		return;
	if (send_back_to_start(c, op, p))
		return;
	if (c->stage == READ_FIRST && c->replica >= 0 && op->leader_epoch == r->leader_epoch)
		count_fetch(c, op, p);
	if (c->replica >= 0 && lacks_producers(op, p))
		producer_sync_give(p, op, &c->producers_room);
	op->is_streamed = c->replica >= 0 && stream_take_fetch(p, c, op);
	if (c->subscribes && !op->is_streamed)
		read_notice_subscribe(p, c->replica >= 0 ? READER_FOLLOWER : READER_CONSUMER,
				      c->call.from);
	if (c->committed_only && !know_transactions(c, op, p))
		return;
	tell_offsets(c, op, p);
	if (!op->is_streamed && !op->is_cold && !redirect_consumer(c, op, p))
		read_records(c, op, p, min_one, budget);
}

static void charge_throttles(const struct read_call *c, const struct read_op *op,
			     struct partition *p)
{
	if (partition_throttles(p, c->replica))
		throttle_take(&p->shard->broker->leader_throttle, p->shard->dynamic.leader_throttle,
			      env_mono_us(p->shard->env), op->data.n);
	if (copy_pacing_limits_replica(p, c->replica))
		copy_pacing_charge(p, COPY_TO_FOLLOWER, p->replica.log_end - op->data.next_offset,
				   op->data.next_offset - op->offset, op->data.n);
}

/* After a truncation they may have to be read back first. */
static bool know_transactions(const struct read_call *c, struct read_op *op, struct partition *p)
{
	enum err e = partition_know_producers(p);

	if (e == ERR_PENDING) {
		tell_offsets(c, op, p);
		op->last_stable = -1; /* unknown */
		wait_for_disk(op, p);
	} else if (e) {
		op->error = KERR_KAFKA_STORAGE_ERROR;
		if (!partition_note_full(p, e))
			partition_fail(p, e);
	}
	return !e;
}

static void tell_aborted(struct read_op *op, const struct aborted *all)
{
	int32_t first, n;

	if (op->data.n == 0 ||
	    (n = aborted_within(all, op->offset, op->data.next_offset, &first)) == 0)
		return;
	op->n_searched = n;
	op->aborted = mem_alloc((size_t)n * sizeof(op->aborted[0]));
	for (int32_t i = first; i < first + n; i++)
		if (all->v[i].first_offset < op->data.next_offset)
			op->aborted[op->n_aborted++] = all->v[i];
}

/* While we have to read them back ourselves, nobody waits for them. */
static bool lacks_producers(const struct read_op *op, const struct partition *p)
{
	return op->producers_from != PRODUCERS_KNOWN && !p->doubts_producers;
}

/* A follower that catches up waits for its turn (KIP-73), and is given small pieces. */
static bool is_throttled(const struct read_call *c, const struct read_op *op, struct partition *p,
			 int64_t *max)
{
	struct shard *s = p->shard;
	int64_t rate = s->dynamic.leader_throttle, wait_us = 0;

	if (c->replica < 0)
		return false;
	if (rate != THROTTLE_NONE && partition_throttles(p, c->replica)) {
		*max = throttle_piece(rate, (int32_t)i64_min(*max, INT32_MAX));
		wait_us = throttle_wait_us(&s->broker->leader_throttle, rate, env_mono_us(s->env));
	}
	if (copy_pacing_limits_replica(p, c->replica)) {
		*max = copy_pacing_limit_piece(p, (int32_t)i64_min(*max, INT32_MAX));
		wait_us =
			i64_max(wait_us, copy_pacing_get_wait_us(p, COPY_TO_FOLLOWER,
								 p->replica.log_end - op->offset));
	}
	if (wait_us > 0)
		shard_note_throttled(s, &p->throttled, wait_us);
	return wait_us > 0;
}

/* A redirected consumer would stay for minutes with a follower that has fallen behind; an error
 * sends it back to the leader. */
static bool follower_may_serve(const struct read_call *c, const struct replica *r)
{
	if (!c->any_replica || r->role != REPLICA_FOLLOWER)
		return false;
	return !c->follows_redirects || (r->isr & replica_mask_of(r, &r->self, 1));
}

/* Whether we may serve this reader at all. */
static enum kerr check(const struct read_call *c, struct read_op *op, const struct partition *p)
{
	enum kerr e;

	if (!p || p->state == PARTITION_OPENING)
		return KERR_NOT_LEADER_OR_FOLLOWER;
	op->leader = p->replica.leader;
	op->leader_epoch_now = p->replica.leader_epoch;
	if (p->state == PARTITION_OFFLINE)
		return KERR_KAFKA_STORAGE_ERROR;
	if (op->leader_epoch >= 0 && op->leader_epoch < p->replica.leader_epoch)
		return KERR_FENCED_LEADER_EPOCH;
	if (op->leader_epoch >= 0 && op->leader_epoch > p->replica.leader_epoch)
		return KERR_UNKNOWN_LEADER_EPOCH;
	if (!partition_is_leader(p) && !follower_may_serve(c, &p->replica))
		return KERR_NOT_LEADER_OR_FOLLOWER;
	if (c->replica >= 0 && (e = check_follower(c, p)) != KERR_NONE)
		return e;
	return KERR_NONE;
}

static enum kerr check_follower(const struct read_call *c, const struct partition *p)
{
	switch (replica_admits(&p->replica, c->replica, c->replica_epoch)) {
	case REPLICA_UNASSIGNED: return KERR_UNKNOWN_LEADER_EPOCH;
	case REPLICA_STALE:
		return KERR_NOT_LEADER_OR_FOLLOWER; /* an earlier life of that broker (KIP-903) */
	case REPLICA_ADMIT: break;
	}
	return KERR_NONE;
}

/* True: the answer is a diverging epoch, or an error, and carries no records (KIP-595). */
static bool diverges(const struct read_call *c, struct read_op *op, const struct partition *p)
{
	struct epoch_entry end = partition_find_epoch_end(p, op->last_fetched_epoch);
	enum err e = ERR_OK;

	if (c->replica < 0)
		e = remote_lookup_find_epoch_end(p, op->last_fetched_epoch, op->offset, &end);
	if (e) {
		wait_for_store(op, p, e);
		return false;
	}
	if (end.epoch == EPOCH_NONE) {
		op->error = KERR_OFFSET_OUT_OF_RANGE;
		return false;
	}
	if (end.epoch < op->last_fetched_epoch || end.start_offset < op->offset) {
		MARK(follower_told_to_diverge);
		op->diverging = end;
		return true;
	}
	if (c->replica >= 0 && op->offset == p->replica.log_start &&
	    op->offset > op->log_start_of_follower &&
	    reconcile_needs_store(p, c->replica, op->last_fetched_epoch)) {
		tell_offsets(c, op, p);
		op->error = KERR_OFFSET_MOVED_TO_TIERED_STORAGE;
	}
	return false;
}

/* ---- the long poll ------------------------------------------------------------------------- */

void read_ready(struct shard *s)
{
	struct list now;
	struct read_call *c;

	/* What is woken by the answers we give below is looked at in the next round. */
	list_init(&now);
	while (!list_empty(&s->ready)) {
		struct list *n = s->ready.next;
		list_remove(n);
		list_push_back(&now, n);
	}
	while ((c = LIST_FIRST(&now, struct read_call, ready))) {
		read_unpark(c);
		read_all(c, true);
		if (c->found != READ_LITTLE)
			go_back(c);
		else
			read_park(c);
	}
}

/* ---- calling it back ------------------------------------------------------------------------- */

void read_call_cancel(struct read_call *c)
{
	ASSERT(c->trip == READ_OUT);
	c->trip = READ_RECALLED;
	c->cancel.fn = cancel_arrives;
	if (c->call.to == c->call.from)
		cancel_arrives(&c->cancel);
	else
		env_post(c->call.to->env, &c->cancel);
}

/* The call may have left already; its own way back and ours keep their order. */
static void cancel_arrives(struct mail *m)
{
	struct read_call *c = CONTAINER_OF(m, struct read_call, cancel);

	if (c->stage == READ_PARKED) {
		read_unpark(c);
		read_all(c, true); /* who was not woken has nothing new: there may be thousands */
		go_back(c);
	}
	c->cancel.fn = cancel_returns;
	if (c->call.to == c->call.from)
		cancel_returns(&c->cancel);
	else
		env_post(c->call.from->env, &c->cancel);
}

static void cancel_returns(struct mail *m)
{
	struct read_call *c = CONTAINER_OF(m, struct read_call, cancel);

	ASSERT(c->trip == READ_RECALL_OUT);
	c->trip = READ_HOME;
	c->cancelled(c);
}
