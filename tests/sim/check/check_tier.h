/* check_tier.h - the rules of tiered storage.  They compare the committed metadata and the bucket
 * with the truth, and use none of the brokers' decisions. */
#pragma once
#include "common/meta/remote_log.h"
#include "tests/sim/check/check.h"

/* check_tier.c: 94 and 98 */
bool cluster_may_tier(const struct cluster *, const struct sim_topic *);
/* As committed; NULL unless it is open. */
const struct remote_log *cluster_get_remote(const struct cluster *, const struct sim_topic *,
					    int partition);
int64_t spot_get_start(const struct spot *); /* the first offset in either tier */
void check_tier_decisions(struct cluster *, const struct image *before); /* which may be NULL */
void check_local_start(const struct spot *);
void check_await_uploads(struct cluster *, int64_t for_us);
/* Sets all clocks hours ahead, and waits until everything that has expired is deleted. */
void check_await_cleanup(struct cluster *, int64_t for_us, bool had_wrong_clocks);

/* check_bucket.c: 95 to 97 */
void check_bucket_write(void *cluster, const struct bucket_object *, struct str bytes);
void check_segment(const struct cluster *, const struct truth *, const struct remote_log *,
		   struct remote_segment);
void check_forgotten_objects(const struct cluster *, const struct remote_log *before);
/* Whether a reader of the bucket alone finds this remote log and its topic. */
bool check_is_described(const struct cluster *, const struct remote_log *);
