/* seen_position.h - records in every log directory the broker's registration, and how far it has
 * seen the metadata log; lives on shard 0.
 *
 * Each directory has its own jobs: one small write to the page cache for each metadata push, synced
 * in the background.  A log opens only when its directory has the position that assigned it.  So
 * after a stop or a kill the position is exact: every replica on disk was assigned at or before it.
 * After a power loss, or in a copy of the directory, it may be older than the replicas.  It then
 * still tells an outdated controller, but it cannot prove that a record removed a replica.
 *
 * A directory that has replicas and no id gets its id written only when the metadata assigns them
 * to it.  Beside a recorded id, the next start would take them for outdated copies of replicas in a
 * missing directory, and keep them offline (partition_open.c).
 *
 * A failed write is retried, and is no reason to stop or to fail the directory.  Only a broker
 * that has no replica and no recorded id waits for the retry: it stays fenced until then. */
#pragma once
#include "broker/log/format/position_file.h"
#include "broker/shard/base/broker.h"

struct seen_state {
	int64_t version;           /* counts the changes */
	int64_t broker_epoch;      /* of the registration; -1: none */
	struct position_file file; /* offset 0: no metadata has come */
};
struct seen_dir {
	struct seen *seen;
	int dir;
	struct seen_state written;
	struct timer timer;
	bool is_writing, is_syncing, is_dirty, must_retry, withholds_id;
	bool is_blank; /* it has no replicas, and the write of its id has failed */
	struct file *file;
	/* Each job owns the fields below it while it runs. */
	struct job write_job;
	struct seen_state writing;
	struct file *opened;
	bool writes_id, has_failed;
	struct job sync_job;
	bool is_name_synced;
};
struct seen {
	struct broker *broker;
	struct env *env;
	struct history_position position;
	bool is_exact; /* no replica on disk is unaccounted for at this position */
	bool was_adopted; /* a directory had the mark of weir storage adopt at the start */
	int64_t kafka_epoch; /* the highest in those marks */
	struct seen_state wanted;
	struct seen_dir dirs[BROKER_DIRS_MAX];
	void (*on_progress)(struct seen *);
	bool is_stopped;
};

/* Reads the log directories; blocks.  on_progress: a seen_is_ function may have become true. */
void seen_open(struct seen *, struct broker *, void (*on_progress)(struct seen *));
void seen_register(struct seen *, int64_t broker_epoch); /* meta.properties and the run marker */
/* Before seen_save, with metadata that has the registration of this process. */
void seen_release_ids(struct seen *, const struct image *);
void seen_save(struct seen *); /* after a change of position or is_exact */
/* Neither waits for a directory that is offline or stalled, or whose write has failed, unless all
 * directories are blank. */
bool seen_is_registered(const struct seen *); /* in every directory */
bool seen_is_saved(const struct seen *);      /* in one: a start takes the highest position */
bool seen_is_adopted(const struct seen *);    /* from Kafka, and no metadata has come since */
void seen_stop(struct seen *);
void seen_close(struct seen *); /* when no job runs any more; blocks */
