#include "broker/core/partition/stream_pace.h"

#define PERIOD_US 2000000
#define LONG_LINK_US 500
#define REQUESTS_PER_ROUND_TRIP 8
#define GAP_US_MIN 250

void stream_pace_note_request(struct stream_pace *p, int64_t now_us)
{
	p->n_in_flight++;
	p->sent_us = now_us;
}

void stream_pace_note_response(struct stream_pace *p, int64_t sent_us, int64_t now_us)
{
	int64_t round_trip_us = now_us - sent_us;

	ASSERT(p->n_in_flight > 0);
	p->n_in_flight--;
	if (now_us >= p->period_end_us) {
		p->shortest_us[0] = p->period_end_us ? p->shortest_us[1] : round_trip_us;
		p->shortest_us[1] = round_trip_us;
		p->period_end_us = now_us + PERIOD_US;
	}
	p->shortest_us[1] = i64_min(p->shortest_us[1], round_trip_us);
}

int64_t stream_pace_get_link_us(const struct stream_pace *p)
{
	return i64_min(p->shortest_us[0], p->shortest_us[1]);
}

int64_t stream_pace_get_next_us(const struct stream_pace *p)
{
	int64_t link_us = stream_pace_get_link_us(p);

	if (p->n_in_flight == 0)
		return 0;
	if (link_us < LONG_LINK_US || p->n_in_flight >= STREAM_IN_FLIGHT_MAX)
		return STREAM_AFTER_RESPONSE;
	return p->sent_us + i64_max(link_us / REQUESTS_PER_ROUND_TRIP, GAP_US_MIN);
}
