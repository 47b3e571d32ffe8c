/* rollback.h - controllers that are restored from an earlier copy of their disks, and the operator
 * who recovers the quorum afterwards.
 *
 * One controller beside a healthy quorum must catch up by itself.  If all are restored, brokers
 * must refuse them, and `weir quorum recover --from-brokers` must lose nothing. */
#pragma once
#include "tests/sim/faults/strike.h"

enum { ROLLBACK_ALL = 1, ROLLBACK_STOPPED = 2 }; /* bits of the fault's n */

struct controller_copy {
	struct disk *disk;
	int64_t log_end;
	struct uuid directory;
};
/* Of a controller that runs; is_stopped: it is killed for the copy, and started again. */
struct controller_copy rollback_copy(struct cluster *, int controller, bool is_stopped);
/* Kills the controller and frees the copy; the caller starts it.  is_forked: no controller with
 * the committed records is left, so this one will commit others. */
void rollback_restore(struct cluster *, int controller, struct controller_copy, bool is_forked);
/* Stops all controllers, recovers the first, and starts it; the others get empty disks.  broker:
 * the one whose metadata is taken; -1: the loss is accepted. */
void rollback_recover(struct cluster *, int broker);

strikes rollback_strike;
