/* acquired_records.c - see acquired_records.h. */
#include "controller/cli/client/share/acquired_records.h"

struct cursor {
	struct acquired_reader *reader;
	const struct share_fetch_response_acquired *range, *end;
	int64_t next; /* the lowest offset of `range` that was not reported */
};

static bool are_ascending(const struct share_fetch_response_acquired *ranges, int32_t n)
{
	int64_t previous = -1;

	for (int32_t i = 0; i < n; previous = ranges[i++].last_offset)
		if (ranges[i].first_offset <= previous ||
		    ranges[i].last_offset < ranges[i].first_offset ||
		    ranges[i].last_offset == INT64_MAX)
			return false;
	return true;
}

static void move_past(struct cursor *c, int64_t offset)
{
	c->next = offset + 1;
	if (offset == c->range->last_offset && ++c->range != c->end)
		c->next = c->range->first_offset;
}

static void report_gaps_before(struct cursor *c, int64_t offset)
{
	while (c->range != c->end && c->next < offset) {
		int64_t last = i64_min(c->range->last_offset, offset - 1);

		c->reader->on_gap(c->reader->user, c->next, last);
		move_past(c, last);
	}
}

static bool has_valid_headers(const struct record *record)
{
	struct header_walk walk;
	struct str key, value;

	header_walk_init(&walk, record);
	while (header_walk_next(&walk, &key, &value))
		continue;
	return !walk.bad;
}

static const char *read_batch(struct cursor *c, const struct batch *b)
{
	struct acquired_reader *r = c->reader;
	struct str body = { (const char *)b->at + BATCH_HEADER_BYTES,
			    (size_t)b->size - BATCH_HEADER_BYTES };
	int codec = b->attributes & BATCH_CODEC_MASK;
	struct record_walk walk;
	struct record record;
	enum err e;

	if (!batch_crc_ok(b))
		return "a batch fails its checksum";
	if (b->attributes & BATCH_CONTROL || b->n_records == 0)
		return NULL;
	if (codec != CODEC_NONE) {
		if ((e = codec_decompress(r->codecs, codec, body, &r->plain)) || r->plain.n == 0)
			return e == ERR_LIMIT ? "a batch is too large after decompression"
					      : "a batch cannot be decompressed";
		body = (struct str){ (const char *)r->plain.at, r->plain.n };
	}
	record_walk_init(&walk, b, (const uint8_t *)body.at, body.n);
	while (c->range != c->end && record_walk_next(&walk, &record)) {
		if (record.offset < b->base_offset || record.offset > batch_last_offset(b))
			return "a record lies outside its batch";
		report_gaps_before(c, record.offset);
		if (c->range == c->end || record.offset != c->next)
			continue;
		if (!has_valid_headers(&record))
			return "a record's headers are malformed";
		r->on_record(r->user, &record, c->range->delivery_count);
		move_past(c, record.offset);
	}
	return walk.bad ? "a record is malformed" : NULL;
}

/* A broker may cut the last batch short, if none of it is acquired. */
static const char *read_batches(struct cursor *c, const struct records *records)
{
	struct batch b;

	for (int64_t at = 0; at < records->n && c->range != c->end; at += b.size) {
		enum batch_state state = batch_view(&b, records->at + at, records->n - at);
		const char *problem;

		if (state == BATCH_BAD)
			return "a batch has an invalid header";
		if (state == BATCH_SHORT || b.base_offset > c->end[-1].last_offset)
			break;
		if (b.size > records->n - at)
			return "a batch is incomplete";
		if ((problem = read_batch(c, &b)))
			return problem;
	}
	report_gaps_before(c, INT64_MAX);
	return NULL;
}

const char *acquired_records_read(struct acquired_reader *r,
				  const struct share_fetch_response_partition *p, int64_t *offset)
{
	struct cursor c = { .reader = r, .range = p->acquired_records };
	const char *problem;

	if (p->n_acquired_records <= 0)
		return NULL;
	c.end = c.range + p->n_acquired_records;
	c.next = c.range->first_offset;
	if (!are_ascending(c.range, p->n_acquired_records))
		problem = "the acquired offsets are not in order";
	else if (p->records.n < BATCH_HEADER_BYTES) /* as gaps, the records would be archived */
		problem = "the response lacks the acquired records";
	else
		problem = read_batches(&c, &p->records);
	*offset = c.next;
	return problem;
}
