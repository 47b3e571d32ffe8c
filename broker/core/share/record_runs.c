/* record_runs.c - one sorted array; most changes are near its end, and move few runs. */
#include "broker/core/share/record_runs.h"

#define RUNS_MIN 8

void record_runs_init(struct record_runs *runs, int64_t start_offset)
{
	*runs = (struct record_runs){ mem_alloc(RUNS_MIN * sizeof(runs->v[0])), 1, RUNS_MIN };
	runs->v[0] = (struct record_run){ .first = start_offset, .last = INT64_MAX };
}

void record_runs_fini(struct record_runs *runs)
{
	mem_free(runs->v);
	*runs = (struct record_runs){ 0 };
}

int32_t record_runs_find(const struct record_runs *runs, int64_t offset)
{
	int32_t low = 0, high = runs->n - 1;

	while (low < high) {
		int32_t middle = low + (high - low) / 2;

		if (runs->v[middle].last < offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Returns the index of the run that begins at the offset. */
static int32_t split_at(struct record_runs *runs, int64_t offset)
{
	int32_t i = record_runs_find(runs, offset);

	ASSERT(runs->v[i].first <= offset);
	if (runs->v[i].first == offset)
		return i;
	if (runs->n == runs->cap) {
		runs->cap *= 2;
		runs->v = mem_grow(runs->v, (size_t)runs->cap * sizeof(runs->v[0]));
	}
	memmove(runs->v + i + 1, runs->v + i, (size_t)(runs->n - i) * sizeof(runs->v[0]));
	runs->n++;
	runs->v[i].last = offset - 1;
	runs->v[i + 1].first = offset;
	return i + 1;
}

int32_t record_runs_split(struct record_runs *runs, int64_t first, int64_t last)
{
	int32_t i;

	ASSERT(first <= last && last < INT64_MAX);
	i = split_at(runs, first);
	split_at(runs, last + 1);
	return i;
}

static bool are_equal(const struct record_run *a, const struct record_run *b)
{
	return a->state == b->state && a->delivery_count == b->delivery_count &&
	       a->holder.member == b->holder.member && a->holder.session == b->holder.session &&
	       a->expiry_ms == b->expiry_ms && a->ack_phase == b->ack_phase && a->ack == b->ack &&
	       a->outcome == b->outcome && a->is_dirty == b->is_dirty &&
	       a->is_writing == b->is_writing && a->is_rejected == b->is_rejected &&
	       a->is_dead_letter_sent == b->is_dead_letter_sent;
}

void record_runs_join(struct record_runs *runs)
{
	struct record_run *to = runs->v;

	for (const struct record_run *r = runs->v + 1; r != runs->v + runs->n; r++) {
		if (record_state_is_final(to->state) && record_state_is_final(r->state)) {
			to->state = (uint8_t)i32_max(to->state, r->state);
			to->delivery_count =
				(int16_t)i32_max(to->delivery_count, r->delivery_count);
			to->is_dirty |= r->is_dirty;
			to->is_writing |= r->is_writing;
			to->last = r->last;
		} else if (are_equal(to, r)) {
			to->last = r->last;
		} else if (++to != r) {
			*to = *r;
		}
	}
	runs->n = (int32_t)(to - runs->v) + 1;
}

void record_runs_drop_below(struct record_runs *runs, int64_t offset)
{
	int32_t i = record_runs_find(runs, offset);

	runs->n -= i;
	memmove(runs->v, runs->v + i, (size_t)runs->n * sizeof(runs->v[0]));
	runs->v[0].first = i64_max(runs->v[0].first, offset);
}

void record_run_set_state(struct record_run *r, enum record_state state)
{
	*r = (struct record_run){ .first = r->first,
				  .last = r->last,
				  .state = (uint8_t)state,
				  .delivery_count = r->delivery_count,
				  .is_dirty = r->is_dirty,
				  .is_writing = r->is_writing };
}

void record_runs_archive(struct record_runs *runs, int64_t first, int64_t last)
{
	for (int32_t i = record_runs_split(runs, first, last); runs->v[i].first <= last; i++) {
		if (runs->v[i].state != RECORD_AVAILABLE)
			continue;
		runs->v[i].state = RECORD_ARCHIVED;
		runs->v[i].is_dirty = true;
	}
}
