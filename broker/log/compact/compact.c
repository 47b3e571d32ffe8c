/* compact.c - the stages of a round, each a loop over segments that can stop after any batch. */
#include "broker/log/compact/compact.h"

#include "broker/log/compact/compact_read.h"
#include "broker/log/compact/compact_write.h"
#include "broker/log/holes.h"
#include "broker/log/state.h"
#include "common/base/mark.h"

#include <stdio.h>

enum stage { STAGE_HOLES, STAGE_COUNT, STAGE_INDEX, STAGE_GROUP, STAGE_COPY };

struct round {
	struct compaction is;
	struct env *env;
	struct segment_home home;
	struct compact_order order;
	int64_t segment_bytes, index_bytes, interval_bytes;
	enum stage stage;
	struct compact_segment *v; /* all segments of the log, the active one too */
	int32_t n;
	struct compact_extent extent;
	int32_t i;                  /* the segment being read */
	int32_t first, next;        /* the group being written: [first, next) */
	bool is_trying;             /* a single one: does it change at all? */
	int32_t epoch, first_epoch; /* of the batch that was copied last; and before the group */
	int32_t n_indexed;          /* segments before this one were read to their end */
	int64_t n_records;          /* to be indexed */
	int64_t adopted;            /* see holes_adopted */
	int64_t output_bytes;       /* of the group being written */
	int64_t done_bytes;         /* of segments that were read to their end */
	struct compact_map map;
	struct compact_rules rules;
	struct compact_txns txns;
	struct compact_filter *filter;
	struct compact_reader in;
	struct compact_writer out;
	struct plog_exchange exchange;
	char dir[];
};

static void load_holes(struct round *);
static void count(struct round *);
static void begin_index(struct round *);
static void index_some(struct round *);
static bool index_batch(struct round *, const struct batch *);
static void begin_copy(struct round *);
static void begin_group(struct round *);
static void begin_writing(struct round *);
static void copy_some(struct round *);
static enum err copy_batch(struct round *, const struct batch *);
static void end_group(struct round *);

/* On the shard; all that follows runs in jobs. */
struct compaction *compaction_new(struct plog *l, struct env *env, const struct compact_order *o)
{
	size_t n_dir = strlen(l->dir) + 1;
	struct compact_extent extent;
	struct round *r;

	if (l->exchange_end > 0 || plog_compact_look(l, &o->bounds, &extent) != ERR_OK ||
	    extent.dirty_bytes == 0)
		return NULL;
	r = mem_alloc(sizeof(*r) + n_dir);
	memcpy(r->dir, l->dir, n_dir);
	r->env = env;
	r->home = (struct segment_home){ .env = env, .dir = r->dir };
	r->order = *o;
	r->extent = extent;
	r->n = l->n;
	r->v = mem_alloc((size_t)l->n * sizeof(*r->v));
	for (int32_t i = 0; i < l->n; i++)
		r->v[i] = plog_compact_segment(l, i);
	r->segment_bytes = i64_min(l->config.segment_bytes, INT32_MAX);
	r->index_bytes = l->config.segment_index_bytes;
	r->interval_bytes = l->config.index_interval_bytes;
	r->exchange.generation = l->generation;
	r->is.counts.all = extent.clean_bytes + 2 * extent.dirty_bytes;
	r->map.seed[0] = prng_u64(&env->prng);
	r->map.seed[1] = prng_u64(&env->prng);
	compact_txns_init(&r->txns, r->map.seed[0]);
	compact_txns_add(&r->txns, o->aborted, o->n_aborted);
	compact_read_init(&r->in, (size_t)o->buffer_bytes / 2);
	compact_write_init(&r->out, &r->home, (size_t)o->buffer_bytes / 2);
	r->filter = compact_filter_new();
	return &r->is;
}

void compaction_clear(struct compaction *c)
{
	struct round *r = CONTAINER_OF(c, struct round, is);

	if (r->stage == STAGE_COPY)
		plog_exchange_forget(r->env, r->dir, r->v[r->first].base);
}

void compaction_free(struct compaction *c)
{
	struct round *r = CONTAINER_OF(c, struct round, is);

	compact_map_fini(&r->map);
	compact_txns_fini(&r->txns);
	compact_read_fini(&r->in);
	compact_write_fini(&r->out);
	compact_filter_free(r->filter);
	mem_free(r->order.producers);
	mem_free(r->v);
	mem_free(r);
}

void compaction_work(struct compaction *c, int64_t bytes)
{
	struct round *r = CONTAINER_OF(c, struct round, is);
	int64_t until = r->in.read_bytes + r->out.written_bytes + bytes;

	ASSERT(c->state == COMPACTION_ON);
	do {
		switch (r->stage) {
		case STAGE_HOLES: load_holes(r); break;
		case STAGE_COUNT: count(r); break;
		case STAGE_INDEX: index_some(r); break;
		case STAGE_GROUP: begin_group(r); break;
		case STAGE_COPY: copy_some(r); break;
		}
		env_give_way(r->env);
	} while (c->state == COMPACTION_ON && r->in.read_bytes + r->out.written_bytes < until);
	c->counts.read_bytes = r->in.read_bytes;
	c->counts.written_bytes = r->out.written_bytes;
	c->counts.done = r->done_bytes + (r->in.file && r->stage != STAGE_COUNT ? r->in.at : 0);
}

static void fail(struct round *r, enum err e)
{
	if (e == ERR_OK)
		return;
	/* Retention, or a truncation, took the segment away. */
	r->is.err = e == ERR_NOT_FOUND ? ERR_INVALID : e;
	r->is.state = COMPACTION_FAILED;
}

static void load_holes(struct round *r)
{
	r->is.upto = r->extent.from;
	fail(r, holes_adopted(r->env, r->dir, &r->adopted));
	r->i = r->extent.first_dirty;
	r->stage = STAGE_COUNT;
}

/* One segment.  So the map is as large as it must be, and a small topic costs little memory. */
static void count(struct round *r)
{
	const struct compact_segment *s = &r->v[r->i];
	struct log_walk hop;
	enum err e;

	if (r->i == r->extent.n) {
		begin_index(r);
		return;
	}
	if ((e = compact_read_open(&r->in, &r->home, s->base, s->bytes)) != ERR_OK) {
		fail(r, e);
		return;
	}
	log_walk_init(&hop, r->in.file, 0, s->bytes, s->base);
	while (log_walk_next(&hop) == LOG_WALK_BATCH)
		r->n_records += hop.batch.n_records;
	r->i++;
}

/* ---- index ----------------------------------------------------------------------------------- */

static void begin_index(struct round *r)
{
	const struct compact_order *o = &r->order;

	compact_map_init(&r->map, o->map_bytes, o->map_load, r->n_records, r->extent.from);
	r->rules = (struct compact_rules){ .map = &r->map,
					   .map_end = r->extent.to,
					   .now_ms = o->bounds.now_ms,
					   .delete_retention_ms = o->delete_retention_ms,
					   .may_forget = o->may_forget,
					   .keeps_markers = o->keeps_markers,
					   .producers = o->producers,
					   .n_producers = o->n_producers };
	compact_read_close(&r->in);
	r->i = r->extent.first_dirty;
	r->stage = STAGE_INDEX;
}

/* Merged with the next segment, a lost end would pass for a gap of compaction. */
static bool has_lost_end(const struct round *r)
{
	int64_t end = r->in.next_offset, next_base = r->v[r->i + 1].base;

	return end < next_base && holes_is_whole(r->adopted, end, next_base);
}

/* Until the window is used up.  *is_end: of segment i, which is the caller's to change. */
static bool next_batch(struct round *r, struct batch *b, bool *is_end)
{
	const struct compact_segment *s = &r->v[r->i];
	enum err e = ERR_OK;

	*is_end = false;
	if (!r->in.file) {
		r->in.is_checked = r->stage == STAGE_COPY && r->i >= r->extent.first_dirty &&
				   r->i < r->n_indexed;
		e = compact_read_open(&r->in, &r->home, s->base, s->bytes);
	}
	if (e != ERR_OK) {
		fail(r, e);
		return false;
	}
	switch (compact_read_next(&r->in, b)) {
	case READ_BATCH: return true;
	case READ_END:
		*is_end = !has_lost_end(r);
		e = *is_end ? ERR_OK : ERR_CORRUPT;
		r->done_bytes += s->bytes;
		break;
	case READ_MORE:
		e = r->stage == STAGE_COPY && !r->is_trying ? compact_write_flush(&r->out) : ERR_OK;
		e = e == ERR_OK ? compact_read_fill(&r->in) : e;
		break;
	case READ_BAD: e = ERR_CORRUPT; break;
	}
	if (e == ERR_CORRUPT)
		r->is.upto = r->in.next_offset;
	fail(r, e);
	return false;
}

static void index_some(struct round *r)
{
	struct batch b;
	bool is_end;

	while (next_batch(r, &b, &is_end))
		if (!index_batch(r, &b))
			return;
	if (!is_end)
		return;
	compact_read_close(&r->in);
	r->n_indexed = ++r->i;
	if (r->i == r->extent.n)
		begin_copy(r);
}

/* False: no more. */
static bool index_batch(struct round *r, const struct batch *b)
{
	enum compact_txn txn = compact_txns_pass(&r->txns, b);
	int64_t full;

	if (txn != TXN_NONE || batch_last_offset(b) < r->extent.from)
		return true;
	if (!compact_filter_index(r->filter, &r->map, b, r->extent.from, &full)) {
		r->is.upto = b->base_offset;
		fail(r, ERR_CORRUPT);
		return false;
	}
	if (full == INT64_MAX)
		return true;
	MARK(key_map_full);
	r->is.is_map_full = true;
	r->rules.map_end = full;
	begin_copy(r);
	return false;
}

/* ---- copy ------------------------------------------------------------------------------------ */

static void begin_copy(struct round *r)
{
	r->is.counts.keys = (int64_t)r->map.n;
	r->is.upto = r->rules.map_end;
	compact_read_close(&r->in);
	compact_txns_rewind(&r->txns);
	while (r->extent.n > 0 && r->v[r->extent.n - 1].base >= r->rules.map_end)
		r->extent.n--;
	r->stage = STAGE_GROUP;
}

/* Of a single one it is first looked for something that goes. */
static void begin_group(struct round *r)
{
	compact_read_close(&r->in);
	r->i = r->first = r->next;
	if (r->first >= r->extent.n) {
		r->is.state = COMPACTION_OVER;
		return;
	}
	r->next = compact_group(r->v, r->extent.n, r->first, r->segment_bytes, r->index_bytes);
	r->next = i32_min(r->next, r->first + EXCHANGE_SEGMENTS_MAX);
	r->is_trying = r->next == r->first + 1 &&
		       !compact_txns_has_row(&r->txns, r->v[r->first].base, r->v[r->first].end);
	r->txns.n_kept = 0;
	r->first_epoch = r->epoch;
	r->stage = STAGE_COPY;
	if (!r->is_trying)
		begin_writing(r);
}

static void begin_writing(struct round *r)
{
	int64_t base = r->v[r->first].base;

	plog_exchange_forget(r->env, r->dir, base);
	r->is_trying = false;
	r->epoch = r->first_epoch;
	r->output_bytes = 0;
	fail(r, compact_write_begin(&r->out, base, r->interval_bytes));
}

/* While it is only tried nothing may be remembered of transactions: those are written at once. */
static bool is_of_txn(const struct batch *b)
{
	return b->attributes & (BATCH_TRANSACTIONAL | BATCH_CONTROL);
}

/* A bare header that stays is no change. */
static bool has_changed(const struct batch *b, const struct compact_result *out)
{
	return out->fate != COMPACT_KEEP && !(out->fate == COMPACT_REWRITE && b->n_records == 0 &&
					      b->size == BATCH_HEADER_BYTES);
}

static void copy_some(struct round *r)
{
	struct batch b;
	bool is_end;

	while (next_batch(r, &b, &is_end)) {
		enum err e = copy_batch(r, &b);

		if (e != ERR_OK) {
			fail(r, e);
			return;
		}
		if (!r->in.file)
			return; /* it begins again, now writing */
	}
	if (!is_end)
		return;
	compact_read_close(&r->in);
	if (++r->i == r->next)
		end_group(r);
}

static enum err copy_batch(struct round *r, const struct batch *b)
{
	bool is_landmark =
		(r->i == r->next - 1 && r->in.at == r->in.bytes) || b->leader_epoch > r->epoch;
	struct compact_result out = { .fate = COMPACT_DROP };

	r->epoch = b->leader_epoch;
	if (compact_has_expired(&r->rules, b))
		r->is.expired_to = i64_max(r->is.expired_to, batch_last_offset(b) + 1);
	if (!r->is_trying || !is_of_txn(b))
		compact_filter_batch(r->filter, &r->rules, b, compact_txns_pass(&r->txns, b),
				     is_landmark, &out);
	if (out.fate == COMPACT_BAD) {
		r->is.upto = b->base_offset;
		return ERR_CORRUPT;
	}
	if (r->is_trying && has_changed(b, &out)) {
		compact_read_close(&r->in);
		begin_writing(r);
		return ERR_OK;
	}
	if (out.fate == COMPACT_DROP || out.batch.n_records == 0)
		compact_txns_drop(&r->txns, b);
	r->is.counts.records_gone +=
		b->n_records - (out.fate == COMPACT_DROP ? 0 : out.batch.n_records);
	if (r->is_trying || out.fate == COMPACT_DROP)
		return ERR_OK;
	r->output_bytes +=
		out.fate == COMPACT_KEEP ? b->size : BATCH_HEADER_BYTES + (int64_t)out.body.n;
	if (r->order.output_bytes_max > 0 && r->output_bytes > r->order.output_bytes_max)
		return ERR_NOSPACE;
	return out.fate == COMPACT_KEEP
		       ? compact_write_same(&r->out, b)
		       : compact_write_new(&r->out, &out.batch, out.header, out.body);
}

/* An empty one takes the place of an old one, which a start could not tell from a new one. */
static bool needs_txn_index(const struct round *r)
{
	const struct compact_segment *first = &r->v[r->first];

	return r->txns.n_kept > 0 || compact_txns_has_row(&r->txns, first->base, first->end);
}

static void end_group(struct round *r)
{
	struct plog_exchange *x = &r->exchange;
	enum err e;

	if (r->is_trying) { /* nothing would change */
		r->stage = STAGE_GROUP;
		return;
	}
	if ((e = compact_write_end(&r->out, needs_txn_index(r) ? &r->txns : NULL)) != ERR_OK) {
		fail(r, e);
		return;
	}
	x->env = r->env;
	x->dir = r->dir;
	x->base = r->v[r->first].base;
	x->end = r->v[r->next - 1].end;
	x->bytes = r->out.segment.bytes;
	x->max_time_ms = r->out.segment.max_time_ms;
	x->max_time_offset = r->out.segment.max_time_offset;
	x->n = r->next - r->first;
	x->old_bytes = 0;
	for (int32_t i = 0; i < x->n; i++) {
		x->old[i] = r->v[r->first + i].base;
		x->old_bytes += r->v[r->first + i].bytes;
	}
	r->is.state = COMPACTION_READY;
}

struct plog_exchange *compaction_exchange(struct compaction *c)
{
	return &CONTAINER_OF(c, struct round, is)->exchange;
}

bool compaction_drops_abort(const struct compaction *c, int64_t marker)
{
	return compact_txns_is_gone(&CONTAINER_OF(c, const struct round, is)->txns, marker);
}

void compaction_exchanged(struct compaction *c, enum err e)
{
	struct round *r = CONTAINER_OF(c, struct round, is);

	c->state = COMPACTION_ON;
	fail(r, e);
	if (e != ERR_OK)
		return;
	c->counts.bytes_before += r->exchange.old_bytes;
	c->counts.bytes_after += r->exchange.bytes;
	r->stage = STAGE_GROUP;
}
