/* retention.c - see retention.h.  Fetches hold references of their files, so an unlink does not
 * disturb them. */
#include "broker/log/retention.h"

#include "broker/log/state.h"
#include "common/base/mark.h"

#define CONFIRMATIONS_MAX 64 /* in one plog_retain, for which appends wait */

struct plog_purge {
	struct env *env;
	int32_t n, n_done;
	char dir[SEGMENT_PATH_MAX];
	int64_t bases[];
};

static bool ages_with_next(const struct plog *l, int32_t i)
{
	return l->v[i].max_time_ms < 0 && l->has_holes && l->v[i].bytes % BATCH_HEADER_BYTES == 0 &&
	       i + 1 < l->n;
}

/* Kafka asks the file's mtime when no record carries a timestamp; here such a segment ages from
 * the first look at it, which can only keep it longer.  One of which compaction has left bare
 * headers goes with the next. */
static enum err newest_of(struct plog *l, int32_t i, int64_t now_ms, int64_t *out_ms)
{
	struct segment *s = &l->v[i];
	enum err e = segment_max_time(&l->home, s);

	while (!e && ages_with_next(l, i))
		e = segment_max_time(&l->home, s = &l->v[++i]);
	if (e != ERR_OK)
		return e;
	if (s->max_time_ms < 0 && s->timeless_since_ms == 0)
		s->timeless_since_ms = now_ms;
	*out_ms = s->max_time_ms >= 0 ? s->max_time_ms : s->timeless_since_ms;
	if (!s->has_unread_times || i + 1 == l->n)
		return ERR_OK;
	/* Keeping it until a repair could fill the disk; the next segment bounds its age. */
	if ((e = segment_max_time(&l->home, ++s)) == ERR_OK)
		*out_ms = i64_max(*out_ms, s->max_time_ms);
	return e;
}

/* Does newest_of need no index for this segment? */
static bool is_age_known(const struct plog *l, int32_t i)
{
	while (l->v[i].max_time_ms != TIME_UNKNOWN && ages_with_next(l, i))
		i++;
	if (l->v[i].has_unread_times && i + 1 < l->n)
		i++;
	return l->v[i].max_time_ms != TIME_UNKNOWN;
}

static enum err is_expired(struct plog *l, int32_t i, int64_t now_ms, bool *expired)
{
	int64_t newest_ms = now_ms;
	enum err e = l->config.retention_ms < 0 ? ERR_OK : newest_of(l, i, now_ms, &newest_ms);

	*expired = e == ERR_OK && l->config.retention_ms >= 0 &&
		   now_ms - newest_ms > l->config.retention_ms;
	return e;
}

/* How many of the first n_max segments go: always a prefix of the log.  Unlike Kafka's, the active
 * one goes too when all its records were deleted: who trims a topic wants the room. */
static enum err count_expired(struct plog *l, int64_t now_ms, int32_t n_max, bool may_read,
			      int32_t *n)
{
	int64_t excess =
		l->config.retention_bytes < 0 ? 0 : plog_bytes(l) - l->config.retention_bytes;
	enum err e = ERR_OK;

	for (*n = 0; *n < n_max; (*n)++) {
		bool expired = false;

		if (plog_segment_is_trimmed(l, *n))
			expired = true;
		else if (excess > 0 && excess >= l->v[*n].bytes)
			expired = true;
		else if (!may_read && !is_age_known(l, *n))
			expired = l->config.retention_ms >= 0;
		else
			e = is_expired(l, *n, now_ms, &expired);
		if (e != ERR_OK || !expired)
			break;
		excess -= l->v[*n].bytes;
	}
	return e;
}

/* A damaged time index must not delete records early.  Counts again after that, and lowers *n to
 * the segments whose age is confirmed. */
static enum err confirm_expired(struct plog *l, int64_t now_ms, int32_t *n)
{
	int32_t i = 0;
	enum err e = ERR_OK;

	if (l->config.retention_ms < 0)
		return ERR_OK;
	for (int left = CONFIRMATIONS_MAX; i < *n && left > 0 && !e; i++) {
		struct segment *s = &l->v[i];

		if (s->is_time_checked || s->max_time_ms < 0 || plog_segment_is_trimmed(l, i))
			continue;
		e = segment_confirm_max_time(&l->home, s);
		left--;
	}
	return e ? e : count_expired(l, now_ms, i, true, n);
}

/* An empty active segment is all there is to keep. */
static int32_t n_below(const struct plog *l, int64_t bound)
{
	int32_t n = 0;

	while (n < l->n && plog_segment_end(l, n) <= bound)
		n++;
	return n == l->n && l->v[n - 1].bytes == 0 ? n - 1 : n;
}

/* Each rename is durable before the next, so that a power loss leaves a log that starts later, not
 * one with a hole: the segments behind a hole are not trusted. */
static enum err delete_first(struct plog *l, bool is_last, int64_t now_ms)
{
	enum err e;

	ASSERT(l->n > 1);
	if (l->names_changed && (e = l->home.env->files->sync_dir(l->home.env, l->dir)))
		return e;
	e = segment_rename_deleted(&l->home, &l->v[0]);
	/* The first flush also syncs the directory's own name, and must stay due. */
	l->names_changed = e || is_last || (l->names_changed && l->is_unnamed);
	l->has_unsynced_delete = !l->names_changed;
	if (e == ERR_NOSPACE)
		return e; /* it stays in the log */
	if (l->n_doomed == l->cap_doomed) {
		l->cap_doomed = l->cap_doomed ? 2 * l->cap_doomed : 8;
		l->doomed = mem_grow(l->doomed, (size_t)l->cap_doomed * sizeof(*l->doomed));
	}
	l->doomed[l->n_doomed++] =
		(struct doomed_segment){ l->v[0].base, now_ms + l->config.file_delete_delay_ms };
	l->n--;
	memmove(l->v, l->v + 1, (size_t)l->n * sizeof(*l->v));
	l->start = i64_max(l->start, l->v[0].base);
	l->recovery_point = i64_max(l->recovery_point, l->v[0].base);
	return e;
}

void plog_note_delete_synced(struct plog *l)
{
	l->has_unsynced_delete = false;
}

void plog_close_unused(struct plog *l)
{
	for (int32_t i = 0; i < l->n - 1; i++) {
		struct segment *s = &l->v[i];

		if (!s->dirty && s->used < l->clock)
			segment_close(s);
	}
}

/* Never past the high watermark: what is not committed yet may be all there is of it. */
enum err plog_retain(struct plog *l, int64_t bound, int64_t now_ms, int32_t *n_segments)
{
	int32_t n = 0;
	enum err e;

	*n_segments = 0;
	if ((e = plog_check_writable(l)))
		return e;
	l->names_changed |= l->has_unsynced_delete;
	if (l->exchange_end > 0)
		return ERR_OK;
	e = count_expired(l, now_ms, n_below(l, bound), true, &n);
	if (e == ERR_OK)
		e = confirm_expired(l, now_ms, &n);
	if (e == ERR_OK && n > 0 && n == l->n) {
		MARK(everything_expired);
		e = plog_roll(l, l->end);
	}
	if (e == ERR_NOSPACE) { /* the older segments make space for the roll */
		e = ERR_OK;
		n = i32_min(n, l->n - 1);
	}
	if (e == ERR_OK && n > 0)
		e = plog_revoke_journal(l, l->v[n].base);
	if (e == ERR_OK && n > 0)
		e = delete_first(l, n == 1, now_ms);
	if (e != ERR_OK)
		return plog_fail(l, e);
	if (n > 0)
		l->start = i64_max(l->start, l->v[n - 1].base);
	*n_segments = n;
	return ERR_OK;
}

enum err plog_retained_from(struct plog *l, int64_t retention_ms, int64_t retention_bytes,
			    int64_t bound, int64_t now_ms, int64_t *start)
{
	struct plog_config usual = l->config;
	int32_t n = 0;
	enum err e;

	l->config.retention_ms = retention_ms;
	l->config.retention_bytes = retention_bytes;
	e = l->failed ? ERR_IO : count_expired(l, now_ms, n_below(l, bound), true, &n);
	l->config = usual;
	*start = i64_max(l->start, n > 0 ? plog_segment_end(l, n - 1) : 0);
	return e;
}

bool plog_expires(struct plog *l, int64_t bound, int64_t now_ms)
{
	int32_t n = 0;

	return !l->failed && n_below(l, bound) == l->n &&
	       count_expired(l, now_ms, l->n, true, &n) == ERR_OK && n == l->n;
}

int32_t plog_estimate_expired(struct plog *l, int64_t bound, int64_t now_ms)
{
	int32_t n = 0;

	if (l->exchange_end == 0)
		(void)count_expired(l, now_ms, n_below(l, bound), false, &n);
	return n;
}

bool plog_is_older_than(const struct plog *l, int64_t below_offset, int64_t timestamp_ms)
{
	for (int32_t i = plog_segment_of(l, l->start); i < l->n && l->v[i].base < below_offset; i++)
		if (l->v[i].max_time_ms == TIME_UNKNOWN || l->v[i].max_time_ms >= timestamp_ms)
			return false;
	return true;
}

struct plog_segment plog_describe_segment(struct plog *l, int32_t i, int64_t now_ms)
{
	struct plog_segment s = { l->v[i].base, plog_segment_end(l, i), l->v[i].bytes, INT64_MAX };

	if (s.bytes > 0 && is_age_known(l, i))
		(void)newest_of(l, i, now_ms, &s.newest_ms);
	return s;
}

int32_t plog_count_segments_below(const struct plog *l, int64_t offset)
{
	return offset >= l->end ? l->n : plog_segment_of(l, i64_max(offset, l->start));
}

struct plog_purge *plog_purge_begin(struct plog *l, int64_t now_ms, int64_t saved_start)
{
	struct plog_purge *purge;
	int32_t n = 0;

	while (n < l->n_doomed && l->doomed[n].unlink_at_ms <= now_ms &&
	       (l->doomed[n].base < saved_start || saved_start >= l->start))
		n++;
	if (n == 0)
		return NULL;
	purge = mem_alloc(sizeof(*purge) + (size_t)n * sizeof(purge->bases[0]));
	purge->env = l->home.env;
	purge->n = n;
	memcpy(purge->dir, l->dir, strlen(l->dir) + 1);
	for (int32_t i = 0; i < n; i++)
		purge->bases[i] = l->doomed[i].base;
	return purge;
}

/* The next purge retries after a full disk; any other name that stays goes at the next start. */
void plog_purge_work(struct plog_purge *purge)
{
	static const char *const suffixes[] = { ".log.deleted", ".index.deleted",
						".timeindex.deleted" };
	struct segment_home home = { .dir = purge->dir };
	bool is_refused = false;

	for (; purge->n_done < purge->n; purge->n_done++) {
		for (size_t k = 0; k < ARRAY_LEN(suffixes); k++) {
			char path[SEGMENT_PATH_MAX];

			segment_path(path, &home, purge->bases[purge->n_done], suffixes[k]);
			is_refused |= purge->env->files->unlink(purge->env, path) == ERR_NOSPACE;
		}
		if (is_refused)
			return;
	}
}

void plog_purge_end(struct plog *l, struct plog_purge *purge)
{
	int32_t n = i32_min(purge->n_done, l->n_doomed); /* a move may have replaced the log */

	l->n_doomed -= n;
	if (n > 0)
		memmove(l->doomed, l->doomed + n, (size_t)l->n_doomed * sizeof(*l->doomed));
	mem_free(purge);
}

int32_t plog_segments(const struct plog *l)
{
	return l->n;
}

bool plog_segment_is_trimmed(const struct plog *l, int32_t i)
{
	return plog_segment_end(l, i) <= l->start;
}

int64_t plog_written(const struct plog *l)
{
	return l->fresh_bytes;
}

enum err plog_segment_age(struct plog *l, int32_t i, int64_t now_ms, int64_t *bytes,
			  int64_t *age_ms)
{
	int64_t newest_ms = now_ms;
	enum err e = l->failed ? ERR_IO : newest_of(l, i, now_ms, &newest_ms);

	*bytes = l->v[i].bytes;
	*age_ms = i64_max(now_ms - newest_ms, 0);
	return e;
}
