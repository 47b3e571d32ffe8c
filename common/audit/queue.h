/* queue.h - the events that wait to be written, in bounded memory.  Pure; the caller locks.
 *
 * The first of several equal events is queued at once.  Its repeats are counted, and become one
 * more event when they are flushed. */
#pragma once
#include "common/base/arena.h"
#include "common/base/map.h"

#define AUDIT_QUEUE_BYTES ((size_t)4 << 20)

struct audit_entry {
	struct audit_entry *next;
	int64_t time_ms, count;
	struct str json;
};
struct audit_batch {
	struct arena mem;
	struct audit_entry *first, *last;
	int64_t n_dropped; /* behind the last entry */
};
struct audit_queue {
	struct audit_batch batch;
	struct arena repeats_mem;
	struct strmap repeats; /* struct audit_entry, by its JSON */
};

void audit_queue_init(struct audit_queue *, uint64_t seed);
void audit_queue_add(struct audit_queue *, struct str json, int64_t time_ms, bool may_merge);
void audit_queue_flush_repeats(struct audit_queue *);
/* The caller frees the batch's arena. */
struct audit_batch audit_queue_take(struct audit_queue *);
