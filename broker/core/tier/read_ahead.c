/* read_ahead.c - see read_ahead.h. */
#include "broker/core/tier/read_ahead.h"

#define GROWTH 8
#define NOTE_US 5000000 /* a reader that needs longer for a chunk gains little from read-ahead */

static uint64_t make_key(uint64_t partition_key, int64_t offset)
{
	const uint64_t golden_ratio = UINT64_C(0x9e3779b97f4a7c15);

	return (partition_key * golden_ratio + (uint64_t)offset) * golden_ratio;
}

static struct read_ahead_note *get_note(struct read_ahead *r, uint64_t key)
{
	return &r->notes[key >> (64 - READ_AHEAD_BITS)];
}

int32_t read_ahead_note_visit(struct read_ahead *r, struct chunk_visit v, int32_t depth_max,
			      int64_t now_us)
{
	uint64_t key = make_key(v.partition_key, v.base), next = make_key(v.partition_key, v.end);
	const struct read_ahead_note *note = get_note(r, key);
	int32_t depth = note->key == key && now_us - note->at_us < NOTE_US ? note->depth : 0;

	if (!v.is_finished)
		return depth;
	depth = i32_max(depth, 1);
	*get_note(r, next) =
		(struct read_ahead_note){ next, now_us, i32_min(depth * GROWTH, depth_max) };
	return depth;
}
