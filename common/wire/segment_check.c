/* segment_check.c - one pass over the log with a finger in each index.
 *
 * Entries of both indexes come in the order of the batches they name, so one entry per index in
 * hand is enough: each batch is compared with the entries that point at it (match_offset,
 * match_time), and what is left at the end points past the log.
 *
 *   .index      i32 offset - base, i32 position            8 bytes, big-endian
 *   .timeindex  i64 timestamp ms, i32 offset - base        12 bytes
 *
 * Memory is one window for each file, whatever the size of a batch. */
#include "common/wire/segment_check.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"

#define LOG_WINDOW_BYTES (64 << 10)
#define INDEX_WINDOW_BYTES 4096
#define CHUNK_BYTES 16384 /* of a search for a batch */
#define MAGIC_AT 16
#define CRC_FROM 21
#define OFFSET_ENTRY 8
#define TIME_ENTRY 12

static void problem(struct segment_check *, enum segment_file, int64_t at, const char *what);
static bool next_batch(struct segment_check *, struct batch *);
static void check_end(struct segment_check *);
static const char *check_crc(struct segment_check *, int64_t at, const struct batch *);
static void walk_begin(struct segment_check *, struct segment_walk *, enum segment_file);
static void walk_next(struct segment_check *, struct segment_walk *);
static void match_offset(struct segment_check *, const struct batch *, int64_t at);
static void match_time(struct segment_check *, const struct batch *);

void segment_check(const struct segment_source *from, struct segment_facts *facts)
{
	struct segment_check c;

	segment_check_begin(&c, from, facts);
	while (segment_check_some(&c, INT64_MAX))
		;
	segment_check_fini(&c);
}

void segment_check_begin(struct segment_check *c, const struct segment_source *from,
			 struct segment_facts *facts)
{
	*c = (struct segment_check){ .from = from, .facts = facts };
	*facts = (struct segment_facts){ .next_offset = from->base_offset, .max_timestamp_ms = -1 };
	walk_begin(c, &c->offsets, SEGMENT_INDEX);
	walk_begin(c, &c->times, SEGMENT_TIMEINDEX);
}

void segment_check_fini(struct segment_check *c)
{
	for (int i = 0; i < SEGMENT_FILES; i++) {
		mem_free(c->windows[i].bytes);
		c->windows[i] = (struct segment_window){ 0 };
	}
}

/* The n bytes at `at`, valid until the next call; NULL if they cannot be read.  After a failed read
 * ahead it reads no more than requested, so that a bad sector counts only against its own batch. */
static const uint8_t *view_bytes(struct segment_check *c, enum segment_file file, int64_t at,
				 int64_t n)
{
	const struct segment_source *from = c->from;
	struct segment_window *w = &c->windows[file];
	int64_t capacity = file == SEGMENT_LOG ? LOG_WINDOW_BYTES : INDEX_WINDOW_BYTES;

	ASSERT(n > 0 && n <= capacity && at + n <= from->size[file]);
	if (at >= w->at && at + n <= w->at + w->n)
		return w->bytes + (at - w->at);
	if (!w->bytes)
		w->bytes = mem_grow(NULL, (size_t)i64_min(capacity, from->size[file]));
	w->at = at;
	w->n = i64_min(capacity, from->size[file] - at);
	if (at >= w->exact_to && w->n > n) {
		if (from->read(from->arg, file, at, w->bytes, (size_t)w->n))
			return w->bytes;
		w->exact_to = at + w->n;
	}
	w->n = from->read(from->arg, file, at, w->bytes, (size_t)n) ? n : 0;
	return w->n > 0 ? w->bytes : NULL;
}

bool segment_check_some(struct segment_check *c, int64_t bytes)
{
	struct segment_facts *facts = c->facts;
	int64_t until = facts->valid_bytes + i64_min(bytes, INT64_MAX - facts->valid_bytes);
	struct batch b;

	while (facts->valid_bytes < c->from->size[SEGMENT_LOG]) {
		if (facts->valid_bytes >= until)
			return true;
		if (!next_batch(c, &b))
			break;
		match_offset(c, &b, facts->valid_bytes);
		match_time(c, &b);
		facts->batches++;
		facts->records += b.n_records;
		facts->valid_bytes += b.size;
		facts->next_offset = batch_last_offset(&b) + 1;
	}
	check_end(c);
	return false;
}

/* A segment that is damaged was told so already. */
static void check_end(struct segment_check *c)
{
	const struct segment_source *from = c->from;
	const struct segment_facts *facts = c->facts;

	if (c->offsets.at >= 0)
		problem(c, SEGMENT_INDEX, c->offsets.at, "points past the last batch");
	if (c->times.at >= 0)
		problem(c, SEGMENT_TIMEINDEX, c->times.at, "names an offset past the last batch");
	if (facts->valid_bytes == from->size[SEGMENT_LOG] && from->end_offset > 0 &&
	    (facts->next_offset > from->end_offset ||
	     ((from->is_dense || from->is_whole) && facts->next_offset < from->end_offset)))
		problem(c, SEGMENT_LOG, facts->valid_bytes,
			"the segment does not end where the next one begins");
}

/* The first bad batch ends the pass: without its length nothing behind it has a known place. */
static bool next_batch(struct segment_check *c, struct batch *b)
{
	int64_t at = c->facts->valid_bytes, left = c->from->size[SEGMENT_LOG] - at;
	const uint8_t *head;
	const char *what = NULL;

	if (left < BATCH_HEADER_BYTES)
		what = "less than a batch header is left";
	else if (!(head = view_bytes(c, SEGMENT_LOG, at, BATCH_HEADER_BYTES)))
		what = "cannot be read";
	else if (batch_view(b, head, BATCH_HEADER_BYTES) != BATCH_OK)
		what = "no batch header of version 2";
	else if (b->size > left)
		what = "the batch is longer than the file";
	else if (b->base_offset < c->facts->next_offset)
		what = "the offset does not ascend";
	else if (c->from->is_dense && b->base_offset > c->facts->next_offset)
		what = "offsets are missing before it";
	else if (c->from->is_of_epoch &&
		 !c->from->is_of_epoch(c->from->arg, b->base_offset, b->leader_epoch))
		what = "its leader epoch is not the one recorded for that offset";
	else if (batch_last_offset(b) - c->from->base_offset > INT32_MAX)
		what = "the offset is too far from the segment's base";
	else
		what = check_crc(c, at, b);
	if (what)
		problem(c, SEGMENT_LOG, at, what);
	return !what;
}

/* The problem, or NULL.  A batch can be larger than the window, so the CRC is extended in parts. */
static const char *check_crc(struct segment_check *c, int64_t at, const struct batch *b)
{
	const struct segment_window *w = &c->windows[SEGMENT_LOG];
	int64_t end = at + b->size, n;
	uint32_t crc = 0;

	for (at += CRC_FROM; at < end; at += n) {
		bool is_loaded = at >= w->at && at < w->at + w->n;
		const uint8_t *bytes;

		n = i64_min(end - at, is_loaded ? w->at + w->n - at : LOG_WINDOW_BYTES);
		if (!(bytes = view_bytes(c, SEGMENT_LOG, at, n)))
			return "cannot be read";
		crc = crc32c(crc, bytes, (size_t)n);
	}
	return crc == b->crc ? NULL : "the CRC does not match";
}

/* Chunks overlap, so that each header lies whole in one of them. */
bool segment_may_hide_batch(const struct segment_source *from, int64_t at, int64_t next_offset)
{
	struct segment_check c = { .from = from };
	int64_t size = from->size[SEGMENT_LOG];
	uint8_t chunk[CHUNK_BYTES];
	bool may_hide = false;
	struct batch b;

	for (at++; !may_hide && size - at >= BATCH_HEADER_BYTES;) {
		size_t n = (size_t)i64_min(CHUNK_BYTES, size - at);

		may_hide = !from->read(from->arg, SEGMENT_LOG, at, chunk, n);
		for (size_t i = 0; !may_hide && i + BATCH_HEADER_BYTES <= n; i++, at++)
			may_hide = chunk[i + MAGIC_AT] == 2 &&
				   batch_view(&b, chunk + i, BATCH_HEADER_BYTES) == BATCH_OK &&
				   b.size <= size - at && b.base_offset >= next_offset &&
				   !check_crc(&c, at, &b);
	}
	segment_check_fini(&c);
	return may_hide;
}

/* Entries are sparse (index.interval.bytes), so most batches have none. */
static void match_offset(struct segment_check *c, const struct batch *b, int64_t at)
{
	struct segment_walk *w = &c->offsets;

	while (w->at >= 0 && w->value <= at) {
		if (w->value < at)
			problem(c, SEGMENT_INDEX, w->at, "points into the middle of a batch");
		else if (w->offset != batch_last_offset(b))
			problem(c, SEGMENT_INDEX, w->at,
				"names another offset than the batch it points to");
		walk_next(c, w);
	}
}

/* An entry says "up to this offset nothing is younger than this": it must be
 * the running maximum. */
static void match_time(struct segment_check *c, const struct batch *b)
{
	struct segment_walk *w = &c->times;
	int64_t last = batch_last_offset(b);

	c->facts->max_timestamp_ms = i64_max(c->facts->max_timestamp_ms, batch_newest_ms(b));
	while (w->at >= 0 && w->offset <= last) {
		if (w->offset < last)
			problem(c, SEGMENT_TIMEINDEX, w->at, "names an offset that ends no batch");
		else if (w->value != b->max_timestamp_ms)
			problem(c, SEGMENT_TIMEINDEX, w->at,
				"is not the batch's largest timestamp");
		else if (w->value < c->facts->max_timestamp_ms)
			problem(c, SEGMENT_TIMEINDEX, w->at,
				"an earlier batch has a later timestamp");
		walk_next(c, w);
	}
}

static void walk_begin(struct segment_check *c, struct segment_walk *w, enum segment_file file)
{
	int64_t size = c->from->size[file],
		each = file == SEGMENT_INDEX ? OFFSET_ENTRY : TIME_ENTRY;

	*w = (struct segment_walk){ .file = file, .at = -each, .offset = -1, .value = -1 };
	if (size > 0 && size % each != 0)
		problem(c, file, size - size % each, "ends within an entry");
	walk_next(c, w);
}

static void walk_next(struct segment_check *c, struct segment_walk *w)
{
	int64_t each = w->file == SEGMENT_INDEX ? OFFSET_ENTRY : TIME_ENTRY;
	int64_t offset = w->offset, value = w->value, at = w->at + each;
	const uint8_t *raw;

	w->at = -1;
	if (at + each > c->from->size[w->file])
		return;
	if (!(raw = view_bytes(c, w->file, at, each))) {
		problem(c, w->file, at, "cannot be read");
		return;
	}
	w->at = at;
	if (w->file == SEGMENT_INDEX) {
		w->offset = c->from->base_offset + (int32_t)load_be32(raw);
		w->value = (int32_t)load_be32(raw + 4);
		c->facts->index_entries++;
	} else {
		w->value = (int64_t)load_be64(raw);
		w->offset = c->from->base_offset + (int32_t)load_be32(raw + 8);
		c->facts->timeindex_entries++;
	}
	if (w->offset <= offset || w->value <= value) {
		problem(c, w->file, at, "does not ascend");
		w->at = -1; /* nothing behind it can be matched */
	}
}

static void problem(struct segment_check *c, enum segment_file file, int64_t at, const char *what)
{
	c->facts->problems++;
	c->from->problem(c->from->arg, file, at, what);
}
