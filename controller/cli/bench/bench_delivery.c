/* bench_delivery.c - see bench_delivery.h. */
#include "controller/cli/bench/bench_delivery.h"

bool bench_delivery_add_record(struct bench_delivery *d, uint32_t *expected, uint32_t number)
{
	int32_t gap = (int32_t)(number - *expected);

	if (gap < 0) {
		d->duplicated++;
		return false;
	}
	d->missing += gap;
	d->consumed++;
	*expected = number + 1;
	return true;
}

void bench_delivery_add_unread(struct bench_delivery *d, uint32_t expected, uint32_t acked_end)
{
	d->unread += i32_max(0, (int32_t)(acked_end - expected));
}

bool bench_delivery_is_ok(const struct bench_delivery *d)
{
	return !d->missing && !d->duplicated && !d->unread;
}
