/* query.c - small questions answered from a partition's state: offsets by time, ends of epochs.
 *
 * What ListOffsets may see depends on who asks: consumers up to the high watermark, followers up to
 * the log end, REPLICA_DEBUGGER whatever this replica has. */
#include "broker/shard/serve/query.h"

#include "broker/log/lookup.h"
#include "broker/shard/base/shard.h"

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

/* Kafka's special timestamps; the ones of tiered storage find nothing here. */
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
		op->out[QUERY_OFFSET] = p->replica.log_start;
		op->out[QUERY_EPOCH] = epoch_cache_at(&p->epochs, p->replica.log_start);
		break;
	case AT_TIERED:
	case AT_PENDING: break;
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
	op->out[QUERY_EPOCH] = p->mirroring.is_copy ? epoch_cache_at(&p->epochs, bound - 1)
						    : p->replica.leader_epoch;
}

/* Nothing found is an answer (-1), except on a new leader that may not know the truth yet. */
static void by_time(struct query_op *op, struct partition *p, int64_t bound)
{
	struct plog_time found = { .offset = -1 };
	int64_t *timestamp_ms = &op->in[QUERY_TIMESTAMP], max_ms;
	enum err e = ERR_OK;

	/* A retry searches for the same time, or it could chase a busy log for ever. */
	if (*timestamp_ms == AT_MAX_TIME && !(e = plog_get_max_time(p->log, &max_ms)) &&
	    max_ms >= 0)
		*timestamp_ms = max_ms;
	if (*timestamp_ms != AT_MAX_TIME)
		e = plog_find_time(p->log, *timestamp_ms, bound, &found);
	op->is_pending = e == ERR_PENDING;
	if (e) {
		op->error = KERR_KAFKA_STORAGE_ERROR;
		return;
	}
	if (found.offset < 0 || found.offset >= bound) {
		if (op->in[QUERY_REPLICA] < 0 && p->replica.high_watermark < p->replica.epoch_start)
			op->error = KERR_OFFSET_NOT_AVAILABLE;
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
	struct epoch_entry end;

	op->out[QUERY_OFFSET] = op->out[QUERY_EPOCH] = -1;
	if ((op->error = ask_leader(op, p)) != KERR_NONE)
		return;
	end = partition_find_epoch_end(p, (int32_t)op->in[0]);
	op->out[QUERY_EPOCH] = end.epoch;
	op->out[QUERY_OFFSET] = end.start_offset;
}
