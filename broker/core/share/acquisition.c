/* acquisition.c - walks the runs once, from the start offset towards the tail. */
#include "broker/core/share/acquisition.h"

static int32_t get_isolation_count(const struct delivery_rules *rules)
{
	return i32_max(2, (rules->deliveries_max + 1) / 2);
}

static bool needs_isolation(const struct acquisition *a, const struct record_run *r)
{
	return r->delivery_count >= get_isolation_count(&a->deliveries->rules);
}

/* How many records of a run that needs isolation are delivered together. */
static int64_t count_isolated(const struct acquisition *a, const struct record_run *r)
{
	const struct delivery_rules *rules = &a->deliveries->rules;
	int32_t halvings = r->delivery_count - get_isolation_count(rules) + 1;

	if (r->delivery_count == rules->deliveries_max - 1)
		return 1;
	return i64_max(1, record_run_size(r) >> i32_min(halvings, 62));
}

/* Moves the position to the next run that may be taken from, and returns it; NULL: there is none.
 * `overshoot` raises the limit of locks. */
static const struct record_run *find_run(struct acquisition *a, int64_t overshoot)
{
	const struct deliveries *d = a->deliveries;
	const struct record_run *r = &d->runs.v[record_runs_find(&d->runs, a->position)];
	bool has_room = d->n_unfinished < d->rules.locks_max + overshoot;

	for (; r != d->runs.v + d->runs.n; r++) {
		if (r->state != RECORD_AVAILABLE || (record_run_is_new(r) && !has_room))
			continue;
		a->position = i64_max(a->position, r->first);
		if (a->isolated_end > 0)
			return a->position < a->isolated_end ? r : NULL;
		return a->n_taken > 0 && needs_isolation(a, r) ? NULL : r;
	}
	return NULL;
}

int64_t acquisition_find_next(struct acquisition *a)
{
	return find_run(a, 0) ? a->position : INT64_MAX;
}

/* The records that this makes final free their locks only when the acquisition is finished. */
void acquisition_skip(struct acquisition *a, int64_t last)
{
	record_runs_archive(&a->deliveries->runs, a->position, last);
	a->position = last + 1;
	a->has_changed = true;
}

static void add_range(struct acquisition *a, const struct record_run *r, bool is_batch_border)
{
	struct acquired_range *before = a->n_ranges > 0 ? &a->ranges[a->n_ranges - 1] : NULL;

	if (before && before->last + 1 == r->first && before->delivery_count == r->delivery_count &&
	    (a->is_record_limit || !is_batch_border ||
	     before->last - before->first + 1 < a->batch_size)) {
		before->last = r->last;
		return;
	}
	if (!a->ranges || a->n_ranges == a->cap) {
		a->cap = a->cap * 2 + 2;
		a->ranges = mem_grow(a->ranges, (size_t)a->cap * sizeof(a->ranges[0]));
	}
	a->ranges[a->n_ranges++] = (struct acquired_range){ r->first, r->last, r->delivery_count };
}

/* Locks n records of one run, from the position on. */
static void lock_records(struct acquisition *a, int64_t n, bool is_batch_border)
{
	struct deliveries *d = a->deliveries;
	int32_t at = record_runs_split(&d->runs, a->position, a->position + n - 1);
	struct record_run *r = &d->runs.v[at];

	*(record_run_is_new(r) ? &d->n_unfinished : &d->counts.n_redelivered) += n;
	d->counts.n_delivered += n;
	r->state = RECORD_ACQUIRED;
	r->delivery_count++;
	r->holder = a->holder;
	r->expiry_ms = a->now_ms + d->rules.lock_ms;
	add_range(a, r, is_batch_border);
	a->position += n;
	a->n_taken += n;
	a->has_changed = true;
}

int32_t acquisition_take(struct acquisition *a, int64_t last, int32_t n_max)
{
	const struct deliveries *d = a->deliveries;
	int64_t overshoot = 0, taken = 0, left = a->is_record_limit ? n_max : INT32_MAX;
	const struct record_run *r;

	ASSERT(n_max > 0);
	while (taken < left && (r = find_run(a, overshoot)) && a->position <= last) {
		int64_t n = i64_min(i64_min(r->last, last) - a->position + 1, left - taken);

		if (a->isolated_end == 0 && needs_isolation(a, r))
			a->isolated_end = a->position + count_isolated(a, r);
		if (a->isolated_end > 0)
			n = i64_min(n, a->isolated_end - a->position);
		if (record_run_is_new(r)) {
			overshoot = a->is_record_limit ? 0 : LOCKS_OVERSHOOT_MAX;
			n = i64_min(n, d->rules.locks_max + overshoot - d->n_unfinished);
		}
		lock_records(a, n, taken == 0);
		taken += n;
	}
	ASSERT(taken > 0);
	return (int32_t)taken;
}

void acquisition_finish(struct acquisition *a)
{
	if (a->has_changed)
		deliveries_settle(a->deliveries);
}
