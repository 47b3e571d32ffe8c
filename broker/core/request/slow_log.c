/* slow_log.c - see slow_log.h. */
#include "broker/core/request/slow_log.h"

static struct slow_slot *open_slot(struct slow_log *log, int64_t wall_ms)
{
	int64_t start_ms = wall_ms - wall_ms % SLOW_SLOT_MS;
	struct slow_slot *slot = &log->slots[log->newest];

	if (log->n_slots > 0 && slot->start_ms == start_ms)
		return slot;
	log->newest = log->n_slots < SLOW_SLOTS ? log->n_slots++ : (log->newest + 1) % SLOW_SLOTS;
	slot = &log->slots[log->newest];
	if (slot->n > 0)
		log->evicted_until_ms = slot->start_ms + SLOW_SLOT_MS;
	slot->start_ms = start_ms;
	slot->n = 0;
	return slot;
}

static int find_cause(const struct slow_request *r)
{
	int longest = 0;

	for (int i = 1; i < REQUEST_IDLE; i++)
		if (r->parts_us[i] > r->parts_us[longest])
			longest = i;
	return longest;
}

static bool is_faster(const struct slow_request *a, const struct slow_request *b)
{
	return request_time_sum_delays(a->parts_us) < request_time_sum_delays(b->parts_us);
}

/* Requests that queue behind a slow one take longer than it does, and must not evict it: a full
 * slot takes room from the cause with the most requests. */
void slow_log_add(struct slow_log *log, const struct slow_request *r, int64_t wall_ms)
{
	struct slow_slot *slot = open_slot(log, wall_ms);
	int counts[REQUEST_PARTS] = { 0 }, fastest[REQUEST_PARTS] = { 0 };
	int cause = find_cause(r), commonest = cause;

	for (int i = 0; i < slot->n; i++) {
		int other = find_cause(&slot->v[i]);

		if (counts[other]++ == 0 || is_faster(&slot->v[i], &slot->v[fastest[other]]))
			fastest[other] = i;
		if (counts[other] > counts[commonest])
			commonest = other;
	}
	if (slot->n < SLOW_PER_SLOT)
		slot->v[slot->n++] = *r;
	else if (counts[commonest] > counts[cause] + 1)
		slot->v[fastest[commonest]] = *r;
	else if (is_faster(&slot->v[fastest[cause]], r))
		slot->v[fastest[cause]] = *r;
}

bool slow_request_overlaps(const struct slow_request *r, int64_t since_ms, int64_t until_ms)
{
	int64_t us = request_time_sum_delays(r->parts_us) + r->parts_us[REQUEST_IDLE];

	return r->arrived_ms <= until_ms && r->arrived_ms + us / 1000 >= since_ms;
}

void slow_text_set(struct slow_text *to, struct str text)
{
	size_t n = text.n;

	if (n > sizeof(to->at)) {
		n = sizeof(to->at);
		while (n > sizeof(to->at) - 3 && ((uint8_t)text.at[n] & 0xc0) == 0x80)
			n--;
	}
	if (n > 0)
		memcpy(to->at, text.at, n);
	to->n = (uint8_t)n;
}

struct str slow_text_get(const struct slow_text *text)
{
	return (struct str){ text->at, text->n };
}
