/* reach.h - decides that a broker which sends heartbeats is unreachable for all other brokers.
 *
 * A follower whose fetches get no response checks its leader on a new connection, and reports the
 * result.  After a failed check, several brokers repeat it every second.  The broker is unreachable
 * if all checks fail for three seconds while its heartbeats are steady, and until one succeeds.
 * Followers that are dead, paused, full or slow report no failure; a paused leader is not steady.
 *
 * Times are monotonic microseconds, and 0 is never.  A zeroed struct is ready for use. */
#pragma once
#include "common/base/base.h"

struct reach {
	int64_t unsteady_us;                 /* when a heartbeat was last overdue */
	int64_t reached_since_us;            /* the first success after a time without any */
	int64_t reached_us;                  /* the last successful check */
	int64_t first_miss_us, last_miss_us; /* of the failed checks since then */
	int64_t checked_us;                  /* when checks were last requested */
	int64_t own_success_us, own_miss_us; /* the last results of its checks of others */
	bool is_candidate;                   /* it may have to succeed another broker */
	bool is_unreachable;
};

void reach_note_unsteady(struct reach *, int64_t now_us);
void reach_note_success(struct reach *, struct reach *reporter, int64_t now_us);
void reach_note_miss(struct reach *, struct reach *reporter, int64_t now_us);
/* True: other brokers are to check it now. */
bool reach_take_check(struct reach *, int64_t now_us);
/* It is reached while the checks of `other` fail.  When a cut among all brokers ends, the first
 * to be reached is no better than the rest. */
bool reach_is_better(const struct reach *, const struct reach *other, int64_t now_us);
/* Its own checks of others fail too, so it cannot follow either. */
bool reach_is_cut_off(const struct reach *, int64_t now_us);
