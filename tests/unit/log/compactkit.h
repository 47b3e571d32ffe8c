/* compactkit.h - a log of keys and tombstones on a disk in memory, beside every record ever written
 * to it: what compaction may have taken away follows from those alone. */
#pragma once
#include "broker/log/compact/compact.h"
#include "tests/unit/log/logkit.h"

#define CK_KEYS 40

struct ck_record {
	int64_t offset, timestamp_ms;
	int key; /* -1: none */
	uint32_t value; /* 0: a tombstone */
};
struct ck {
	struct kit kit;
	struct ck_record *v; /* in offset order */
	int n, cap;
	int64_t cleaned;   /* compacted up to here */
	int64_t map_bytes, slice_bytes;
	int64_t retention_ms; /* delete.retention.ms */
	struct compact_counts counts; /* of the last round */
	bool is_map_full;
};
void ck_init(struct ck *, uint64_t seed);
void ck_fini(struct ck *);
/* One batch of that many records, with any codec. */
enum err ck_append(struct ck *, int records);
enum err ck_fill(struct ck *, int batches);
/* A round, exchanges and all; ERR_NOT_FOUND: there was nothing to do. */
enum err ck_compact(struct ck *);
/* Each key's last value is there, no record is another than was written, and below `cleaned` no key
 * is there twice. */
void ck_check(struct ck *);
int ck_count(struct ck *); /* records that are left */
