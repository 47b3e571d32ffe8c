/* move.h - carries out reassignment plans: submits, throttles, waits for and cancels them. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/model/placement/plan.h"
#include "controller/cli/client/view.h"

/* Asks for the plan, with its throttle; for its partitions' moves to be cancelled when `cancel`.
 * One result per item, in its order.  An exit code: refusals are in the results. */
must_check int move_submit(struct cli *, struct plan *, bool cancel,
			   const Weir__ReassignResults **);
/* What it would answer.  NULL: the controller is older than the question, or there is none. */
must_check int move_check(struct cli *, const struct plan *, bool cancel,
			  const Weir__ReassignResults **);
/* Takes away what throttles the plan's topics, and all brokers.  An exit code. */
must_check int move_unthrottle(struct cli *, const struct image *, const struct plan *);
/* Partitions of the plan that are still moving in this image. */
int move_count(const struct image *, const struct plan *);
/* A plan's partitions across successive images. */
struct move_progress {
	const struct plan *plan;
	bool *has_arrived; /* for each item; a later move by somebody else does not undo it */
	int n_moving, n_deleted;
	int n_diverted;                   /* not moving, and on other brokers than planned */
	const struct plan_item *diverted; /* one of those */
};
void move_progress_init(struct move_progress *, struct arena *, const struct plan *);
void move_progress_update(struct move_progress *, const struct image *);
/* The plan as what would be: a ReassignmentList. */
void move_print_plan(struct cli *, const struct plan *);
