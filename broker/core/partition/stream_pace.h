/* stream_pace.h - when a leader sends its next request on a replication stream.
 *
 * On a short link, one request is in flight, and the appends that arrive meanwhile share the next.
 * On a long link that would add half a round trip on average, so requests overlap.  The shortest
 * recent round trip tells the two apart: a follower that is merely busy gets no more requests. */
#pragma once
#include "common/base/base.h"

#define STREAM_IN_FLIGHT_MAX 32
#define STREAM_AFTER_RESPONSE INT64_MAX

struct stream_pace { /* zeroed at first */
	int32_t n_in_flight;
	int64_t sent_us;
	int64_t shortest_us[2]; /* round trips, in the previous period and in this one */
	int64_t period_end_us;
};

void stream_pace_note_request(struct stream_pace *, int64_t now_us);
void stream_pace_note_response(struct stream_pace *, int64_t sent_us, int64_t now_us);
int64_t stream_pace_get_link_us(const struct stream_pace *); /* the shortest recent round trip */
/* The earliest time for the next request, or STREAM_AFTER_RESPONSE. */
int64_t stream_pace_get_next_us(const struct stream_pace *);
