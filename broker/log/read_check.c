/* read_check.c - see read_check.h.
 *
 * The rules are the scrubber's (segment_check.h), so it finds all that a read refuses. */
#include "broker/log/read_check.h"

#include "broker/log/holes.h"
#include "broker/log/lookup.h"
#include "broker/log/state.h"
#include "common/wire/segment_check.h"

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

struct verifier {
	const struct plog *log;
	int32_t segment;
	const struct known_epochs *epochs;
	int64_t bound;
	int64_t start, end; /* the positions to verify */
	struct log_walk walk;
	enum err err; /* of the last read */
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

static bool read_bytes(void *arg, enum segment_file file, int64_t at, void *to, size_t n)
{
	struct verifier *v = arg;

	(void)file;
	v->err = log_walk_read(&v->walk, to, n, v->start + at);
	return !v->err;
}

static bool is_possible_epoch(void *arg, int64_t offset, int32_t epoch)
{
	const struct known_epochs *epochs = ((const struct verifier *)arg)->epochs;
	int32_t known = leader_epoch_find(epochs->v, epochs->n, offset, -1);

	return epoch == -1 || (known >= 0 ? epoch == known : epoch >= 0 && epoch <= epochs->max);
}

static void ignore_problem(void *arg, enum segment_file file, int64_t at, const char *what)
{
	(void)arg, (void)file, (void)at, (void)what; /* the scrubber names it */
}

/* A wrong base offset may show only in the next header, or at the end of the segment. */
static bool is_followed(struct verifier *v, const struct verified_run *run)
{
	int64_t next_base = plog_segment_end(v->log, v->segment);
	int64_t size = v->log->v[v->segment].bytes;
	uint8_t header[BATCH_HEADER_BYTES];
	struct batch next;

	if (run->to == v->end && run->next_offset == v->bound)
		return true; /* the next batch may be known to be damaged */
	if (run->to < size) {
		if (v->err || size - run->to < BATCH_HEADER_BYTES ||
		    !read_bytes(v, SEGMENT_LOG, run->to - v->start, header, sizeof(header)) ||
		    batch_view(&next, header, sizeof(header)) != BATCH_OK)
			return true;
		next_base = next.base_offset;
	}
	return next_base == run->next_offset ||
	       (next_base > run->next_offset && plog_has_holes(v->log));
}

/* Extends the run over the intact batches. */
static void extend_run(struct verifier *v, struct verified_run *run)
{
	struct segment_source source = { .arg = v,
					 .base_offset = run->next_offset,
					 .size = { v->end - v->start, -1, -1 },
					 .is_dense = !plog_has_holes(v->log),
					 .is_of_epoch = is_possible_epoch,
					 .read = read_bytes,
					 .problem = ignore_problem };
	struct verified_run before_last = *run;
	struct segment_facts facts;
	struct segment_check check;

	segment_check_begin(&check, &source, &facts);
	for (bool has_more = true; has_more;) {
		has_more = segment_check_some(&check, 1);
		if (v->start + facts.valid_bytes == run->to)
			break;
		before_last = *run;
		run->to = v->start + facts.valid_bytes;
		run->next_offset = facts.next_offset;
	}
	segment_check_fini(&check);
	if (!is_followed(v, run))
		*run = before_last;
}

enum err plog_verify_span(struct plog *l, int32_t segment, int64_t bound,
			  const struct known_epochs *epochs, struct plog_read *span)
{
	const struct verified_run *known = find_run(l, segment, span->at);
	struct verified_run run = { l->v[segment].base, span->at, span->at, span->first_offset };
	struct verifier v = { .log = l,
			      .segment = segment,
			      .epochs = epochs,
			      .bound = bound,
			      .end = span->at + span->n };

	if (known && known->to > v.end)
		return ERR_OK;
	if (known && known->to > span->at)
		run = *known;
	v.start = run.to;
	if (l->home.no_wait && v.end - v.start > SHARD_BYTES_MAX)
		return ERR_PENDING;
	plog_walk_span(l, span, &v.walk);
	if (v.start < v.end)
		extend_run(&v, &run);
	if (v.err == ERR_PENDING)
		return ERR_PENDING;
	if (run.to == span->at)
		return ERR_CORRUPT;
	if (!l->home.is_snapshot)
		add_run(l, segment, run);
	span->n = run.to - span->at;
	span->next_offset = run.next_offset; /* not the next header's, which is unverified */
	return ERR_OK;
}

/* A batch counts once the next header, or the segment's end, agrees with its offsets. */
enum err plog_check_order(const struct plog *l, int32_t segment, struct plog_read *span)
{
	struct verified_run ordered = { .to = span->at };
	int64_t span_end = span->at + span->n;
	struct log_walk walk;

	if (!plog_has_holes(l))
		return ERR_OK;
	if (l->home.no_wait && span->n > SHARD_BYTES_MAX)
		return ERR_PENDING;
	plog_walk_span(l, span, &walk);
	walk.end = l->v[segment].bytes;
	walk.last_offset = plog_segment_end(l, segment) - 1;
	while (ordered.to < span_end) {
		struct verified_run walked = { .to = walk.next, .next_offset = walk.next_offset };
		enum log_walk_state state = log_walk_next(&walk);

		if (state == LOG_WALK_BAD || state == LOG_WALK_FAILED)
			break;
		ordered = walked;
	}
	if (walk.err == ERR_PENDING)
		return ERR_PENDING;
	if (ordered.to == span->at)
		return ERR_CORRUPT;
	span->n = ordered.to - span->at;
	span->next_offset = ordered.next_offset;
	return ERR_OK;
}
