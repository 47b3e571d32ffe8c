/* share_counts.c - see share_counts.h. */
#include "common/meta/share_counts.h"

#define ROW(field) { #field, offsetof(Weir__ShareProgress, field) }

static const struct {
	const char *key;
	size_t offset;
} rows[SHARE_COUNTS] = {
	[SHARE_IN_FLIGHT] = ROW(in_flight),
	[SHARE_PENDING_DEAD_LETTERS] = ROW(pending_dead_letters),
	[SHARE_ACCEPTED] = ROW(accepted),
	[SHARE_REJECTED] = ROW(rejected),
	[SHARE_REDELIVERED] = ROW(redelivered),
	[SHARE_EXHAUSTED] = ROW(exhausted),
	[SHARE_DEAD_LETTERS] = ROW(dead_letters),
};

int64_t *share_count_at(Weir__ShareProgress *p, enum share_count c)
{
	return (void *)((char *)p + rows[c].offset);
}

const char *share_count_key(enum share_count c)
{
	return rows[c].key;
}

void share_counts_add(Weir__ShareProgress *sum, Weir__ShareProgress *more)
{
	if (!more->is_counted)
		return;
	sum->is_counted = true;
	for (enum share_count c = 0; c < SHARE_COUNTS; c++)
		*share_count_at(sum, c) += *share_count_at(more, c);
}
