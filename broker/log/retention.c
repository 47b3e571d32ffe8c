/* retention.c - deletes old segments: those below the start offset, or past the size or time limit.
 *
 *   plog_retain   shard   counts, renames to .deleted, takes them out of the log
 *   plog_purge    job     unlinks them file.delete.delay.ms later
 *
 * Fetches under way hold references of the files, so even an unlink hurts nobody. doomed_taken
 * keeps the two from meeting; whoever comes second does nothing and is called again. */
#include "broker/log/state.h"

#include "common/base/mark.h"

/* Kafka asks the file's mtime when no record carries a timestamp; here such a segment ages from
 * the first look at it, which can only keep it longer.  One of which compaction has left bare
 * headers goes with the next. */
static enum err newest_of(struct plog *l, int32_t i, int64_t now_ms, int64_t *out_ms)
{
	struct segment *s = &l->v[i];
	enum err e = segment_max_time(&l->home, s);

	while (!e && s->max_time_ms < 0 && l->has_holes && s->bytes % BATCH_HEADER_BYTES == 0 &&
	       ++i < l->n)
		e = segment_max_time(&l->home, s = &l->v[i]);
	if (e != ERR_OK)
		return e;
	if (s->max_time_ms < 0 && s->timeless_since_ms == 0)
		s->timeless_since_ms = now_ms;
	*out_ms = s->max_time_ms >= 0 ? s->max_time_ms : s->timeless_since_ms;
	return ERR_OK;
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
static enum err count_expired(struct plog *l, int64_t now_ms, int32_t n_max, int32_t *n)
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
		else
			e = is_expired(l, *n, now_ms, &expired);
		if (e != ERR_OK || !expired)
			break;
		excess -= l->v[*n].bytes;
	}
	return e;
}

/* An empty active segment is all there is to keep. */
static int32_t n_below(const struct plog *l, int64_t bound)
{
	int32_t n = 0;

	while (n < l->n && plog_segment_end(l, n) <= bound)
		n++;
	return n == l->n && l->v[n - 1].bytes == 0 ? n - 1 : n;
}

/* Renames in offset order, each durable before the next, so that a crash or a power loss half way
 * leaves a log that starts later, not one with a hole: what lies behind a hole is not trusted. */
static enum err delete_first(struct plog *l, int32_t n, int64_t now_ms)
{
	enum err e = ERR_OK;
	int32_t done = 0;

	ASSERT(n < l->n);
	while (done < n) {
		if (l->names_changed &&
		    (e = l->home.env->files->sync_dir(l->home.env, l->dir)) != ERR_OK)
			break;
		l->names_changed = true;
		if (l->n_doomed == l->cap_doomed) {
			l->cap_doomed = l->cap_doomed ? 2 * l->cap_doomed : 8;
			l->doomed = mem_grow(l->doomed, (size_t)l->cap_doomed * sizeof(*l->doomed));
		}
		l->doomed[l->n_doomed++] =
			(struct doomed_segment){ l->v[done].base,
						 now_ms + l->config.file_delete_delay_ms };
		if ((e = segment_rename_deleted(&l->home, &l->v[done])) == ERR_NOSPACE)
			l->n_doomed--; /* it stays in the log: the next one would leave a hole */
		else
			done++;
		if (e != ERR_OK)
			break;
	}
	l->n -= done;
	memmove(l->v, l->v + done, (size_t)l->n * sizeof(*l->v));
	l->start = i64_max(l->start, l->v[0].base);
	l->recovery_point = i64_max(l->recovery_point, l->v[0].base);
	return e;
}

/* The files of old segments that nobody has read since the last time. */
static void close_unused(struct plog *l)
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
	if (l->exchange_end > 0 || atomic_exchange(&l->doomed_taken, true))
		return ERR_OK;
	e = count_expired(l, now_ms, n_below(l, bound), &n);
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
		e = delete_first(l, n, now_ms);
	atomic_store(&l->doomed_taken, false);
	if (e != ERR_OK)
		return plog_fail(l, e);
	close_unused(l);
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
	e = l->failed ? ERR_IO : count_expired(l, now_ms, n_below(l, bound), &n);
	l->config = usual;
	*start = i64_max(l->start, n > 0 ? plog_segment_end(l, n - 1) : 0);
	return e;
}

bool plog_expires(struct plog *l, int64_t bound, int64_t now_ms)
{
	int32_t n = 0;

	return !l->failed && n_below(l, bound) == l->n &&
	       count_expired(l, now_ms, l->n, &n) == ERR_OK && n == l->n;
}

bool plog_has_doomed(struct plog *l)
{
	return atomic_load(&l->doomed_taken) || l->n_doomed > 0;
}

void plog_purge(struct plog *l, int64_t now_ms)
{
	static const char *const suffixes[] = { ".log.deleted", ".index.deleted",
						".timeindex.deleted" };
	struct env *env = l->home.env;
	bool is_refused = false;
	int32_t n = 0;

	if (atomic_exchange(&l->doomed_taken, true))
		return;
	/* Ascending in time.  A name that stays is a leftover for the next start to remove. */
	for (; n < l->n_doomed && l->doomed[n].unlink_at_ms <= now_ms; n++) {
		for (size_t k = 0; k < ARRAY_LEN(suffixes); k++) {
			char path[SEGMENT_PATH_MAX];

			segment_path(path, &l->home, l->doomed[n].base, suffixes[k]);
			is_refused |= env->files->unlink(env, path) == ERR_NOSPACE;
		}
		if (is_refused)
			break; /* retried by the next call */
	}
	l->n_doomed -= n;
	if (n > 0 && l->n_doomed > 0)
		memmove(l->doomed, l->doomed + n, (size_t)l->n_doomed * sizeof(*l->doomed));
	atomic_store(&l->doomed_taken, false);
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
