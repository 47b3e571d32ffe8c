/* bench_delivery.h - checks that records arrive once and in order.  Pure.
 *
 * A producer numbers its records for each partition from 0, modulo 2^32.  Each subscription keeps
 * the number that it expects next from that producer and partition. */
#pragma once
#include "common/base/base.h"

/* Counts of records.  All but the first are sums over the subscriptions. */
struct bench_delivery {
	int64_t acknowledged;
	int64_t consumed;   /* without the duplicated ones */
	int64_t missing;    /* a later record came instead */
	int64_t duplicated; /* came again, or after a later one */
	int64_t unread;     /* acknowledged, and still expected at the end */
};

/* False: the record is a duplicate. */
bool bench_delivery_add_record(struct bench_delivery *, uint32_t *expected, uint32_t number);
/* `acked_end` is the number after that of the last acknowledged record. */
void bench_delivery_add_unread(struct bench_delivery *, uint32_t expected, uint32_t acked_end);
bool bench_delivery_is_ok(const struct bench_delivery *);
