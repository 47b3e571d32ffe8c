#include "broker/coord/group/heartbeat_pace.h"

#define BEATS_PER_MS 1 /* of all members of a shard: more of them are heard less often */
#define INTERVAL_MS_MIN 1000
#define TOGETHER_MS 20 /* parked responses leave at multiples of it */
#define SLACK_MS 100   /* a parked response is back so long before the next heartbeat is due */

void coord_pace_count_members(struct coord_group *g, int32_t n)
{
	group_shard_of(g->at)->n_beating += n - g->n_beating;
	g->n_beating = n;
}

int32_t coord_pace_get_interval_ms(const struct coord *c, int32_t configured_ms)
{
	return i32_min(configured_ms,
		       i32_max(INTERVAL_MS_MIN, group_shard_of(c)->n_beating / BEATS_PER_MS));
}

bool coord_pace_allows_parking(int32_t interval_ms)
{
	return interval_ms > SLACK_MS;
}

/* Thousands of responses leave in a few turns, not in one each. */
void coord_pace_park(struct coord_request *a, struct list *parked, int32_t interval_ms)
{
	int64_t wait_ms = interval_ms - i32_max(SLACK_MS, interval_ms / 10);
	int64_t at_us = env_mono_us(a->at->env) + wait_ms * 1000;

	coord_park(a, parked,
		   wait_ms > TOGETHER_MS ? at_us - at_us % ((int64_t)TOGETHER_MS * 1000) : at_us);
}
