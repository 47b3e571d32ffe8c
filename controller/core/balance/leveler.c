/* leveler.c - moves items from the fullest bins to the emptiest, in sweeps of rising cost. */
#include "controller/core/balance/leveler.h"

#define SWEEPS_MAX 256
#define SWAP_PAIRS_MAX 4096 /* bins with more items than this have small ones to move */
#define RETRIED_ITEMS 128   /* a step retries so many that the last one refused */
#define EXHAUSTED (-1)

enum sweep_kind {
	SWEEP_DIRECT, /* from above the mean to below it, without crossing it: nothing is wasted */
	SWEEP_ANY,    /* any move that brings two bins closer */
	SWEEP_SWAP,   /* a larger item for a smaller one */
};

struct thresholds {
	double slack, swap_slack; /* parts of the tolerance */
	double overshoot;         /* of the amount that levels two bins; 2 would gain nothing */
	double least_item;        /* part of the bin's mean item */
	double least_swap_gain;   /* part of the larger item */
};
static const struct thresholds to_start = { 1, 1, 1.6, 0.02, 0.125 };
static const struct thresholds to_continue = { 0.5, 0.8, 1.8, 0.01, 0.1 };

struct sweep {
	struct leveler *v;
	enum sweep_kind kind;
	struct layout_item *items; /* by the bin that they were in at the start, then by size */
	int32_t *first;            /* n_bins + 1 positions in items */
	int32_t *cursors;          /* per pair of bins: the items from here on have been tried */
	int32_t *order;            /* the bins that take part, the fullest first */
	int32_t n_order;
	double *fills;
};

static const struct thresholds *get_thresholds(const struct leveler *v)
{
	return v->is_started ? &to_continue : &to_start;
}

static double measure_excess(const struct leveler *v, int32_t bin)
{
	return (double)v->bins[bin].load - v->mean * (double)v->bins[bin].weight;
}

static double measure_tolerance(const struct leveler *v, int32_t bin)
{
	double share = v->mean * (double)v->bins[bin].weight;
	double relative = share * v->tolerance;
	return relative > (double)v->min_deviation ? relative : (double)v->min_deviation;
}

static void compute_mean(struct leveler *v)
{
	int64_t load = 0, weight = 0;
	for (int32_t i = 0; i < v->n_bins; i++) {
		load += v->bins[i].weight > 0 ? v->bins[i].load : 0;
		weight += v->bins[i].weight;
	}
	v->mean = layout_fill(load, weight);
}

/* The bins outside this part of the tolerance. */
static int32_t count_outside(const struct leveler *v, double part, int32_t *worst)
{
	int32_t n = 0;
	double most = 0;
	for (int32_t i = 0; i < v->n_bins; i++) {
		double excess = measure_excess(v, i), deviation = excess < 0 ? -excess : excess;
		if (v->bins[i].weight == 0 || deviation <= part * measure_tolerance(v, i))
			continue;
		n++;
		if (deviation > most) {
			most = deviation;
			*worst = i;
		}
	}
	return n;
}

int32_t leveler_count_uneven(struct leveler *v, int32_t *worst)
{
	compute_mean(v);
	return count_outside(v, 1, worst);
}

/* One of the bins is too far from the mean, and also from the other bin: where racks keep a group
 * of brokers away from the mean, small differences within the group are left alone. */
static bool is_uneven_pair(const struct sweep *s, int32_t from, int32_t to)
{
	const struct leveler *v = s->v;
	const struct thresholds *t = get_thresholds(v);
	double part = s->kind == SWEEP_SWAP ? t->swap_slack : t->slack;
	double gap = s->fills[from] - s->fills[to];
	double slack = part * measure_tolerance(v, from);
	if (measure_excess(v, from) > slack && gap * (double)v->bins[from].weight > slack)
		return true;
	slack = part * measure_tolerance(v, to);
	return -measure_excess(v, to) > slack && gap * (double)v->bins[to].weight > slack;
}

/* The amount that would make both bins equally full. */
static double measure_leveling_amount(const struct sweep *s, int32_t from, int32_t to)
{
	double a = (double)s->v->bins[from].weight, b = (double)s->v->bins[to].weight;
	return (s->fills[from] - s->fills[to]) * (a * b / (a + b));
}

/* The position of the bin's first item that is larger than `size`. */
static int32_t find_larger_item(const struct sweep *s, int32_t bin, double size)
{
	int32_t low = s->first[bin], high = s->first[bin + 1];
	while (low < high) {
		int32_t middle = low + (high - low) / 2;
		if ((double)s->items[middle].key > size)
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

static bool may_move_item(const struct sweep *s, int32_t at, int32_t from, int32_t to)
{
	const struct leveler *v = s->v;
	return v->rules->find_bin(v, s->items[at].index) == from &&
	       v->rules->may_move(v, s->items[at].index, to, s->kind == SWEEP_DIRECT);
}

static void move_item(struct sweep *s, int32_t at, int32_t from, int32_t to)
{
	struct leveler *v = s->v;
	v->rules->move(v, s->items[at].index, to);
	v->bins[from].load -= s->items[at].key;
	v->bins[to].load += s->items[at].key;
	v->is_started = true;
}

/* Moves the largest item that is not too large, or else the smallest that still helps. */
static bool move_one_item(struct sweep *s, int32_t from, int32_t to, int32_t *cursor)
{
	const struct leveler *v = s->v;
	const struct thresholds *t = get_thresholds(v);
	double leveling = measure_leveling_amount(s, from, to);
	double excess = measure_excess(v, from), deficit = -measure_excess(v, to);
	double wanted = excess < deficit ? excess : deficit;
	if (wanted <= 0)
		wanted = leveling / 2;
	int32_t n = s->first[from + 1] - s->first[from];
	int32_t low = find_larger_item(s, from, t->least_item * layout_fill(v->bins[from].load, n));
	int32_t middle = i32_max(low, find_larger_item(s, from, wanted));
	int32_t end = s->first[from + 1];
	if (v->rules->bound_size)
		end = find_larger_item(s, from, (double)v->rules->bound_size(v, from, to));
	for (int32_t at = i32_min(i32_min(middle, end), *cursor) - 1; at >= low; at--) {
		if (may_move_item(s, at, from, to)) {
			*cursor = at + RETRIED_ITEMS;
			move_item(s, at, from, to);
			return true;
		}
	}
	if (s->kind == SWEEP_DIRECT)
		return false;
	int32_t high = i32_min(end, find_larger_item(s, from, t->overshoot * leveling));
	for (int32_t at = middle; at < high; at++) {
		if (may_move_item(s, at, from, to)) {
			move_item(s, at, from, to);
			return true;
		}
	}
	return false;
}

/* Swaps the two items that gain the most for their sizes. */
static bool swap_two_items(struct sweep *s, int32_t from, int32_t to)
{
	const struct thresholds *t = get_thresholds(s->v);
	int64_t n_from = s->first[from + 1] - s->first[from],
		n_to = s->first[to + 1] - s->first[to];
	if (n_from * n_to > SWAP_PAIRS_MAX)
		return false;
	double leveling = measure_leveling_amount(s, from, to), best = 0;
	int32_t best_out = 0, best_back = 0;
	for (int32_t out = s->first[from]; out < s->first[from + 1]; out++) {
		if (!may_move_item(s, out, from, to))
			continue;
		double size = (double)s->items[out].key;
		int32_t back = find_larger_item(s, to, size - t->overshoot * leveling);
		for (; back < s->first[to + 1]; back++) {
			double net = size - (double)s->items[back].key;
			if (net < t->least_swap_gain * size)
				break;
			double gain = net * (2 * leveling - net) / (2 * size - net);
			if (gain > best && may_move_item(s, back, to, from)) {
				best = gain;
				best_out = out;
				best_back = back;
			}
		}
	}
	if (best <= 0)
		return false;
	move_item(s, best_out, from, to);
	move_item(s, best_back, to, from);
	return true;
}

/* An insertion sort, because a step changes only two bins. */
static void sort_bins(struct sweep *s)
{
	for (int32_t i = 0; i < s->n_order; i++) {
		int32_t bin = s->order[i], k = i;
		s->fills[bin] = layout_fill(s->v->bins[bin].load, s->v->bins[bin].weight);
		for (; k > 0 && s->fills[s->order[k - 1]] < s->fills[bin]; k--)
			s->order[k] = s->order[k - 1];
		s->order[k] = bin;
	}
}

static bool take_step(struct sweep *s)
{
	sort_bins(s);
	for (int32_t i = 0; i < s->n_order; i++) {
		for (int32_t k = s->n_order - 1; k > i; k--) {
			int32_t from = s->order[i], to = s->order[k];
			int32_t *cursor = &s->cursors[(int64_t)from * s->v->n_bins + to];
			if (s->kind == SWEEP_DIRECT &&
			    (s->fills[from] <= s->v->mean || s->fills[to] >= s->v->mean))
				break;
			if (*cursor == EXHAUSTED || !is_uneven_pair(s, from, to))
				continue;
			if (s->kind == SWEEP_SWAP ? swap_two_items(s, from, to)
						  : move_one_item(s, from, to, cursor))
				return true;
			*cursor = EXHAUSTED;
		}
	}
	return false;
}

static void group_items(struct sweep *s)
{
	const struct leveler *v = s->v;
	memset(s->first, 0, (size_t)(v->n_bins + 1) * sizeof *s->first);
	for (int32_t i = 0; i < v->n_items; i++)
		s->first[v->rules->find_bin(v, v->items[i].index)]++;
	for (int32_t bin = 1; bin <= v->n_bins; bin++)
		s->first[bin] += s->first[bin - 1];
	for (int32_t i = v->n_items - 1; i >= 0; i--)
		s->items[--s->first[v->rules->find_bin(v, v->items[i].index)]] = v->items[i];
}

static bool run_sweep(struct sweep *s, enum sweep_kind kind)
{
	s->kind = kind;
	group_items(s);
	for (int64_t i = 0; i < (int64_t)s->v->n_bins * s->v->n_bins; i++)
		s->cursors[i] = INT32_MAX;
	int32_t n_steps = 0;
	while (n_steps < s->v->n_items && take_step(s))
		n_steps++;
	return n_steps > 0;
}

void leveler_even_bins(struct leveler *v)
{
	int32_t worst;
	compute_mean(v);
	if (count_outside(v, get_thresholds(v)->slack, &worst) == 0)
		return;
	struct sweep s = { .v = v };
	s.items = layout_alloc(v->layout, v->n_items, sizeof *s.items);
	s.first = layout_alloc(v->layout, v->n_bins + 1, sizeof *s.first);
	s.cursors = layout_alloc(v->layout, (int64_t)v->n_bins * v->n_bins, sizeof *s.cursors);
	s.order = layout_alloc(v->layout, v->n_bins, sizeof *s.order);
	s.fills = layout_alloc(v->layout, v->n_bins, sizeof *s.fills);
	for (int32_t i = 0; i < v->n_bins; i++)
		if (v->bins[i].weight > 0)
			s.order[s.n_order++] = i;
	layout_sort_items(v->items, v->n_items);
	for (int32_t i = 0; i < SWEEPS_MAX; i++)
		if (!run_sweep(&s, SWEEP_DIRECT) && !run_sweep(&s, SWEEP_ANY) &&
		    (v->forbids_swaps || !run_sweep(&s, SWEEP_SWAP)))
			break;
}
