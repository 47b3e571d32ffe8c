/* reconcile_state.h - what a partition keeps for reconcile.h. */
#pragma once
#include "common/base/base.h"

struct reconcile_call;
struct reconcile { /* of a partition; zeroed at first */
	int64_t checkpointed_high_watermark; /* divergence.h; 0 once a leader agreed with it */
	/* Every replica once had the log up to here, so compaction may have removed the tombstones
	 * and markers below it. */
	int64_t tombstones_removed_to;
	int32_t resigned_epoch;      /* we do not lead in it, whatever metadata says; 0: none */
	int32_t unsupported_epoch;   /* in it, the controller was too old for a report; 0: none */
	int32_t logged_epoch;        /* the refusal to truncate was logged in it */
	int32_t offered_in_epoch, offered_epoch; /* reconcile_offer_log */
	struct reconcile_call *call; /* in flight, or NULL */
};
