/* buckets.h - what quotas are charged to: one bucket for all connections of the broker that share a
 * limit, whatever shard they are on.
 *
 * A bucket lives as long as somebody holds it, and then until what was used of it is paid off: who
 * comes back is no better off than who stayed.  Another limit is another bucket.  Any thread. */
#pragma once
#include "broker/core/quota/quota.h"

struct bucket {
	struct throttle used;
	int32_t holders;
	double limit;
	struct str name;
	char text[];
};
struct buckets;
struct buckets *buckets_new(uint64_t seed);
void buckets_free(struct buckets *); /* NULL is fine; nobody holds one */

struct bucket *bucket_take(struct buckets *, enum quota_key, double limit, struct str name,
			   int64_t now_us);
void bucket_give(struct buckets *, struct bucket *); /* NULL is fine */
