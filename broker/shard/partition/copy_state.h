/* copy_state.h - a replica of a mirrored or sealed topic: what the metadata means for it.
 *
 * While the partition is a copy, its batches keep the source's leader epochs, and the leader notes
 * them as a follower does.  An epoch and an offset therefore still identify a record, and local
 * replication works as usual.  The partition's own leader epoch only fences.
 *
 * A truncation order is known by the leader epoch in which it was given.  Each replica carries it
 * out once, before it leads or follows again, and records that in a file (order_file.h). */
#pragma once
#include "broker/core/partition/copy_rules.h"
#include "common/meta/image.h"
#include "common/wire/kerr.h"
#include "common/wire/leader_epoch.h"

/* Java and librdkafka do not retry it. */
#define KERR_READ_ONLY KERR_POLICY_VIOLATION

struct partition;

struct copy_state {                         /* zeroed: an ordinary topic */
	Weir__MirrorTopicState topic_state; /* 0: the topic has no mirror */
	int32_t done_order;                 /* its leader epoch; 0: none, or not read yet */
	int32_t logged_order;               /* the last one whose delay was logged */
	int64_t source_start; /* the source's log start when this replica last led; 0: unknown */
	/* The last epoch and the end of an empty log without cached epochs; or zeroed. */
	struct epoch_entry emptied;
	/* The leader's, in one leader epoch. */
	int64_t skipped_to; /* the source has nothing between the log end and this offset */
	struct copy_window window;
};

/* Before the replica takes the role that this image gives it. */
void copy_state_adopt(struct partition *, const struct image_topic *);
/* After it has: calls mirror_hooks. */
void copy_state_notify(struct partition *);
bool copy_state_has_order(const struct partition *);
/* The replica neither leads nor follows.  It adopts the metadata again after a job has carried the
 * order out.  The order may have to wait, or the partition fail. */
void copy_state_carry_out_order(struct partition *);
void copy_state_note_dropped(struct partition *);
/* For a log that began at `end` and has seen no batch: the epoch of its leader or its source. */
void copy_state_adopt_last_epoch(struct partition *, int32_t epoch, int64_t end);

/* Read-only, but its own producers' retries are recognized and their transactions end. */
bool copy_state_is_sealed(const struct partition *);
/* The topic is about to become writable, and an operator may hear that before this broker does: a
 * client is told to retry. */
static inline bool copy_state_is_switching(Weir__MirrorTopicState state)
{
	return state == WEIR__MIRROR_TOPIC_STATE__MIRROR_STOPPING ||
	       state == WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER;
}
/* For a client: why the partition is read-only. */
void copy_state_explain(const struct partition *, char *out, size_t cap);
