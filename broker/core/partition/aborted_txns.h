/* aborted_txns.h - the aborted transactions of one partition, for readers of committed data: they
 * skip the records of each from its first offset to its marker.
 *
 * 32 bytes each in memory, as long as their markers are there.  Pure. */
#pragma once
#include "common/wire/marker.h"

struct aborted { /* zero: none */
	struct aborted_txn *v; /* ascending by last_offset, that of the marker */
	int32_t n, cap;
};
void aborted_fini(struct aborted *);
/* One that is known already, or lies before the last, is not added again. */
void aborted_add(struct aborted *, const struct aborted_txn *);
void aborted_cut(struct aborted *, int64_t end);         /* the log ends there now */
void aborted_raise_start(struct aborted *, int64_t start); /* the log begins there now */
/* Forgets those with a marker in [from, to) that is gone. */
void aborted_forget(struct aborted *, int64_t from, int64_t to,
		    bool (*is_gone)(const void *arg, int64_t marker), const void *arg);
/* The first that has its marker at `offset` or later; n: none. */
int32_t aborted_from(const struct aborted *, int64_t offset);
/* Those that a reader of [from, to) must know: n of them from v[first] on, and some of these may
 * begin behind `to`. */
int32_t aborted_within(const struct aborted *, int64_t from, int64_t to, int32_t *first);
/* Does the producer's transactional batch at this offset belong to an aborted transaction? */
bool aborted_contains(const struct aborted *, int64_t producer_id, int64_t offset);
