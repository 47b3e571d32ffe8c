/* append.c - appends batches, and rolls segments.
 *
 *   weigh -> prepare_files (open, roll, preallocate) -> write_batches (one writev) -> note_batches
 *
 * Order matters for what a crash leaves: bytes first, then what we remember of them; a roll creates
 * the new file before it finishes the old one, so there is always a segment to append to.  Syncing
 * is not done here: see flush.c. */
#include "broker/log/append.h"

#include "broker/log/holes.h"
#include "broker/log/journal/append_buffer.h"
#include "broker/log/state.h"
#include "common/base/prefetch.h"

#define IOV_BATCHES 128 /* of one writev, header and body each */

static enum err weigh(const struct plog *, const struct plog_batch *, int n, struct append_plan *);
static enum err bound_unflushed(struct plog *);
static bool must_roll(struct plog *, const struct append_plan *, int64_t now_ms);
static int64_t next_base(const struct plog *, const struct append_plan *);
static int64_t waited_ms(struct plog *, const struct append_plan *, int64_t now_ms);
static enum err write_batches(struct plog *, const struct plog_batch *, int n);
static void note_batches(struct plog *, const struct plog_batch *, int n);
static void push_recent(struct plog *, const struct batch *, int64_t at);
static struct uuid active_id(const struct plog *);
static enum err resume_index(struct plog *, struct segment *, enum index_kind,
			     struct index_entry *last);

static void note_time(struct plog *l, int64_t now_ms)
{
	if (now_ms - l->now_ms > BUFFER_GAP_MS)
		l->n_quick_appends = 0;
	l->now_ms = now_ms;
	if (l->lowered_ms == 0)
		l->lowered_ms = now_ms;
}

/* A roll across a wide gap (next_base) was made for batches that then did not come. */
static bool has_rolled_too_far(struct plog *l, const struct append_plan *in)
{
	return plog_active(l)->base > in->first_offset;
}

static enum err undo_roll(struct plog *l)
{
	enum err e = segment_unlink(&l->home, plog_active(l));

	if (e)
		return plog_fail(l, e);
	l->n--;
	l->generation++;
	l->has_unsynced_cut = true;
	return (e = plog_activate(l)) ? plog_fail_midway(l, e) : ERR_OK;
}

static enum err prepare_files(struct plog *l, const struct append_plan *in,
			      struct plog_appended *out)
{
	enum err e;

	if ((has_rolled_too_far(l, in) && (e = undo_roll(l))) || (e = plog_settle_cut(l)))
		return e;
	if ((e = plog_use(l, l->n - 1)) != ERR_OK)
		return plog_fail(l, e);
	if (must_roll(l, in, in->now_ms)) {
		out->roll_offset = next_base(l, in);
		if ((e = plog_roll(l, out->roll_offset)) != ERR_OK)
			return e;
		out->rolled = true;
	}
	l->is_blank = false;
	if (plog_active(l)->bytes == 0)
		l->active_id = active_id(l); /* overlayfs has copied an empty file up only now */
	if ((e = plog_preallocate(l, in->bytes, in->now_ms)))
		return e;
	return plog_buffer_lacks_blocks(l, in->bytes) ? plog_reserve_buffers(l) : ERR_OK;
}

static enum err store_batches(struct plog *l, const struct plog_batch *b,
			      const struct append_plan *in)
{
	enum err e = plog_prepare_buffer(l, in->bytes);

	if (e)
		return e;
	if (plog_is_buffering(l))
		plog_buffer_batches(l, b, in->n_batches);
	else if ((e = write_batches(l, b, in->n_batches)) != ERR_OK)
		return e;
	if (plog_active(l)->bytes == 0) {
		l->first_time_ms = b[0].view.max_timestamp_ms;
		l->created_ms = in->now_ms;
	}
	if (l->dirty_since_ms == 0)
		l->dirty_since_ms = in->now_ms;
	note_batches(l, b, in->n_batches);
	l->is_prepared = false;
	return ERR_OK;
}

static enum err plan_append(struct plog *l, const struct plog_batch *b, int n, int64_t now_ms,
			    struct append_plan *in, struct plog_appended *out)
{
	enum err e;

	ASSERT(n > 0);
	if ((e = plog_check_writable(l)) || (e = weigh(l, b, n, in)))
		return e;
	in->n_batches = n;
	in->now_ms = now_ms;
	note_time(l, now_ms);
	*out = (struct plog_appended){ .first_offset = in->first_offset,
				       .last_offset = in->last_offset };
	return ERR_OK;
}

enum err plog_append(struct plog *l, const struct plog_batch *b, int n, int64_t now_ms,
		     struct plog_appended *out)
{
	struct append_plan in;
	enum err e;

	if ((e = plan_append(l, b, n, now_ms, &in, out)) || (e = prepare_files(l, &in, out)))
		return e;
	e = store_batches(l, b, &in);
	return l->has_torn_tail && plog_cut_tail(l) == ERR_IO ? plog_fail(l, ERR_IO) : e;
}

void plog_prefetch(const struct plog *l)
{
	mem_prefetch(l, sizeof(*l));
	mem_prefetch(&l->v[l->n - 1], sizeof(l->v[0]));
}

static int64_t count_written(const struct segment *s)
{
	return file_count_written(s->file, 0, s->bytes);
}

static bool probe_tail(struct plog *l, int64_t mono_ms)
{
	const struct segment *s = plog_active(l);

	if (mono_ms < l->cached_until_ms)
		return true;
	if (!segment_is_end_cached(s->file, count_written(s)))
		return false;
	l->cached_until_ms = mono_ms + PAGE_CACHED_MS;
	return true;
}

bool plog_is_tail_cached(struct plog *l)
{
	return probe_tail(l, env_mono_ms(l->home.env));
}

static bool needs_preparation(struct plog *l, const struct append_plan *in, int64_t mono_ms)
{
	const struct segment *s = plog_active(l);

	if (!s->file || l->has_torn_tail || l->has_unsynced_cut || (in->has_gap && !l->has_holes) ||
	    (s->bytes > 0 && l->first_time_ms == TIME_UNKNOWN) || has_rolled_too_far(l, in) ||
	    must_roll(l, in, in->now_ms) || !probe_tail(l, mono_ms))
		return true;
	/* An append can do without the rest, which a full disk may refuse: it is tried once. */
	return !l->is_prepared && (s->bytes == 0 || plog_wants_blocks(l, in->bytes, in->now_ms) ||
				   plog_buffer_lacks_blocks(l, in->bytes) ||
				   !segment_can_index(s, &l->writer, in->n_batches, in->bytes));
}

enum err plog_try_append(struct plog *l, const struct plog_batch *b, int n, int64_t now_ms,
			 struct append_plan *in, struct plog_appended *out)
{
	int64_t mono_ms = env_mono_ms(l->home.env);
	enum err e = plan_append(l, b, n, now_ms, in, out);

	if (e)
		return e;
	if (needs_preparation(l, in, mono_ms))
		return ERR_PENDING;
	/* These two only keep their accounts here. */
	if ((e = plog_use(l, l->n - 1)) || (!plog_wants_blocks(l, in->bytes, now_ms) &&
					    (e = plog_preallocate(l, in->bytes, now_ms))))
		return e;
	out->roll_offset = plog_active(l)->base;
	out->rolled = out->roll_offset > l->end;
	l->writer.must_not_wait = true;
	e = store_batches(l, b, in);
	l->writer.must_not_wait = false;
	if (!e && !plog_is_buffering(l))
		l->cached_until_ms = mono_ms + PAGE_CACHED_MS;
	return e;
}

enum err plog_prepare_append(struct plog *l, const struct append_plan *in,
			     struct plog_appended *out)
{
	enum err e = plog_check_writable(l);
	struct segment *s;

	out->rolled = false;
	if (e || (in->has_gap && (e = plog_expect_holes(l))))
		return e;
	e = prepare_files(l, in, out);
	/* A roll across a wide gap is reported by the append that closes the gap. */
	out->rolled = out->rolled && out->roll_offset == l->end;
	if (e)
		return e;
	s = plog_active(l);
	if (in->opens_indexes && s->bytes == 0)
		(void)!segment_open_indexes(&l->home, s); /* or else when they are needed */
	segment_prepare_indexes(&l->home, s, &l->writer, in->n_batches, in->bytes);
	if (s->bytes > 0)
		s->file->ops->warm(s->file, count_written(s) - 1, 1);
	l->cached_until_ms = env_mono_ms(l->home.env) + PAGE_CACHED_MS;
	l->is_prepared = true;
	return ERR_OK;
}

/* The files of the old segment are finished here and synced by the next flush, which is due at
 * once: the recovery point follows the roll. */
enum err plog_roll(struct plog *l, int64_t base)
{
	struct segment fresh;
	struct segment *old = plog_active(l);
	enum err e;

	ASSERT(base > old->base && base >= l->end);
	if ((l->has_torn_tail && (e = plog_settle_cut(l)) != ERR_OK) ||
	    (e = plog_write_buffer(l)) != ERR_OK || (e = bound_unflushed(l)) != ERR_OK)
		return e;
	if ((e = segment_open_indexes(&l->home, old)) != ERR_OK)
		return e;
	segment_init(&fresh, base, 0);
	if ((e = segment_create(&l->home, &fresh, FILE_KEPT)) != ERR_OK)
		return plog_fail(l, e);
	if ((e = segment_finish(&l->home, old, &l->writer)) != ERR_OK ||
	    (e = plog_release_prealloc(l)) != ERR_OK) {
		segment_close(&fresh);
		return plog_fail(l, e);
	}
	old->dirty = true;
	segment_detach(old);
	*plog_push_segment(l, base, 0) = fresh;
	l->rolled_unflushed = l->names_changed = true;
	/* Empty, so nothing is read from the device here. */
	return plog_activate(l);
}

/* Unflushed segments hold their files open; nobody flushes as fast as this log rolls, so do it. */
static enum err bound_unflushed(struct plog *l)
{
	int32_t n = 0;

	while (n < l->n && l->v[l->n - 1 - n].dirty)
		n++;
	return n < FLUSH_SEGMENTS_MAX ? ERR_OK : plog_flush_now(l);
}

static struct uuid active_id(const struct plog *l)
{
	char path[SEGMENT_PATH_MAX];

	segment_path(path, &l->home, l->v[l->n - 1].base, ".log");
	return file_id(l->home.env, path);
}

/* Not from env->prng, which belongs to the shard: this runs in jobs. */
static int64_t choose_jitter_ms(const struct plog *l, int64_t base)
{
	struct prng prng;

	if (l->config.segment_jitter_ms <= 0)
		return 0;
	prng_seed(&prng, (uint64_t)l->dir_hash << 32 ^ (uint64_t)base);
	return (int64_t)prng_below(&prng, (uint64_t)l->config.segment_jitter_ms);
}

/* The last entry of each index tells the writer where to go on. */
enum err plog_activate(struct plog *l)
{
	struct segment *s = plog_active(l);
	struct index_entry last[INDEX_KINDS] = { { s->base, 0 }, { -1, TIME_NONE } };
	enum err e;

	if (s->bytes > 0 && (e = segment_open(&l->home, s)) != ERR_OK)
		return plog_fail(l, e);
	l->active_id = active_id(l);
	l->room = (struct prealloc){ 0 };
	segment_attach(s, &l->writer, l->config.index_interval_bytes);
	l->n_recent = l->recent_head = 0;
	for (int kind = 0; kind < INDEX_KINDS && s->bytes > 0; kind++)
		if ((e = resume_index(l, s, (enum index_kind)kind, &last[kind])) != ERR_OK)
			return plog_fail(l, e);
	l->writer.since_entry_bytes = s->bytes - last[INDEX_OFFSET].value;
	l->writer.last_time_ms = last[INDEX_TIME].value;
	if (s->max_time_ms == TIME_UNKNOWN) {
		s->max_time_ms = last[INDEX_TIME].value;
		s->max_time_offset = last[INDEX_TIME].offset;
	}
	l->first_time_ms = TIME_UNKNOWN;
	l->created_ms = 0;
	l->jitter_ms = choose_jitter_ms(l, s->base);
	l->is_prepared = false;
	l->cached_until_ms = 0;
	return ERR_OK;
}

/* An idle partition keeps one descriptor: index files are opened again by the first full tail. */
static enum err resume_index(struct plog *l, struct segment *s, enum index_kind kind,
			     struct index_entry *last)
{
	struct index *ix = &s->index[kind];
	enum err e = segment_open_index(&l->home, s, kind);

	if (e == ERR_OK && index_count(ix) > 0)
		e = index_get(ix, index_count(ix) - 1, last);
	if (!s->dirty)
		index_close(ix);
	return e;
}

/* Offsets must ascend from the log end without regard to who gave them: the leader's own or, on a
 * follower, those of the leader's batches. */
static enum err weigh(const struct plog *l, const struct plog_batch *b, int n,
		      struct append_plan *in)
{
	int64_t next = l->end;

	*in = (struct append_plan){ .first_offset = b[0].view.base_offset,
				    .max_time_ms = TIME_NONE };
	for (int i = 0; i < n; i++) {
		const struct batch *v = &b[i].view;

		if (v->base_offset < next || v->size < BATCH_HEADER_BYTES)
			return ERR_INVALID;
		in->has_gap |= v->base_offset > next ||
			       (l->config.compacted && v->n_records <= v->last_offset_delta);
		next = batch_last_offset(v) + 1;
		in->bytes += v->size;
		in->max_time_ms = i64_max(in->max_time_ms, v->max_timestamp_ms);
	}
	in->last_offset = next - 1;
	if (in->bytes > INT32_MAX || in->last_offset - in->first_offset > INT32_MAX)
		return ERR_LIMIT;
	return ERR_OK;
}

/* Kafka's UnifiedLog.maybeRoll: by bytes, by age, by a full index, and where an offset would no
 * longer fit the index's 32 bits.  All batches of one append go to one segment, so that the
 * producer state before them is the state at the roll. */
static bool must_roll(struct plog *l, const struct append_plan *in, int64_t now_ms)
{
	struct segment *s = plog_active(l);
	int64_t slots = l->config.segment_index_bytes;

	if (in->last_offset - s->base > INT32_MAX)
		return true;
	if (s->bytes == 0)
		return false;
	return s->bytes + in->bytes > i64_min(l->config.segment_bytes, INT32_MAX) ||
	       waited_ms(l, in, now_ms) > l->config.segment_ms - l->jitter_ms ||
	       index_count(&s->index[INDEX_OFFSET]) >= slots / index_entry_bytes(INDEX_OFFSET) ||
	       index_count(&s->index[INDEX_TIME]) >= slots / index_entry_bytes(INDEX_TIME) - 1;
}

/* A hole before the batches belongs to the new segment (holes.c), if there is room for it. */
static int64_t next_base(const struct plog *l, const struct append_plan *in)
{
	return in->last_offset - l->end > INT32_MAX ? in->first_offset : l->end;
}

/* By the records' timestamps where they have some, as in Kafka: replaying old data rolls by its
 * age. */
static int64_t waited_ms(struct plog *l, const struct append_plan *in, int64_t now_ms)
{
	struct segment *s = plog_active(l);

	if (l->first_time_ms == TIME_UNKNOWN) {
		struct log_walk hop;

		log_walk_init(&hop, s->file, 0, s->bytes, s->base);
		l->first_time_ms = log_walk_next(&hop) == LOG_WALK_BATCH
					   ? hop.batch.max_timestamp_ms
					   : TIME_NONE;
	}
	if (l->first_time_ms >= 0)
		return in->max_time_ms - l->first_time_ms;
	if (l->created_ms == 0)
		l->created_ms = now_ms;
	return now_ms - l->created_ms;
}

/* At the known end and not with O_APPEND: after a failed write the next one goes to
 * the same place. */
static enum err write_batches(struct plog *l, const struct plog_batch *b, int n)
{
	not_zeroed struct file_iov iov[2 * IOV_BATCHES];
	struct segment *s = plog_active(l);
	int64_t at = s->bytes;
	enum err e = ERR_OK;

	s->dirty = true;
	for (int i = 0; i < n && !e; i += IOV_BATCHES) {
		int64_t bytes = 0;
		int k = i32_min(n - i, IOV_BATCHES);

		for (int j = 0; j < k; j++) {
			size_t body = (size_t)(b[i + j].view.size - BATCH_HEADER_BYTES);

			iov[2 * j] = (struct file_iov){ b[i + j].header, BATCH_HEADER_BYTES };
			iov[2 * j + 1] = (struct file_iov){ b[i + j].body, body };
			bytes += b[i + j].view.size;
		}
		e = s->file->ops->writev(s->file, iov, 2 * k, at);
		at += bytes;
	}
	if (e == ERR_OK)
		return ERR_OK;
	/* A full disk must leave no half batch behind: the next append goes to the same place. */
	l->room = (struct prealloc){ 0 };
	l->has_torn_tail = e == ERR_NOSPACE;
	return l->has_torn_tail ? e : plog_fail(l, ERR_IO);
}

static void note_batches(struct plog *l, const struct plog_batch *b, int n)
{
	struct segment *s = plog_active(l);

	plog_mark_append(l);
	l->check.trusted_from = i64_min(l->check.trusted_from, l->end);
	for (int i = 0; i < n; i++) {
		segment_note(&l->home, s, &l->writer, &b[i].view, s->bytes);
		push_recent(l, &b[i].view, s->bytes);
		s->bytes += b[i].view.size;
		l->fresh_bytes += b[i].view.size;
		l->end = batch_last_offset(&b[i].view) + 1;
	}
}

/* The ring of the newest batches: consumers that keep up are answered without touching an index. */
static void push_recent(struct plog *l, const struct batch *v, int64_t at)
{
	struct recent_batch *slot;

	if (!l->recent)
		l->recent = mem_alloc(RECENT_MAX * sizeof(*l->recent));
	slot = &l->recent[(l->recent_head + l->n_recent) % RECENT_MAX];
	*slot = (struct recent_batch){ v->base_offset, batch_last_offset(v) + 1, at };
	if (l->n_recent < RECENT_MAX)
		l->n_recent++;
	else
		l->recent_head = (l->recent_head + 1) % RECENT_MAX;
}
