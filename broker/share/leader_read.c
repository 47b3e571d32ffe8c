/* leader_read.c - finds the batches for an acquisition in the log.
 *
 * Only batch headers are read.  The response gets ranges of the segment files, which are sent with
 * sendfile.  Data outside the page cache is loaded (cold_read.h) before any of it is acquired. */
#include "broker/core/share/acquisition.h"
#include "broker/log/batch_walk.h"
#include "broker/log/holes.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/serve/pinned_files.h"
#include "broker/shard/tier/remote_read.h"
#include "broker/share/leader.h"

#define CHUNK_BYTES ((int64_t)1 << 20) /* located, and read ahead, at a time */
#define HEADERS_MAX 8192               /* that one acquisition reads */
#define PASSED_MAX 32 /* unwanted batches in a row, after which the index is faster */
#define SPANS_MAX 256

struct scan {
	struct share_leader *leader;
	struct share_op *op;
	struct acquisition acquisition;
	struct plog_read chunk;
	const struct aborted *aborted; /* of the chunk */
	int32_t n_headers, spans_cap;
	int64_t reach; /* only transaction markers lie between the last span and this position */
	bool is_over;
};

int64_t leader_get_bound(const struct share_leader *l)
{
	const struct partition *p = l->partition;

	return l->conf.is_read_committed ? partition_last_stable(p) : p->replica.high_watermark;
}

int64_t leader_find_available(struct share_leader *l)
{
	struct acquisition a = { .deliveries = &l->deliveries };
	int64_t next;

	if (l->stage != STAGE_READY || l->n_failures > 0 || l->is_yielding || l->log_error)
		return -1;
	next = acquisition_find_next(&a);
	return next < leader_get_bound(l) ? next : -1;
}

/* ---- cold data ------------------------------------------------------------------------------- */

static void resume_leader(struct disk_waiter *w)
{
	leader_mark_due(CONTAINER_OF(w, struct share_leader, waiter));
}

enum kerr leader_wait_for_disk(struct share_leader *l)
{
	enum kerr e = cold_read_check_wait(l->partition);

	if (!e)
		cold_read_wait(l->partition, &l->waiter, resume_leader);
	return e;
}

void leader_count_disk_wait(struct share_op *op)
{
	if (op->cold_since_us)
		op->disk_wait_us += env_mono_us(op->call->call.to->env) - op->cold_since_us;
	op->cold_since_us = 0;
}

static enum kerr suspend_scan(struct scan *s)
{
	s->is_over = true;
	s->op->cold_since_us = env_mono_us(s->leader->home->shard->env);
	return leader_wait_for_disk(s->leader);
}

/* ---- the response's budget ------------------------------------------------------------------- */

/* Returns how many of n records the response has room for. */
static int32_t claim_records(struct share_budget *budget, int64_t n)
{
	int32_t left = atomic_load(&budget->records), granted;

	do
		granted = (int32_t)i64_max(0, i64_min(n, left));
	while (granted > 0 &&
	       !atomic_compare_exchange_weak(&budget->records, &left, left - granted));
	return granted;
}

static bool claim_bytes(struct share_budget *budget, int64_t n)
{
	bool is_first = !atomic_exchange(&budget->has_records, true);

	if (atomic_fetch_sub(&budget->bytes, n) >= n || is_first)
		return true;
	atomic_fetch_add(&budget->bytes, n);
	return false;
}

/* ---- batches --------------------------------------------------------------------------------- */

static bool continues_span(const struct scan *s, const struct log_walk *walk)
{
	return s->op->n_spans > 0 && s->op->spans[s->op->n_spans - 1].file == walk->file &&
	       s->reach == walk->at;
}

static struct plog_read *add_span(struct scan *s, const struct log_walk *walk)
{
	struct share_op *op = s->op;

	if (op->n_spans == s->spans_cap) {
		s->spans_cap = s->spans_cap * 2 + 1;
		op->spans = mem_grow(op->spans, (size_t)s->spans_cap * sizeof(op->spans[0]));
	}
	op->spans[op->n_spans] = (struct plog_read){ .file = file_get(walk->file),
						     .at = walk->at,
						     .first_offset = walk->batch.base_offset,
						     .cached_us = s->chunk.cached_us,
						     .disk = s->chunk.disk };
	op->pinned_in = s->leader->home->shard->broker;
	pinned_files_add(op->pinned_in, 1);
	return &op->spans[op->n_spans++];
}

/* False: the response is full, or the batch was not taken to its end. */
static bool take_batch(struct scan *s, const struct log_walk *walk)
{
	struct share_budget *budget = s->op->call->budget;
	struct plog_read *span = continues_span(s, walk) ? &s->op->spans[s->op->n_spans - 1] : NULL;
	int64_t last = walk->next_offset - 1;
	int64_t bytes = walk->next - (span ? span->at + span->n : walk->at);
	int32_t granted, taken = 0;

	if (!span && s->op->n_spans == SPANS_MAX)
		return false;
	if (!span && atomic_load(&budget->has_records) &&
	    !pinned_files_has_room(s->leader->home->shard, false)) {
		atomic_store(&budget->bytes, 0);
		return false;
	}
	granted = claim_records(budget, last - s->acquisition.position + 1);
	if (granted > 0 && claim_bytes(budget, bytes)) {
		taken = acquisition_take(&s->acquisition, last, granted);
		span = span ? span : add_span(s, walk);
		span->n += bytes;
		span->next_offset = walk->next_offset;
		s->reach = walk->next;
	}
	if (atomic_fetch_add(&budget->records, granted - taken) + (granted - taken) <= 0)
		return false;
	return acquisition_find_next(&s->acquisition) > last;
}

static bool is_deliverable(const struct scan *s, const struct batch *b)
{
	if (b->n_records == 0 || (b->attributes & BATCH_CONTROL))
		return false;
	return !s->leader->conf.is_read_committed || !(b->attributes & BATCH_TRANSACTIONAL) ||
	       !aborted_contains(s->aborted, b->producer_id, b->base_offset);
}

/* Returns whether the acquisition wanted the batch.  Clients ignore markers, so a span may pass
 * over them. */
static bool visit_batch(struct scan *s, const struct log_walk *walk)
{
	struct acquisition *a = &s->acquisition;
	const struct batch *b = &walk->batch;

	if ((b->attributes & BATCH_CONTROL) && continues_span(s, walk))
		s->reach = walk->next;
	if (acquisition_find_next(a) < b->base_offset)
		acquisition_skip(a, b->base_offset - 1); /* compaction has removed them */
	if (acquisition_find_next(a) >= walk->next_offset)
		return false;
	if (is_deliverable(s, b))
		s->is_over = !take_batch(s, walk);
	else
		acquisition_skip(a, walk->next_offset - 1);
	return true;
}

static enum err walk_chunk(struct scan *s, const struct plog_read *chunk)
{
	not_zeroed struct log_walk walk;
	int32_t n_passed = 0;

	log_walk_init(&walk, chunk->file, chunk->at, chunk->at + chunk->n, chunk->first_offset);
	do {
		switch (log_walk_next(&walk)) {
		case LOG_WALK_BATCH: break;
		case LOG_WALK_END: return ERR_OK;
		case LOG_WALK_BAD: return ERR_CORRUPT;
		case LOG_WALK_FAILED: return walk.err;
		}
		n_passed = visit_batch(s, &walk) ? 0 : n_passed + 1;
		if (++s->n_headers == HEADERS_MAX)
			s->is_over = s->leader->is_yielding = true;
	} while (!s->is_over && n_passed < PASSED_MAX &&
		 acquisition_find_next(&s->acquisition) < chunk->next_offset);
	return ERR_OK;
}

/* ---- the log --------------------------------------------------------------------------------- */

/* A damaged batch is left to the scrubber, and the consumer retries. */
static enum kerr report_read_error(struct share_leader *l, enum err e, int64_t offset)
{
	if (!plog_is_shortage(e) && !(e == ERR_CORRUPT && scrubbing_suspect(l->partition, offset)))
		l->log_error = e;
	return KERR_KAFKA_STORAGE_ERROR;
}

/* A chunk that a job has just read counts as cached, or memory pressure could stall the reader.
 * An older one does not: the second read loads it again. */
static enum err find_chunk(struct partition *p, int64_t offset, int64_t bound,
			   struct plog_read *chunk)
{
	unsigned flags = PLOG_READ_MIN_ONE | PLOG_READ_RECORDS;
	enum err e = scrubbing_read(p, offset, bound, CHUNK_BYTES, flags, chunk);

	if (chunk->cold && cold_read_is_old(chunk, env_mono_us(p->shard->env))) {
		file_put(chunk->file);
		e = scrubbing_read(p, offset, bound, CHUNK_BYTES, flags, chunk);
	}
	cold_read_note_disk(p, chunk);
	return e;
}

static enum kerr read_local_chunk(struct scan *s, int64_t offset, int64_t bound)
{
	struct share_leader *l = s->leader;
	enum kerr refusal = scrubbing_admits(l->partition, offset, &bound);
	enum err e;

	if (refusal)
		return refusal;
	s->aborted = &l->partition->aborted;
	e = find_chunk(l->partition, offset, bound, &s->chunk);
	if (e == ERR_PENDING)
		return suspend_scan(s);
	if (e || s->chunk.n == 0)
		s->is_over = true;
	else
		e = walk_chunk(s, &s->chunk);
	file_put(s->chunk.file);
	if (!e || e == ERR_NOT_FOUND)
		return KERR_NONE;
	return report_read_error(l, e, s->acquisition.position);
}

static enum kerr read_chunk(struct scan *s, int64_t offset, int64_t bound)
{
	struct read_range range = { offset, bound, CHUNK_BYTES, true };
	enum err e = remote_read_records(s->leader->partition, &range, &s->chunk, &s->aborted);

	if (e == ERR_NOT_FOUND)
		return read_local_chunk(s, range.offset, bound);
	if (e == ERR_PENDING)
		return suspend_scan(s);
	if (e || s->chunk.n == 0)
		s->is_over = true;
	else
		e = walk_chunk(s, &s->chunk);
	if (!e && s->acquisition.position < s->chunk.next_offset)
		remote_read_keep_rest(s->leader->partition, s->acquisition.position);
	file_put(s->chunk.file);
	s->op->has_store_error = e != ERR_OK;
	return e ? KERR_KAFKA_STORAGE_ERROR : KERR_NONE;
}

/* After a truncation the aborted transactions may have to be read back first. */
static enum kerr load_transactions(struct scan *s)
{
	struct share_leader *l = s->leader;
	enum err e = l->conf.is_read_committed ? partition_know_producers(l->partition) : ERR_OK;

	if (e == ERR_PENDING)
		return suspend_scan(s);
	if (e && !partition_note_full(l->partition, e))
		l->log_error = e;
	return e ? KERR_KAFKA_STORAGE_ERROR : KERR_NONE;
}

static void count_read(const struct share_leader *l, const struct share_op *op)
{
	struct counts *counts = &l->home->shard->counts;

	if (op->error || op->n_spans > 0)
		counts_add(counts, l->partition->counts, COUNT_ASKED_OUT, 1);
	if (op->error)
		counts_add(counts, l->partition->counts, COUNT_REFUSED_OUT, 1);
	for (int32_t i = 0; i < op->n_spans; i++)
		counts_add(counts, l->partition->counts, COUNT_BYTES_OUT, op->spans[i].n);
}

/* An error behind the first record is left for the next fetch to meet. */
void leader_acquire(struct share_leader *l, struct share_op *op, struct lock_holder holder)
{
	struct scan s = { .leader = l,
			  .op = op,
			  .acquisition = { .deliveries = &l->deliveries,
					   .holder = holder,
					   .now_ms = env_mono_ms(l->home->shard->env),
					   .batch_size = op->call->batch_size,
					   .is_record_limit = op->call->is_record_limit } };
	int64_t bound, offset;
	enum kerr e;

	leader_count_disk_wait(op);
	op->has_store_error = false;
	e = load_transactions(&s);
	bound = leader_get_bound(l);
	while (!e && !s.is_over && (offset = acquisition_find_next(&s.acquisition)) < bound)
		e = read_chunk(&s, offset, bound);
	acquisition_finish(&s.acquisition);
	op->acquired = s.acquisition.ranges;
	op->n_acquired = s.acquisition.n_ranges;
	op->error = op->n_acquired > 0 ? KERR_NONE : e;
	op->load = l->load;
	op->locked_until_ms = s.acquisition.now_ms + l->conf.lock_ms;
	op->must_confirm = leader_must_confirm(l, op);
	count_read(l, op);
	if (s.acquisition.has_changed || l->is_yielding || l->log_error)
		leader_mark_due(l);
}
