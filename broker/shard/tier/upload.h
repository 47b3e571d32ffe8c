/* upload.h - writes one object to the store, in a job.
 *
 * It pins a file and copies everything else, so the partition may be moved, truncated or dropped
 * while the job runs. */
#pragma once
#include "broker/core/tier/tier_plan.h"
#include "broker/log/log.h"
#include "common/tier/object.h"

struct partition;
struct shard;

struct upload {
	struct job job;
	void *owner;
	struct store *store;
	uint64_t store_id;
	struct tier_object object;
	struct arena arena;
	Weir__TierIndex index;
	Weir__TierRecords records;
	struct plog_read span; /* empty for a checkpoint */
	int64_t deadline_ms;   /* monotonic: no put begins later */
	_Atomic bool is_cancelled;

	uint32_t description; /* these are for the commit */
	int32_t last_epoch;
	int64_t max_timestamp_ms;
	uint64_t needed_from;
	Weir__RemoteTxns *open_txns; /* at the span's start; after the job, at its end */
	size_t n_omitted_txns;       /* beyond REMOTE_TXNS_MAX */

	enum err error;
	bool is_log_error;   /* the local log has failed, not the store */
	bool has_used_store; /* so its id cannot be used again */
	char why[STORE_WHY_BYTES];
};

/* The stable records from `offset` on that fit into one object.  The span may be empty.  After
 * ERR_PENDING the caller may wait (cold_read.h). */
must_check enum err upload_find_span(struct partition *, int64_t offset, struct plog_read *);
/* A checkpoint with the id of the remote log's upload.  The caller sets job.done and submits it. */
struct upload *upload_new(struct shard *, const struct tier_facts *);
/* Makes it a segment; moves the span's reference. */
void upload_add_records(struct upload *, const struct tier_facts *, const struct partition *,
			const struct plog_read *);
void upload_free(struct upload *); /* NULL is fine */
