/* read.h - reading partitions for fetches, and the watches of a long poll.
 *
 * A read_call carries the partitions of one fetch that one shard owns; its memory is the
 * request's.  With `threshold` bytes (or an error, or a diverging epoch) in hand it returns at
 * once.  Otherwise, if it may wait, it stays: each op watches its partition and the call comes
 * back when the partitions that moved have been read again and that is enough, or when the asker
 * sends read_call_cancel.  Watches are one-shot and looked at once per turn of the loop
 * (shard_ready), so a burst of appends makes one answer.
 * A sparse fetch subscribes to its partitions instead (read_notice.h).
 * Fencing by leader epoch: KIP-320; diverging epochs: KIP-595. */
#pragma once
#include "broker/core/partition/epoch_cache.h"
#include "broker/log/log.h"
#include "broker/shard/base/call.h"
#include "common/wire/kerr.h"

struct partition;
struct read_call;
enum read_wake {
	READ_ASLEEP,
	READ_APPENDED, /* only followers can read more */
	READ_MOVED, /* the high watermark, the log start, or a reason to hold records back */
	READ_NEWS,  /* a follower shall hear of the high watermark */
	READ_LOST,  /* leadership, epoch, stream, the partition itself */
};
#define REPAIR_REPLICA_ID (-2) /* reads like a consumer, and is charged to nobody */

struct read_op {
	struct read_op *next; /* of the call */
	/* what is asked */
	struct uuid topic_id;
	int32_t partition, index; /* index: place in the fetch, for the asker */
	int32_t leader_epoch, last_fetched_epoch, max_bytes;
	int64_t offset, log_start_of_follower;
	int64_t producers_from; /* producer_sync.h */
	int64_t stream_token;   /* stream.h */
	bool is_full;           /* the follower's disk is (space.h) */
	bool is_probe;          /* no records, but a response at once if there are any (follow.h) */
	bool predates_loss;     /* of a probe: see reconcile_predates_loss */
	bool was_compacted;     /* with predates_loss: records may be missing in that log */
	bool wants_news; /* a follower with a session: it shall know high watermark and log start */
	int64_t told_high_watermark, told_log_start; /* what it was told last; -1: nothing yet */
	/* the answer */
	enum kerr error;
	int64_t high_watermark, last_stable, log_start;
	struct aborted_txn *aborted; /* heap, released with the file; of committed_only */
	int32_t n_aborted, n_searched; /* the latter: rows that were searched for them */
	struct epoch_entry diverging; /* epoch EPOCH_NONE: none */
	int32_t leader, leader_epoch_now;
	int32_t preferred_replica; /* the follower from which the consumer should read; -1: none */
	struct plog_read data; /* a reference to the file, the asker's to put */
	struct buf *cached; /* has the bytes of `data` instead of a file, or NULL */
	struct broker *pinned_in; /* has counted the file of `data` (pinned_files.h), or NULL */
	struct fetch_response_producers *producers; /* heap, likewise; NULL: none */
	int64_t tombstones_removed_to; /* with has_holes: see reconcile.h */
	int64_t compacted_to;          /* with has_holes, for a repair: partition_get_clean_end */
	bool has_holes; /* for a follower: offsets may be missing between batches */
	bool is_ineligible; /* for a follower that may have to restart its log: reconcile.h */
	bool has_more;  /* there are records behind `offset`, whether or not it was given any */
	bool has_rest;  /* there are records behind `data` */
	bool is_cold;   /* its records are being loaded, or its log is lent (cold_read.h) */
	bool must_copy; /* it was read while responses pinned too many files */
	bool is_remote; /* its records, its wait or its error come from the object store */
	bool is_streamed; /* a stream carries its records and its high watermark */
	int64_t granted; /* bytes of `data` that the response has room for */
	struct metric *counts; /* the topic's; NULL: it is not here */
	int64_t *overcounted;  /* the partition's, likewise */
	struct load_meter *load; /* the same; NULL unless a consumer reads from the leader */
	bool is_counted;       /* it has returned before */
	int64_t n_counted;     /* bytes that earlier returns of the call have counted */
	/* while parked */
	struct list watch;
	struct partition *at; /* NULL: not watching */
	enum read_wake woken;
	struct read_call *call;
};
enum read_found {
	READ_LITTLE,
	READ_ENOUGH, /* threshold bytes */
	READ_URGENT, /* an error, a diverging epoch or news: answer now */
};
/* On the owner.  A follower's progress is taken from the first reading alone. */
enum read_stage { READ_FIRST, READ_AGAIN, READ_PARKED };
/* What of a call is under way, as its asker sees it; read_call_cancel is a mail of its own. */
enum read_trip { READ_HOME, READ_OUT, READ_RECALLED, READ_RECALL_OUT };
struct read_call {
	struct call call;
	struct mail cancel;         /* read_call_cancel: there and back */
	struct read_op *ops, *last; /* in the order asked */
	int32_t n;
	int32_t replica; /* -1 consumer, >= 0 follower */
	int64_t replica_epoch;
	int32_t unseen_ms;       /* for so long its next fetches may leave out what stands still */
	bool committed_only;     /* up to the last stable offset, with what was aborted */
	bool any_replica;        /* a consumer that may read from a follower (KIP-392) */
	bool follows_redirects;  /* one with a rack, while replica.selector.class is set */
	const int32_t *nearby;   /* the brokers in that rack that it can reach */
	int32_t n_nearby;
	bool may_wait;
	bool subscribes; /* to the next change of each partition (read_notice.h) */
	bool is_sparse;  /* only woken ops are read; the request waits for notices instead */
	bool is_tailing; /* it has waited or continues a session, so it may use the tail cache */
	bool ends_soon; /* its timeout brings a new high watermark early enough */
	bool is_only;    /* no other shard reads for this fetch */
	int64_t bytes_max, threshold, bytes;
	int64_t bytes_home; /* `bytes` at its last return; the requesting shard's field */
	int64_t disk_wait_us;  /* for how long any of its ops was cold */
	const struct read_op *last_cold; /* or NULL */
	int64_t cold_since_us; /* of the last reading; 0: no op was cold */
	bool waits_for_disk;   /* it returns when a cold op has been read, even without records */
	int32_t copied_bytes; /* from the tail cache, in all its readings */
	int64_t copy_room;    /* bytes that its ops with must_copy may still read */
	int32_t producers_room; /* how many one answer may still tell of */
	enum read_found found;
	enum read_stage stage;
	enum read_trip trip;
	struct list ready;
	void (*cancelled)(struct read_call *); /* on the asker: the cancel mail is back */
	void *arg;
};

void read_call_send(struct read_call *);
void read_call_home(struct read_call *); /* first of all in its `done` */
/* The asker wants the call back now; it comes back as usual, and
 * `cancelled` runs after that. */
void read_call_cancel(struct read_call *);
void read_op_release(struct read_op *); /* drops the records and the producers */
/* Does its follower need a response even without records? */
bool read_op_has_news(const struct read_op *, int64_t high_watermark, int64_t log_start);

/* read_limit.c: the room that is left in a response. */
struct read_budget {
	int64_t left, n_searched;
	bool has_records, is_full;
};
/* Charges the next partition of the response; returns how many of its bytes there is room for. */
int64_t read_budget_take(struct read_budget *, const struct read_op *);
/* After a read: copies the records of an op with must_copy, if they fit `room`; else counts their
 * file as pinned. */
void read_op_keep_records(struct read_op *, struct shard *, int64_t room);
void read_op_drop_records(struct read_op *);
/* Sends a call that is home to its shard again, which shortens each read to `granted`. */
void read_call_shorten(struct read_call *, void (*done)(struct call *));

/* On the owner: something moved; wakes the watches it concerns. */
void read_wake(struct partition *, enum read_wake why);
void read_wake_cold(struct partition *); /* the watches of cold ops */
void read_ready(struct shard *); /* end of turn: woken calls are read again */

/* Of read.c: a call waits, and does no more. */
void read_park(struct read_call *);
void read_unpark(struct read_call *);
int64_t read_bound(const struct read_call *, const struct partition *); /* it may read up to here */
