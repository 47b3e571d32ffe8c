/* verify_compare.h - compares two logs while both change: a mirror's source and its copy, or two
 * replicas.
 *
 * Batches must be equal byte for byte, with valid checksums and the same transaction outcome.  In a
 * compacted topic either side may have removed records: then the records that both have must be
 * equal, and so must the latest committed value of each key.  It does no I/O of its own. */
#pragma once
#include "common/wire/batch.h"
#include "controller/cli/mirror/verify_keys.h"

enum verify_read {
	VERIFY_READ_BATCH,
	VERIFY_READ_END,
	VERIFY_READ_TRIMMED, /* the log start has passed the position, and `start` is the new one */
	VERIFY_READ_DAMAGED, /* there is no readable batch at `position` */
	VERIFY_READ_FAILED,
};

/* One side of a partition. */
struct verify_log {
	/* Sets start, stable_end and end.  False: the side cannot be read. */
	bool (*load_bounds)(struct verify_log *);
	/* Reads the next batch that ends at or after `position` and begins before `read_end`, and
	 * moves `position` behind it.  The caller may change both between calls. */
	enum verify_read (*read_batch)(struct verify_log *);
	int64_t position, read_end;
	int64_t decided_end; /* the caller needs is_aborted for batches below this offset */
	int64_t start, stable_end, end; /* log start, last stable offset and high watermark */
	struct batch batch;             /* whole, until the next call */
	bool is_aborted;
};

/* The batches of that epoch from that offset on. */
struct verify_tail {
	int64_t start;
	int32_t leader_epoch;
};

#define VERIFY_KEY_SLOTS_MAX ((size_t)1 << 22) /* 128 MiB: three million keys for each pass */

struct verify_rules {
	bool is_compacted;
	/* An earlier policy may have compacted the source, and the copy up to an offset. */
	bool allows_former_compaction;
	int64_t copy_compacted_to;
	bool are_replicas;    /* of one partition */
	bool has_failed_over; /* the copy may end with abort markers of its own */
	int64_t start, end;   /* only offsets in this range were copied */
	size_t key_slots_max;
	const struct verify_tail *uncompacted; /* both sides must have it whole; may be NULL */
};

enum verify_verdict { VERIFY_SAME, VERIFY_DIFFERENT, VERIFY_FAILED };
struct verify_result {
	enum verify_verdict verdict;
	int64_t start, end;              /* the range that both sides have */
	int64_t batches, records, bytes; /* compared, as the copy has them */
	int64_t lone_records; /* on one side only, as compaction explains; not compared */
	int64_t lag;          /* offsets of the source beyond the range; 0 after a switch */
	int64_t offset;       /* of the first difference */
	const char *why;      /* static text about it */
	bool may_be_compaction; /* it is of a kind that compaction causes, but the rules forbid */
};

struct verify_result verify_compare(struct verify_log *source, struct verify_log *copy,
				    const struct verify_rules *);
