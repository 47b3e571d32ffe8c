/* read_limit.c - the byte limits of a Fetch response (KIP-74), the same for any number of shards.
 *
 * Partitions are served in the order of the request, with whole batches only.  The first batch of
 * the response is sent however large it is.  The response is full with the first partition that
 * has more records than the rest of max_bytes takes; later partitions get nothing.
 *
 * Each shard applies this rule to its own partitions, so it reads at least what the response will
 * carry.  The requesting shard then applies it to all partitions, and a shard that has read too
 * much shortens its reads in a second call.
 *
 * The records of a read either pin their file or are copied (pinned_files.h). */
#include "broker/log/holes.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/serve/pinned_files.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tier/remote_read.h"
#include "common/base/mark.h"

/* Aborted transactions do not count in max_bytes, and one small batch can have very many. */
#define ABORTED_ROWS_MAX 1000000

int64_t read_budget_take(struct read_budget *b, const struct read_op *op)
{
	bool is_tight = b->left < op->max_bytes;
	int64_t n = op->data.n;

	if (b->is_full)
		return 0;
	if (b->has_records && n > op->max_bytes)
		n = 0; /* one oversized batch, which was the first on its shard only */
	else if (b->has_records)
		n = i64_min(n, i64_max(b->left, 0));
	b->left -= n;
	b->has_records |= n > 0;
	b->is_full = b->has_records && is_tight && (op->has_rest || n < op->data.n);
	b->n_searched += op->n_searched;
	b->is_full |= b->has_records && b->n_searched > ABORTED_ROWS_MAX;
	return n;
}

/* It does not wait for the disk: a page that was evicted just now leaves the file pinned. */
static bool copy_records(struct read_op *op, struct shard *s)
{
	size_t n = (size_t)op->data.n, got = 0;
	struct buf *copy = buf_new(s->env->bufs, n);

	if (file_read_cached(op->data.file, copy->at, n, op->data.at, &got) || got < n) {
		buf_put(copy);
		return false;
	}
	file_put(op->data.file);
	op->data.file = NULL;
	op->cached = copy;
	return true;
}

void read_op_keep_records(struct read_op *op, struct shard *s, int64_t room)
{
	if (!op->data.file || (op->must_copy && op->data.n <= room && copy_records(op, s)))
		return;
	op->pinned_in = s->broker;
	pinned_files_add(s->broker, 1);
}

void read_op_drop_records(struct read_op *op)
{
	if (op->pinned_in)
		pinned_files_add(op->pinned_in, -1);
	op->pinned_in = NULL;
	file_put(op->data.file);
	op->data = (struct plog_read){ 0 };
	buf_put(op->cached);
	op->cached = NULL;
}

/* The batches at the start of op->data that fit op->granted.  None if the replica has changed since
 * the first read, or fails now: the next fetch reports that. */
static struct plog_read read_granted(const struct read_call *c, const struct read_op *op,
				     struct partition *p)
{
	int64_t from = i64_max(op->offset, op->data.first_offset);
	struct read_range range = { from, op->data.next_offset, op->granted, false };
	struct plog_read data;

	if (op->granted == 0 || !p || p->state != PARTITION_OPEN ||
	    p->replica.leader_epoch != op->leader_epoch_now)
		return (struct plog_read){ 0 };
	if (op->is_remote)
		return remote_read_records(p, &range, &data, NULL) ? (struct plog_read){ 0 } : data;
	if (plog_read_with(p->log, from, op->data.next_offset, op->granted,
			   c->replica < 0 ? PLOG_READ_RECORDS : 0, &data))
		return (struct plog_read){ 0 };
	cold_read_note_disk(p, &data);
	return data;
}

static void shorten_read(const struct read_call *c, struct read_op *op)
{
	struct partition *p = partition_find(c->call.to, op->topic_id, op->partition);
	struct plog_read data = read_granted(c, op, p);
	int32_t n_kept = 0;

	MARK(fetch_read_shortened);
	if (p)
		p->overcounted[c->replica >= 0] += op->data.n - data.n;
	if (p && p->state == PARTITION_OPEN && op->is_remote && data.n == 0)
		remote_read_keep_rest(p, op->offset);
	read_op_drop_records(op);
	op->data = data;
	read_op_keep_records(op, c->call.to, data.n);
	op->has_rest = true;
	for (int32_t i = 0; i < op->n_aborted; i++)
		if (data.n > 0 && op->aborted[i].first_offset < data.next_offset)
			op->aborted[n_kept++] = op->aborted[i];
	op->n_aborted = n_kept;
}

static void shorten_reads(struct call *call)
{
	struct read_call *c = CONTAINER_OF(call, struct read_call, call);

	for (struct read_op *op = c->ops; op; op = op->next)
		if (op->granted < op->data.n)
			shorten_read(c, op);
	call_return(call);
}

void read_call_shorten(struct read_call *c, void (*done)(struct call *))
{
	ASSERT(c->trip == READ_HOME);
	c->call.work = shorten_reads;
	c->call.done = done;
	call_send(&c->call);
}
