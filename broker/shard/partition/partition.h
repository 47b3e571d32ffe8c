/* partition.h - one replica of one partition on the shard that owns it: the pure cores (replica,
 * epoch cache, producers), the log, and who waits for what.
 *
 * Events go in (metadata, appends, fetches, answers), partition_step carries out the effects of
 * the replica automaton.  Created when metadata assigns it; its log opens in a job, and until then
 * it is OPENING: nobody is served.  A log that failed makes it OFFLINE until restart.
 * partition_open.c has the birth, partition_adopt.c what metadata says, partition_step.c the events
 * and what follows, partition_end.c the end.  A produce's life and a fetch's: broker/README.md. */
#pragma once
#include "broker/core/partition/aborted_txns.h"
#include "broker/core/partition/discard_rule.h"
#include "broker/core/partition/epoch_cache.h"
#include "broker/core/partition/load_meter.h"
#include "broker/core/partition/log_growth.h"
#include "broker/core/partition/handover.h"
#include "broker/core/partition/producer.h"
#include "broker/core/partition/replica.h"
#include "broker/core/quota/copy_rate.h"
#include "broker/log/log.h"
#include "broker/shard/partition/append_queue.h"
#include "broker/shard/partition/copy_state.h"
#include "broker/shard/partition/suspects.h"
#include "broker/shard/tasks/former_retention.h"
#include "broker/shard/replication/isr.h"
#include "broker/shard/replication/producer_sync.h"
#include "broker/shard/serve/read_notice.h"
#include "broker/shard/tasks/scrubbing.h"
#include "common/meta/image.h"
#include "common/meta/config/topic_conf.h"
#include "common/wire/kerr.h"

struct shard;
struct follow;
struct move;

enum partition_state { PARTITION_OPENING, PARTITION_OPEN, PARTITION_OFFLINE };

enum follow_state {
	FOLLOW_NONE, /* leader here, or nobody to follow */
	FOLLOW_FETCHING,
	FOLLOW_BACKOFF, /* refused; again at retry_ms */
	FOLLOW_FAILED,  /* fenced in our own epoch: until the next metadata */
};
struct following {         /* the follower's side; owned by follow.c */
	struct follow *at; /* NULL with FOLLOW_NONE */
	enum follow_state state;
	struct list node;   /* on the fetcher's list of members */
	struct list change; /* on its list of what the next request must tell */
	bool in_session;    /* the leader's session knows the partition */
	bool is_urgent;     /* tell it now, even past a long poll in flight */
	bool told_full;     /* its last request said that the disk is full */
	bool is_probing;    /* follow.h */
	bool needs_range;   /* out of the leader's range: its log end and start are asked next */
	int32_t epoch;      /* leader epoch that we follow in */
	uint64_t since;     /* number of the first request that told our leader epoch */
	int64_t comparing_since_ms; /* waits for an index of the remote log; 0: does not */
	int64_t stream_token; /* stream.h; changes with `since`; 0: it takes no stream */
	int64_t retry_ms, rest_ms; /* rest_ms doubles with every refusal */
	int64_t bulk_from_ms; /* it does not move to the bulk fetcher earlier */
	struct held_response *held; /* while it waits for its log, or NULL */
};

struct reconcile { /* owned by reconcile.c; zeroed at first */
	int64_t checkpointed_high_watermark; /* divergence.h; 0 once a leader agreed with it */
	/* Every replica once had the log up to here, so compaction may have removed the tombstones
	 * and markers below it. */
	int64_t tombstones_removed_to;
	int64_t expired_to; /* a closer bound of those that this log lacks; it is not stored */
	int32_t loss_epoch;          /* of the metadata that gave the replica its role */
	int32_t passed_loss_epoch;   /* the log does not predate that loss; stored */
	int32_t resigned_epoch;      /* we do not lead in it, whatever metadata says; 0: none */
	int32_t unsupported_epoch;   /* in it, the controller was too old for a report; 0: none */
	int32_t logged_epoch;        /* the refusal to truncate was logged in it */
	int32_t offered_in_epoch, offered_epoch; /* reconcile_offer_log */
	bool has_lost_start, is_loss_certain, is_forgetting_start; /* lost_start.h */
	struct reconcile_call *call; /* in flight, or NULL */
};

struct durable_start { /* owned by durable_start.c; none is above the log start */
	int64_t offset;        /* the log start that a crash would leave, at least */
	int64_t checkpointing; /* in the checkpoint that is being written */
	int64_t marking;       /* in the marker that is being synced */
	bool is_marking;
	bool was_refused; /* a full disk has kept `offset` from being stored */
};

struct discarding {               /* the jobs of discard.h; zeroed at first */
	struct trim *queued_trim; /* has not begun, so its offset may still rise; or NULL */
	int64_t trimmed_ms;       /* monotonic: when the trash may last have got a trim; 0: never */
	bool is_cutting;          /* a struct discard_cut is queued or running */
	bool is_adoption_due;     /* metadata waits for it, or for a rebuild (partition_adopt.c) */
	bool is_retaining, is_retention_due; /* tasks/retention.c */
	bool awaits_restart;                 /* at the end of its remote log (tier/local_log.h) */
	int64_t leader_start; /* the log start rises to it when the remote log allows; 0: none */
	/* A mirror's copy: the last recovery that it has seen, and its remote log's end then. */
	int64_t recovery_offset, recovered_remote_end;
};

struct rebuilding { /* of the producers; owned by partition_rebuild.c */
	bool is_pending;
	enum err error; /* of the last attempt; it is repeated to callers until retry_ms */
	int64_t retry_ms;
};

struct dirty_bytes { /* owned by dirty_bytes.c */
	int64_t bytes, units;
	int dir; /* whose total has the units */
};

struct partition {
	struct shard *shard;
	struct uuid topic_id;
	int32_t number;
	struct str topic; /* within dir_name */
	struct metric *counts; /* of the topic, on this shard */
	int64_t overcounted[2]; /* bytes counted as sent but not sent: to consumers, to followers */
	int dir;          /* index in dirs; -1: none yet */
	enum partition_state state;
	bool is_missing; /* its log directory, at the start; `dir` is -1 until it is rebuilt */
	bool is_dropped; /* metadata took it away: it goes when no job holds it */
	enum discard_verdict verdict; /* once dropped: what becomes of its directory */
	struct trash_draft *trash;    /* once dropped: its manifest (trash_put.h), or NULL */
	struct former_retention former_retention;
	struct trash_run *trash_run; /* owned: the entry that trims extend (trash_put.c), or NULL */
	struct durable_start durable_start;
	struct discarding discarding;
	struct rebuilding rebuilding;
	bool is_leaving; /* dropped, and the one that shard->leaving names */
	int32_t n_jobs;  /* jobs that hold this partition: it stays until they are back */
	struct topic_conf conf;
	struct replica replica;
	struct plog *log;
	struct list changes;   /* of the log (log_change.h); the first one may be running */
	struct mail *deferred; /* until that one has ended */
	struct append_queue appends;
	struct dirty_bytes dirty;
	int64_t next_upkeep_ms; /* not before (log_upkeep.c) */
	struct epoch_cache epochs;
	struct producers producers;
	struct producer_sync sync;
	struct aborted aborted;  /* aborts.h */
	int64_t aborts_saved;    /* those with a marker below are in their files */
	bool had_txn_checksums;  /* that file may exist since the start */
	uint32_t epochs_saved; /* version on disk */
	uint32_t epochs_deferred; /* version that adds to it only an epoch without records */
	bool is_saving_epochs;
	bool has_lowered_point; /* its closed log has left that file: plog_leave_lowered */
	bool lacks_producers; /* the snapshot of a roll could not be written */
	bool doubts_producers; /* a truncation went before, and they could not be built again yet */
	struct list to_journal, in_journal; /* on the shard's lists (flushing.c) */
	struct timer buffer_timer; /* writes the log's buffered appends */
	struct list saves; /* snapshots of the producers that are to be written (persist.c) */
	int64_t epochs_saving_from; /* lowest offset that this write concerns */
	int64_t recovery_point; /* once the log is closed */
	int64_t seen_end;       /* its files were last checked when the log ended here */
	struct list waits; /* parked acks=all appends, by required offset (delayed_produce.h) */
	int32_t laggard;   /* as it was before the step, while is_stepping */
	bool is_stepping;
	struct suspicion suspect;
	struct list watches;    /* parked reads (read.h) */
	uint64_t subscribers[READER_KINDS]; /* masks of shards (read_notice.h) */
	uint64_t tail;                  /* its newest batch in shard->tail, while it leads */
	struct stream_member *streamed; /* one for each follower that was streamed to (stream.h) */
	struct list cold_loads, disk_waiters, in_refused_reads; /* cold_read.c */
	/* On the shard's list of high watermarks that followers have not heard of. */
	struct list hw_lagging;
	struct list throttled;  /* on the shard's list of those whose followers wait for room */
	uint32_t slow;          /* leader.replication.throttled.replicas: a mask, as the ISR */
	uint32_t paced;         /* the replicas that the balancer is adding: a mask, as the ISR */
	struct copy_backlog replica_backlog, disk_backlog; /* copy_pacing.h */
	struct load_meter load; /* load_reporter.h */
	bool is_slow;           /* follower.replication.throttled.replicas names this replica */
	struct list opening;    /* on the shard's list while OPENING */
	struct open_job *open_job; /* partition_open.c's, until it is back */
	int64_t opening_before; /* image offset that does not include this assignment */
	struct list gates;      /* transactions that begin (txn_verify.h) */
	int64_t n_rechecks;     /* calls of txn_verify_recheck */
	struct list deletes;    /* parked DeleteRecords (delete_records.h) */
	struct isr_item *isr; /* a proposal on its way, or NULL */
	struct handover handover; /* who led before (succession.h) */
	int32_t lost_epoch; /* of the last unclean election; 0: none */
	int64_t checked_coordinator_losses; /* txn_orphans.h */
	int64_t watched_end, watched_ms;    /* the same: this leader's log end at that time */
	int64_t overdue_checked_ms;         /* the same */
	struct following follow;
	struct reconcile reconcile;
	struct report *report;  /* of what it lost, or NULL (replica_report.h) */
	struct move *move;      /* to another log directory, or NULL (move.h) */
	bool is_swapping;       /* its move is changing its path: no job may start on that */
	int64_t compacted_to;   /* each key once below; cleaner-offset-checkpoint */
	bool doubts_compacted_to; /* see partition_get_clean_end */
	struct compact_note *compact; /* or NULL (compacting.h) */
	struct tier_task *tier_task;  /* while it leads a tiered partition, or NULL */
	struct scrubbed scrubbed;
	struct growth growth;   /* disk_forecast.h */
	int64_t forecast_growth_bytes; /* the same: the most that it grows within an hour */
	struct image_mirroring mirroring; /* as of the leader epoch that the replica knows */
	bool is_read_only;                /* a topic of a mirror, or a sealed one */
	struct copy_state copy;
	struct mirror_partition *mirror;  /* broker/mirror's while this leader copies, or NULL */
	struct share_groups *share; /* broker/share's while this leader has any, or NULL */
	void *coord; /* the coordinator that its leader hosts, or NULL (listener.h) */
	char *dir_name; /* owned: "topic-0" */
};

#define PARTITION_PATH_MAX 640
void partition_path(const struct partition *, char out[PARTITION_PATH_MAX]);

struct partition *partition_find(const struct shard *, struct uuid topic_id, int32_t number);
struct partition *partition_find_for_append(const struct shard *, struct uuid topic_id,
					    int32_t number);
/* Metadata: create or adapt the replica of this broker. */
void partition_assign(struct shard *, const struct image_topic *, int32_t number);
/* Metadata: not ours any more, or the topic is gone: the directory is renamed and removed later.
 * Whoever waits is told e. */
void partition_drop(struct partition *, enum kerr e);
void partition_resume_adoption(struct partition *); /* after a change of its log */
void partition_refresh_brokers(struct partition *);
void partition_refresh_conf(struct partition *, const struct image_topic *);
/* The settings in force here, in p->conf. */
void partition_resolve_conf(struct partition *, const struct image_topic *);
struct plog_config partition_log_config(const struct partition *);
void partition_opened(struct partition *); /* its log is there: take up its role */
/* Process end, nothing else runs: close writes the producers' snapshot and closes the log.
 * is_synced: the caller has written all that, and has synced the file system (close_logs.c). */
void partition_close(struct partition *, bool is_synced);
void partition_free(struct partition *);

/* Feeds one event to the replica and carries out what follows from it. */
void partition_step(struct partition *, const struct replica_event *);
/* replica_find_laggard for a wait that ends now, perhaps because the laggard has caught up. */
int32_t partition_find_laggard(const struct partition *, int64_t now_ms);
/* The log refused: the directory goes offline, whoever waits is told. */
void partition_fail(struct partition *, enum err);
/* True: it is offline, or is so from now on: its directory failed with another one (KIP-112). */
bool partition_fail_if_lost(struct partition *);
/* Was it only a full disk, or no descriptor for a file?  Then nothing is lost: writing goes on
 * when there is room (dirs_fill). */
bool partition_note_full(struct partition *, enum err);
/* Answers whoever waits on it, stops following. */
void partition_let_go(struct partition *, enum kerr);
void partition_start_moved(struct partition *); /* the log's start is a new one */
void partition_forget(struct partition *); /* no job holds it: its directory goes */
void partition_submit(struct partition *, struct job *); /* to the threads of its directory */
void partition_job_back(struct partition *); /* which held it; it may be gone after this */
/* One finished opening, or was dropped: shard->applied may move. */
void shard_note_applied(struct shard *);
bool partition_is_leader(const struct partition *);
bool partition_is_in_sync(const struct partition *, int32_t broker);
/* What a client hears when this broker cannot serve it. */
enum kerr partition_refusal(const struct partition *);
/* What readers of committed data may see: below the high watermark, and below the first transaction
 * that is not decided. */
int64_t partition_last_stable(const struct partition *);
/* The offset below which each key occurs once.  After a kill or a repair that is 0, until the next
 * compaction: records below compacted_to may have been fetched again, and compaction would drop a
 * tombstone without dropping its key's older values among them. */
int64_t partition_get_clean_end(const struct partition *);
/* Where a leader epoch ends in this log, for a follower or a consumer that has seen it. */
struct epoch_entry partition_find_epoch_end(const struct partition *, int32_t epoch);
/* Before it leads: raises the high watermark to an offset that is known to be committed. */
void partition_learn_committed(struct partition *, int64_t end);
/* Is the replication to this follower throttled: named by the topic, and not caught up? */
bool partition_throttles(const struct partition *, int32_t follower);
