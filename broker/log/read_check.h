/* read_check.h - verifies batches from the disk before they are sent to a client.
 *
 * Most consumers do not check CRCs, and no CRC covers offsets and epochs, so damage would make them
 * skip or misread records.  Bytes that this process has appended or verified are trusted until a
 * read misses the page cache in their segment: its read-ahead may have loaded them again. */
#pragma once
#include "broker/log/log.h"
#include "common/wire/leader_epoch.h"

struct read_check {
	int64_t trusted_from;       /* this process has appended the offsets from here on */
	struct verified_runs *runs; /* heap, or NULL */
};

struct known_epochs { /* of leaders; a batch with another one is damaged */
	int32_t max;
	const struct epoch_entry *v; /* a job gets a copy */
	int32_t n;
};
/* plog_read_with for a client. */
must_check enum err plog_read_verified(struct plog *, int64_t offset, int64_t bound,
				       int64_t max_bytes, unsigned flags,
				       const struct known_epochs *, struct plog_read *);
/* For bytes that may have come from a disk unnoticed, as when another process reads the files. */
void plog_distrust_all(struct plog *);

/* ---- for the log's own files ----------------------------------------------------------------- */

/* Shortens the span to the batches before the first damaged one; ERR_CORRUPT if there are none.
 * ERR_PENDING: on a shard, this needs a job. */
must_check enum err plog_verify_span(struct plog *, int32_t segment, int64_t bound,
				     const struct known_epochs *, struct plog_read *);
/* The same for headers alone, in a log with holes, where a damaged base offset passes for a gap. */
must_check enum err plog_check_order(const struct plog *, int32_t segment, struct plog_read *);
void plog_note_verified(struct plog *, int32_t segment, const struct plog_read *); /* by a job */
/* The segment's bytes may come from the disk, or it has been replaced. */
void plog_distrust_segment(struct plog *, int32_t segment);
