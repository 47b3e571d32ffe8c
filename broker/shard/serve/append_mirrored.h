/* append_mirrored.h - how the leader of a mirrored partition changes its log.
 *
 * All of it runs on the partition's shard and returns at once; replication follows as usual. */
#pragma once
#include "common/wire/validate.h"

struct partition;

enum mirrored_result {
	MIRRORED_OK,
	MIRRORED_BUSY,        /* too few in-sync replicas, or too much is uncommitted: retry */
	MIRRORED_FULL,        /* this disk or a required follower's: retry */
	MIRRORED_NEEDS_EPOCH, /* the controller must first raise the leader epoch above `epoch` */
	MIRRORED_INVALID,     /* a batch is damaged, too large, or of an old format: see `text` */
	MIRRORED_OFFLINE,     /* the partition has failed, and its listeners were notified */
};
struct mirrored_append {
	enum mirrored_result result;
	int64_t bytes, records; /* appended, also before an error */
	int64_t newest_timestamp_ms;
	int32_t epoch;
	char text[VALIDATE_TEXT_MAX];
};

/* Appends the whole batches of a fetch response unchanged, and skips those that the log has.  Gaps
 * stay gaps.  Only while partition->mirroring.is_copy. */
void mirrored_append(struct partition *, struct str records, struct mirrored_append *);
/* MIRRORED_OK if an append would be admitted now; a fetcher need not fetch otherwise. */
enum mirrored_result mirrored_check_room(struct partition *);
/* The source has no records between the log end and `offset`: the log continues there. */
enum mirrored_result mirrored_skip_to(struct partition *, int64_t offset);
/* Follows the source's log start, through the trash, as far as the records are committed here. */
enum mirrored_result mirrored_trim(struct partition *, int64_t source_log_start);
/* Failover: appends an abort marker for each open transaction, and reports each one. */
enum mirrored_result mirrored_abort_open(struct partition *,
					 void (*each)(void *arg, int64_t producer_id,
						      int64_t first_offset),
					 void *arg);
/* No truncation is pending, the whole log is committed, and no transaction is open. */
bool mirrored_is_settled(const struct partition *);
