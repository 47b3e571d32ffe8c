/* unstable_txns.h - transactions of one partition whose outcome readers may not rely on yet: they
 * are open, or their marker is not committed to the log.  The first of them bounds the last stable
 * offset.
 *
 * Part of struct producers, which knows when they begin and end.  Pure. */
#pragma once
#include "common/base/base.h"

struct unstable_txn {
	int64_t first;
	int64_t marker; /* -1: it is open */
	int64_t producer_id; /* of the marker */
};
struct unstable { /* zero: none */
	struct unstable_txn *v; /* ascending */
	int32_t n, cap;
};
void unstable_fini(struct unstable *);
void unstable_open(struct unstable *, int64_t first);
void unstable_end(struct unstable *, int64_t first, int64_t marker, int64_t producer_id);
void unstable_forget(struct unstable *, int64_t first);
/* Those whose marker lies below are stable: they need not be looked at again. */
void unstable_committed(struct unstable *, int64_t high_watermark);
/* -1: all are stable. */
int64_t unstable_first(const struct unstable *, int64_t high_watermark);
