/* bandwidth.h - a broker's part of each mirror's bandwidth limit, which its shards share.
 *
 * A broker gets as large a part as it leads of the partitions that the mirror copies.  Every broker
 * computes that from the metadata, so together they keep to the limit without talking. */
#pragma once
#include "common/meta/image.h"

struct bandwidth;
struct mirror_limits;

struct mirror_limits *mirror_limits_new(void);
void mirror_limits_free(struct mirror_limits *); /* NULL is fine */

/* Any thread, for all of these. */
struct bandwidth *bandwidth_open(struct mirror_limits *, const char *mirror);
void bandwidth_close(struct mirror_limits *, struct bandwidth *);
/* After a change of the limit, what was booked at the old one is forgotten. */
void bandwidth_set_limit(struct bandwidth *, int64_t limit);
/* Books bytes that have arrived, and returns when their connection may fetch again.  That time does
 * not move with later bookings, so connections take turns. */
int64_t bandwidth_book(struct bandwidth *, int64_t rate, int64_t now_us, int64_t bytes);
/* In bytes per second; THROTTLE_NONE without a limit. */
int64_t bandwidth_compute_share(const struct image *, const Weir__MirrorRecord *, int32_t broker);
