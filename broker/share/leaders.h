/* leaders.h - the share partitions of one shard: those of the partitions that it leads, for the
 * groups that read them.  share_call.h has the requests of consumers. */
#pragma once
#include "common/base/base.h"

struct partition;
struct shard;

void share_leaders_start(struct shard *); /* sets shard->share_hooks */
void share_leaders_free(struct shard *);  /* after shard_stop */

struct share_progress {
	int64_t start_offset; /* of the oldest record that is not finished */
	int64_t n_complete;   /* finished offsets above it */
	int32_t state_epoch;
	int32_t n_acquired, n_archiving; /* held by consumers; waiting for their dead letters */
	/* Counted since this leader loaded the share partition. */
	int64_t n_delivered, n_redelivered, n_accepted, n_rejected, n_released, n_expired;
	int64_t n_exhausted; /* they reached the limit of deliveries */
	int64_t n_dead_letters;
};
/* On the partition's shard.  False: the share partition is not loaded here. */
bool share_leaders_describe(const struct partition *, struct str group, struct share_progress *);
