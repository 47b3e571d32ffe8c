/* append_at.c - see append_at.h. */
#include "broker/shard/serve/append_at.h"

#include <stdio.h>

#include "broker/log/holes.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/partition_write.h"
#include "broker/shard/base/shard.h"
#include "common/meta/restoring.h"

struct write_group { /* consecutive batches for one writev */
	struct plog_batch v[WRITE_GROUP_BATCHES];
	uint8_t headers[WRITE_GROUP_BATCHES][BATCH_HEADER_BYTES];
	int n;
};

static enum kerr check_leader(struct append_at_call *, struct partition *);
static enum kerr read_last_crc(struct append_at_call *, struct partition *);
static enum kerr check_batches(struct append_at_call *, struct partition *);
static enum kerr write_batches(struct append_at_call *, struct partition *);
static void on_committed(struct delayed_produce *, enum kerr);

/* The error is not sent if the call waits. */
static enum kerr queue_or_refuse(struct append_at_call *c, struct partition *p, enum err e)
{
	if (e == ERR_PENDING && !p->shard->is_stopping)
		append_queue_park(p, &c->queued, c->timeout_ms);
	return KERR_KAFKA_STORAGE_ERROR;
}

static void run_call(struct append_waiter *w, struct str unused)
{
	struct append_at_call *c = CONTAINER_OF(w, struct append_at_call, queued);
	struct partition *p = partition_find(c->call.to, c->topic_id, c->partition);

	(void)unused;
	c->log_end = c->last_crc = -1;
	c->error = check_leader(c, p);
	if (!c->error && p->is_read_only) {
		c->error = KERR_READ_ONLY;
		copy_state_explain(p, c->text, sizeof(c->text));
	}
	if (!c->error && c->records.n == 0)
		c->error = read_last_crc(c, p);
	else if (!c->error && !(c->error = check_batches(c, p)))
		c->error = write_batches(c, p);
	if (w->p)
		return;
	if (!c->error)
		c->log_end = p->replica.log_end;
	if (c->error || p->replica.high_watermark >= c->log_end) {
		call_return(&c->call);
		return;
	}
	c->wait.done = on_committed;
	delayed_produce_park(&c->wait, p, c->log_end, c->timeout_ms);
}

static void fail_queued(struct append_waiter *w, struct partition *p, enum kerr e)
{
	(void)p;
	on_committed(&CONTAINER_OF(w, struct append_at_call, queued)->wait, e);
}

void append_at_work(struct call *call)
{
	struct append_at_call *c = CONTAINER_OF(call, struct append_at_call, call);

	c->queued = (struct append_waiter){ .retry = run_call, .fail = fail_queued };
	run_call(&c->queued, STR(""));
}

static void on_committed(struct delayed_produce *w, enum kerr e)
{
	struct append_at_call *c = CONTAINER_OF(w, struct append_at_call, wait);

	c->error = e;
	call_return(&c->call);
}

static enum kerr check_leader(struct append_at_call *c, struct partition *p)
{
	enum err e;

	if (!p || p->state == PARTITION_OPENING)
		return KERR_NOT_LEADER_OR_FOLLOWER;
	(void)partition_fail_if_lost(p); /* partition_refusal reports it */
	if (partition_refusal(p) != KERR_NONE)
		return partition_refusal(p);
	e = append_queue_admits(p, &c->queued) ? partition_know_producers(p) : ERR_PENDING;
	if (e)
		return queue_or_refuse(c, p, e);
	return replica_has_enough(&p->replica) ? KERR_NONE : KERR_NOT_ENOUGH_REPLICAS;
}

static enum kerr read_last_crc(struct append_at_call *c, struct partition *p)
{
	int64_t end = plog_end(p->log);
	uint8_t header[BATCH_HEADER_BYTES];
	struct plog_read span;
	struct batch last;
	size_t got = 0;
	enum err e;

	if (plog_start(p->log) == end)
		return KERR_NONE;
	if ((e = plog_read(p->log, end - 1, end, 1, true, &span)) || span.n == 0)
		return queue_or_refuse(c, p, e);
	e = span.file->ops->read(span.file, header, sizeof(header), span.at, &got);
	file_put(span.file);
	if (e || batch_view(&last, header, (int64_t)got) != BATCH_OK)
		return queue_or_refuse(c, p, e);
	c->last_crc = last.crc;
	return KERR_NONE;
}

/* NULL: the batch at the start of `rest` may follow offset `next`. */
static const char *find_fault(struct validator *v, struct str rest, int64_t next, struct batch *b)
{
	if (batch_view(b, (const uint8_t *)rest.at, (int64_t)rest.n) != BATCH_OK ||
	    b->size > (int64_t)rest.n)
		return "it is not a whole record batch of version 2";
	if (b->size > COPY_BATCH_BYTES_MAX)
		return "it is larger than 64 MiB";
	if (b->base_offset < next)
		return "its offsets are below the end of the log or of the previous batch";
	if (b->producer_id != -1 && !producer_id_is_restored(b->producer_id))
		return "its producer id is one that this cluster may hand out";
	return validate_copied(v, b);
}

static enum kerr check_batches(struct append_at_call *c, struct partition *p)
{
	const struct dir *dir = &p->shard->broker->dirs->v[p->dir];
	int64_t next = p->replica.log_end;
	struct str rest = c->records;
	struct batch b;

	if (c->expected_end != next) {
		snprintf(c->text, sizeof(c->text), "the log ends at %lld, not at %lld",
			 (long long)next, (long long)c->expected_end);
		return KERR_OFFSET_OUT_OF_RANGE;
	}
	if (dirs_is_full(p->shard->broker->dirs, p->dir)) {
		snprintf(c->text, sizeof(c->text), "%.150s is full: delete topics or add space",
			 dir->path);
		return KERR_KAFKA_STORAGE_ERROR;
	}
	if (replica_needs_full(&p->replica)) {
		snprintf(c->text, sizeof(c->text),
			 "a follower's disk is full: delete topics or add space");
		return KERR_KAFKA_STORAGE_ERROR;
	}
	for (; rest.n > 0; next = batch_last_offset(&b) + 1) {
		const char *fault = find_fault(p->shard->validator, rest, next, &b);

		if (fault) {
			snprintf(c->text, sizeof(c->text), "the batch at byte %zu is refused: %s",
				 c->records.n - rest.n, fault);
			return KERR_INVALID_RECORD;
		}
		rest = (struct str){ rest.at + b.size, rest.n - (size_t)b.size };
	}
	return KERR_NONE;
}

/* Takes batches from `rest`, with this leader's epoch.  A group has no gap and no huge offset
 * range, so it always fits one segment. */
static void take_group(const struct partition *p, struct str *rest, struct write_group *g)
{
	int64_t bytes = 0, next = -1;
	struct batch b;

	for (g->n = 0; g->n < WRITE_GROUP_BATCHES && rest->n > 0 && bytes < WRITE_GROUP_BYTES;
	     g->n++) {
		(void)batch_view(&b, (const uint8_t *)rest->at, (int64_t)rest->n);
		if (g->n > 0 && (b.base_offset != next ||
				 batch_last_offset(&b) - g->v[0].view.base_offset > HOLE_WIDE))
			return;
		b.leader_epoch = p->replica.leader_epoch;
		batch_stamp(g->headers[g->n], b.at, b.base_offset, b.leader_epoch);
		g->v[g->n] = (struct plog_batch){ g->headers[g->n], b.at + BATCH_HEADER_BYTES, b };
		next = batch_last_offset(&b) + 1;
		bytes += b.size;
		*rest = (struct str){ rest->at + b.size, rest->n - (size_t)b.size };
	}
}

/* After a storage error the groups before it stay; the caller resumes at the log end. */
static enum kerr write_batches(struct append_at_call *c, struct partition *p)
{
	not_zeroed struct write_group g;
	struct str rest = c->records;
	enum err e = ERR_OK;

	while (!e && rest.n > 0 && p->state == PARTITION_OPEN) {
		c->records = rest;
		c->expected_end = p->replica.log_end;
		take_group(p, &rest, &g);
		e = partition_write_new(p, g.v, g.n);
	}
	if (e && !partition_note_full(p, e))
		partition_fail(p, e);
	return e || p->state != PARTITION_OPEN ? queue_or_refuse(c, p, e) : KERR_NONE;
}
