/* verify_compare.c - see verify_compare.h.
 *
 * A walk goes through both logs in step and pairs batches by their offsets, which compaction keeps.
 * Records are only decoded if two batches differ.  When a compacted topic has a record
 * on one side alone, the walk starts again and tracks the keys. */
#include "controller/cli/mirror/verify_compare.h"

#include "common/wire/codec.h"
#include "common/wire/marker.h"

#define RECORD_BYTES_MAX ((size_t)512 << 20) /* of one decompressed batch */
#define ATTEMPTS 4
#define MARKER_WINDOW 1024 /* offsets */

enum step { STEP_ON, STEP_DONE, STEP_NEEDS_KEYS, STEP_DIFFERENT, STEP_FAILED };

struct comparison {
	struct verify_log *log[VERIFY_SIDES];
	const struct verify_rules *rules;
	const struct wording *wording;
	struct verify_result result;
	int64_t stable_end; /* below it both sides know the outcome of all transactions */
	bool tracks_keys, has_own_markers;
	bool may_be_transient; /* a compaction during the walk could explain the difference */
	struct verify_keys keys;
	struct codec_state *codecs;
	struct codec_buf plain[VERIFY_SIDES];
};

struct wording {
	const char *damaged[VERIFY_SIDES], *only_on[VERIFY_SIDES];
	const char *newer_value_on[VERIFY_SIDES];
};
static const struct wording mirror_wording = {
	{ "the source's batch is damaged", "the copy's batch is damaged" },
	{ "the copy lacks a record that the source has",
	  "the copy has a record that the source lacks" },
	{ "the copy lacks the latest value of a key",
	  "the source lacks the copy's latest value of a key" },
};
static const struct wording replica_wording = {
	{ "the first replica's batch is damaged", "the second replica's batch is damaged" },
	{ "the second replica lacks it", "the first replica lacks it" },
	{ "it is the latest value of its key only in the first replica",
	  "it is the latest value of its key only in the second replica" },
};

static enum step report(struct comparison *c, int64_t offset, const char *why)
{
	c->result.offset = offset;
	c->result.why = why;
	return STEP_DIFFERENT;
}

/* ---- records --------------------------------------------------------------------------------- */

struct record_cursor {
	struct record_walk walk;
	struct record record;
	bool has_record;
};

static void advance_cursor(struct record_cursor *r)
{
	r->has_record = record_walk_next(&r->walk, &r->record);
}

static void open_cursor(struct comparison *c, enum verify_side side, struct record_cursor *r)
{
	const struct batch *b = &c->log[side]->batch;
	struct str body = { (const char *)b->at + BATCH_HEADER_BYTES,
			    (size_t)b->size - BATCH_HEADER_BYTES };
	int codec = b->attributes & BATCH_CODEC_MASK;

	if (b->n_records == 0)
		return;
	if (codec != CODEC_NONE) {
		if (codec_decompress(c->codecs, codec, body, &c->plain[side])) {
			r->walk.bad = true;
			return;
		}
		body = (struct str){ (const char *)c->plain[side].at, c->plain[side].n };
	}
	record_walk_init(&r->walk, b, (const uint8_t *)body.at, body.n);
	advance_cursor(r);
}

static struct str get_headers(const struct record *r)
{
	return (struct str){ (const char *)r->headers, (size_t)(r->headers_end - r->headers) };
}

static const char *find_record_difference(const struct record *a, const struct record *b)
{
	if (!str_eq(a->key, b->key))
		return "the record's key differs";
	if (!str_eq(a->value, b->value))
		return "the record's value differs";
	if (a->n_headers != b->n_headers || !str_eq(get_headers(a), get_headers(b)))
		return "the record's headers differ";
	return a->timestamp_ms != b->timestamp_ms ? "the record's timestamp differs" : NULL;
}

/* Whether compaction keeps the record as long as it is the latest of its key. */
static bool is_keyed_data(const struct verify_log *log, const struct record *r)
{
	return !(log->batch.attributes & BATCH_CONTROL) && !log->is_aborted && !str_null(r->key);
}

static void track_key(struct comparison *c, enum verify_side side, const struct record *r)
{
	if (c->tracks_keys && r->offset < c->stable_end && is_keyed_data(c->log[side], r))
		verify_keys_set(&c->keys, r->key, side,
				str_null(r->value) ? VERIFY_NO_VALUE : r->offset);
}

/* Whether an earlier policy explains that only `side` has the record.  A source does not tell how
 * far it has compacted, so the comparison of keys must be able to prove the record obsolete. */
static bool may_have_been_compacted(const struct comparison *c, enum verify_side side,
				    const struct record *r)
{
	if (!c->rules->allows_former_compaction)
		return false;
	if (side == VERIFY_SOURCE)
		return r->offset < c->rules->copy_compacted_to;
	return !str_null(r->key) || c->log[side]->is_aborted;
}

/* Compaction never passes the last stable offset, which the side reported with its batches. */
static bool may_be_compacted(const struct comparison *c, enum verify_side side,
			     const struct record *r)
{
	const struct verify_tail *tail = c->rules->uncompacted;

	if (tail && r->offset >= tail->start &&
	    c->log[side]->batch.leader_epoch == tail->leader_epoch)
		return false;
	return (c->rules->is_compacted || may_have_been_compacted(c, side, r)) &&
	       r->offset < c->log[!side]->stable_end;
}

static enum step take_lone_record(struct comparison *c, enum verify_side side,
				  const struct record *r)
{
	if (!may_be_compacted(c, side, r)) {
		c->result.may_be_compaction = !c->rules->is_compacted;
		return report(c, r->offset, c->wording->only_on[side]);
	}
	track_key(c, side, r);
	c->result.lone_records++;
	return c->tracks_keys ? STEP_ON : STEP_NEEDS_KEYS;
}

static enum step take_record_pair(struct comparison *c, const struct record_cursor r[VERIFY_SIDES])
{
	const char *why = find_record_difference(&r[VERIFY_SOURCE].record, &r[VERIFY_COPY].record);

	for (int side = 0; side < VERIFY_SIDES; side++)
		track_key(c, (enum verify_side)side, &r[side].record);
	return why ? report(c, r[VERIFY_COPY].record.offset, why) : STEP_ON;
}

/* Merges the records of the batches of those sides that are `present`. */
static enum step compare_records(struct comparison *c, const bool present[VERIFY_SIDES])
{
	struct record_cursor r[VERIFY_SIDES] = { 0 };
	enum step step = STEP_ON;

	for (int side = 0; side < VERIFY_SIDES; side++)
		if (present[side])
			open_cursor(c, (enum verify_side)side, &r[side]);
	while (step == STEP_ON) {
		int64_t at[VERIFY_SIDES], offset;

		for (int side = 0; side < VERIFY_SIDES; side++) {
			if (r[side].walk.bad)
				return report(c, c->log[side]->batch.base_offset,
					      c->wording->damaged[side]);
			at[side] = r[side].has_record ? r[side].record.offset : INT64_MAX;
		}
		if ((offset = i64_min(at[VERIFY_SOURCE], at[VERIFY_COPY])) >= c->result.end)
			break;
		if (offset >= c->result.start && at[VERIFY_SOURCE] == at[VERIFY_COPY])
			step = take_record_pair(c, r);
		for (int side = 0; side < VERIFY_SIDES; side++) {
			if (at[side] != offset)
				continue;
			if (offset >= c->result.start && at[!side] != offset)
				step = take_lone_record(c, (enum verify_side)side, &r[side].record);
			advance_cursor(&r[side]);
		}
	}
	return step;
}

/* ---- batches --------------------------------------------------------------------------------- */

/* Compares the fields that compaction keeps. */
static const char *find_header_difference(const struct batch *a, const struct batch *b)
{
	if (a->leader_epoch != b->leader_epoch)
		return "the batch's leader epoch differs";
	if (a->producer_id != b->producer_id || a->producer_epoch != b->producer_epoch ||
	    a->base_sequence != b->base_sequence ||
	    ((a->attributes ^ b->attributes) & (BATCH_TRANSACTIONAL | BATCH_CONTROL)))
		return "the batch's producer differs";
	return NULL;
}

static const char *find_outcome_difference(const struct comparison *c)
{
	const struct verify_log *source = c->log[VERIFY_SOURCE], *copy = c->log[VERIFY_COPY];

	if (copy->batch.base_offset >= c->stable_end || source->is_aborted == copy->is_aborted)
		return NULL;
	if (source->is_aborted)
		return "the transaction is aborted at the source, but not in the copy";
	return c->has_own_markers ? NULL
				  : "the transaction is aborted in the copy, but not at the source";
}

static bool shows_compaction(const struct batch *b)
{
	return b->n_records <= b->last_offset_delta || (b->attributes & BATCH_DELETE_HORIZON);
}

static bool may_be_rewritten(const struct comparison *c, const struct batch *a,
			     const struct batch *b)
{
	return c->rules->is_compacted ||
	       (c->rules->allows_former_compaction && (shows_compaction(a) || shows_compaction(b)));
}

static enum step compare_batches(struct comparison *c)
{
	const struct batch *a = &c->log[VERIFY_SOURCE]->batch, *b = &c->log[VERIFY_COPY]->batch;
	bool is_equal = a->size == b->size && memcmp(a->at, b->at, (size_t)a->size) == 0;
	int64_t first = i64_max(i64_min(a->base_offset, b->base_offset), c->result.start);
	enum step step = STEP_ON;
	const char *why = NULL;

	if (!batch_crc_ok(a))
		return report(c, first, c->wording->damaged[VERIFY_SOURCE]);
	if (!is_equal && !batch_crc_ok(b))
		return report(c, first, c->wording->damaged[VERIFY_COPY]);
	if (!is_equal || c->tracks_keys)
		step = compare_records(c, (const bool[]){ true, true });
	if (step != STEP_ON)
		return step;
	if (batch_last_offset(a) != batch_last_offset(b))
		return report(c, first, "the batches end at different offsets");
	if (c->rules->are_replicas && a->leader_epoch != b->leader_epoch)
		why = find_header_difference(a, b);
	else if (a->n_records > 0 && b->n_records > 0 && !(why = find_header_difference(a, b)))
		why = find_outcome_difference(c);
	if (!why && !is_equal && !may_be_rewritten(c, a, b)) {
		why = "the batch has the same records, but different bytes";
		c->result.may_be_compaction = true;
	}
	return why ? report(c, first, why) : STEP_ON;
}

static enum step take_lone_batch(struct comparison *c, enum verify_side side)
{
	const struct batch *b = &c->log[side]->batch;

	if (!batch_crc_ok(b))
		return report(c, i64_max(b->base_offset, c->result.start),
			      c->wording->damaged[side]);
	if (c->rules->are_replicas && !c->rules->is_compacted) /* even if it has no records */
		return report(c, b->base_offset, c->wording->only_on[side]);
	return compare_records(c, (const bool[]){ side == VERIFY_SOURCE, side == VERIFY_COPY });
}

/* ---- the walk -------------------------------------------------------------------------------- */

static void seek_log(struct verify_log *log, int64_t position, int64_t decided_end, int64_t end)
{
	log->position = position;
	log->decided_end = decided_end;
	log->read_end = end;
}

static void start_walk(struct comparison *c, bool needs[VERIFY_SIDES])
{
	c->result.start = i64_min(c->result.start, c->result.end);
	c->result.batches = c->result.records = c->result.bytes = c->result.lone_records = 0;
	verify_keys_clear(&c->keys);
	for (int side = 0; side < VERIFY_SIDES; side++) {
		seek_log(c->log[side], c->result.start, c->stable_end, c->result.end);
		needs[side] = true;
	}
}

/* Reads on the sides that need it.  After a trim the walk starts again at the new log start. */
static enum step read_batches(struct comparison *c, bool needs[VERIFY_SIDES],
			      bool has[VERIFY_SIDES])
{
	while (needs[VERIFY_SOURCE] || needs[VERIFY_COPY]) {
		enum verify_side side = needs[VERIFY_SOURCE] ? VERIFY_SOURCE : VERIFY_COPY;
		struct verify_log *log = c->log[side];
		enum verify_read read =
			log->position < log->read_end ? log->read_batch(log) : VERIFY_READ_END;

		if (read == VERIFY_READ_FAILED)
			return STEP_FAILED;
		if (read == VERIFY_READ_DAMAGED)
			return report(c, log->position, c->wording->damaged[side]);
		needs[side] = false;
		has[side] = read == VERIFY_READ_BATCH;
		if (read == VERIFY_READ_TRIMMED) {
			c->result.start = log->start;
			start_walk(c, needs);
		}
	}
	return has[VERIFY_SOURCE] || has[VERIFY_COPY] ? STEP_ON : STEP_DONE;
}

static enum step walk_logs(struct comparison *c)
{
	bool needs[VERIFY_SIDES], has[VERIFY_SIDES] = { 0 };
	enum step step;

	start_walk(c, needs);
	while ((step = read_batches(c, needs, has)) == STEP_ON) {
		const struct batch *copy = &c->log[VERIFY_COPY]->batch;

		/* A batch is due unless the other side's lies wholly before it. */
		for (int side = 0; side < VERIFY_SIDES; side++)
			needs[side] =
				has[side] &&
				(!has[!side] || c->log[side]->batch.base_offset <=
							batch_last_offset(&c->log[!side]->batch));
		if (needs[VERIFY_SOURCE] && needs[VERIFY_COPY])
			step = compare_batches(c);
		else
			step = take_lone_batch(c, needs[VERIFY_COPY] ? VERIFY_COPY : VERIFY_SOURCE);
		if (step != STEP_ON)
			break;
		if (!needs[VERIFY_COPY] || (c->rules->are_replicas && !needs[VERIFY_SOURCE]))
			continue;
		c->result.batches++;
		c->result.records += copy->n_records;
		c->result.bytes += copy->size;
	}
	return step;
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* A side may have removed a value because of a newer one beyond the compared range.  For replicas,
 * that range ends before a batch that crosses its end. */
static enum step excuse_newer_keys(struct comparison *c, enum verify_side side)
{
	struct verify_log *log = c->log[side];

	if (!log->load_bounds(log))
		return STEP_FAILED;
	seek_log(log, i64_max(c->stable_end, log->start), log->stable_end, log->stable_end);
	while (c->keys.n_different > 0 && log->position < log->read_end) {
		enum verify_read read = log->read_batch(log);
		struct record_cursor r = { 0 };

		if (read != VERIFY_READ_BATCH)
			return read == VERIFY_READ_FAILED ? STEP_FAILED : STEP_DONE;
		for (open_cursor(c, side, &r); r.has_record; advance_cursor(&r))
			if ((r.record.offset >= c->stable_end || c->rules->are_replicas) &&
			    is_keyed_data(log, &r.record))
				verify_keys_excuse(&c->keys, r.record.key);
	}
	return STEP_DONE;
}

static const char *describe_key_difference(const struct comparison *c, const struct verify_key *key)
{
	if (!c->rules->are_replicas && key->latest[VERIFY_SOURCE] == VERIFY_NO_VALUE)
		return "the copy has a value for a key that has none at the source";
	return c->wording->newer_value_on[key->latest[VERIFY_COPY] > key->latest[VERIFY_SOURCE]];
}

static enum step compare_keys(struct comparison *c)
{
	struct verify_key first = { 0 };
	int64_t first_offset = INT64_MAX;

	c->tracks_keys = true;
	do {
		enum step step = walk_logs(c);
		const struct verify_key *key;

		for (int side = 0; side < VERIFY_SIDES; side++)
			if (step == STEP_DONE && c->keys.n_different > 0)
				step = excuse_newer_keys(c, (enum verify_side)side);
		if (step != STEP_DONE)
			return step;
		key = verify_keys_find_difference(&c->keys);
		if (key && i64_max(key->latest[0], key->latest[1]) < first_offset) {
			first = *key;
			first_offset = i64_max(key->latest[0], key->latest[1]);
		}
	} while (verify_keys_next_slice(&c->keys));
	c->may_be_transient = first_offset < INT64_MAX;
	return c->may_be_transient ? report(c, first_offset, describe_key_difference(c, &first))
				   : STEP_DONE;
}

/* ---- the range ------------------------------------------------------------------------------- */

static bool is_abort_marker(const struct batch *b)
{
	struct marker marker;

	return (b->attributes & BATCH_CONTROL) && marker_read(b, &marker) && !marker.is_commit;
}

/* Moves `end` back over the abort markers at the end of the copy, which a failover has added. */
static bool skip_own_markers(struct comparison *c, int64_t *end)
{
	struct verify_log *copy = c->log[VERIFY_COPY];
	int64_t copied_end = *end, from = *end;
	enum verify_read read = VERIFY_READ_END;

	while (*end == from && from > copy->start && read == VERIFY_READ_END) {
		seek_log(copy, i64_max(from - MARKER_WINDOW, copy->start), 0, from);
		*end = from = copy->position;
		while (copy->position < copy->read_end &&
		       (read = copy->read_batch(copy)) == VERIFY_READ_BATCH)
			if (!is_abort_marker(&copy->batch))
				*end = i64_min(copy->position, copied_end);
		read = read == VERIFY_READ_BATCH ? VERIFY_READ_END : read;
	}
	if (read != VERIFY_READ_END) /* the walk will find the reason */
		*end = copied_end;
	c->has_own_markers = *end < copied_end;
	return read != VERIFY_READ_FAILED;
}

/* The copy's end is taken first, so the source has reached it unless it has lost records. */
static enum step compare_once(struct comparison *c)
{
	struct verify_log *source = c->log[VERIFY_SOURCE], *copy = c->log[VERIFY_COPY];
	struct verify_result *r = &c->result;
	int64_t copy_start, copy_end;
	enum step step;

	if (!copy->load_bounds(copy) || !source->load_bounds(source))
		return STEP_FAILED;
	copy_start = copy->start;
	copy_end = i64_min(copy->end, c->rules->end);
	r->start = i64_max(i64_max(source->start, copy->start), c->rules->start);
	r->lag = c->rules->end == INT64_MAX ? i64_max(source->end - copy_end, 0) : 0;
	c->stable_end = i64_min(source->stable_end, copy->stable_end);
	if (c->rules->has_failed_over && !skip_own_markers(c, &copy_end))
		return STEP_FAILED;
	r->end = i64_min(source->end, copy_end);
	c->stable_end = i64_min(c->stable_end, r->end);
	if ((step = walk_logs(c)) == STEP_NEEDS_KEYS)
		step = compare_keys(c);
	if (step == STEP_DONE && copy_end > i64_max(r->end, copy_start))
		return report(c, r->end, "the source ends here, but the copy has more records");
	return step;
}

/* A difference in the keys counts once two attempts agree on it. */
struct verify_result verify_compare(struct verify_log *source, struct verify_log *copy,
				    const struct verify_rules *rules)
{
	struct comparison c = { .log = { source, copy },
				.rules = rules,
				.wording = rules->are_replicas ? &replica_wording : &mirror_wording,
				.codecs = codec_state_new() };
	int64_t previous = -1;
	enum step step = STEP_FAILED;

	for (int side = 0; side < VERIFY_SIDES; side++)
		codec_buf_init(&c.plain[side], RECORD_BYTES_MAX);
	for (int i = 0; i < ATTEMPTS; i++) {
		c.result = (struct verify_result){ .offset = -1 };
		c.tracks_keys = c.may_be_transient = false;
		verify_keys_init(&c.keys, rules->key_slots_max);
		step = compare_once(&c);
		verify_keys_fini(&c.keys);
		if (!c.may_be_transient || c.result.offset == previous)
			break;
		previous = c.result.offset;
	}
	for (int side = 0; side < VERIFY_SIDES; side++)
		codec_buf_fini(&c.plain[side]);
	codec_state_free(c.codecs);
	c.result.verdict = step == STEP_DONE        ? VERIFY_SAME
			   : step == STEP_DIFFERENT ? VERIFY_DIFFERENT
						    : VERIFY_FAILED;
	return c.result;
}
