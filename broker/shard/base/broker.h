/* broker.h - what all shards of one broker process share.
 *
 * Filled by main before the first shard runs and read-only afterwards, except for what is atomic
 * here and what a comment gives to one shard.  A partition belongs to the shard that broker_shard
 * names, for the life of the process; nobody else touches it. */
#pragma once
#include "broker/core/quota/throttle.h"
#include "broker/shard/base/agreement.h"
#include "broker/config/broker_conf.h"
#include "common/env/env.h"
#include "common/meta/history.h"

struct image;
struct shard;
struct dirs;
struct ctl_line;
struct tls_context;

#define CLUSTER_ID_TEXT 64

struct broker {
	const struct broker_conf *conf;
	const struct conf_store *store; /* the options as text, for DescribeConfigs */
	const struct conf_row *rows;
	int n_rows;
	struct dirs *dirs;
	struct client_limits *limits; /* broker/client's */
	struct buckets *buckets;      /* the same */
	struct share_sessions *share_sessions; /* broker/api's */
	struct telemetry *telemetry;           /* the metrics that clients push */
	struct dead_letter_faults *dead_letter_faults; /* broker/share's */
	struct oauth_keys *oauth_keys[BROKER_LISTENERS_MAX]; /* the same; NULL: no OAUTHBEARER */
	/* By listener, NULL where it is in the clear; the last is for controllers. */
	struct tls_context *tls[BROKER_LISTENERS_MAX + 1];
	struct tls_context *token_trust[BROKER_LISTENERS_MAX]; /* of oauth_keys; NULL: none */
	const struct oauth_keys_status *token_status[BROKER_LISTENERS_MAX]; /* the same */
	const struct sasl_provider_ops *sasl_providers; /* NULL in the simulator */
	struct tls_overrides *tls_overrides; /* shard 0's; NULL: the env has no TLS */
	struct uuid incarnation; /* random per start */
	struct history_position seen_at_start; /* of the metadata, as the log directories say */
	_Atomic bool is_isolated; /* cut off from the cluster: isolation.h */
	_Atomic bool has_refused_metadata; /* the controllers had less than that */
	/* A replica was put aside because the metadata lacks it and no record removed it. */
	_Atomic bool has_unexplained_replicas;
	_Atomic uint64_t recovery_claim; /* known_metadata.c: metadata offset and controller id */
	struct ctl_line *ctl; /* the line to the controller: used on shard 0 alone */
	int n_shards;
	struct shard *shards[BROKER_SHARDS_MAX];
	/* Written by shard 0 before it publishes the first image; the others read it after that. */
	char cluster_id[CLUSTER_ID_TEXT];
	/* shared by the shards */
	struct throttle leader_throttle, follower_throttle, dirs_throttle, cleaner_throttle;
	struct throttle scrub_throttle;
	_Atomic int32_t n_damaged_at_start; /* partitions that may still be: damage_hint.h */
	struct compacting *compacting; /* shard 0's */
	struct disk_forecast *disk_forecast;       /* the same */
	struct client_report *client_report; /* condition.h; NULL in tests of less than a broker */
	struct load_reporter *load_reporter;       /* shard 0's */
	struct disk_choices *disk_choices; /* the balancer's; each shard has its part */
	struct copy_pacing *copy_pacing; /* of the balancer's moves; shared by the shards */
	struct agreement agreement;
	struct store *object_store; /* of tiered storage, or NULL; then so are the next two */
	struct store_monitor *store_monitor;
	struct remote_cache *remote_cache;
	struct throttle upload_throttle, download_throttle;
	_Atomic int32_t n_uploads, n_downloads;
	struct mirror_managers *mirror_managers; /* shard 0's */
	struct mirror_monitor *mirror_monitor;   /* the same */
	struct Weir__NodeFindings *mirror_findings; /* the same; NULL: there is no mirror */
	struct mirror_limits *mirror_limits;     /* bandwidth; shared by the shards */
	struct trash *trash;           /* the same, but for what trash.h allows; NULL: none */
	/* Called once on shard 0, when no log directory is left to work with; NULL: nobody
	 * cares. */
	void (*failed)(void *arg);
	void *failed_arg;
	/* log.level in force, on shard 0 whenever configs change; NULL: the log is not this
	 * broker's alone. */
	void (*log_level)(struct str);
	_Atomic int64_t free_bytes_min; /* log.dir.free.bytes.min in force; shard 0 writes it */
	/* when a limit of connections turned a client away last; 0: never */
	_Atomic int64_t limit_ms;
	bool is_near_limit; /* of descriptors, and said so; shard 0's */
	_Atomic int64_t n_pinned_files; /* serve/pinned_files.h */
	_Atomic int64_t dropped_ms; /* when a partition was dropped last; 0: never */
	/* The active controller's defaults for new topics; 0: it has not sent them. */
	_Atomic int32_t default_partitions, default_replication_factor;
	_Atomic int64_t freed_bytes; /* of idle buffers, since the heap was last trimmed */
	_Atomic int64_t n_changes; /* of partitions that came, went or got another role */
	struct checkpoints *checkpoints; /* shard 0's; NULL in tests of less than a broker */
};

/* The shard that owns a partition. */
struct shard *broker_shard(const struct broker *, struct uuid topic_id, int32_t partition);
/* Where brokers find that one: its listener of the same name as our inter-broker one, else the
 * first of the same protocol.  False: the image does not know it, or no address of it. */
bool broker_addr(const struct broker *, const struct image *, int32_t id, struct peer_addr *);
/* The key of a partition in a shard's map. */
uint64_t partition_key(struct uuid topic_id, int32_t partition);
