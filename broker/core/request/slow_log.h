/* slow_log.h - the slowest requests of one shard, a few per time slot, so that one incident does
 * not evict another.  Slots without a slow request take no room.  Pure; never allocates. */
#pragma once
#include "broker/core/request/request_time.h"

#define SLOW_MIN_US 10000
#define SLOW_SLOT_MS 300000
#define SLOW_SLOTS 289 /* a day, and the current one */
#define SLOW_PER_SLOT 8 /* at least one for each part that can be the cause */

struct slow_text {
	uint8_t n;
	char at[95];
};
struct slow_request {
	int64_t arrived_ms; /* wall clock */
	int64_t parts_us[REQUEST_PARTS];
	struct uuid topic_id;
	int32_t partition, follower, port;
	int16_t api_key, error;
	bool is_closed; /* its connection, before the response had left */
	struct slow_text client_id, principal, host;
};
struct slow_slot {
	int64_t start_ms;
	int32_t n;
	struct slow_request v[SLOW_PER_SLOT];
};
struct slow_log { /* zeroed at first */
	int64_t evicted_until_ms;
	int32_t n_slots, newest;
	struct slow_slot slots[SLOW_SLOTS];
};

void slow_log_add(struct slow_log *, const struct slow_request *, int64_t wall_ms);
bool slow_request_overlaps(const struct slow_request *, int64_t since_ms, int64_t until_ms);
void slow_text_set(struct slow_text *, struct str); /* cuts a long one between two characters */
struct str slow_text_get(const struct slow_text *);
