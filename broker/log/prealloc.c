/* prealloc.c - see prealloc.h. */
#include "broker/log/dir_listing.h"
#include "broker/log/journal/append_buffer.h"
#include "broker/log/state.h"
#include "common/base/mark.h"

#define STRETCH_MIN (INT64_C(1) << 20)
#define STRETCH_MAX (INT64_C(128) << 20)
#define PIECE_STRETCHES 2    /* of the smallest ones make a piece */
#define PIECES_BEHIND 8      /* a device that is further behind is the kernel's to feed */
#define PACE_MS 1000         /* for STRETCH_MIN: slower is no hurry */
#define PART_OF_FREE 16      /* of what the disk has left no log takes more for later */
#define PART_OF_FREE_ASKED 4 /* the same with preallocate */
#define SMALL_PIECE_BYTES (INT64_C(256) << 10)
#define SMALL_PIECE_MS 250 /* a log that fills a large piece in this time needs no small ones */

/* Small segments have small ones, or they would be full before the first. */
static int64_t stretch_min(const struct plog *l)
{
	return i64_min(STRETCH_MIN, i64_max(l->config.segment_bytes / 8, 1));
}

static bool can_spare(const struct plog *l, int64_t n, int64_t part)
{
	int64_t left, total;

	return l->home.env->files->space(l->home.env, l->dir, &left, &total) == ERR_OK &&
	       n <= (left - l->config.spare_bytes) / part;
}

/* A full disk may have given a part of it.  The write will tell, if it comes to that. */
static enum err reserve(struct plog *l, int64_t n)
{
	struct segment *s = plog_active(l);
	enum err e = s->file->ops->reserve(s->file, s->bytes, n);

	l->room.is_real = true;
	if (!e && s->bytes + n > l->room.reserved_end)
		l->room.reserved_end = (int32_t)i64_min(s->bytes + n, INT32_MAX);
	return plog_fail(l, e == ERR_NOSPACE ? plog_release_prealloc(l) : e);
}

static bool grows_fast(const struct plog *l, int64_t end, int64_t now_ms)
{
	const struct prealloc *r = &l->room;
	int64_t took_ms = now_ms - r->since_ms;

	return r->end > 0 && took_ms >= 0 && took_ms <= (end - r->from) / stretch_min(l) * PACE_MS;
}

bool plog_wants_blocks(const struct plog *l, int64_t bytes, int64_t now_ms)
{
	const struct segment *s = &l->v[l->n - 1];

	return s->bytes + bytes > l->room.end && s->file->ops->reserve &&
	       ((l->config.preallocate && s->bytes == 0) ||
		grows_fast(l, s->bytes + bytes, now_ms));
}

enum err plog_preallocate(struct plog *l, int64_t bytes, int64_t now_ms)
{
	struct segment *s = plog_active(l);
	struct prealloc *r = &l->room;
	int64_t end = s->bytes + bytes, min = stretch_min(l), n = min;
	bool is_fast;

	if (end <= r->end || !s->file->ops->reserve)
		return ERR_OK;
	if (l->config.preallocate && s->bytes == 0 &&
	    can_spare(l, l->config.segment_bytes, PART_OF_FREE_ASKED)) {
		r->end = l->config.segment_bytes;
		return reserve(l, r->end);
	}
	is_fast = grows_fast(l, end, now_ms);
	if (is_fast)
		n = i64_min(i64_max(s->bytes / 2, min), STRETCH_MAX);
	n = i64_max(bytes, i64_min(n, l->config.segment_bytes - s->bytes));
	r->from = s->bytes;
	r->end = s->bytes + n;
	r->since_ms = now_ms;
	if (!is_fast || !can_spare(l, n, PART_OF_FREE))
		return ERR_OK;
	MARK(blocks_ahead);
	return reserve(l, n);
}

enum err plog_reserve_blocks(struct plog *l, int64_t bytes)
{
	return plog_active(l)->file->ops->reserve && can_spare(l, bytes, PART_OF_FREE)
		       ? reserve(l, bytes)
		       : ERR_OK;
}

/* Logs that grow at the same rate stay behind by different amounts, so that their pieces are not
 * all due at once. */
static int64_t find_small_pieces_end(const struct plog *l, int64_t bytes)
{
	int64_t lag = l->dir_hash % SMALL_PIECE_BYTES;

	return (bytes - lag) / SMALL_PIECE_BYTES * SMALL_PIECE_BYTES;
}

/* Whole pieces only: the next append must not wait for the write of its page. */
bool plog_take_chunk(struct plog *l, int64_t now_ms, struct writeback_chunk *out)
{
	struct segment *s = plog_active(l);
	struct prealloc *r = &l->room;
	int64_t piece = PIECE_STRETCHES * stretch_min(l);
	int64_t end = r->is_real ? s->bytes / piece * piece : 0;

	if (s->bytes - r->sent >= SMALL_PIECE_BYTES &&
	    (uint32_t)now_ms - r->sent_ms >= SMALL_PIECE_MS && !l->config.flushes_always)
		end = i64_max(end, find_small_pieces_end(l, s->bytes));
	if (end <= r->sent || !s->file)
		return false;
	out->file = file_get(s->file);
	out->at = i64_max(r->sent, end - PIECES_BEHIND * piece);
	out->n = end - out->at;
	r->sent = (int32_t)end;
	r->sent_ms = (uint32_t)now_ms;
	return true;
}

/* A full copy-on-write file system may refuse even that: the blocks then stay until the next start.
 */
static enum err release_blocks(struct segment *s)
{
	enum err e = s->file->ops->truncate(s->file, s->bytes);

	return e == ERR_NOSPACE ? ERR_OK : e;
}

enum err plog_release_prealloc(struct plog *l)
{
	struct segment *s = plog_active(l);
	bool is_real = l->room.is_real;
	enum err e = plog_write_buffer(l);

	if (e)
		return e;
	l->room = (struct prealloc){ 0 };
	return is_real && s->file ? release_blocks(s) : ERR_OK;
}

enum err plog_release_preallocs(struct plog *l, const struct plog_names *names)
{
	enum err e = ERR_OK;

	for (int32_t i = 0; i < names->n && !e; i++) {
		struct segment s;

		if (!names->v[i].has_room || !found_is(&names->v[i], ".log"))
			continue;
		MARK(blocks_ahead_of_a_dead_process);
		segment_init(&s, names->v[i].base, names->v[i].bytes);
		if ((e = segment_open(&l->home, &s)) == ERR_OK)
			e = release_blocks(&s);
		segment_close(&s);
	}
	return e;
}
