#include "broker/core/share/stored_state.h"

struct ranges { /* sorted and disjoint */
	struct state_range *v;
	int32_t n;
};

/* ---- ranges ---------------------------------------------------------------------------------- */

static struct ranges copy_ranges(const struct state_range *v, int32_t n)
{
	struct ranges copy = { NULL, n };

	if (n > 0) {
		copy.v = mem_alloc(sizeof(*v) * (size_t)n);
		memcpy(copy.v, v, sizeof(*v) * (size_t)n);
	}
	return copy;
}

static int32_t rank_range(const struct state_range *r)
{
	return (r->state != RECORD_AVAILABLE ? 1 << 20 : 0) + r->delivery_count * 8 +
	       (int32_t)r->state;
}

static void append_range(struct ranges *to, struct state_range r)
{
	struct state_range *before = to->n > 0 ? &to->v[to->n - 1] : NULL;

	if (before && before->last + 1 == r.first && rank_range(before) == rank_range(&r))
		before->last = r.last;
	else
		to->v[to->n++] = r;
}

/* Returns the range that covers `at`, or NULL, and lowers *last to where that changes. */
static const struct state_range *find_cover(struct ranges *rest, int64_t at, int64_t *last)
{
	while (rest->n > 0 && rest->v->last < at) {
		rest->v++;
		rest->n--;
	}
	if (rest->n == 0)
		return NULL;
	*last = i64_min(*last, rest->v->first > at ? rest->v->first - 1 : rest->v->last);
	return rest->v->first > at ? NULL : rest->v;
}

/* Returns new memory with the winner of each offset at or above `from`. */
static struct ranges merge_ranges(struct ranges a, struct ranges b, int64_t from)
{
	struct ranges out = { NULL, 0 };

	if (a.n + b.n > 0)
		out.v = mem_alloc(sizeof(*out.v) * 2 * ((size_t)a.n + (size_t)b.n));
	for (int64_t at = from; out.v;) {
		int64_t last = INT64_MAX;
		const struct state_range *x = find_cover(&a, at, &last);
		const struct state_range *y = find_cover(&b, at, &last);
		const struct state_range *winner =
			!x || (y && rank_range(y) > rank_range(x)) ? y : x;

		if (last == INT64_MAX)
			break;
		if (winner)
			append_range(&out, (struct state_range){ at, last, winner->state,
								 winner->delivery_count });
		at = last + 1;
	}
	return out;
}

/* A merge sort over the ascending runs, so that no order of a request costs quadratic time. */
static struct ranges sort_ranges(const struct state_range *v, int32_t n)
{
	struct ranges stack[32] = { { NULL, 0 } };
	uint32_t n_runs = 0;
	int depth = 0;

	for (int32_t from = 0, to = 1; from < n; from = to++) {
		while (to < n && v[to].first > v[to - 1].last)
			to++;
		stack[depth++] = copy_ranges(v + from, to - from);
		for (uint32_t k = ++n_runs; depth > 1 && (k % 2 == 0 || to == n); k /= 2) {
			struct ranges both = merge_ranges(stack[depth - 2], stack[depth - 1], 0);

			mem_free(stack[--depth].v);
			mem_free(stack[depth - 1].v);
			stack[depth - 1] = both;
		}
	}
	return stack[0];
}

/* While one record is held, the finished ones behind it must not make the state grow. */
static void join_final_ranges(struct ranges *r)
{
	int32_t n = 0;

	for (int32_t i = 0; i < r->n; i++) {
		struct state_range one = r->v[i], *before = n > 0 ? &r->v[n - 1] : NULL;

		if (!before || before->last + 1 != one.first || !record_state_is_final(one.state) ||
		    !record_state_is_final(before->state)) {
			r->v[n++] = one;
			continue;
		}
		before->last = one.last;
		if (one.state > before->state)
			before->state = one.state;
		if (one.delivery_count > before->delivery_count)
			before->delivery_count = one.delivery_count;
	}
	r->n = n;
}

static bool is_well_formed(const struct state_change *c)
{
	for (int32_t i = 0; i < c->n_ranges; i++) {
		const struct state_range *r = &c->ranges[i];

		if (r->first < 0 || r->first > r->last || r->last == INT64_MAX ||
		    r->delivery_count < 0 || (unsigned)r->state > RECORD_ARCHIVED ||
		    r->state == RECORD_ACQUIRED)
			return false;
	}
	return c->start_offset >= -1;
}

/* ---- changes --------------------------------------------------------------------------------- */

static int32_t advance_epoch(int32_t epoch)
{
	return epoch == INT32_MAX ? 0 : epoch + 1;
}

/* The count belongs to a start offset, so that of a write with an older one is out of date. */
static int32_t choose_n_complete(const struct stored_state *now, const struct state_change *c)
{
	if (c->start_offset > now->start_offset)
		return c->n_complete;
	if (c->start_offset == now->start_offset || c->start_offset < 0)
		return i32_max(now->n_complete, c->n_complete);
	return now->n_complete;
}

static struct stored_state apply_change(const struct stored_state *now,
					const struct state_change *c)
{
	struct stored_state next = *now;
	struct ranges added = sort_ranges(c->ranges, c->n_ranges), all;

	next.start_offset = i64_max(now->start_offset, c->start_offset);
	next.leader_epoch = i32_max(now->leader_epoch, c->leader_epoch);
	next.n_complete = choose_n_complete(now, c);
	next.n_updates += next.n_updates < INT32_MAX;
	all = merge_ranges((struct ranges){ now->ranges, now->n_ranges }, added,
			   i64_max(next.start_offset, 0));
	join_final_ranges(&all);
	mem_free(added.v);
	next.ranges = all.v;
	next.n_ranges = all.n;
	return next;
}

void stored_state_snapshot(const struct stored_state *now, struct stored_state *next)
{
	*next = *now;
	next->ranges = copy_ranges(now->ranges, now->n_ranges).v;
	next->snapshot_epoch = advance_epoch(now->snapshot_epoch);
	next->n_updates = 0;
}

struct state_refusal stored_state_initialize(const struct stored_state *now, int32_t state_epoch,
					     int64_t start_offset, struct stored_state *next)
{
	if (state_epoch < 0 || start_offset < -1)
		return (struct state_refusal){ KERR_INVALID_REQUEST,
					       "The state epoch or the start offset is negative." };
	if (now && state_epoch < now->state_epoch)
		return (struct state_refusal){
			KERR_FENCED_STATE_EPOCH,
			"The share partition was initialized with a higher state epoch."
		};
	if (now && state_epoch == now->state_epoch)
		stored_state_snapshot(now, next);
	else
		*next = (struct stored_state){ .snapshot_epoch =
						       now ? advance_epoch(now->snapshot_epoch) : 0,
					       .state_epoch = state_epoch,
					       .leader_epoch = -1,
					       .n_complete = start_offset < 0 ? -1 : 0,
					       .start_offset = start_offset };
	return (struct state_refusal){ KERR_NONE, NULL };
}

/* A higher state epoch is stale, too: it is that of a deleted group with the same name. */
static struct state_refusal check_write(const struct stored_state *now,
					const struct state_change *c)
{
	if (!now)
		return (struct state_refusal){ KERR_INVALID_REQUEST,
					       "The share partition is not initialized." };
	if (c->n_ranges > STORED_RANGES_MAX || !is_well_formed(c))
		return (struct state_refusal){ KERR_INVALID_REQUEST,
					       "The start offset or a state batch is invalid, or "
					       "there are too many batches." };
	if (c->leader_epoch != -1 && c->leader_epoch < now->leader_epoch)
		return (struct state_refusal){
			KERR_FENCED_LEADER_EPOCH,
			"A leader with a higher epoch has read the share partition."
		};
	if (c->state_epoch != -1 && c->state_epoch != now->state_epoch)
		return (struct state_refusal){ KERR_FENCED_STATE_EPOCH,
					       "The share partition was initialized again." };
	return (struct state_refusal){ KERR_NONE, NULL };
}

struct state_refusal stored_state_write(const struct stored_state *now,
					const struct state_change *c, int32_t updates_max,
					struct stored_state *next)
{
	struct state_refusal refusal = check_write(now, c);

	if (refusal.error != KERR_NONE)
		return refusal;
	*next = apply_change(now, c);
	if (next->n_ranges > STORED_RANGES_MAX) {
		stored_state_fini(next);
		return (struct state_refusal){
			KERR_INVALID_REQUEST,
			"The share partition would have too many state batches."
		};
	}
	if (now->n_updates >= updates_max) {
		next->snapshot_epoch = advance_epoch(now->snapshot_epoch);
		next->n_updates = 0;
	}
	return refusal;
}

bool stored_state_replay_snapshot(struct stored_state *s, int32_t snapshot_epoch,
				  const struct state_change *c)
{
	const struct stored_state empty = { .snapshot_epoch = snapshot_epoch,
					    .state_epoch = c->state_epoch,
					    .leader_epoch = -1,
					    .n_complete = -1,
					    .start_offset = -1 };

	if (!is_well_formed(c))
		return false;
	stored_state_fini(s);
	*s = apply_change(&empty, c);
	s->n_updates = 0;
	return true;
}

bool stored_state_replay_update(struct stored_state *s, const struct state_change *c)
{
	struct stored_state next;

	if (!is_well_formed(c))
		return false;
	next = apply_change(s, c);
	stored_state_fini(s);
	*s = next;
	return true;
}

void stored_state_fini(struct stored_state *s)
{
	mem_free(s->ranges);
	s->ranges = NULL;
	s->n_ranges = 0;
}
