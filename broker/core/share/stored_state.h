/* stored_state.h - what the share coordinator stores of one share partition, and how requests and
 * replayed records change it.
 *
 * A write may arrive twice or late, so no write moves the state back: the start offset only grows,
 * and where ranges overlap the more advanced one wins.  An available range loses against all
 * others; apart from that the higher delivery count wins, then the higher state. */
#pragma once
#include "broker/core/share/record_state.h"
#include "common/wire/kerr.h"

#define STORED_RANGES_MAX 100000

struct stored_state {
	int32_t snapshot_epoch, state_epoch;
	int32_t leader_epoch; /* -1: no leader has used it since it was initialized */
	int32_t n_complete;   /* finished offsets at or above the start offset; -1: unknown */
	int64_t start_offset; /* -1: the leader chooses it */
	int32_t n_updates;    /* records since the snapshot; 0: the newest record is the snapshot */
	int32_t n_ranges;
	struct state_range *ranges; /* owned; sorted, disjoint, none below the start offset */
};
struct state_change { /* a number is -1 where the request or record does not have it */
	int32_t state_epoch, leader_epoch, n_complete;
	int64_t start_offset;
	const struct state_range *ranges; /* in any order; they may overlap */
	int32_t n_ranges;
};
struct state_refusal {
	enum kerr error;
	const char *message; /* static */
};

/* `now` is NULL for a share partition without state.  Unless they refuse, these two fill `next`,
 * which replaces `now` when its record is committed. */

/* Repeating the current state epoch changes nothing, so that a retry loses no progress. */
struct state_refusal stored_state_initialize(const struct stored_state *now, int32_t state_epoch,
					     int64_t start_offset, struct stored_state *next);
/* The record is a snapshot of `next` if next->n_updates is 0, else an update with the change's
 * ranges.  A leader's read is a write of its epoch alone. */
struct state_refusal stored_state_write(const struct stored_state *now, const struct state_change *,
					int32_t updates_max, struct stored_state *next);
/* Fills `next` with a new snapshot of the same state. */
void stored_state_snapshot(const struct stored_state *now, struct stored_state *next);

/* Both return false for a malformed record, and then change nothing. */
must_check bool stored_state_replay_snapshot(struct stored_state *, int32_t snapshot_epoch,
					     const struct state_change *);
must_check bool stored_state_replay_update(struct stored_state *, const struct state_change *);

void stored_state_fini(struct stored_state *);
