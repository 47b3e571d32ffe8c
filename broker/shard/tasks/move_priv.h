/* move_priv.h - what move.c, the steps of a move, and move_swap.c, its last one, share. */
#pragma once
#include "broker/log/format/logdir.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/tasks/future_log.h"
#include "broker/shard/tasks/move.h"

struct move_chunk { /* on its way from the replica's log to the copy */
	int64_t from, max_bytes, now_ms;
	struct plog_read span;
	uint8_t *bytes;
	size_t cap, n;
};

/* It has one job at a time.  That does not hold the partition, except during the swap. */
struct move {
	struct partition *p; /* NULL: it has ended, and waits only for its job */
	struct shard *shard;
	int dir;
	int next_dir; /* requested during the swap; -1: none */
	struct future_log future;
	int64_t bytes, end; /* of the copy, after its last job; end -1: it is not open */
	struct timer timer;
	struct job job;
	enum err (*work)(struct move *);
	void (*done)(struct move *, enum err);
	enum err err;
	struct move_chunk chunk;
	struct log_change swap;
	struct move_swap *renames; /* move_swap.c's, or NULL */
	int64_t cut;     /* keep nothing from here on; INT64_MAX: nothing was cut meanwhile */
	int64_t fit_to;  /* where the job truncates or restarts the copy */
	int64_t n_waits; /* of the swap, for the partition's jobs */
	bool is_busy, is_new, is_flushed;
	bool is_paced;     /* the balancer made the last request */
	bool is_resumed;   /* after a restart, and not requested since */
	bool is_short;     /* of descriptors, and said so */
	bool has_chunk;    /* it is read, or `err` says why not */
	bool is_caught_up; /* the last chunk reached the log end of its time */
	bool is_next;      /* the swap waits for the partition's jobs, or is in progress */
	bool holds_loads;  /* see move_holds_loads */
	bool has_swap;     /* `swap` is submitted */
	bool is_ending;    /* after the swap */
	bool is_published; /* the copy has the partition's name: there is no way back */
	char name[LOGDIR_NAME_MAX];
};

/* `work` runs on the threads of `dir`.  `done` is skipped if the move has ended meanwhile. */
void move_submit_job(struct move *, int dir, enum job_priority, enum err (*work)(struct move *),
		     void (*done)(struct move *, enum err));
/* With the log held, and all of it copied.  Releases it; ERR_LOCKED: the name is not free yet. */
void move_swap_rename(struct move *);
/* After each release.  A published copy becomes the partition's log. */
void move_swap_finish(struct move *);
