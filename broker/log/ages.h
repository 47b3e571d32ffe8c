/* ages.h - how old records are, about: for those who ask how far behind a reader is, or what
 * retention will take away (retention.c). */
#pragma once
#include "broker/log/log.h"

/* The first offset in [from, end) with a record that a consumer of committed data receives; `end`
 * if there is none.  It gives up after a few hundred batches.  The time is right to the second, so
 * that few batches must be read; -1: the record has no timestamp, or there is none. */
struct aborted_test {
	bool (*is_aborted)(const void *arg, int64_t producer_id, int64_t offset);
	const void *arg;
};
struct readable {
	int64_t offset, timestamp_ms;
};
must_check enum err plog_find_readable(struct plog *, int64_t from, int64_t end,
				       struct aborted_test, struct readable *);
/* Where the first batch begins that has a record as young as that; the end: there is none.  Reads
 * headers only. */
must_check enum err plog_first_since(struct plog *, int64_t timestamp_ms, int64_t *out_offset);

int32_t plog_segments(const struct plog *);
bool plog_segment_is_trimmed(const struct plog *, int32_t i); /* all of it lies below the start */
/* Segment i's size, and the age of its youngest record; that of one whose index cannot be asked now
 * is 0. */
must_check enum err plog_segment_age(struct plog *, int32_t i, int64_t now_ms, int64_t *bytes,
				     int64_t *age_ms);
/* Appended since it was opened, or last begun anew. */
int64_t plog_written(const struct plog *);
