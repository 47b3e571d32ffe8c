/* producer_rows.h - producers (producer.h) as the rows of a snapshot (producer_file.h),
 * and back: a row for each batch that is remembered. */
#pragma once
#include "broker/core/partition/producer.h"
#include "broker/log/format/producer_file.h"

#define PRODUCER_ROWS_MAX (PRODUCER_WINDOW + 1) /* of one producer */

/* How many were put into `out`, which has room for n * PRODUCER_ROWS_MAX. */
int32_t producer_rows_of(const struct producer_entry *const *, int32_t n, struct producer_row *out);
/* Likewise the transactions that end at `high_watermark` or later; room for all unstable ones. */
int32_t producer_rows_of_ended(const struct producers *, int64_t high_watermark,
			       struct producer_row *out);
void producer_rows_load(struct producers *, const struct producer_row *, int32_t n);
