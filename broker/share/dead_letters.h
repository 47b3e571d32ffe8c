/* dead_letters.h - writes records that a share group gave up to its dead-letter topic (KIP-1191).
 *
 * The writer retries until the in-sync replicas have every dead letter, and reports a topic that
 * cannot be written to health.  A retry or a change of leader can write a dead letter twice. */
#pragma once
#include "common/base/base.h"

struct partition;
struct shard;

enum dead_letter_cause { DEAD_LETTER_REJECTED, DEAD_LETTER_EXHAUSTED };

/* The caller owns it and its text, and leaves them unchanged until `done`. */
struct dead_letter_op {
	struct partition *source; /* led by this shard; cancel before that ends */
	struct str group;
	int64_t first, last; /* offsets, both included */
	int16_t delivery_count;
	enum dead_letter_cause cause;
	/* Once, never from inside dead_letters_write: the dead letters are committed, or the group
	 * no longer names a dead-letter topic. */
	void (*done)(struct dead_letter_op *);
	int64_t n_written;                   /* set before `done` */
	struct dead_letter_pending *pending; /* the writer's; NULL: not in flight */
};

/* Both on the thread of the source's shard, which owns shard->dead_letters. */
void dead_letters_write(struct dead_letter_op *);
void dead_letters_cancel(struct dead_letter_op *); /* no `done` follows */

void dead_letters_start(struct shard *);
void dead_letters_free(struct shard *); /* after every shard has stopped */
