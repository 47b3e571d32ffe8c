/* damper.h - keeps fluctuating figures from causing endless moves.
 *
 * Moves that only even something out come in series.  A series begins when several plans in a row
 * want one, and ends when a plan wants nothing or its budget of moves is spent.  A rest follows,
 * which doubles with each series unless the cluster was even for long in between. */
#pragma once
#include "common/base/base.h"

struct balance_damper {
	int32_t n_plans;  /* in a row that wanted moves */
	int32_t n_wanted; /* moves of the last plan */
	int32_t budget;   /* moves that the running series may still begin; 0: none runs */
	bool is_extended; /* by the second half of a swap */
	int64_t rest_ms, rest_until_ms;
};

/* shortest_ms is the first rest.  is_busy: moves of the series are still in progress. */
void damper_note_plan(struct balance_damper *, int32_t n_wanted, bool is_busy, int64_t now_ms,
		      int64_t shortest_ms);
/* is_requested: an operator wants the plan now, so one plan is enough. */
bool damper_allows_move(const struct balance_damper *, bool is_requested, int64_t now_ms);
/* The next move is half of a swap.  A series that ended with it would leave more imbalance than it
 * found, and the next series would undo it.  So the budget grows by one, once per series. */
void damper_note_swap(struct balance_damper *);
/* A series that begins with this move gets `factor` times the last plan's moves as its budget. */
void damper_note_move(struct balance_damper *, int32_t factor, int64_t now_ms, int64_t shortest_ms);
