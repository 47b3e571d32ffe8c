/* replay.c - slice by slice: plog_read says where the bytes lie, a job fetches them, and the shard
 * takes them in several turns: a thread is asked four times less than the loop goes round. */
#include "broker/shard/serve/replay.h"

#include "broker/log/log.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/tier/remote_read.h"
#include "common/base/log.h"
#include "common/wire/codec.h"

#define REPAIR_WAIT_MS 200
#define SLICE_BYTES ((int64_t)1 << 20)
#define TURN_BYTES ((int64_t)256 << 10)      /* about a millisecond of a shard's time */
#define INFLATED_BYTES_MAX ((size_t)1 << 30) /* one batch, decompressed */

struct replay {
	struct job job;
	struct partition *p;
	const struct replay_ops *ops;
	void *arg;
	int64_t next, to;
	struct plog_read span;
	uint8_t *bytes; /* of the slice */
	int64_t cap;
	struct codec_state *codecs;
	struct codec_buf inflated; /* of all its compressed batches, one after the other */
	struct codec_buf one;
	int64_t taken;          /* bytes of the slice */
	uint64_t inflated_read; /* of `inflated` */
	struct timer more;
	struct disk_waiter waiter;
	enum err err;
	bool is_cancelled;
};

static void work(struct job *);
static enum err check(struct replay *);
static enum err inflate(struct replay *, const struct batch *);
static void done(struct job *);
static void take_some(void *replay);
static enum err take_turn(struct replay *);
static void take_batch(struct replay *, const struct batch *, struct str records, enum err *);
static void end(struct replay *, enum err);

struct replay *replay_start(struct partition *p, int64_t from, int64_t to,
			    const struct replay_ops *ops, void *arg)
{
	struct replay *r = mem_alloc(sizeof(*r));

	*r = (struct replay){ .job = { .priority = JOB_READ, .work = work, .done = done },
			      .p = p,
			      .ops = ops,
			      .arg = arg,
			      .next = i64_max(from, partition_get_start(p)),
			      .to = to };
	r->codecs = codec_state_new();
	codec_buf_init(&r->inflated, INFLATED_BYTES_MAX);
	codec_buf_init(&r->one, INFLATED_BYTES_MAX);
	timer_init(&r->more, take_some, r);
	p->n_jobs++;
	partition_submit(p, &r->job); /* the first slice is empty: nothing is called from here */
	return r;
}

void replay_cancel(struct replay *r)
{
	r->is_cancelled = true;
}

/* With an empty slice, because the replay must not end inside an event of its partition. */
static void resume_replay(struct disk_waiter *w)
{
	struct replay *r = CONTAINER_OF(w, struct replay, waiter);

	partition_submit(r->p, &r->job);
}

static enum err read_local(struct replay *r, int64_t offset)
{
	int64_t bound = r->to;

	if (scrubbing_admits(r->p, offset, &bound) != KERR_NONE)
		return ERR_CORRUPT;
	return scrubbing_read(r->p, offset, bound, SLICE_BYTES, PLOG_READ_MIN_ONE, &r->span);
}

/* False: the damage at this offset stays. */
static bool request_repair(const struct replay *r, int64_t offset)
{
	return cold_read_is_served(r->p) &&
	       (r->ops->awaits_lost_records || !scrubbing_is_lost(r->p, offset, offset + 1)) &&
	       scrubbing_suspect(r->p, offset);
}

static void go_on(struct replay *r)
{
	struct read_range range = { r->next, r->to, SLICE_BYTES, true };
	enum err e;

	if (r->next >= r->to) {
		end(r, ERR_OK);
		return;
	}
	e = remote_read_records(r->p, &range, &r->span, NULL);
	if (e == ERR_NOT_FOUND && (e = read_local(r, range.offset)) == ERR_CORRUPT &&
	    request_repair(r, range.offset)) {
		timer_after_ms(r->p->shard->env, &r->more, REPAIR_WAIT_MS);
		return;
	}
	r->job.bytes = r->span.n;
	if (e == ERR_PENDING && cold_read_is_served(r->p)) {
		cold_read_wait(r->p, &r->waiter, resume_replay);
		return;
	}
	if (e || r->span.n == 0) {
		end(r, e);
		return;
	}
	if (r->span.n > r->cap) {
		mem_free(r->bytes);
		r->bytes = mem_alloc((size_t)r->span.n);
		r->cap = r->span.n;
	}
	partition_submit(r->p, &r->job);
}

/* ---- the job --------------------------------------------------------------------------------- */

static void work(struct job *job)
{
	struct replay *r = CONTAINER_OF(job, struct replay, job);
	size_t got = 0;

	r->err = ERR_OK;
	if (!r->span.file)
		return;
	r->err = r->span.file->ops->read(r->span.file, r->bytes, (size_t)r->span.n, r->span.at,
					 &got);
	if (!r->err && got < (size_t)r->span.n)
		r->err = ERR_CORRUPT;
	if (!r->err)
		r->err = check(r);
}

static enum err check(struct replay *r)
{
	struct batch b;
	enum err e = ERR_OK;

	r->inflated.n = 0;
	for (int64_t at = 0; at < r->span.n && !e; at += b.size) {
		if (batch_view(&b, r->bytes + at, r->span.n - at) != BATCH_OK || !batch_crc_ok(&b))
			return ERR_CORRUPT;
		if (b.attributes & BATCH_CODEC_MASK)
			e = inflate(r, &b);
	}
	return e;
}

static enum err inflate(struct replay *r, const struct batch *b)
{
	struct str in = { (const char *)b->at + BATCH_HEADER_BYTES,
			  (size_t)b->size - BATCH_HEADER_BYTES };
	uint64_t n;
	enum err e = codec_decompress(r->codecs, b->attributes & BATCH_CODEC_MASK, in, &r->one);

	if (e)
		return e;
	n = r->one.n;
	if (!codec_buf_room(&r->inflated, sizeof(n) + r->one.n))
		return ERR_LIMIT;
	memcpy(r->inflated.at + r->inflated.n, &n, sizeof(n));
	memcpy(r->inflated.at + r->inflated.n + sizeof(n), r->one.at, r->one.n);
	r->inflated.n += sizeof(n) + r->one.n;
	return ERR_OK;
}

/* ---- on the shard ---------------------------------------------------------------------------- */

static void done(struct job *job)
{
	struct replay *r = CONTAINER_OF(job, struct replay, job);

	r->taken = 0;
	r->inflated_read = 0;
	take_some(r);
}

static void take_some(void *arg)
{
	struct replay *r = arg;
	enum err e = r->err;

	if (!r->is_cancelled && !e && r->span.file)
		e = take_turn(r);
	if (!r->is_cancelled && !e && r->span.file && r->taken < r->span.n) {
		timer_after_ms(r->p->shard->env, &r->more, 0);
		return;
	}
	if (r->span.file)
		r->next = r->span.next_offset;
	file_put(r->span.file);
	r->span.file = NULL;
	if (e || r->is_cancelled)
		end(r, e);
	else
		go_on(r);
}

static enum err take_turn(struct replay *r)
{
	int64_t until = r->taken + TURN_BYTES;
	enum err e = ERR_OK;
	struct batch b;

	for (; r->taken < i64_min(until, r->span.n) && !e && !r->is_cancelled; r->taken += b.size) {
		struct str records;
		(void)batch_view(&b, r->bytes + r->taken, r->span.n - r->taken);
		if (b.attributes & BATCH_CODEC_MASK) {
			const uint8_t *inflated = r->inflated.at + r->inflated_read;
			uint64_t n;
			memcpy(&n, inflated, sizeof(n));
			records = (struct str){ (const char *)inflated + sizeof(n), n };
			r->inflated_read += sizeof(n) + n;
		} else {
			records = (struct str){ (const char *)b.at + BATCH_HEADER_BYTES,
						(size_t)b.size - BATCH_HEADER_BYTES };
		}
		take_batch(r, &b, records, &e);
	}
	return e;
}

static void take_batch(struct replay *r, const struct batch *b, struct str records, enum err *e)
{
	struct record_walk w;
	struct record rec;

	record_walk_init(&w, b, (const uint8_t *)records.at, records.n);
	while (!r->is_cancelled && record_walk_next(&w, &rec))
		if (rec.offset >= r->next)
			r->ops->take(r->arg, b, &rec);
	if (w.bad)
		*e = ERR_CORRUPT;
}

static void end(struct replay *r, enum err e)
{
	struct partition *p = r->p;

	if (!r->is_cancelled)
		r->ops->done(r->arg, e);
	codec_state_free(r->codecs);
	codec_buf_fini(&r->inflated);
	codec_buf_fini(&r->one);
	mem_free(r->bytes);
	mem_free(r);
	partition_job_back(p);
}
