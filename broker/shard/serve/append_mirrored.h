/* append_mirrored.h - how the leader of a mirrored partition changes its log.
 *
 * All of it runs on the partition's shard and returns at once; replication follows as usual. */
#pragma once
#include "common/wire/validate.h"

struct partition;

enum mirrored_result {
	MIRRORED_OK,
	/* Too few in-sync replicas, too much is uncommitted, a job restarts the log, or the
	 * topic's state admits no more records: retry. */
	MIRRORED_BUSY,
	MIRRORED_PENDING,     /* wait in the append queue (append_queue.h) */
	MIRRORED_FULL,        /* this disk or a required follower's: retry */
	MIRRORED_NEEDS_EPOCH, /* the controller must first raise the leader epoch above `epoch` */
	MIRRORED_INVALID,     /* a batch is damaged, too large, or of an old format: see `text` */
	MIRRORED_NARROW_GAP,  /* open transactions may have ended in it, and cannot be aborted */
	MIRRORED_OFFLINE,     /* the partition has failed, and its listeners were notified */
};
struct mirrored_append {
	enum mirrored_result result;
	int64_t bytes, records;      /* appended, also before an error */
	int64_t newest_timestamp_ms; /* of those; -1: none */
	int32_t epoch;
	char text[VALIDATE_TEXT_MAX];
};

/* The offset of the next fetch from the source. */
int64_t mirrored_get_position(const struct partition *);
/* Appends the whole batches of a fetch response unchanged, and skips those that the log has.  Gaps
 * stay gaps. */
void mirrored_append(struct partition *, struct str records, struct mirrored_append *);
/* MIRRORED_OK if an append would be admitted now; a fetcher need not fetch otherwise. */
enum mirrored_result mirrored_check_room(struct partition *);
/* The source's log starts behind the position, which moves there.  An empty log then starts there
 * too, after a job, and the result is MIRRORED_BUSY.  Any other log keeps its records, and
 * transactions that are open before the gap are aborted in it.  `source_end` is the source's high
 * watermark, or -1.  An empty log takes `source_epoch`, that of the source's leader, as its last
 * one: if that epoch later ends below the copy, the source has reused the skipped offsets. */
enum mirrored_result mirrored_skip_to(struct partition *, int64_t source_log_start,
				      int64_t source_end, int32_t source_epoch);
/* Follows the source's log start, through the trash.  MIRRORED_BUSY: some of those records are not
 * committed here yet, and go with a later call. */
enum mirrored_result mirrored_trim(struct partition *, int64_t source_log_start);
/* Failover, once the partition is no copy any more: appends an abort marker for each open
 * transaction.  With MIRRORED_OK it has reported all that were aborted so, by any leader. */
enum mirrored_result
mirrored_abort_open(struct partition *,
		    void (*each)(void *arg, int64_t producer_id, int64_t first_offset), void *arg);
/* It leads, every in-sync replica has the whole log, and no transaction is open. */
bool mirrored_is_settled(const struct partition *);
/* Of the producers that the partition remembers, without restored ones; -1: none. */
int64_t mirrored_find_highest_producer(const struct partition *);
