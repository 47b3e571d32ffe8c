/* compare.c - presents partition directories to verify_compare, and compares each with the first.
 *
 * Replicas roll, delete and compact their segments independently, so their files may differ even
 * where their batches are equal. */
#include "controller/cli/offline/compare.h"

#include "controller/cli/mirror/verify_compare.h"
#include "controller/cli/offline/segments.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

/* Reads forwards only, and one batch ahead at first, which gives the log's start. */
struct file_log {
	struct verify_log log;
	struct partition_reader reader;
	enum verify_read first_read;
	bool is_started, is_compacted;
	int64_t reached; /* the files are known to reach this offset */
	enum err err;
};

/* A torn batch above the bound is a write in progress; below it, it shows as missing. */
static enum verify_read read_from_files(struct file_log *f)
{
	enum err e = partition_reader_next(&f->reader);
	struct batch *b = &f->log.batch;

	if (e == ERR_NOT_FOUND || e == ERR_CORRUPT)
		return VERIFY_READ_END;
	if ((f->err = e))
		return VERIFY_READ_FAILED;
	*b = *partition_reader_batch(&f->reader);
	if (batch_last_offset(b) >= f->log.end) {
		if (f->is_compacted)
			f->reached = i64_min(b->base_offset, f->log.end);
		return VERIFY_READ_END;
	}
	f->reached = batch_last_offset(b) + 1;
	return VERIFY_READ_BATCH;
}

static enum verify_read read_batch(struct verify_log *log)
{
	struct file_log *f = CONTAINER_OF(log, struct file_log, log);
	enum verify_read read = f->is_started ? read_from_files(f) : f->first_read;

	while (read == VERIFY_READ_BATCH && log->batch.base_offset < log->position)
		/* Segments overlap only while compaction replaces them. */
		read = f->is_started && !f->is_compacted ? VERIFY_READ_DAMAGED : read_from_files(f);
	f->is_started = true;
	if (read == VERIFY_READ_BATCH)
		log->position = f->reached;
	return read;
}

static bool is_readable(struct verify_log *log)
{
	return !CONTAINER_OF(log, struct file_log, log)->err;
}

static void open_log(struct file_log *f, struct cli *cli, const char *dir,
		     const struct verify_rules *rules)
{
	*f = (struct file_log){
		.log = { is_readable, read_batch, .stable_end = rules->end, .end = rules->end },
		.is_compacted = rules->is_compacted,
	};
	if ((f->err = partition_reader_open(&f->reader, cli, dir)))
		return;
	if ((f->first_read = read_from_files(f)) == VERIFY_READ_BATCH)
		f->log.start = f->log.batch.base_offset;
	else if (f->reader.n_segments > 0)
		f->log.start = segment_named_base(f->reader.segments[0]);
}

/* Narrows `result` to what these two have in common. */
static enum err compare_pair(struct cli *cli, const char *first, const char *second,
			     const struct verify_rules *rules, struct compare_result *result)
{
	struct verify_result r;
	struct file_log a, b;
	int64_t end;

	open_log(&a, cli, first, rules);
	open_log(&b, cli, second, rules);
	r = verify_compare(&a.log, &b.log, rules);
	partition_reader_close(&a.reader);
	partition_reader_close(&b.reader);
	/* Compaction keeps the header of a segment's last batch, so both must reach equally far. */
	end = r.why ? r.offset : i64_max(i64_min(a.reached, b.reached), r.start);
	if (r.verdict == VERIFY_SAME && end < i64_max(a.reached, b.reached))
		r.why = a.reached < b.reached ? "the first replica ends there"
					      : "the second replica ends there";
	result->same = !r.why;
	if (r.why)
		snprintf(result->why, sizeof(result->why),
			 "offset %" PRId64 " differs between %s and %s: %s", end, first, second,
			 r.why);
	result->to = i64_min(result->to, end);
	result->from = i64_min(i64_max(result->from, r.start), result->to);
	result->batches = i64_min(result->batches, r.batches);
	result->bytes = i64_min(result->bytes, r.bytes);
	return a.err ? a.err : b.err;
}

enum err compare_replicas(struct cli *cli, const char *const *dirs, int n_dirs, int64_t bound,
			  struct compare_result *result)
{
	struct verify_rules rules = { .are_replicas = true, .end = bound, .key_slots_max = 16 };
	enum err e = ERR_OK;

	ASSERT(n_dirs > 0);
	*result = (struct compare_result){ INT64_MAX, INT64_MAX, .to = bound, .same = true };
	for (int i = 0; i < n_dirs; i++)
		rules.is_compacted |=
			access(arena_printf(&cli->mem, "%s/has-holes", dirs[i]).at, F_OK) == 0;
	/* A single replica is compared with itself, which finds its range. */
	for (int i = n_dirs > 1 ? 1 : 0; i < n_dirs && !e && result->same; i++)
		e = compare_pair(cli, dirs[0], dirs[i], &rules, result);
	return e;
}
