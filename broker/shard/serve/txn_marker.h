/* txn_marker.h - the leader appends a transaction's commit or abort marker, and responds when the
 * marker is below the high watermark.
 *
 * A marker that is there already is not written again.  The memory is the asker's, until done. */
#pragma once
#include "broker/shard/base/call.h"
#include "broker/shard/partition/append_queue.h"
#include "broker/shard/serve/delayed_produce.h"
#include "common/wire/marker.h"

struct marker_call {
	struct call call; /* from, to and done are the asker's to set; work is marker_work */
	struct uuid topic_id;
	int32_t partition;
	int64_t producer_id;
	int16_t producer_epoch;
	int16_t version; /* of the transaction's protocol; 2: each epoch ends once */
	struct marker marker;
	bool is_from_operator;
	int32_t timeout_ms;
	enum kerr error;
	void *arg; /* the asker's */
	struct append_waiter queued;
	struct delayed_produce wait;
};
void marker_work(struct call *);
