/* time.c - offsets by timestamp (ListOffsets): the time index leads to the batch, the batch's
 * records to the record.  Off the hot path: allocates and decompresses. */
#include "broker/log/lookup.h"
#include "broker/log/state.h"
#include "common/base/log.h"
#include "common/wire/codec.h"

#define SAME_TIME_MS 1000 /* for read_time */
#define SKIPPED_BATCHES_MAX 256
/* Bound on one batch decompressed; it is our own log, checked when it was appended. */
#define RECORDS_BYTES_MAX ((size_t)1 << 30)

/* Which record of a batch is wanted. */
struct wanted {
	int64_t timestamp_ms; /* at least this */
	int64_t from_offset;
};

static enum err search_segment(struct plog *, struct segment *, const struct wanted *,
			       struct plog_time *);
static enum err seek_time(struct plog *, struct segment *, const struct wanted *,
			  struct log_walk *);
static enum err search_batch(const struct log_walk *, const struct wanted *, struct plog_time *);
static enum err load_records(const struct log_walk *, uint8_t *raw, struct codec_buf *,
			     struct str *records);

static const struct plog_time nothing = { .offset = -1,
					  .timestamp_ms = TIME_NONE,
					  .leader_epoch = -1 };

/* Segments whose youngest record is too old are skipped by one number each. */
static enum err run_find_time(struct plog *l, struct log_lookup *q)
{
	int64_t timestamp_ms = q->key[0];
	struct plog_time *out = &q->out.time;
	struct wanted wanted = { timestamp_ms, l->start };
	enum err e = ERR_OK;

	*out = nothing;
	if (l->failed)
		return ERR_IO;
	for (int32_t i = plog_segment_of(l, l->start); i < l->n && out->offset < 0; i++) {
		if ((e = segment_max_time(&l->home, &l->v[i])) != ERR_OK)
			return plog_fail(l, e);
		if (l->v[i].max_time_ms < timestamp_ms)
			continue;
		e = plog_use(l, i);
		if (e == ERR_OK)
			e = search_segment(l, &l->v[i], &wanted, out);
		if (e != ERR_OK)
			return plog_fail(l, e);
	}
	return ERR_OK;
}

/* "None" holds as long as no such record may have been appended. */
static bool accept_time(struct plog *l, struct log_lookup *q, const struct log_lookup *done)
{
	int64_t end = done->in.bound;

	if (q->out.time.offset >= 0)
		return q->out.time.offset >= l->start;
	for (int32_t i = plog_segment_of(l, end); i < l->n && end < l->end; i++)
		if (l->v[i].max_time_ms >= q->key[0])
			return false;
	return true;
}

enum err plog_find_time(struct plog *l, int64_t timestamp_ms, int64_t bound, struct plog_time *out)
{
	struct log_lookup q = { .run = run_find_time,
				.accept = accept_time,
				.key = { timestamp_ms },
				.in.bound = l->end };
	enum err e = plog_look_up(l, &q);

	*out = e || q.out.time.offset >= bound ? nothing : q.out.time;
	return e;
}

enum err plog_find_time_in_batch(const struct log_walk *walk, int64_t timestamp_ms, int64_t from,
				 struct plog_time *out)
{
	return search_batch(walk, &(struct wanted){ timestamp_ms, from }, out);
}

static enum err run_load_times(struct plog *l, struct log_lookup *q)
{
	enum err e = ERR_OK;

	for (int32_t i = 0; i < l->n && !e; i++)
		e = segment_max_time(&l->home, &l->v[i]);
	q->out.numbers[0] = e; /* a mere forecast does not fail the log */
	return e == ERR_PENDING ? e : ERR_OK;
}

/* The times that a job has read are in the segments, so only its failure is of use. */
static bool accept_times(struct plog *l, struct log_lookup *q, const struct log_lookup *done)
{
	(void)l, (void)done;
	return q->out.numbers[0] != ERR_OK;
}

enum err plog_load_times(struct plog *l)
{
	struct log_lookup q = { .run = run_load_times, .accept = accept_times };
	enum err e = l->failed ? ERR_IO : plog_look_up(l, &q);

	return e ? e : (enum err)q.out.numbers[0];
}

enum err plog_get_max_time(struct plog *l, int64_t *timestamp_ms)
{
	enum err e = plog_load_times(l);

	*timestamp_ms = TIME_NONE;
	for (int32_t i = plog_segment_of(l, l->start); i < l->n && !e; i++)
		*timestamp_ms = i64_max(*timestamp_ms, l->v[i].max_time_ms);
	return plog_fail(l, e);
}

/* The header tells first and last time of a batch; nearly always they are milliseconds apart. */
static enum err read_time(struct plog *l, const struct log_walk *hop, int64_t offset,
			  int64_t *out_ms)
{
	struct wanted wanted = { INT64_MIN, offset };
	struct plog_time found = nothing;
	enum err e;

	found.timestamp_ms = hop->batch.attributes & BATCH_LOG_APPEND_TIME
				     ? hop->batch.max_timestamp_ms
				     : hop->batch.base_timestamp_ms;
	if (hop->batch.max_timestamp_ms - found.timestamp_ms > SAME_TIME_MS &&
	    (e = search_batch(hop, &wanted, &found)) != ERR_OK)
		return plog_fail(l, e);
	*out_ms = found.timestamp_ms;
	return ERR_OK;
}

/* To the batch that holds the offset, or the next one.  ERR_NOT_FOUND: there is none. */
static enum err seek_offset(struct plog *l, int64_t offset, struct log_walk *hop)
{
	enum err e = ERR_NOT_FOUND;

	for (int32_t i = plog_segment_of(l, offset); i < l->n && e == ERR_NOT_FOUND; i++)
		if ((e = plog_use(l, i)) == ERR_OK)
			e = segment_seek(&l->home, &l->v[i], offset, hop);
	return e;
}

static bool is_readable(const struct batch *b, struct aborted_test test)
{
	if (b->n_records == 0 || b->attributes & BATCH_CONTROL)
		return false;
	return !(b->attributes & BATCH_TRANSACTIONAL) ||
	       !test.is_aborted(test.arg, b->producer_id, b->base_offset);
}

enum err plog_find_readable(struct plog *l, int64_t from, int64_t end, struct aborted_test test,
			    struct readable *out)
{
	struct log_walk hop;
	enum err e;

	*out = (struct readable){ end, -1 };
	if (l->failed)
		return ERR_IO;
	from = i64_max(from, l->start);
	e = seek_offset(l, from, &hop);
	for (int n = 0; e == ERR_OK && hop.batch.base_offset < end; n++) {
		if (n == SKIPPED_BATCHES_MAX || is_readable(&hop.batch, test)) {
			out->offset = i64_max(from, hop.batch.base_offset);
			return read_time(l, &hop, out->offset, &out->timestamp_ms);
		}
		from = batch_last_offset(&hop.batch) + 1;
		if (from >= end)
			break;
		if (log_walk_next(&hop) != LOG_WALK_BATCH)
			e = seek_offset(l, from, &hop);
	}
	return e == ERR_OK || e == ERR_NOT_FOUND ? ERR_OK : plog_fail(l, e);
}

static enum err run_first_since(struct plog *l, struct log_lookup *q)
{
	int64_t timestamp_ms = q->key[0], *out_offset = &q->out.numbers[0];
	struct wanted wanted = { timestamp_ms, l->start };
	enum err e = ERR_NOT_FOUND;
	struct log_walk hop;

	*out_offset = l->end;
	if (l->failed)
		return ERR_IO;
	for (int32_t i = plog_segment_of(l, l->start); i < l->n && e == ERR_NOT_FOUND; i++) {
		e = segment_max_time(&l->home, &l->v[i]);
		if (e == ERR_OK && l->v[i].max_time_ms < timestamp_ms)
			e = ERR_NOT_FOUND;
		if (e == ERR_OK && (e = plog_use(l, i)) == ERR_OK)
			e = seek_time(l, &l->v[i], &wanted, &hop);
		while (e == ERR_OK && hop.batch.max_timestamp_ms < timestamp_ms)
			if (log_walk_next(&hop) != LOG_WALK_BATCH)
				e = hop.err ? hop.err : ERR_NOT_FOUND;
	}
	if (e == ERR_OK)
		*out_offset = hop.batch.base_offset;
	return e == ERR_NOT_FOUND ? ERR_OK : plog_fail(l, e);
}

enum err plog_first_since(struct plog *l, int64_t timestamp_ms, int64_t *out_offset)
{
	struct log_lookup q = { .run = run_first_since, .key = { timestamp_ms } };
	enum err e = plog_look_up(l, &q);

	*out_offset = q.out.numbers[0];
	return e;
}

static enum err step_walk(struct log_walk *hop)
{
	switch (log_walk_next(hop)) {
	case LOG_WALK_BATCH: return ERR_OK;
	case LOG_WALK_END: return ERR_NOT_FOUND;
	case LOG_WALK_BAD: return ERR_CORRUPT;
	case LOG_WALK_FAILED: break;
	}
	return hop->err;
}

/* Damage ends the search: the wanted record may be there. */
static enum err search_segment(struct plog *l, struct segment *s, const struct wanted *wanted,
			       struct plog_time *out)
{
	struct log_walk hop = { .next_offset = s->base };
	enum err e = seek_time(l, s, wanted, &hop);
	int64_t reached = e ? hop.next_offset : hop.batch.base_offset;

	while (!e && out->offset < 0) {
		if (hop.batch.max_timestamp_ms >= wanted->timestamp_ms &&
		    batch_last_offset(&hop.batch) >= wanted->from_offset)
			e = search_batch(&hop, wanted, out);
		if (!e && out->offset < 0) {
			reached = hop.next_offset;
			e = step_walk(&hop);
		}
	}
	if (e == ERR_CORRUPT)
		*out = (struct plog_time){ reached < l->end ? i64_max(reached, l->start) : l->start,
					   wanted->timestamp_ms, -1, .is_damaged = true };
	return e == ERR_CORRUPT || e == ERR_NOT_FOUND ? ERR_OK : e;
}

/* To the first batch that may hold it: nothing up to the time entry's offset is younger. */
static enum err seek_time(struct plog *l, struct segment *s, const struct wanted *wanted,
			  struct log_walk *hop)
{
	struct index_entry entry = { s->base, TIME_NONE };
	int32_t at;
	enum err e = segment_search_index(&l->home, s, INDEX_TIME, INDEX_BY_VALUE,
					  wanted->timestamp_ms, &entry, &at);

	if (e == ERR_OK)
		e = segment_seek(&l->home, s, i64_max(entry.offset, wanted->from_offset), hop);
	if (entry.offset <= i64_max(s->base, wanted->from_offset))
		return e;
	/* No checksum covers the entry: one that differs from its batch is not used. */
	if (e == ERR_NOT_FOUND || (!e && hop->batch.max_timestamp_ms != entry.value))
		e = segment_seek(&l->home, s, i64_max(s->base, wanted->from_offset), hop);
	return e;
}

/* Header timestamps say only that some record of the batch qualifies; the records say which. */
static enum err search_batch(const struct log_walk *hop, const struct wanted *wanted,
			     struct plog_time *out)
{
	uint8_t *raw = mem_alloc((size_t)hop->batch.size);
	struct codec_buf plain;
	struct record_walk walk;
	struct record record;
	struct str records;
	enum err e;

	codec_buf_init(&plain, RECORDS_BYTES_MAX);
	if ((e = load_records(hop, raw, &plain, &records)) == ERR_OK) {
		record_walk_init(&walk, &hop->batch, (const uint8_t *)records.at, records.n);
		while (out->offset < 0 && record_walk_next(&walk, &record))
			if (record.timestamp_ms >= wanted->timestamp_ms &&
			    record.offset >= wanted->from_offset)
				*out = (struct plog_time){ .offset = record.offset,
							   .timestamp_ms = record.timestamp_ms,
							   .leader_epoch =
								   hop->batch.leader_epoch };
		if (walk.bad)
			e = ERR_CORRUPT;
	}
	if (e == ERR_CORRUPT)
		log_error("log", "a batch's records cannot be read",
			  F_I64("offset", hop->batch.base_offset), F_I64("bytes", hop->batch.size));
	codec_buf_fini(&plain);
	mem_free(raw);
	return e;
}

static enum err load_records(const struct log_walk *hop, uint8_t *raw, struct codec_buf *plain,
			     struct str *records)
{
	struct codec_state *codecs;
	size_t n = (size_t)hop->batch.size;
	struct batch whole;
	enum err e;

	if ((e = log_walk_read(hop, raw, n, hop->at)) != ERR_OK)
		return e;
	if (batch_view(&whole, raw, (int64_t)n) != BATCH_OK || whole.size != hop->batch.size ||
	    !batch_crc_ok(&whole))
		return ERR_CORRUPT;
	*records = (struct str){ (const char *)raw + BATCH_HEADER_BYTES, n - BATCH_HEADER_BYTES };
	if ((hop->batch.attributes & BATCH_CODEC_MASK) == CODEC_NONE)
		return ERR_OK;
	codecs = codec_state_new();
	e = codec_decompress(codecs, hop->batch.attributes & BATCH_CODEC_MASK, *records, plain);
	codec_state_free(codecs);
	*records = plain->n > 0 ? (struct str){ (const char *)plain->at, plain->n } : STR("");
	return e == ERR_OK ? ERR_OK : ERR_CORRUPT;
}
