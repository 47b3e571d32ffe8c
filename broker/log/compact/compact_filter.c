/* compact_filter.c - records are looked at in groups: all keys of a group are hashed and their
 * slots called for before the first is read, since a large map is in no cache.
 *
 * What stays is copied byte for byte: offsets and timestamps of records are relative to the
 * batch's, which do not change.  Only a new delete horizon does change them: it takes the place of
 * the base timestamp, and every record's delta with it. */
#include "broker/log/compact/compact_filter.h"

#include <stdckdint.h>

#include "common/base/varint.h"

#define INFLATED_BYTES_MAX ((size_t)1 << 30)
#define KEEP_BYTES ((size_t)1 << 20) /* buffers above this are given back after use */
#define GROUP 32

struct compact_filter {
	struct codec_state *codecs;
	struct codec_buf inflated, kept, packed;
	struct record_key group[GROUP];
	struct compact_hash hash[GROUP]; /* of those that have to be looked up */
};
/* What is known of a batch when all its records were looked at. */
struct sum {
	int32_t n_kept;
	bool has_tombstone;
	int64_t max_timestamp_ms;
	const uint8_t *run, *run_end; /* the last neighbours that stay, not copied yet */
};

static bool sift(struct compact_filter *, const struct compact_rules *, const struct batch *, int i,
		 struct sum *);
static void end_run(struct compact_filter *, struct sum *);
static void drop_all(const struct compact_rules *, const struct batch *, bool is_landmark,
		     struct compact_result *);
static void rewrite(struct compact_filter *, const struct sum *, struct compact_result *);
static bool set_horizon(struct compact_filter *, const struct compact_rules *, struct batch *);

struct compact_filter *compact_filter_new(void)
{
	struct compact_filter *f = mem_alloc(sizeof(*f));

	f->codecs = codec_state_new();
	codec_buf_init(&f->inflated, INFLATED_BYTES_MAX);
	codec_buf_init(&f->kept, 2 * INFLATED_BYTES_MAX);
	codec_buf_init(&f->packed, 2 * INFLATED_BYTES_MAX);
	return f;
}

void compact_filter_free(struct compact_filter *f)
{
	codec_state_free(f->codecs);
	codec_buf_fini(&f->inflated);
	codec_buf_fini(&f->kept);
	codec_buf_fini(&f->packed);
	mem_free(f);
}

static int codec_of(const struct batch *b)
{
	return b->attributes & BATCH_CODEC_MASK;
}

static bool inflate(struct compact_filter *f, const struct batch *b, struct str *records)
{
	*records = (struct str){ (const char *)b->at + BATCH_HEADER_BYTES,
				 (size_t)b->size - BATCH_HEADER_BYTES };
	codec_buf_trim(&f->inflated, KEEP_BYTES);
	codec_buf_trim(&f->kept, KEEP_BYTES);
	codec_buf_trim(&f->packed, KEEP_BYTES);
	if (codec_of(b) == CODEC_NONE || b->n_records == 0)
		return true;
	if (codec_decompress(f->codecs, codec_of(b), *records, &f->inflated) != ERR_OK)
		return false;
	*records = (struct str){ (const char *)f->inflated.at, f->inflated.n };
	return true;
}

static bool is_known_stale(const struct compact_map *map, int64_t offset)
{
	return compact_map_has_bit(map, offset) && compact_map_is_stale(map, offset);
}

/* The next few records, with the map's slots on their way into the cache. */
static int next_group(struct compact_filter *f, struct record_walk *walk,
		      const struct compact_map *map, bool is_filled)
{
	int n = record_walk_keys(walk, f->group, GROUP);

	for (int i = 0; i < n; i++) {
		const struct record_key *k = &f->group[i];

		if (str_null(k->key) || (is_filled && compact_map_has_bit(map, k->offset)))
			continue;
		f->hash[i] = compact_map_hash(map, k->key);
		compact_map_expect(map, f->hash[i]);
	}
	return n;
}

/* ---- first pass: what is the newest of each key? --------------------------------------------- */

bool compact_filter_index(struct compact_filter *f, struct compact_map *map, const struct batch *b,
			  int64_t from, int64_t *full)
{
	struct record_walk walk;
	struct str records;
	int n;

	*full = INT64_MAX;
	if (!inflate(f, b, &records))
		return false;
	record_walk_init(&walk, b, (const uint8_t *)records.at, records.n);
	while ((n = next_group(f, &walk, map, false)) > 0)
		for (int i = 0; i < n; i++) {
			const struct record_key *r = &f->group[i];

			if (r->offset < from || str_null(r->key))
				continue;
			if (!compact_map_put(map, f->hash[i], r->offset)) {
				*full = r->offset;
				return true;
			}
		}
	return !walk.bad;
}

/* ---- second pass: who stays? ----------------------------------------------------------------- */

bool compact_has_expired(const struct compact_rules *rules, const struct batch *b)
{
	if (rules->keeps_markers && (b->attributes & BATCH_CONTROL))
		return false;
	return rules->may_forget && (b->attributes & BATCH_DELETE_HORIZON) &&
	       b->base_timestamp_ms <= rules->now_ms;
}

/* As most old batches of a table are: these need not even be inflated. */
static bool is_all_stale(const struct compact_map *map, const struct batch *b)
{
	for (int64_t at = b->base_offset, last = batch_last_offset(b); at <= last; at++)
		if (!is_known_stale(map, at))
			return false;
	return true;
}

/* Where every record stays the batch is not touched, unless it has to get a horizon. */
void compact_filter_batch(struct compact_filter *f, const struct compact_rules *rules,
			  const struct batch *b, enum compact_txn txn, bool is_landmark,
			  struct compact_result *out)
{
	bool is_marker = b->attributes & BATCH_CONTROL;
	struct sum sum = { .max_timestamp_ms = -1 };
	struct record_walk walk;
	struct str records;
	bool needs_horizon;
	int n;

	*out = (struct compact_result){ .fate = COMPACT_KEEP, .batch = *b };
	if (b->n_records == 0 || txn == TXN_ABORTED ||
	    (txn == TXN_EMPTY && compact_has_expired(rules, b))) {
		drop_all(rules, b, is_landmark, out);
		return;
	}
	if (txn == TXN_MARKED || (!is_marker && b->base_offset >= rules->map_end))
		return;
	if (!is_marker && is_all_stale(rules->map, b)) {
		drop_all(rules, b, is_landmark, out);
		return;
	}
	out->fate = COMPACT_BAD;
	if (!inflate(f, b, &records))
		return;
	f->kept.n = 0;
	if (!codec_buf_room(&f->kept, records.n))
		return;
	record_walk_init(&walk, b, (const uint8_t *)records.at, records.n);
	while ((n = next_group(f, &walk, rules->map, true)) > 0)
		for (int i = 0; i < n; i++)
			if (!sift(f, rules, b, i, &sum))
				return;
	if (walk.bad)
		return;
	if (sum.n_kept == 0) {
		drop_all(rules, b, is_landmark, out);
		return;
	}
	needs_horizon =
		(sum.has_tombstone || txn == TXN_EMPTY) && !(b->attributes & BATCH_DELETE_HORIZON);
	out->fate = COMPACT_KEEP;
	if (sum.n_kept == b->n_records && !needs_horizon)
		return;
	end_run(f, &sum);
	if (needs_horizon && !set_horizon(f, rules, &out->batch))
		out->fate = COMPACT_BAD;
	else
		rewrite(f, &sum, out);
}

static bool is_stale(const struct compact_map *map, int64_t offset, const struct compact_hash *hash)
{
	if (compact_map_has_bit(map, offset))
		return compact_map_is_stale(map, offset);
	return offset < compact_map_get(map, *hash);
}

static void keep(struct compact_filter *f, const struct record_key *k, const struct record *r,
		 struct sum *sum)
{
	if (k->at != sum->run_end) {
		end_run(f, sum);
		sum->run = k->at;
	}
	sum->run_end = k->end;
	sum->n_kept++;
	sum->has_tombstone |= str_null(r->value);
	sum->max_timestamp_ms = i64_max(sum->max_timestamp_ms, r->timestamp_ms);
}

/* Record i of the group; of a stale one only the key is read.  False: it is malformed. */
static bool sift(struct compact_filter *f, const struct compact_rules *rules, const struct batch *b,
		 int i, struct sum *sum)
{
	const struct record_key *k = &f->group[i];
	bool must_stay = (b->attributes & BATCH_CONTROL) || k->offset >= rules->map_end;
	struct record r;

	if (!must_stay && (str_null(k->key) || is_stale(rules->map, k->offset, &f->hash[i])))
		return true;
	if (!record_of_key(b, k, &r))
		return false;
	if (must_stay || !str_null(r.value) || !compact_has_expired(rules, b))
		keep(f, k, &r, sum);
	return true;
}

/* Neighbours are copied together, and nothing is as long as nobody goes. */
static void end_run(struct compact_filter *f, struct sum *sum)
{
	if (sum->run) {
		memcpy(f->kept.at + f->kept.n, sum->run, (size_t)(sum->run_end - sum->run));
		f->kept.n += (size_t)(sum->run_end - sum->run);
	}
}

/* ---- what is written ------------------------------------------------------------------------- */

static const struct compact_producer *find_producer(const struct compact_rules *rules, int64_t id)
{
	int32_t lo = 0, hi = rules->n_producers;

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;

		if (rules->producers[mid].id < id)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < rules->n_producers && rules->producers[lo].id == id ? &rules->producers[lo]
									: NULL;
}

static bool is_last_of_producer(const struct compact_rules *rules, const struct batch *b)
{
	const struct compact_producer *p =
		b->producer_id < 0 ? NULL : find_producer(rules, b->producer_id);

	if (!p)
		return false;
	if (p->last_offset >= 0)
		return p->last_offset == batch_last_offset(b);
	return (b->attributes & BATCH_CONTROL) && b->producer_epoch == p->epoch;
}

/* One that is only a landmark says nothing of its producer any more, or the marker behind it
 * would stay for ever. */
static void drop_all(const struct compact_rules *rules, const struct batch *b, bool is_landmark,
		     struct compact_result *out)
{
	struct batch *to = &out->batch;

	*to = *b;
	out->fate = COMPACT_DROP;
	if (!is_last_of_producer(rules, b)) {
		if (!is_landmark)
			return;
		to->producer_id = to->base_sequence = -1;
		to->producer_epoch = -1;
		to->attributes &= BATCH_LOG_APPEND_TIME;
	}
	to->attributes &= (uint16_t)~(BATCH_CODEC_MASK | BATCH_DELETE_HORIZON);
	to->n_records = 0;
	to->base_timestamp_ms = -1;
	to->size = BATCH_HEADER_BYTES;
	out->body = STR("");
	out->fate = COMPACT_REWRITE;
	batch_seal(out->header, to, (const uint8_t *)out->body.at, 0);
}

static void rewrite(struct compact_filter *f, const struct sum *sum, struct compact_result *out)
{
	struct batch *to = &out->batch;

	out->body = (struct str){ (const char *)f->kept.at, f->kept.n };
	if (codec_of(to) != CODEC_NONE) {
		if (codec_compress(f->codecs, codec_of(to), CODEC_LEVEL_DEFAULT, out->body,
				   &f->packed) != ERR_OK) {
			out->fate = COMPACT_BAD;
			return;
		}
		out->body = (struct str){ (const char *)f->packed.at, f->packed.n };
	}
	out->fate = COMPACT_REWRITE;
	to->n_records = sum->n_kept;
	if (!(to->attributes & BATCH_LOG_APPEND_TIME))
		to->max_timestamp_ms = sum->max_timestamp_ms;
	to->size = (int64_t)(BATCH_HEADER_BYTES + out->body.n);
	batch_seal(out->header, to, (const uint8_t *)out->body.at, out->body.n);
}

/* From `kept` into `packed` and back: length, attributes and timestamp delta are written anew. */
static bool set_horizon(struct compact_filter *f, const struct compact_rules *rules,
			struct batch *b)
{
	int64_t horizon, delta;
	const uint8_t *at = f->kept.at, *end = at + f->kept.n;
	struct codec_buf was;

	if (ckd_add(&horizon, rules->now_ms, rules->delete_retention_ms))
		horizon = INT64_MAX;
	f->packed.n = 0;
	while (at < end) {
		int32_t length;
		size_t n = varint_get(at, (size_t)(end - at), &length), rest;
		const uint8_t *next = at + n + length;
		uint8_t *to, time[VARLONG_MAX];

		at += n + 1;
		at += varlong_get(at, (size_t)(next - at), &delta);
		delta = (int64_t)((uint64_t)b->base_timestamp_ms + (uint64_t)delta -
				  (uint64_t)horizon);
		n = varlong_put(time, delta);
		rest = (size_t)(next - at);
		if (!codec_buf_room(&f->packed, VARINT_MAX + 1 + n + rest))
			return false;
		to = f->packed.at + f->packed.n;
		to += varint_put(to, (int32_t)(1 + n + rest));
		*to++ = 0;
		memcpy(to, time, n);
		memcpy(to + n, at, rest);
		f->packed.n = (size_t)(to + n + rest - f->packed.at);
		at = next;
	}
	was = f->kept;
	f->kept = f->packed;
	f->packed = was;
	b->attributes |= BATCH_DELETE_HORIZON;
	b->base_timestamp_ms = horizon;
	return true;
}
