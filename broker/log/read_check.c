/* read_check.c - see read_check.h.
 *
 * The rules are the scrubber's (segment_check.h), so it finds and repairs all that a read refuses.
 */
#include "broker/log/read_check.h"

#include "broker/log/holes.h"
#include "broker/log/lookup.h"
#include "broker/log/state.h"
#include "common/wire/segment_check.h"

#define WINDOW_BYTES (64 << 10)
#define SHARD_BYTES_MAX (256 << 10) /* more is left to a job */
#define RUNS_MAX 4

struct verified_run {                   /* whole batches of one segment */
	int64_t segment_base, from, to; /* to 0: unused */
	int64_t next_offset;
};
struct verified_runs {
	struct verified_run v[RUNS_MAX];
	uint32_t next; /* to be replaced */
};

struct window { /* of a file, so that small batches cost no system call each */
	struct log_walk walk;
	int64_t start, end; /* the positions that may be read; `start` is the check's 0 */
	int64_t at, n;
	uint8_t *bytes;
	enum err err;
};

/* ---- verified runs --------------------------------------------------------------------------- */

static struct verified_run *find_run(const struct plog *l, int32_t segment, int64_t at)
{
	struct verified_run *runs = l->check.runs ? l->check.runs->v : NULL, *longest = NULL;

	for (struct verified_run *r = runs; runs && r < runs + RUNS_MAX; r++)
		if (r->segment_base == l->v[segment].base && r->to > 0 && r->from <= at &&
		    at <= r->to && (!longest || r->to > longest->to))
			longest = r;
	return longest;
}

static void add_run(struct plog *l, int32_t segment, struct verified_run run)
{
	struct read_check *c = &l->check;
	struct verified_run *known = find_run(l, segment, run.from);

	if (!c->runs)
		c->runs = mem_alloc(sizeof(*c->runs));
	if (!known) {
		c->runs->v[c->runs->next++ % RUNS_MAX] = run;
	} else if (run.to > known->to) {
		known->to = run.to;
		known->next_offset = run.next_offset;
	}
}

void plog_note_verified(struct plog *l, int32_t segment, const struct plog_read *span)
{
	add_run(l, segment,
		(struct verified_run){ l->v[segment].base, span->at, span->at + span->n,
				       span->next_offset });
}

void plog_distrust_segment(struct plog *l, int32_t segment)
{
	struct read_check *c = &l->check;

	c->trusted_from = i64_max(c->trusted_from, plog_segment_end(l, segment));
	for (int i = 0; c->runs && i < RUNS_MAX; i++)
		if (c->runs->v[i].segment_base == l->v[segment].base)
			c->runs->v[i].to = 0;
}

void plog_distrust_all(struct plog *l)
{
	mem_free(l->check.runs);
	l->check = (struct read_check){ .trusted_from = INT64_MAX };
}

/* ---- the check ------------------------------------------------------------------------------- */

static bool read_window(void *arg, enum segment_file file, int64_t at, void *to, size_t n)
{
	struct window *w = arg;

	(void)file;
	at += w->start;
	if (at < w->at || at + (int64_t)n > w->at + w->n) {
		w->at = at;
		w->n = i64_min(WINDOW_BYTES, w->end - at);
		ASSERT((int64_t)n <= w->n);
		if ((w->err = log_walk_read(&w->walk, w->bytes, (size_t)w->n, at)) != ERR_OK) {
			w->n = 0;
			return false;
		}
	}
	memcpy(to, w->bytes + (at - w->at), n);
	return true;
}

static void ignore_problem(void *arg, enum segment_file file, int64_t at, const char *what)
{
	(void)arg, (void)file, (void)at, (void)what; /* the scrubber names it */
}

/* A wrong base offset may show only in the next header, or at the end of the segment. */
static bool is_followed(const struct plog *l, int32_t segment, struct window *w,
			const struct verified_run *run)
{
	int64_t next_base = plog_segment_end(l, segment);
	uint8_t header[BATCH_HEADER_BYTES];
	struct batch next;

	if (run->to < l->v[segment].bytes) {
		if (w->end - run->to < BATCH_HEADER_BYTES ||
		    !read_window(w, SEGMENT_LOG, run->to - w->start, header, sizeof(header)) ||
		    batch_view(&next, header, sizeof(header)) != BATCH_OK)
			return true;
		next_base = next.base_offset;
	}
	return plog_has_holes(l) ? next_base >= run->next_offset : next_base == run->next_offset;
}

/* Extends the run over the intact batches up to position `end`. */
static void extend_run(const struct plog *l, int32_t segment, struct window *w, int64_t end,
		       int64_t bound, struct verified_run *run)
{
	struct segment_source source = { .arg = w,
					 .base_offset = run->next_offset,
					 .size = { end - w->start, -1, -1 },
					 .is_dense = !plog_has_holes(l),
					 .read = read_window,
					 .problem = ignore_problem };
	struct verified_run before_last = *run;
	struct segment_facts facts;
	struct segment_check check;

	segment_check_begin(&check, &source, &facts);
	for (bool has_more = true; has_more;) {
		has_more = segment_check_some(&check, 1);
		if (w->start + facts.valid_bytes == run->to)
			break;
		before_last = *run;
		run->to = w->start + facts.valid_bytes;
		run->next_offset = facts.next_offset;
	}
	if (run->to == end && run->next_offset == bound)
		return; /* the next batch may be known to be damaged */
	if (!w->err && !is_followed(l, segment, w, run))
		*run = before_last;
}

static enum err verify_batches(const struct plog *l, int32_t segment, int64_t bound,
			       const struct plog_read *span, struct verified_run *run)
{
	int64_t end = span->at + span->n;
	struct window w = { .start = run->to,
			    .end = i64_min(end + BATCH_HEADER_BYTES, l->v[segment].bytes) };

	if (l->home.no_wait && end - w.start > SHARD_BYTES_MAX)
		return ERR_PENDING;
	plog_walk_span(l, span, &w.walk);
	w.bytes = mem_grow(NULL, (size_t)i64_min(WINDOW_BYTES, w.end - w.start));
	extend_run(l, segment, &w, end, bound, run);
	mem_free(w.bytes);
	return w.err == ERR_PENDING ? ERR_PENDING : ERR_OK;
}

enum err plog_verify_span(struct plog *l, int32_t segment, int64_t bound, struct plog_read *span)
{
	const struct verified_run *known = find_run(l, segment, span->at);
	struct verified_run run = { l->v[segment].base, span->at, span->at, span->first_offset };
	int64_t end = span->at + span->n;
	enum err e;

	if (known && known->to > end)
		return ERR_OK;
	if (known && known->to > span->at)
		run = *known;
	if (run.to < end && (e = verify_batches(l, segment, bound, span, &run)) != ERR_OK)
		return e;
	if (run.to == span->at)
		return ERR_CORRUPT;
	if (!l->home.is_snapshot)
		add_run(l, segment, run);
	span->n = run.to - span->at;
	span->next_offset = run.next_offset; /* not the next header's, which is unverified */
	return ERR_OK;
}
