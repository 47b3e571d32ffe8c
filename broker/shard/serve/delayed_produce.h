/* delayed_produce.h - acks=all produce requests wait here for the high watermark, on their
 * partition and in offset order.
 *
 * What wakes it: the high watermark reaching `required` (delayed_produce_wake from partition_step,
 * fed by a follower's fetch or an ISR change), the ISR falling below min.insync.replicas, the
 * leadership or the log lost, its own deadline.  Belongs to the partition's shard. */
#pragma once
#include "common/env/env.h"
#include "common/wire/kerr.h"

struct partition;
struct delayed_produce {
	struct list node;
	struct timer deadline;
	struct partition *partition;
	int64_t required;                       /* high watermark that makes it done */
	int64_t since_us, synced_us; /* the latter: 0 until the leader's own sync has covered it */
	int64_t disk_us, remote_us;  /* when done: the wait for that sync, then for `follower` */
	int32_t follower;
	void (*done)(struct delayed_produce *, enum kerr); /* once; off the list by then */
};

void delayed_produce_park(struct delayed_produce *, struct partition *, int64_t required,
			  int64_t timeout_ms);
void delayed_produce_wake(struct partition *);            /* all up to the high watermark */
void delayed_produce_note_sync(struct partition *);
void delayed_produce_fail(struct partition *, enum kerr); /* all */
