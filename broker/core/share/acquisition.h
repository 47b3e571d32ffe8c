/* acquisition.h - chooses and locks the records that one ShareFetch gets from a share partition.
 *
 * The caller reads batch headers from the offset that acquisition_find_next names, and reports each
 * batch as taken or skipped.  The lowest offsets come first, so redeliveries precede new records.
 *
 * Records that have failed often are isolated, so that a poison record does not use up the attempts
 * of its neighbours: from half the limit of deliveries on they come without others, in parts that
 * halve with each attempt, and the last attempt is a single record.  Pure. */
#pragma once
#include "broker/core/share/deliveries.h"

struct acquisition {
	/* The caller's; all other fields begin as zero. */
	struct deliveries *deliveries;
	struct lock_holder holder;
	int64_t now_ms;
	int32_t batch_size;   /* a range ends at the first batch border after so many records */
	bool is_record_limit; /* limits are exact; otherwise a producer's batch is completed */

	int64_t position; /* the offsets below it are dealt with */
	int64_t n_taken;
	int64_t isolated_end; /* once records are isolated, nothing is taken from here on; else 0 */
	bool has_changed;
	struct acquired_range *ranges; /* the result: heap, the caller's to free */
	int32_t n_ranges, cap;
};

/* The lowest offset that may be taken next, if the log has it; INT64_MAX: none may. */
int64_t acquisition_find_next(struct acquisition *);
/* Archives the available offsets up to `last`: they have no record for an application. */
void acquisition_skip(struct acquisition *, int64_t last);
/* Locks the records from the next offset to `last`, the end of its batch, as far as the limits
 * allow.  Returns how many: at least one, and more than n_max only to complete the batch. */
int32_t acquisition_take(struct acquisition *, int64_t last, int32_t n_max);
/* No other function of deliveries.h may be called before this one. */
void acquisition_finish(struct acquisition *);
