/* compare.c - one cursor per replica, all at the same offset.
 *
 * Batches are what is compared, not files: replicas roll their segments on their own and may have
 * deleted old ones at different times, so align moves everybody to the first common offset.
 *
 * They are compacted on their own, too: one may have lost records that another still has.  Then
 * what two of them hold must be the same, and what only one holds says nothing. */
#include "controller/cli/offline/compare.h"
#include "controller/cli/offline/segments.h"

#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

struct replica {
	struct partition_reader reader;
	const char *dir;
	int64_t end; /* it is known to reach this far */
	bool at_end; /* nothing more below the bound */
};
struct compare {
	struct replica replicas[COMPARE_REPLICAS_MAX];
	int n;
	int64_t bound;
	bool is_compacted;   /* one of them is */
	bool none_in_common; /* of what is left */
	struct compare_result *result;
};

static bool differ(struct compare *, const char *fmt, ...) printf_like(2, 3);

static bool is_compacted(const char *dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/has-holes", dir);
	return access(path, F_OK) == 0;
}

/* To the next batch of one replica that ends below the bound. */
static enum err step(struct compare *c, struct replica *r)
{
	enum err e = partition_reader_next(&r->reader);

	r->at_end = e == ERR_NOT_FOUND ||
		    (!e && batch_last_offset(partition_reader_batch(&r->reader)) >= c->bound);
	if (!e) {
		const struct batch *b = partition_reader_batch(&r->reader);

		r->end = r->at_end ? b->base_offset : batch_last_offset(b) + 1;
	}
	/* Torn above the bound is a writer at work; below it, it shows as missing. */
	if (e == ERR_CORRUPT) {
		r->at_end = true;
		return ERR_OK;
	}
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

/* An empty log has no batch to tell where it stands, but the name of its segment does. */
static int64_t start_of(const struct replica *r)
{
	return r->reader.n_segments > 0 ? segment_named_base(r->reader.segments[0]) : 0;
}

/* Everybody at the first offset that all of them hold. */
static enum err align(struct compare *c)
{
	int64_t from = 0;

	for (int i = 0; i < c->n; i++) {
		struct replica *r = &c->replicas[i];
		enum err e = step(c, r);

		if (e)
			return e;
		from = i64_max(from, r->at_end ? start_of(r)
					       : partition_reader_batch(&r->reader)->base_offset);
	}
	c->result->to = i64_min(from, c->bound);
	for (int i = 0; i < c->n; i++) {
		struct replica *r = &c->replicas[i];

		while (!r->at_end && partition_reader_batch(&r->reader)->base_offset < from) {
			enum err e = step(c, r);

			if (e)
				return e;
		}
	}
	return ERR_OK;
}

/* Everybody at the next batch that all of them hold, or at the end. */
static enum err meet(struct compare *c)
{
	int64_t from = 0;

	for (int i = 0, n_there = 0; n_there < c->n; i = (i + 1) % c->n) {
		struct replica *r = &c->replicas[i];
		int64_t at;

		while (!r->at_end && partition_reader_batch(&r->reader)->base_offset < from) {
			enum err e = step(c, r);

			if (e)
				return e;
		}
		if (r->at_end) {
			c->none_in_common = true;
			return ERR_OK;
		}
		at = partition_reader_batch(&r->reader)->base_offset;
		n_there = at == from ? n_there + 1 : 1;
		from = at;
	}
	return ERR_OK;
}

static bool differ(struct compare *c, const char *fmt, ...)
{
	va_list ap;

	c->result->same = false;
	va_start(ap, fmt);
	vsnprintf(c->result->why, sizeof(c->result->why), fmt, ap);
	va_end(ap);
	return false;
}

/* Of the same batch compaction may have left more here than there, with another horizon.  One that
 * is empty by now has the time of the record that went last. */
static bool is_rewritten(const struct batch *a, const struct batch *b)
{
	return a->last_offset_delta == b->last_offset_delta && a->leader_epoch == b->leader_epoch &&
	       (a->n_records != b->n_records || a->n_records == 0 ||
		((a->attributes | b->attributes) & BATCH_DELETE_HORIZON));
}

static bool same_batch(struct compare *c, const struct batch *want, struct replica *r)
{
	const struct batch *have = partition_reader_batch(&r->reader);

	if (r->at_end)
		return differ(c, "%s ends before offset %" PRId64 ", which %s holds", r->dir,
			      want->base_offset, c->replicas[0].dir);
	if (c->is_compacted && is_rewritten(want, have))
		return true;
	if (have->base_offset != want->base_offset || have->size != want->size)
		return differ(c,
			      "batch at offset %" PRId64 " (%" PRId64
			      " bytes) in %s differs from the batch at offset %" PRId64 " (%" PRId64
			      " bytes) in %s",
			      want->base_offset, want->size, c->replicas[0].dir, have->base_offset,
			      have->size, r->dir);
	if (memcmp(want->at, have->at, (size_t)want->size) == 0)
		return true;
	for (int64_t i = 0; i < want->size; i++)
		if (want->at[i] != have->at[i])
			return differ(c,
				      "byte %" PRId64 " of the batch at offset %" PRId64
				      " differs between %s and %s",
				      i, want->base_offset, c->replicas[0].dir, r->dir);
	UNREACHABLE();
}

/* Whatever compaction takes, the header of a segment's last batch stays: all reach equally far. */
static enum err compare_ends(struct compare *c)
{
	const struct replica *shortest = c->replicas, *longest = c->replicas;

	for (struct replica *r = c->replicas; r != c->replicas + c->n; r++) {
		while (!r->at_end) {
			enum err e = step(c, r);

			if (e)
				return e;
		}
		r->end = i64_min(i64_max(r->end, start_of(r)), c->bound);
		shortest = r->end < shortest->end ? r : shortest;
		longest = r->end > longest->end ? r : longest;
	}
	c->result->to = shortest->end;
	if (shortest->end < longest->end)
		differ(c, "%s ends at offset %" PRId64 ", and %s at %" PRId64, shortest->dir,
		       shortest->end, longest->dir, longest->end);
	return ERR_OK;
}

enum err compare_replicas(struct cli *cli, const char *const *dirs, int n_dirs, int64_t bound,
			  struct compare_result *result)
{
	struct compare c = { .bound = bound, .result = result };
	enum err e = ERR_OK;

	ASSERT(n_dirs > 0 && n_dirs <= COMPARE_REPLICAS_MAX);
	*result = (struct compare_result){ .same = true, .from = -1 };
	for (; c.n < n_dirs && !e; c.n++) {
		c.replicas[c.n].dir = dirs[c.n];
		c.is_compacted |= is_compacted(dirs[c.n]);
		e = partition_reader_open(&c.replicas[c.n].reader, cli, dirs[c.n]);
	}
	if (!e)
		e = align(&c);
	if (!e && c.is_compacted)
		e = meet(&c);
	while (!e && result->same && !c.replicas[0].at_end && !c.none_in_common) {
		const struct batch *b = partition_reader_batch(&c.replicas[0].reader);

		for (int i = 1; i < c.n && same_batch(&c, b, &c.replicas[i]); i++) {
		}
		if (!result->same)
			break;
		if (result->from < 0)
			result->from = b->base_offset;
		result->to = batch_last_offset(b) + 1;
		result->bytes += b->size;
		result->batches++;
		result->records += b->n_records;
		for (int i = 0; i < c.n && !e; i++)
			e = step(&c, &c.replicas[i]);
		if (!e && c.is_compacted)
			e = meet(&c);
	}
	if (!e && result->same && c.is_compacted)
		e = compare_ends(&c);
	if (result->from < 0)
		result->from = result->to;
	for (int i = 1; !e && result->same && i < c.n && !c.is_compacted; i++)
		if (!c.replicas[i].at_end)
			differ(&c, "%s holds offset %" PRId64 " and %s does not", c.replicas[i].dir,
			       partition_reader_batch(&c.replicas[i].reader)->base_offset,
			       c.replicas[0].dir);
	for (int i = 0; i < c.n; i++)
		partition_reader_close(&c.replicas[i].reader);
	return e;
}
