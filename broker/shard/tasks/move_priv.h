/* move_priv.h - what move.c, the steps of a move, and move_swap.c, its last one, share. */
#pragma once
#include "broker/log/format/logdir.h"
#include "broker/shard/tasks/move.h"

struct move {
	struct partition *p;
	int dir, next_dir; /* next_dir: where to instead, once this one has ended; -1 */
	struct plog *log;  /* NULL while OPENING */
	struct timer timer;
	struct job job;
	bool is_busy, is_ending, is_new, is_flushed;
	bool is_paced;       /* the balancer made the last request */
	bool is_resumed;     /* after a restart, and not requested since */
	bool is_short;       /* of descriptors, and said so */
	bool is_next;        /* caught up: when the present job is back, the place is taken */
	int32_t last_epoch;  /* of the last batch that an earlier life copied, and */
	int64_t last_offset; /* where it ends; -1: it copied none */
	int64_t cut;         /* keep nothing from here on; INT64_MAX: nothing was cut meanwhile */
	int64_t producers;   /* the offset of the snapshot beside the copy; -1: none */
	struct plog_read read;
	struct plog_flush *flush;
	uint8_t *bytes;
	size_t cap, got;
	enum err err;
	char name[LOGDIR_NAME_MAX], path[PARTITION_PATH_MAX];
};

/* Caught up and flushed, and no job is at work on the present log: that one's place is taken.
 * ERR_LOCKED: the name is not free yet. */
must_check enum err move_swap(struct move *);
/* What is known of the replica's producers, transactions and holes, beside the future log. */
must_check enum err move_write_beside(struct move *);
