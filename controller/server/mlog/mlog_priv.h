/* mlog_priv.h - what mlog.c, the log and its rounds, and mlog_snapshot.c share. */
#pragma once
#include "controller/server/mlog/mlog.h"
#include "controller/server/mlog/quorum_state.h"

struct mlog_bytes {
	uint8_t *at;
	size_t n, cap;
};
struct mlog_work { /* of one round */
	struct mlog_bytes bytes, state;
	int64_t from; /* offset of the first record in bytes */
	int64_t cut;  /* first the log is cut here; -1: no */
	int64_t seq;
	bool has_install, wants_file;
	struct mlog_install install;
	bool erases; /* mlog_erase.h */
};
struct mlog_round {
	struct job job;
	struct mlog_work work;
	int64_t end;       /* offset after the round's records */
	int64_t file_base; /* of the file that is written; -1: none */
	int64_t at;        /* position in the file */
	struct file *file;
	struct uuid file_id;
	enum err result;
	bool is_running;
};
struct mlog {
	struct env *env;
	struct mlog_options options;
	struct uuid home; /* the directory's id: is it still there? */
	const struct mlog_events *on;
	void *arg;
	struct mlog_entry **entries; /* [start, end) */
	int64_t start, start_epoch, end;
	int64_t n, cap;
	struct mlog_work gathered;
	struct mlog_round round;
	bool is_failed, is_snapshotting, is_wanted; /* is_wanted: a round, for gathered */
	int64_t bytes_since_snapshot;
	int64_t snapshot, snapshot_epoch;
	int64_t erase_before;
	struct mlog_snapshot *queued_snapshot; /* waits for the round that erases */
	struct file *incoming, *outgoing; /* snapshots: from a leader, to a follower */
	int64_t outgoing_offset;
	struct quorum_state_file state_file;
	Weir__QuorumState *state;
	struct arena arena, state_arena;
};

/* Is the directory still the one that was opened?  Else a line was logged. */
must_check enum err mlog_check_home(struct mlog *);
