/* copy_rules.c - see copy_rules.h. */
#include "broker/core/partition/copy_rules.h"

#define MAGIC_AT 16 /* in every message format */

/* A message of an old format may be shorter than a batch's header. */
static const char *find_header_fault(struct str rest, enum batch_state state, const struct batch *b)
{
	if (rest.n > MAGIC_AT && (uint8_t)rest.at[MAGIC_AT] < 2)
		return "it has the message format of Kafka before 0.11";
	if (state == BATCH_BAD)
		return "its header is malformed";
	if (b->size > COPY_BATCH_BYTES_MAX)
		return "it is larger than 64 MiB";
	return b->last_offset_delta >= COPY_BATCH_OFFSETS_MAX ? "it spans too many offsets" : NULL;
}

/* Recovery takes a falling leader epoch for damage. */
static const char *find_batch_fault(const struct copy_cursor *c, const struct batch *b)
{
	if (!batch_crc_ok(b))
		return "its checksum does not match";
	if (b->base_offset < c->next && !c->is_empty)
		return "it overlaps the last batch of the copy";
	if (b->leader_epoch != -1 && b->leader_epoch < i32_max(c->batch_epoch, 0))
		return "its leader epoch is lower than that of an earlier batch";
	return NULL;
}

enum copy_verdict copy_judge_batch(struct copy_cursor *c, struct str rest, struct batch *b,
				   const char **fault)
{
	enum batch_state state = batch_view(b, (const uint8_t *)rest.at, (int64_t)rest.n);

	if ((*fault = find_header_fault(rest, state, b)))
		return COPY_INVALID;
	if (state == BATCH_SHORT || b->size > (int64_t)rest.n)
		return COPY_INCOMPLETE;
	if (batch_last_offset(b) < c->next)
		return COPY_SKIP;
	if ((*fault = find_batch_fault(c, b)))
		return COPY_INVALID;
	if (i32_max(b->leader_epoch, 0) >= c->leader_epoch)
		return COPY_NEEDS_EPOCH;
	c->next = batch_last_offset(b) + 1;
	c->batch_epoch = i32_max(c->batch_epoch, b->leader_epoch);
	c->is_empty = false;
	return COPY_TAKE;
}

bool copy_window_is_full(const struct copy_window *w, int64_t high_watermark)
{
	return w->bytes >= COPY_WINDOW_BYTES && high_watermark < w->start;
}

void copy_window_add(struct copy_window *w, int64_t high_watermark, int64_t log_end, int64_t bytes)
{
	if (w->bytes >= COPY_WINDOW_BYTES && high_watermark >= w->start)
		*w = (struct copy_window){ .start = log_end };
	w->bytes += bytes;
}
