/* shard.h - one actor of a broker: a thread in production, a turn of the queue in the simulator.
 *
 * Owns its partitions, the fetchers of those it follows, and the connections accepted on it
 * (broker/client's, behind `clients`).  Everything here runs on the shard's own thread; other
 * shards reach it by mail only.  The image it holds is the newest published one.  pump.c keeps
 * it going. */
#pragma once
#include "broker/core/partition/refused_batches.h"
#include "broker/core/partition/tail_cache.h"
#include "broker/log/open_files.h"
#include "broker/log/prealloc.h"
#include "broker/shard/base/broker.h"
#include "broker/shard/base/call.h"
#include "broker/shard/base/counts.h"
#include "broker/shard/replication/lost_peers.h"
#include "broker/shard/replication/stream.h"
#include "broker/shard/serve/read_notice.h"
#include "broker/shard/tasks/scrubbing.h"
#include "common/base/arena.h"
#include "common/base/map.h"
#include "common/env/env.h"
#include "common/env/nudge.h"
#include "common/env/secret.h"
#include "common/meta/image.h"
#include "common/meta/config/topic_conf.h"

/* Short against replica.fetch.wait.max.ms, long against a burst of appends. */
#define HW_NEWS_MS 5 /* how long parked followers may not know the newest high watermark */

struct txn_verifier;
struct partition;
struct coord_hooks;
struct api_shard;
struct clients;

struct shard_topic_conf { /* the one asked for last */
	int64_t image_offset;
	struct uuid topic_id;
	struct topic_conf conf;
};

/* Returns freed memory to the system after a burst, or when many partitions came or went. */
struct memory_care {
	struct job job;
	int64_t n_seen, n_trimmed; /* broker->n_changes: at the last look; then */
	bool is_busy;
};

/* The one chunk of a log that the shard is writing back to a directory (flushing.c). */
struct writeback_job {
	struct job job;
	struct partition *p; /* NULL: not under way */
	struct writeback_chunk piece, stale; /* to write; to drop from the cache; file NULL: none */
	int32_t n_flushes; /* under way there because of dirty_bytes.h */
};

/* A shard's use of the journals of the log directories (flushing.c). */
struct shard_journaling {
	struct list waiting; /* partitions that are journaled at the end of this turn */
	struct list pinning; /* partitions that may have records in a journal alone */
	struct nudge submit, sweep;
	int32_t n_syncing; /* flushes under way that free journal space */
};

struct shard_appends { /* append_queue.c */
	struct list sleepers; /* preparations of logs without files that wait for descriptors */
	struct timer timer;
	int32_t n_waking;         /* such preparations that were submitted */
	int64_t crowded_until_ms; /* then they wait no longer; 0: there are descriptors */
	int64_t kept_bytes;       /* of append_queue_keep */
};

struct pass { /* how far one has come (pass.h); zeroed: before the first partition */
	uint32_t slot;
};
struct change_turns { /* of one log directory (log_change.h) */
	int32_t n_taken;
	struct list waiting;
};

struct shard {
	struct broker *broker;
	struct env *env;
	int id;
	struct secret secret;  /* of the cluster */
	struct image *image;   /* NULL before the first */
	struct dynamic_conf dynamic; /* in force here */
	struct retention_conf retention; /* effective: the most lenient of all brokers */
	struct shard_topic_conf topic_conf;
	struct map partitions; /* partition_key -> struct partition */
	struct map follows;    /* follow_key -> struct follow */
	uint64_t n_stream_tokens; /* that its followers have drawn */
	struct shard_streams streams;
	struct tail_cache tail;
	struct lost_peers lost;      /* leaders that were there a moment ago */
	struct timer contact_timer;  /* replication/contact.h */
	int64_t absent_ms;           /* when a pause or an isolation last ended; 0: never */
	struct counts counts;
	struct refused refused; /* batches; batch_order.h asks */
	struct open_files files; /* of the partitions' logs */
	struct writeback_job write_back[BROKER_DIRS_MAX];
	struct change_turns change_turns[BROKER_DIRS_MAX];
	struct shard_appends appends;
	struct shard_journaling journaling;
	int64_t bytes_to_measure; /* appended until the free space is measured again (space.h) */
	struct scrubber scrubber;
	struct tier_tasks *tier_tasks; /* these two are NULL without an object store */
	struct remote_reads *remote_reads;
	struct file_checks *file_checks[BROKER_DIRS_MAX]; /* file_checks.h; NULL: none is due */
	struct service_check *service_check; /* NULL in tests of less than a shard */
	struct list suspects;                /* partitions (suspects.h) */
	struct list openings;  /* partitions whose logs are being opened, oldest first */
	struct arena open_jobs; /* their memory, while there are any */
	int32_t n_open_jobs;
	struct list ready;     /* woken read_calls */
	struct read_notices notices;
	struct nudge look_at_ready;
	/* Partitions whose parked followers have not heard the high watermark. */
	struct list hw_lagging;
	struct timer hw_timer;
	/* Partitions with parked followers that the leader's throttle holds back. */
	struct list throttled;
	struct timer throttle_timer;
	struct timer lag_timer;  /* REPLICA_EV_TICK, every replica.lag.time.max.ms / 2 */
	struct timer care_timer; /* flush.ms, retention, producer expiry */
	struct pass lag_pass, care_pass;
	uint32_t care_turn;
	int64_t next_care_ms; /* of all partitions, where there are many */
	bool care_retains, care_forgets; /* segments; producers: in this turn */
	struct memory_care memory; /* shard 0 only */
	int64_t next_retention_ms, next_producers_ms, next_shrink_ms;
	struct list deletions;    /* directories of deleted partitions on their way out */
	struct rename_batch *renames; /* of those, by log directory; NULL before the first */
	struct dir_assignments *dir_assignments; /* NULL until one is needed */
	struct map leaving;       /* partition_key of those whose directory has its name still */
	int64_t image_before;     /* offset of the image before this one */
	bool has_no_strays;       /* directories of topics that are no more were put aside */
	struct nudge look_at_applied; /* to shard 0: `applied` moved */
	bool is_stopping;
	struct validator *validator;           /* of producers' batches */
	struct clients *clients;               /* broker/client's */
	struct api_shard *api;                 /* broker/api's */
	struct coord_hooks *coord_hooks;       /* broker/coord's, or NULL */
	struct mirror_hooks *mirror_hooks;     /* broker/mirror's, or NULL */
	struct share_hooks *share_hooks;       /* broker/share's, or NULL */
	struct dead_letters *dead_letters;     /* the same */
	struct share_status *share_status;     /* the same */
	struct share_state_client *share_state_client; /* broker/coord's, or NULL */
	struct txn_verifier *txn_verifier; /* who asks transactions' coordinators, or NULL */
	void (*image_adopted)(struct shard *); /* broker/client's, after the first image */
	/* broker/client's, after each image with other users */
	void (*users_changed)(struct shard *);
	void (*close_clients)(struct shard *); /* broker/client's, when isolation begins */
	void (*forget)(struct partition *); /* a dropped one that no job holds any more */
	_Atomic int64_t applied; /* image offset in force here, logs open; read by shard 0 */
};

struct shard *shard_new(struct broker *, struct env *, int id);
/* Process end, the loops have ended: first the logs (close_logs.h), then the rest. */
void shard_free(struct shard *);
void shard_start(struct shard *);
/* Lets go of clients and leaders: whoever waits is answered, timers and fetchers end.  Twice is
 * fine. */
void shard_stop(struct shard *);
/* Mail from shard 0: adopt this image (moves the reference). */
void shard_publish(struct shard *, struct image *);
/* Runs read_ready at the end of this turn. */
void shard_want_ready(struct shard *);
/* Tell parked followers within some ms. */
void shard_note_hw(struct shard *, struct list *partition_node);
/* The leader's throttle has room for its followers again in so many microseconds. */
void shard_note_throttled(struct shard *, struct list *partition_node, int64_t wait_us);
