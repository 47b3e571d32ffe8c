/* state.c - the state of an open log: its offsets, its list of segments, and whether it has failed.
 * The other files of the log call this one, and it calls none of them. */
#include "broker/log/state.h"

#include "common/base/log.h"

#define OPEN_SEGMENTS_MAX 4 /* old ones whose files are kept open for readers */

int64_t plog_start(const struct plog *l)
{
	return l->start;
}
int64_t plog_end(const struct plog *l)
{
	return l->end;
}
int64_t plog_recovery_point(const struct plog *l)
{
	return l->recovery_point;
}
bool plog_failed(const struct plog *l)
{
	return l->failed != PLOG_WELL;
}

int64_t plog_bytes(const struct plog *l)
{
	int64_t bytes = 0;

	for (int32_t i = 0; i < l->n; i++)
		bytes += l->v[i].bytes;
	return bytes;
}

void plog_set_config(struct plog *l, const struct plog_config *c)
{
	l->config = *c;
	l->writer.interval_bytes = c->index_interval_bytes;
}

void plog_forget_positions(struct plog *l)
{
	l->n_recent = l->recent_head = 0;
	for (int i = 0; i < CURSORS_MAX; i++)
		l->cursors[i].offset = -1;
	plog_distrust_all(l);
}

enum err plog_fail(struct plog *l, enum err e)
{
	if (e != ERR_IO || l->home.is_snapshot)
		return e;
	if (!l->failed) {
		log_error("log", "the log has failed after an I/O error, which is never retried",
			  F_Z("dir", l->dir), F_I64("end", l->end));
		l->failed = PLOG_FAILED;
	}
	return ERR_IO;
}

/* Half a change is no state to go on from, whatever stopped it. */
enum err plog_fail_midway(struct plog *l, enum err e)
{
	if (e == ERR_NOSPACE && !l->failed) {
		log_error(
			"log",
			"the disk became full during a change: free space, then restart the broker",
			F_Z("dir", l->dir), F_I64("end", l->end));
		l->failed = PLOG_RAN_OUT;
	}
	(void)plog_fail(l, ERR_IO);
	if (e == ERR_NOFILES)
		l->failed = PLOG_RAN_OUT;
	return ERR_IO;
}

bool plog_ran_out(const struct plog *l)
{
	return l->failed == PLOG_RAN_OUT;
}

struct segment *plog_push_segment(struct plog *l, int64_t base, int64_t bytes)
{
	ASSERT(l->n == 0 || l->v[l->n - 1].base < base);
	if (l->n == l->cap) {
		l->cap = l->cap ? 2 * l->cap : 1; /* an idle partition has one */
		l->v = mem_grow(l->v, (size_t)l->cap * sizeof(*l->v));
	}
	segment_init(&l->v[l->n], base, bytes);
	return &l->v[l->n++];
}

int64_t plog_segment_base(const struct plog *l, int64_t offset)
{
	return l->v[plog_segment_of(l, offset)].base;
}

/* The active segment first, then by bisection. */
int32_t plog_segment_of(const struct plog *l, int64_t offset)
{
	int32_t lo = 0, hi = l->n;

	if (offset >= l->v[l->n - 1].base)
		return l->n - 1;
	while (hi - lo > 1) {
		int32_t mid = lo + (hi - lo) / 2;

		if (l->v[mid].base <= offset)
			lo = mid;
		else
			hi = mid;
	}
	return lo;
}

/* The least recently used clean segment gives up its file; dirty ones must keep theirs. */
void plog_close_oldest(struct plog *l)
{
	struct segment *oldest = NULL;
	int open = 0;

	for (int32_t k = 0; k < l->n - 1; k++) {
		struct segment *s = &l->v[k];

		if (!s->file || s->dirty)
			continue;
		open++;
		if (!oldest || s->used < oldest->used)
			oldest = s;
	}
	if (open >= OPEN_SEGMENTS_MAX)
		segment_close(oldest);
}

enum err plog_use(struct plog *l, int32_t i)
{
	enum err e;

	l->v[i].used = ++l->clock;
	if (l->v[i].file) {
		open_files_use(&l->files);
		return ERR_OK;
	}
	if (l->home.no_wait)
		return ERR_PENDING;
	plog_close_oldest(l);
	e = segment_open(&l->home, &l->v[i]);
	if (e == ERR_NOFILES && open_files_squeeze(&l->files))
		e = segment_open(&l->home, &l->v[i]);
	if (!e && l->home.is_snapshot) /* ends the kernel's read-ahead before the first read */
		l->v[i].file->ops->warm(l->v[i].file, 0, 0);
	open_files_use(&l->files);
	return e;
}

void plog_rest(struct plog *l)
{
	for (int kind = 0; kind < INDEX_KINDS; kind++)
		index_close(&plog_active(l)->index[kind]);
}
