/* query.c - small questions answered from a partition's state: offsets by time, ends of epochs.
 *
 * What ListOffsets may see depends on who asks: consumers up to the high watermark, followers up to
 * the log end, REPLICA_DEBUGGER whatever this replica has.  Followers see no remote offsets. */
#include "broker/shard/serve/query.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/tasks/scrubbing.h"

enum {
	AT_LATEST = -1,
	AT_EARLIEST = -2,
	AT_MAX_TIME = -3,
	AT_EARLIEST_LOCAL = -4,
	AT_TIERED = -5,
	AT_PENDING = -6
};
#define REPLICA_DEBUGGER (-2) /* Kafka's word: any replica answers, for what it holds itself */

static void at_latest(struct query_op *, const struct partition *, int64_t bound);
static void by_time(struct query_op *, struct partition *, int64_t bound);

/* Returns the partition if the op has to wait for it. */
static struct partition *run_op(const struct query_call *c, struct query_op *op)
{
	struct partition *p = partition_find(c->call.to, op->topic_id, op->partition);

	op->is_pending = false;
	c->answer(op, p && p->state != PARTITION_OPENING ? p : NULL);
	if (op->is_pending && (op->error = cold_read_check_wait(p)) != KERR_NONE)
		op->is_pending = false;
	return op->is_pending ? p : NULL;
}

static void retry_pending(struct disk_waiter *w)
{
	struct query_call *c = CONTAINER_OF(w, struct query_call, waiter);

	for (; c->waiting; c->waiting = c->waiting->next) {
		struct partition *p = c->waiting->is_pending ? run_op(c, c->waiting) : NULL;

		if (p) {
			cold_read_wait(p, w, retry_pending);
			return;
		}
	}
	call_return(&c->call);
}

/* The first round starts the loads of all ops. */
void query_call_work(struct call *call)
{
	struct query_call *c = CONTAINER_OF(call, struct query_call, call);

	for (struct query_op *op = c->ops; op; op = op->next)
		(void)run_op(c, op);
	c->waiting = c->ops;
	retry_pending(&c->waiter);
}

/* KIP-320: an older epoch is FENCED, a newer one UNKNOWN; only then does it matter
 * whether we lead. */
static enum kerr ask_leader(const struct query_op *op, const struct partition *p)
{
	if (!p)
		return KERR_NOT_LEADER_OR_FOLLOWER;
	if (op->leader_epoch >= 0 && op->leader_epoch < p->replica.leader_epoch)
		return KERR_FENCED_LEADER_EPOCH;
	if (op->leader_epoch >= 0 && op->leader_epoch > p->replica.leader_epoch)
		return KERR_UNKNOWN_LEADER_EPOCH;
	return partition_refusal(p);
}

/* The remote cache wakes its waiters regularly, so the deadline needs no timer. */
static void note_lookup_error(struct query_op *op, const struct partition *p, enum err e)
{
	int64_t timeout_ms = op->timeout_ms, now_ms = env_mono_ms(p->shard->env);

	op->error = KERR_KAFKA_STORAGE_ERROR;
	op->is_pending = e == ERR_PENDING;
	if (!op->is_pending || !partition_get_remote(p))
		return;
	if (timeout_ms <= 0)
		timeout_ms = p->shard->broker->conf->tier.read_timeout_ms;
	if (!op->deadline_ms)
		op->deadline_ms = now_ms + i64_min(timeout_ms, INT32_MAX);
	if (now_ms >= op->deadline_ms) {
		op->error = KERR_REQUEST_TIMED_OUT;
		op->is_pending = false;
	}
}

/* Returns -1 if there is no such offset. */
static int64_t find_boundary(const struct query_op *op, const struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);
	int64_t start = op->in[QUERY_REPLICA] >= 0 ? p->replica.log_start : partition_get_start(p);

	switch (op->in[QUERY_TIMESTAMP]) {
	case AT_EARLIEST: return start;
	case AT_EARLIEST_LOCAL: return i64_max(start, p->replica.log_start);
	case AT_TIERED: return remote && remote->n_segments > 0 ? remote->end - 1 : -1;
	default: return remote ? i64_max(remote->end, start) : -1;
	}
}

void query_offset(struct query_op *op, struct partition *p)
{
	bool any_replica =
		op->in[QUERY_REPLICA] == REPLICA_DEBUGGER && p && p->state == PARTITION_OPEN;
	int64_t bound;

	op->out[QUERY_OFFSET] = op->out[QUERY_FOUND_MS] = op->out[QUERY_EPOCH] = -1;
	op->error = any_replica ? KERR_NONE : ask_leader(op, p);
	if (op->error != KERR_NONE)
		return;
	bound = any_replica || op->in[QUERY_REPLICA] >= 0 ? p->replica.log_end
		: op->in[QUERY_COMMITTED]                 ? partition_last_stable(p)
							  : p->replica.high_watermark;
	switch (op->in[QUERY_TIMESTAMP]) {
	case AT_LATEST: at_latest(op, p, bound); break;
	case AT_EARLIEST:
	case AT_EARLIEST_LOCAL:
	case AT_TIERED:
	case AT_PENDING:
		op->out[QUERY_OFFSET] = find_boundary(op, p);
		if (op->out[QUERY_OFFSET] >= 0)
			op->out[QUERY_EPOCH] = remote_lookup_get_epoch(p, op->out[QUERY_OFFSET]);
		break;
	default: by_time(op, p, bound); break;
	}
}

/* A new leader's high watermark may lie behind what its predecessor showed; until it has caught up
 * with the start of its own epoch nobody shall see it go back (KIP-207). */
static void at_latest(struct query_op *op, const struct partition *p, int64_t bound)
{
	if (op->in[QUERY_REPLICA] == -1 && p->replica.high_watermark < p->replica.epoch_start) {
		op->error = KERR_OFFSET_NOT_AVAILABLE;
		return;
	}
	op->out[QUERY_OFFSET] = bound;
	/* No record has the epoch of a copy, so a consumer could not check its position by it. */
	op->out[QUERY_EPOCH] = p->mirroring.is_copy ? remote_lookup_get_epoch(p, bound - 1)
						    : p->replica.leader_epoch;
}

/* Nothing found is an answer (-1), except on a new leader that may not know the truth yet. */
static void by_time(struct query_op *op, struct partition *p, int64_t bound)
{
	struct plog_time found = { .offset = -1 };
	int64_t *timestamp_ms = &op->in[QUERY_TIMESTAMP];
	enum err e = ERR_OK;

	/* A retry searches for the same time, or it could chase a busy log for ever. */
	if (*timestamp_ms == AT_MAX_TIME && !(e = remote_lookup_find_max_time(p, &op->search)) &&
	    op->search.max_ms >= 0)
		*timestamp_ms = op->search.max_ms;
	if (*timestamp_ms != AT_MAX_TIME)
		e = remote_lookup_find_time(p, &op->search, *timestamp_ms, bound, &found);
	if (e) {
		note_lookup_error(op, p, e);
		return;
	}
	if (found.offset < 0 || found.offset >= bound) {
		if (op->in[QUERY_REPLICA] < 0 && p->replica.high_watermark < p->replica.epoch_start)
			op->error = KERR_OFFSET_NOT_AVAILABLE;
		return;
	}
	if (found.is_damaged) {
		(void)!scrubbing_suspect(p, found.offset);
		op->error = KERR_KAFKA_STORAGE_ERROR;
		return;
	}
	op->out[QUERY_OFFSET] = found.offset;
	op->out[QUERY_FOUND_MS] = found.timestamp_ms;
	op->out[QUERY_EPOCH] = found.leader_epoch;
}

/* OffsetForLeaderEpoch: what a follower of an older version, or a consumer, checks
 * its log against. */
void query_epoch_end(struct query_op *op, struct partition *p)
{
	bool any_replica =
		op->in[QUERY_REPLICA] == EPOCH_INSPECTOR_ID && p && p->state == PARTITION_OPEN;
	int32_t epoch = (int32_t)op->in[QUERY_ASKED_EPOCH];
	struct epoch_entry end;
	enum err e;

	op->out[QUERY_OFFSET] = op->out[QUERY_EPOCH] = -1;
	if ((op->error = any_replica ? KERR_NONE : ask_leader(op, p)) != KERR_NONE)
		return;
	if (any_replica) {
		epoch = i32_min(epoch, epoch_cache_at(&p->epochs, p->replica.log_end - 1));
		end = epoch_cache_end_of(&p->epochs, epoch, p->replica.log_end);
	} else if (op->in[QUERY_REPLICA] >= 0) {
		end = partition_find_epoch_end(p, epoch);
	} else if ((e = remote_lookup_find_epoch_end(p, epoch, INT64_MAX, &end))) {
		note_lookup_error(op, p, e);
		return;
	}
	op->out[QUERY_EPOCH] = end.epoch;
	op->out[QUERY_OFFSET] = end.start_offset;
}
