/* txn_checksums.h - the file "abort-checksums" in a partition's directory: a checksum of each
 * segment's aborted transactions, because a .txnindex has none.
 *
 *   0 2 version 0    then for each segment with aborted transactions, 28 bytes:
 *   0 8 base offset    8 8 end offset    16 8 size of the .log, or -1    24 4 crc32c
 *   and last the crc32c of all that
 *
 * An entry covers the .txnindex rows with a marker in [base, end).  It also identifies its segment,
 * so it is ignored after a compaction, deletion or truncation that has not updated this file.
 * The file is never synced: an old one costs a replay at most, and a torn one is ignored. */
#pragma once
#include "broker/log/dir_listing.h"
#include "common/wire/marker.h"

#define TXN_CHECKSUMS_FILE "abort-checksums"

struct plog;

struct txn_checksum {
	int64_t base, end;
	int64_t bytes; /* -1: the segment may continue behind `end` */
	uint32_t crc;
};
struct txn_checksums {
	struct txn_checksum *v; /* heap, ascending */
	int32_t n;
};

/* Of those transactions in v that have their marker below `upto`. */
struct txn_checksums txn_checksums_compute(const struct plog *, const struct aborted_txn *v,
					   int32_t n, int64_t upto);
bool txn_checksum_matches(const struct txn_checksum *, const struct aborted_txn *v, int32_t n);
/* Blocks.  Was the index, or the segment of a missing one, replaced since the checksums were
 * written?  An older release does that, so a mismatch is then no sign of damage. */
bool txn_checksum_is_outdated(struct env *, const char *dir, const struct txn_checksum *);

/* Blocks.  Without entries the file is removed. */
must_check enum err txn_checksums_write(struct env *, const char *dir,
					const struct txn_checksums *);
/* Blocks.  Only entries that fit the segments in `names` and end at or below the newest snapshot:
 * the markers behind that are replayed anyway. */
must_check enum err txn_checksums_read(struct env *, const char *dir, const struct plog_names *,
				       struct txn_checksums *);
/* Those of segments behind the first one that no longer exist: merged, or lost. */
must_check enum err txn_checksums_read_orphans(struct env *, const char *dir,
					       const struct plog_names *, struct txn_checksums *);
