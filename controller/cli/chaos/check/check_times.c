/* check_times.c - the outages of a run, and its throughput and latency over time. */
#include "controller/cli/chaos/check/check_priv.h"

#define OTHER_OUTAGE_MIN_US 1000000
#define INTERVAL_STEP_US 100000
#define SUB_BITS 3 /* a histogram has 8 cells for each power of two */
#define N_CELLS (64 << SUB_BITS)

/* ---- outages -------------------------------------------------------------------------------- */

/* A fault's period lasts until the next fault, as undoing a fault can cause an outage, too. */
static int64_t get_period_end(const struct check_result *r, size_t fault)
{
	return fault + 1 < r->n_faults ? r->faults[fault + 1].at_us : INT64_MAX;
}

/* The times in which clients waited without an acknowledgement. */
struct gaps {
	int64_t *reaches; /* [i]: the latest end of a gap that began between faults i - 1 and i */
	struct check_list others; /* the long ones before all faults: their ends, by their start */
	int64_t ready_us;         /* the clients' start-up is no outage */
};

static void add_gap(struct check_result *r, struct gaps *gaps, int64_t from_us, int64_t *end_us)
{
	int64_t to_us = *end_us;
	size_t next = 0;

	from_us = i64_max(from_us, gaps->ready_us);
	if (to_us < from_us)
		return;
	for (size_t end = r->n_faults; next < end;) {
		size_t middle = next + (end - next) / 2;

		if (r->faults[middle].at_us <= from_us)
			next = middle + 1;
		else
			end = middle;
	}
	r->outage_us = i64_max(r->outage_us, to_us - from_us);
	gaps->reaches[next] = i64_max(gaps->reaches[next], to_us);
	if (to_us - from_us >= OTHER_OUTAGE_MIN_US && (!r->n_faults || to_us <= r->faults[0].at_us))
		check_list_add(&gaps->others, from_us, end_us);
	if (next > 0) {
		struct checked_fault *f = &r->faults[next - 1];

		f->outage_us = i64_max(f->outage_us,
				       i64_min(to_us, get_period_end(r, next - 1)) - from_us);
	}
}

/* A gap begins only when a send waits: the pauses of the producers are no outages. */
static void add_partition_gaps(struct check_result *r, struct gaps *gaps,
			       const struct check_partition *p)
{
	int64_t *end_us = NULL, oldest_us = INT64_MAX; /* of the sends that end later */

	for (size_t i = p->records.n; i-- > 0;) {
		struct check_record *record = p->records.v[i].item;

		if (end_us && record->outcome == HISTORY_OK)
			add_gap(r, gaps, i64_max(record->ended_us, oldest_us), end_us);
		if (!end_us || record->outcome == HISTORY_OK)
			end_us = &record->ended_us;
		oldest_us = i64_min(oldest_us, record->began_us);
	}
	if (end_us)
		add_gap(r, gaps, oldest_us, end_us);
}

/* The longest of the gaps that overlap stands for all of them. */
static void merge_other_outages(struct checker *c, struct check_list *gaps)
{
	struct check_result *r = &c->result;
	int64_t reach_us = 0;

	check_list_sort(gaps);
	r->others = arena_must(&c->mem, gaps->n * sizeof *r->others);
	CHECK_LIST_FOR (e, gaps) {
		struct other_outage gap = { e->key, *(int64_t *)e->item };

		r->n_others += !r->n_others || gap.at_us > reach_us;
		struct other_outage *o = &r->others[r->n_others - 1];

		if (gap.end_us - gap.at_us > o->end_us - o->at_us)
			*o = gap;
		reach_us = i64_max(reach_us, gap.end_us);
	}
}

static void measure_outages(struct checker *c)
{
	struct check_result *r = &c->result;
	struct gaps gaps = { .reaches = arena_must(&c->mem, (r->n_faults + 1) * sizeof(int64_t)),
			     .ready_us = c->ready_us };
	int64_t reach_us = 0;

	CHECK_LIST_FOR (e, &c->partition_list) {
		const struct check_partition *p = e->item;

		if (!p->topic->is_deleted)
			add_partition_gaps(r, &gaps, p);
	}
	CHECK_LIST_FOR (e, &c->txn_list) {
		struct check_txn *t = e->item;

		if (t->began_us && t->began_us < t->ended_us)
			add_gap(r, &gaps, t->began_us, &t->ended_us);
	}
	merge_other_outages(c, &gaps.others);
	mem_free(gaps.others.v);
	for (size_t i = 0; i < r->n_faults; i++) {
		struct checked_fault *f = &r->faults[i];

		reach_us = i64_max(reach_us, gaps.reaches[i]);
		f->outage_us =
			i64_max(f->outage_us, i64_min(reach_us, get_period_end(r, i)) - f->at_us);
	}
	/* Faults that are active together share their outage. */
	for (size_t i = r->n_faults; i-- > 1;) {
		struct checked_fault *f = &r->faults[i - 1];

		if (f->end_us > r->faults[i].at_us)
			f->outage_us = i64_max(f->outage_us, r->faults[i].outage_us);
	}
}

static size_t summarize_faults(struct checker *c, bool are_skipped, struct fault_summary **out)
{
	struct strmap by_type;
	size_t n = 0, n_seen = 0;

	*out = arena_must(&c->mem, c->fault_list.n * sizeof **out);
	strmap_init(&by_type, 1);
	CHECK_LIST_FOR (e, &c->fault_list) {
		const struct check_fault *f = e->item;

		if (f->is_skipped != are_skipped)
			continue;
		struct fault_summary *s = strmap_find(&by_type, f->shown.type);

		if (!s) {
			s = &(*out)[n++];
			s->type = f->shown.type;
			s->reason = are_skipped ? f->shown.target : (struct str){ 0 };
			strmap_put(&by_type, s->type, s);
		}
		s->count++;
		if (are_skipped)
			continue;
		s->n_unnoticed += c->result.faults[n_seen].is_unnoticed;
		s->outage_us = i64_max(s->outage_us, c->result.faults[n_seen++].outage_us);
	}
	strmap_fini(&by_type);
	return n;
}

/* ---- the timeline --------------------------------------------------------------------------- */

static int get_cell(int64_t us)
{
	int shift = us >> SUB_BITS ? 63 - __builtin_clzll((uint64_t)us) - SUB_BITS : 0;

	return (shift << SUB_BITS) + (int)(us >> shift);
}

static int64_t get_cell_top(int cell)
{
	int shift = i32_max((cell >> SUB_BITS) - 1, 0);

	return ((int64_t)(cell - (shift << SUB_BITS) + 1) << shift) - 1;
}

static int64_t find_percentile(const uint32_t *cells, const struct timeline_interval *t,
			       int percent)
{
	int64_t rank = (t->n_ok * percent + 99) / 100;
	int cell = 0;

	while (cell < N_CELLS - 1 && (rank -= cells[cell]) > 0)
		cell++;
	return i64_min(get_cell_top(cell), t->max_us);
}

static void find_span(struct checker *c)
{
	struct check_result *r = &c->result;

	r->start_us = INT64_MAX;
	CHECK_LIST_FOR (e, &c->partition_list)
		CHECK_LIST_FOR (send, &((struct check_partition *)e->item)->records) {
			const struct check_record *record = send->item;

			r->start_us = i64_min(r->start_us, record->began_us);
			r->end_us = i64_max(r->end_us, record->ended_us);
		}
	for (size_t i = 0; i < r->n_faults; i++) {
		r->start_us = i64_min(r->start_us, r->faults[i].at_us);
		r->end_us = i64_max(r->end_us, i64_max(r->faults[i].at_us, r->faults[i].end_us));
	}
	r->start_us = i64_min(r->start_us, r->end_us);
}

static void build_timeline(struct checker *c)
{
	struct check_result *r = &c->result;
	int64_t span_us = r->end_us - r->start_us;

	r->interval_us =
		(span_us / TIMELINE_INTERVALS_MAX / INTERVAL_STEP_US + 1) * INTERVAL_STEP_US;
	r->n_intervals = (size_t)(span_us / r->interval_us + 1);
	uint32_t *cells = mem_alloc(r->n_intervals * N_CELLS * sizeof *cells);

	CHECK_LIST_FOR (e, &c->partition_list)
		CHECK_LIST_FOR (send, &((struct check_partition *)e->item)->records) {
			const struct check_record *record = send->item;
			int64_t i = (record->ended_us - r->start_us) / r->interval_us;
			int64_t latency_us = record->ended_us - record->began_us;
			struct timeline_interval *t = &r->timeline[i];

			if (record->outcome != HISTORY_OK) {
				t->n_errors++;
				continue;
			}
			t->n_ok++;
			t->max_us = i64_max(t->max_us, latency_us);
			cells[i * N_CELLS + get_cell(latency_us)]++;
		}
	for (size_t i = 0; i < r->n_intervals; i++) {
		r->timeline[i].p50_us = find_percentile(cells + i * N_CELLS, &r->timeline[i], 50);
		r->timeline[i].p99_us = find_percentile(cells + i * N_CELLS, &r->timeline[i], 99);
	}
	mem_free(cells);
}

void check_measure_times(struct checker *c)
{
	struct check_result *r = &c->result;

	check_list_sort(&c->fault_list);
	r->faults = arena_must(&c->mem, c->fault_list.n * sizeof *r->faults);
	CHECK_LIST_FOR (e, &c->fault_list) {
		const struct check_fault *f = e->item;

		if (!f->is_skipped)
			r->faults[r->n_faults++] = f->shown;
	}
	measure_outages(c);
	for (size_t i = 0; i < r->n_faults; i++) {
		r->faults[i].is_unnoticed &= r->faults[i].outage_us < OTHER_OUTAGE_MIN_US;
		r->n_unnoticed += r->faults[i].is_unnoticed;
	}
	r->n_injected = summarize_faults(c, false, &r->injected);
	r->n_skipped = summarize_faults(c, true, &r->skipped);
	find_span(c);
	build_timeline(c);
}
