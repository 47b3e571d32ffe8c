/* request_time.c - see request_time.h. */
#include "broker/core/request/request_time.h"

void request_time_note_partition(struct request_timing *t, struct partition_delay d)
{
	if (d.disk_us + d.remote_us >= t->last.disk_us + t->last.remote_us)
		t->last = d;
}

static int64_t take_time(int64_t *left_us, int64_t us)
{
	us = i64_max(i64_min(us, *left_us), 0);
	*left_us -= us;
	return us;
}

/* A partition may begin to wait while the handler still runs, so its delay is cut to fit. */
void request_time_split(const struct request_timing *t, int64_t arrived_us, int64_t end_us,
			int64_t parts_us[REQUEST_PARTS])
{
	int64_t done_us = t->done_us ? t->done_us : end_us;
	int64_t started_us = t->started_us ? t->started_us : done_us;
	int64_t handled_us = t->handled_us ? i64_min(t->handled_us, done_us) : done_us;
	int64_t queue_us = started_us - arrived_us, wait_us = done_us - handled_us;

	parts_us[REQUEST_THROTTLE] = take_time(&queue_us, t->throttled_us);
	parts_us[REQUEST_QUEUE] = queue_us;
	parts_us[REQUEST_LOCAL] = handled_us - started_us;
	parts_us[REQUEST_DISK] = take_time(&wait_us, t->last.disk_us);
	parts_us[REQUEST_REMOTE] = take_time(&wait_us, t->last.remote_us);
	parts_us[REQUEST_IDLE] = take_time(&wait_us, t->idle_max_us);
	parts_us[t->is_local ? REQUEST_LOCAL : REQUEST_REMOTE] += wait_us;
	parts_us[REQUEST_RESPONSE_QUEUE] = end_us - done_us;
	parts_us[REQUEST_SEND] = 0;
}

int64_t request_time_sum_delays(const int64_t parts_us[REQUEST_PARTS])
{
	int64_t sum_us = 0;

	for (int i = 0; i < REQUEST_IDLE; i++)
		sum_us += parts_us[i];
	return sum_us;
}
