/* quorum_state.h - the file quorum-state: term, vote and first voters, durable before they count.
 *
 * DIR/quorum-state has two slots of 4096 bytes, written in turn, so that a torn write leaves the
 * other: the newest one that checks is true.  Opening writes it anew into both of a new file, for
 * it may never have reached the device.  A slot is
 *   0  u32 size of the message       4  u32 CRC-32C of everything after
 *   8  u64 number of the write       16 QuorumState, protobuf
 * and behind the message, where older releases write zeros: i64 synced_end, u32 its CRC-32C.
 *
 * A synced write is then copied, without a sync, into the slot of the next write.  Otherwise damage
 * to its slot would look like a torn write, and take back a vote.
 *
 * Beside the state it keeps what the metadata log promises: it was on disk up to there.  A log that
 * ends earlier has lost files.  synced_end follows every sync of the log, in that copy, and so may
 * lag after a power loss.  A log that ends before it has lost the end of its last file.
 *
 * quorum_state_look on the actor's thread before anything runs; quorum_state_write on a thread of
 * the io pool, one at a time, synced when it returns.  A failed write is final, as everywhere in
 * the metadata log. */
#pragma once
#include "cluster/raft.pb-c.h"
#include "common/base/arena.h"
#include "common/env/env.h"

/* 11: log_end; 12: synced_end */
enum { QUORUM_SLOT = 4096, QUORUM_STATE_MAX = QUORUM_SLOT - 16 - 11 - 12 };

struct quorum_state_file {
	struct file *file;               /* NULL: not there yet */
	uint64_t writes;
	int64_t log_end;                 /* as promised in the file */
	int64_t synced_end;              /* 0: unknown */
	size_t n;                        /* of the last state, without log_end; 0: none */
	uint8_t state[QUORUM_STATE_MAX];
};
/* *out in memory of the arena; NULL when there is no such file, or none was ever written whole.
 * why: one sentence when it fails.  The file stays as it is. */
must_check enum err quorum_state_look(struct env *, const char *dir, struct quorum_state_file *,
				      struct arena *, Weir__QuorumState **out, char *why,
				      size_t cap);
/* Makes a state that was read durable, before anything relies on it. */
must_check enum err quorum_state_settle(struct env *, const char *dir, struct quorum_state_file *,
					char *why, size_t cap);
must_check enum err quorum_state_write(struct env *, const char *dir, struct quorum_state_file *,
				       const uint8_t *packed, size_t n);
/* The same state with another promise; without a state nothing is written. */
must_check enum err quorum_state_promise(struct env *, const char *dir, struct quorum_state_file *,
					 int64_t log_end);
/* Before the log is cut at this offset: lowers both ends, durably. */
must_check enum err quorum_state_lower_ends(struct env *, const char *dir,
					    struct quorum_state_file *, int64_t end);
/* After the log was synced up to this offset; does not sync. */
must_check enum err quorum_state_note_synced(struct quorum_state_file *, int64_t end);
void quorum_state_close(struct quorum_state_file *);
