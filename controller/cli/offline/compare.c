/* compare.c - presents partition directories to verify_compare, and compares each with the first.
 *
 * Replicas roll, delete and compact their segments independently, so their files may differ even
 * where their batches are equal. */
#include "controller/cli/offline/compare.h"

#include "common/wire/marker.h"
#include "controller/cli/mirror/verify_compare.h"
#include "controller/cli/offline/segments.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ATTEMPTS 4

struct txn_end {
	int64_t producer_id, offset;
	bool is_commit;
};
/* The markers of both replicas, so that they agree on outcomes even if one is behind. */
struct txn_ends {
	struct txn_end *v; /* by producer and offset */
	size_t n, cap;
};

struct file_log {
	struct verify_log log;
	struct partition_reader reader;
	const struct verify_rules *rules;
	const struct txn_ends *txn_ends;
	enum verify_read ahead; /* the result of reading log.batch, before it is returned */
	bool is_ahead;
	int64_t passed;     /* the end of the batches that were returned or skipped */
	int passed_segment; /* of the last of them */
	int64_t reached;    /* the files are known to reach this offset below the bound */
	enum err err;
};

/* ---- transactions ---------------------------------------------------------------------------- */

static int compare_txn_ends(const void *left, const void *right)
{
	const struct txn_end *a = left, *b = right;

	if (a->producer_id != b->producer_id)
		return a->producer_id < b->producer_id ? -1 : 1;
	return (a->offset > b->offset) - (a->offset < b->offset);
}

/* Returns the end of the log.  The comparison itself reports what cannot be read. */
static int64_t collect_txn_ends(struct cli *cli, const char *dir, struct txn_ends *ends)
{
	struct partition_reader reader;
	struct marker marker;
	int64_t end = 0;

	if (partition_reader_open(&reader, cli, dir))
		return 0;
	while (!partition_reader_next(&reader)) {
		const struct batch *b = partition_reader_batch(&reader);

		end = batch_last_offset(b) + 1;
		if (!(b->attributes & BATCH_CONTROL) || !marker_read(b, &marker))
			continue;
		if (ends->n == ends->cap) {
			ends->cap = ends->cap ? 2 * ends->cap : 64;
			ends->v = mem_grow(ends->v, ends->cap * sizeof(*ends->v));
		}
		ends->v[ends->n++] =
			(struct txn_end){ b->producer_id, b->base_offset, marker.is_commit };
	}
	partition_reader_close(&reader);
	if (ends->n > 0)
		qsort(ends->v, ends->n, sizeof(*ends->v), compare_txn_ends);
	return end;
}

/* The producer's next marker decides, which compaction keeps as long as the batch has records. */
static bool is_aborted(const struct txn_ends *ends, const struct batch *b)
{
	struct txn_end batch = { b->producer_id, b->base_offset, false };
	size_t low = 0, high = ends->n;

	if ((b->attributes & (BATCH_TRANSACTIONAL | BATCH_CONTROL)) != BATCH_TRANSACTIONAL)
		return false;
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (compare_txn_ends(&ends->v[middle], &batch) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low < ends->n && ends->v[low].producer_id == b->producer_id &&
	       !ends->v[low].is_commit;
}

/* ---- one replica ----------------------------------------------------------------------------- */

/* A torn batch above the bound is a write in progress; below it, it shows as missing. */
static enum verify_read peek_batch(struct file_log *f)
{
	enum err e;

	if (f->is_ahead)
		return f->ahead;
	f->is_ahead = true;
	if ((e = partition_reader_next(&f->reader)) == ERR_NOT_FOUND || e == ERR_CORRUPT)
		return f->ahead = VERIFY_READ_END;
	if ((f->err = e))
		return f->ahead = VERIFY_READ_FAILED;
	f->log.batch = *partition_reader_batch(&f->reader);
	return f->ahead = VERIFY_READ_BATCH;
}

static void rewind_files(struct file_log *f, struct cli *cli, const char *dir)
{
	partition_reader_close(&f->reader);
	f->err = partition_reader_open(&f->reader, cli, dir);
	f->is_ahead = false;
	f->passed = 0;
}

static void note_reach(struct file_log *f, const struct batch *b)
{
	if (batch_last_offset(b) < f->rules->end)
		f->reached = i64_max(f->reached, batch_last_offset(b) + 1);
	else if (f->rules->is_compacted)
		f->reached = i64_max(f->reached, i64_min(b->base_offset, f->rules->end));
}

static enum verify_read read_batch(struct verify_log *log)
{
	struct file_log *f = CONTAINER_OF(log, struct file_log, log);
	const struct batch *b = &log->batch;
	enum verify_read read;

	if (log->position < f->passed)
		rewind_files(f, f->reader.cli, f->reader.dir);
	while ((read = f->err ? VERIFY_READ_FAILED : peek_batch(f)) == VERIFY_READ_BATCH) {
		note_reach(f, b);
		if (batch_last_offset(b) >= log->read_end)
			return VERIFY_READ_END;
		f->is_ahead = false;
		if (b->base_offset < f->passed) {
			/* Segments overlap only while compaction replaces them. */
			if (!f->rules->is_compacted || f->reader.at_segment == f->passed_segment)
				return VERIFY_READ_DAMAGED;
			continue;
		}
		f->passed = batch_last_offset(b) + 1;
		f->passed_segment = f->reader.at_segment;
		if (f->passed > log->position) {
			log->position = f->passed;
			log->is_aborted = is_aborted(f->txn_ends, b);
			break;
		}
	}
	return read;
}

static bool is_readable(struct verify_log *log)
{
	return !CONTAINER_OF(log, struct file_log, log)->err;
}

/* The log starts where its first segment does, so that lost first batches show as missing. */
static void open_log(struct file_log *f, struct cli *cli, const char *dir)
{
	f->log.load_bounds = is_readable;
	f->log.read_batch = read_batch;
	f->log.end = f->rules->end;
	rewind_files(f, cli, dir);
	if (f->err || f->reader.n_segments == 0)
		return;
	f->log.start = segment_named_base(f->reader.segments[0]);
	if (peek_batch(f) == VERIFY_READ_BATCH)
		f->log.start = i64_min(f->log.start, f->log.batch.base_offset);
}

/* ---- all replicas ---------------------------------------------------------------------------- */

/* Narrows `result` to what these two have in common. */
static enum err compare_pair(struct cli *cli, const char *first, const char *second,
			     const struct verify_rules *rules, struct compare_result *result)
{
	struct txn_ends txn_ends = { 0 };
	struct file_log a = { .log.stable_end = rules->end, .rules = rules, .txn_ends = &txn_ends };
	struct file_log b;
	struct verify_result r;
	int64_t end;

	/* A record above the bound explains a removal only if both logs reach it: on one alone, it
	 * may be the missing record itself, with a damaged offset. */
	if (rules->is_compacted) {
		end = collect_txn_ends(cli, first, &txn_ends);
		end = i64_min(end, collect_txn_ends(cli, second, &txn_ends));
		a.log.stable_end = i64_max(rules->end, end);
	}
	b = a;
	open_log(&a, cli, first);
	open_log(&b, cli, second);
	r = verify_compare(&a.log, &b.log, rules);
	partition_reader_close(&a.reader);
	partition_reader_close(&b.reader);
	mem_free(txn_ends.v);
	/* Compaction keeps the header of a segment's last batch, so both must reach equally far. */
	end = i64_max(i64_min(a.reached, b.reached), r.start);
	if (r.verdict == VERIFY_SAME && end < i64_max(a.reached, b.reached)) {
		r.offset = end;
		r.why = a.reached < b.reached ? "the first replica ends there"
					      : "the second replica ends there";
	}
	result->same = !r.why;
	if (r.why) {
		snprintf(result->why, sizeof(result->why),
			 "offset %" PRId64 " differs between %s and %s: %s", r.offset, first,
			 second, r.why);
		end = i64_min(end, r.offset);
	}
	result->to = i64_min(result->to, end);
	result->from = i64_min(i64_max(result->from, r.start), result->to);
	result->batches = i64_min(result->batches, r.batches);
	result->bytes = i64_min(result->bytes, r.bytes);
	result->lone_records = i64_max(result->lone_records, r.lone_records);
	return a.err ? a.err : b.err;
}

static int64_t find_last_segment_base(struct cli *cli, const char *dir)
{
	struct partition_reader reader;
	int64_t base = INT64_MAX;

	if (!partition_reader_open(&reader, cli, dir) && reader.n_segments > 0)
		base = segment_named_base(reader.segments[reader.n_segments - 1]);
	partition_reader_close(&reader);
	return base;
}

static bool has_holes(struct cli *cli, const struct compare_order *o)
{
	for (int i = 0; i < o->n_dirs; i++)
		if (access(arena_printf(&cli->mem, "%s/has-holes", o->dirs[i]).at, F_OK) == 0)
			return true;
	return false;
}

/* No replica compacts its last segment.  Batches of an earlier epoch may have come, with holes,
 * from a leader that is no replica any more. */
static enum err compare_once(struct cli *cli, const struct compare_order *o,
			     struct compare_result *result)
{
	struct verify_tail tail = { .leader_epoch = o->leader_epoch };
	struct verify_rules rules = { .is_compacted = has_holes(cli, o),
				      .are_replicas = true,
				      .end = o->bound,
				      .key_slots_max = VERIFY_KEY_SLOTS_MAX };
	enum err e = ERR_OK;

	*result = (struct compare_result){ INT64_MAX, INT64_MAX, .to = o->bound, .same = true };
	for (int i = 0; rules.is_compacted && o->leader_epoch >= 0 && i < o->n_dirs; i++) {
		tail.start = i64_max(tail.start, find_last_segment_base(cli, o->dirs[i]));
		rules.uncompacted = &tail;
	}
	/* A single replica is compared with itself, which finds its range. */
	for (int i = o->n_dirs > 1 ? 1 : 0; i < o->n_dirs && !e && result->same; i++)
		e = compare_pair(cli, o->dirs[0], o->dirs[i], &rules, result);
	return e;
}

/* A compaction may replace segments between two reads, so a difference must show twice. */
enum err compare_replicas(struct cli *cli, const struct compare_order *o,
			  struct compare_result *result)
{
	struct compare_result previous = { .same = true };
	enum err e;

	ASSERT(o->n_dirs > 0);
	for (int i = 1;; i++) {
		e = compare_once(cli, o, result);
		if (i == ATTEMPTS || !has_holes(cli, o) ||
		    (!e && (result->same || strcmp(result->why, previous.why) == 0)))
			return e;
		previous = *result;
	}
}
