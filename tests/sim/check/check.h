/* check.h - between the files that check; everybody else sees cluster.h.
 *
 * After an event only the machine that ran is looked at, and of its replicas only those that
 * changed: what is compared with the rest of the cluster is kept in `view` and `truth`. */
#pragma once
#include "broker/shard/partition/partition.h"
#include "tests/sim/world/cluster.h"
#include "tests/sim/check/rules.h"

struct spot { /* one open replica, right after an event */
	struct cluster *c;
	int broker; /* index */
	struct sim_topic *topic;
	int number;
	struct truth *truth;
	struct view *view;
	struct partition *p;
};

no_return void spot_broken(const struct spot *, int rule, const char *fmt, ...) printf_like(3, 4);
/* The partition on that broker; false: no open, sound log there. */
bool spot_at(struct spot *, struct cluster *, int broker, struct sim_topic *, int partition);
/* Its broker is in service by the controller's word, with the process that runs now. */
bool spot_is_registered(const struct spot *);
#define SPOT_READ_BYTES (1 << 20)
struct piece { /* bytes of a log that were copied out; they live until the next are */
	const uint8_t *at;
	int64_t n;
};
struct piece spot_read(const struct spot *, int64_t offset, int64_t max); /* a batch at least */

/* 7, 8: the high watermark, the ISR or a log end moved. */
void check_candidates(struct cluster *, struct sim_topic *, int partition);

/* check_log.c */
void check_write_down(struct spot *, int64_t base_offset); /* the next batch of the truth */
void check_reopened(struct spot *); /* a new process opened the log */
void check_log(struct spot *);      /* the log may have grown or been cut */
void check_committed(struct spot *);
void check_index(struct spot *, bool is_thorough); /* 53: one place, or all */
void check_bytes(struct spot *); /* every batch again, from the files */
void truth_skip_unseen(struct truth *, int64_t to);

/* check_table.c: 63, 64 */
void check_table_committed(struct spot *);
void check_table_whole(struct spot *);

/* check_copies.c: 65.  False: it is not a follower in the ISR, or its leader cannot be read now. */
bool check_table_copy(const struct spot *);

/* check_retention.c: 72.  Call it before the view forgets deleted batches. */
void check_retention(const struct spot *);

/* check_txn.c: 45, 47.  The transaction that the batch belongs to, or ends; -1: none. */
int32_t check_txn_batch(const struct spot *, const struct batch *, uint64_t first_value);
void check_stable(const struct spot *);

/* check_balancer.c: 89.  `before` is the partition in the previous committed image. */
void check_balancer_step(struct cluster *, const struct image *,
			 const struct image_partition *before, const struct image_topic *,
			 int32_t number);

/* check_meta.c: 23, 24 */
void check_leader_knows(const struct spot *);
