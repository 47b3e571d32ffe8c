/* append_at.h - the leader appends batches that were copied from another log, at their offsets.
 *
 * The append is conditional on the log end, so it never overwrites and a retry never duplicates.
 * Gaps between batches stay gaps, as after compaction.  All batches are validated before the first
 * is written.  The call returns when the log end is committed. */
#pragma once
#include "broker/shard/base/call.h"
#include "broker/shard/partition/append_queue.h"
#include "broker/shard/serve/delayed_produce.h"
#include "common/wire/validate.h"

struct append_at_call {
	struct call call;
	/* the request */
	struct uuid topic_id;
	int32_t partition, timeout_ms;
	int64_t expected_end;
	struct str records; /* whole batches; empty: only report the log end */
	void *arg, *slot;   /* the caller's */
	/* the response */
	enum kerr error;
	char text[VALIDATE_TEXT_MAX]; /* the cause; may be empty */
	int64_t log_end;
	int64_t last_crc; /* of the last batch, without records only; -1: none */
	struct append_waiter queued; /* then expected_end and records describe the rest */
	struct delayed_produce wait;
};

void append_at_work(struct call *); /* the work of append_at_call.call */
