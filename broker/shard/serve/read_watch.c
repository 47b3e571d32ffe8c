/* read_watch.c - delayed fetches: parks them on their partitions, and wakes them. */
#include "broker/shard/partition/partition.h"
#include "broker/shard/replication/reconcile.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/base/shard.h"
#include "common/base/mark.h"

/* A follower that waits for the repair of its leader learns no high watermark, and a kill has
 * lowered its own.  The repair compares the epoch of each batch. */
int64_t read_bound(const struct read_call *c, const struct partition *p)
{
	if (c->replica >= 0 || (c->replica == REPAIR_REPLICA_ID && reconcile_predates_loss(p)))
		return p->replica.log_end;
	return c->committed_only ? partition_last_stable(p) : p->replica.high_watermark;
}

/* A follower that becomes the leader should know what is committed, so it is told within some
 * milliseconds even when there is nothing else to tell.  DeleteRecords waits until it knows the
 * log's start. */
bool read_op_has_news(const struct read_op *op, int64_t high_watermark, int64_t log_start)
{
	return op->wants_news && (op->told_log_start != log_start ||
				  (op->told_high_watermark != high_watermark && !op->is_streamed));
}

static bool lacks_news(const struct read_op *op)
{
	return read_op_has_news(op, op->at->replica.high_watermark, op->at->replica.log_start);
}

static bool can_read_more(const struct read_op *op)
{
	return !op->is_streamed && op->offset < read_bound(op->call, op->at);
}

static void make_ready(struct read_call *c)
{
	list_remove(&c->ready);
	list_push_back(&c->call.to->ready, &c->ready);
	shard_want_ready(c->call.to);
}

/* A follower's fetch commits records while it is read, and who waited for them may append at once:
 * to a partition that this call has looked at already, and did not watch yet. */
static bool has_missed(const struct read_op *op)
{
	return !op->has_more && can_read_more(op);
}

void read_park(struct read_call *c)
{
	bool has_news = false;

	ASSERT(c->stage == READ_AGAIN);
	c->stage = READ_PARKED;
	c->is_tailing = true;
	list_init(&c->ready);
	for (struct read_op *op = c->ops; op; op = op->next) {
		op->at = partition_find(c->call.to, op->topic_id, op->partition);
		op->call = c;
		ASSERT(op->at);
		list_push_back(&op->at->watches, &op->watch);
		if (lacks_news(op))
			shard_note_hw(op->at->shard, &op->at->hw_lagging);
		if (has_missed(op)) {
			MARK(appended_while_its_fetch_was_read);
			op->woken = READ_MOVED;
			has_news = true;
		}
	}
	if (has_news)
		make_ready(c);
}

void read_unpark(struct read_call *c)
{
	ASSERT(c->stage == READ_PARKED);
	c->stage = READ_AGAIN;
	list_remove(&c->ready);
	for (struct read_op *op = c->ops; op; op = op->next) {
		list_remove(&op->watch);
		op->at = NULL;
	}
}

void read_wake_cold(struct partition *p)
{
	read_notice_publish(p, READER_CONSUMER);
	read_notice_publish(p, READER_FOLLOWER);
	LIST_FOR (op, &p->watches, struct read_op, watch) {
		if (!op->is_cold)
			continue;
		if (op->woken == READ_ASLEEP)
			op->woken = READ_MOVED;
		make_ready(op->call);
	}
}

/* Only watches that the news concerns: a consumer does not wake for a log end it may not read. */
void read_wake(struct partition *p, enum read_wake why)
{
	if (why == READ_MOVED || why == READ_LOST)
		read_notice_publish(p, READER_CONSUMER);
	if (why != READ_NEWS)
		read_notice_publish(p, READER_FOLLOWER);
	LIST_FOR (op, &p->watches, struct read_op, watch) {
		if (why == READ_MOVED && lacks_news(op))
			shard_note_hw(p->shard, &p->hw_lagging);
		if (why == READ_NEWS ? !lacks_news(op) : why != READ_LOST && !can_read_more(op))
			continue;
		if (op->woken < why)
			op->woken = why;
		make_ready(op->call);
	}
}
