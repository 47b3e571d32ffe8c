/* topic_conf.h - every topic config: its row (type, range, default, sentence) and its value.
 *
 * A topic's value is its own override, else this broker's dynamic config, else the cluster-wide
 * dynamic default (both under the broker's name for it, the row's alias), else the broker's options
 * file, else the row's default.  The controller checks against the rows, brokers run on the values
 * and answer DescribeConfigs from both.  Of the defaults that remove data, the most lenient of all
 * brokers counts (retention_conf.h).
 *
 * min.insync.replicas comes from the records alone, topic or cluster-wide: leader and controller
 * must mean the same by it, or one commits without replicas that the other takes for complete
 * (KIP-966).  As in Kafka, what a broker's file says of it has no effect.  While the cluster says
 * nothing either, the controller gives each topic a default that fits its replicas
 * (image_topic_default): no override, and replaced by what the cluster says later.
 *
 * Rows named internal.* are for tests and tools, and described only where they are set. */
#pragma once
#include "common/base/conf/conf.h"
#include "common/meta/image.h"

enum topic_compression {
	TOPIC_PRODUCER,
	TOPIC_UNCOMPRESSED,
	TOPIC_GZIP,
	TOPIC_SNAPPY,
	TOPIC_LZ4,
	TOPIC_ZSTD,
};
enum topic_flush_ack { TOPIC_ACK_WRITTEN, TOPIC_ACK_SYNCED };
enum topic_timestamp { TOPIC_CREATE_TIME, TOPIC_LOG_APPEND_TIME };

/* Numbers mean what Kafka's docs say: -1 no limit, INT64_MAX never. */
struct topic_conf {
	int64_t delete_retention_ms, file_delete_delay_ms;
	int64_t flush_messages, flush_ms;
	int64_t max_compaction_lag_ms, min_compaction_lag_ms;
	int64_t timestamp_before_max_ms, timestamp_after_max_ms;
	int64_t retention_bytes, retention_ms;
	int64_t segment_ms, segment_jitter_ms;
	int64_t local_retention_bytes, local_retention_ms;
	int64_t remote_copy_lag_bytes, remote_copy_lag_ms, remote_copy_interval_ms;
	double min_cleanable_dirty_ratio;
	int32_t index_interval_bytes, max_message_bytes, min_insync_replicas;
	int32_t segment_bytes, segment_index_bytes, max_decompressed_bytes;
	int32_t compression, timestamp_type, flush_ack; /* the enums above */
	int32_t gzip_level, lz4_level, zstd_level;
	bool preallocate, unclean_election, is_dead_letter_queue;
	bool remote_storage, remote_copy_disabled, remote_delete_on_disable;
	bool is_pinned;
	bool is_deleted, is_compacted;           /* cleanup.policy */
	bool ignores_compaction; /* cleanup.policy has `compact`, but the topic is tiered */
	struct str cleanup_policy; /* only of an options file; see topic_conf_settle */
	struct str text; /* of options that are checked and shown, not acted on */
};

#define TOPIC_CONF_PINNED "balancer.pinned"

/* What a topic with three replicas gets for min.insync.replicas when nobody says anything. */
#define TOPIC_CONF_SAFE_MIN_ISR "2"

extern const struct conf_row topic_conf_rows[];
extern const int topic_conf_n_rows;

const struct conf_row *topic_conf_row(struct str name);          /* NULL: no such topic config */
bool topic_conf_is_shared(const struct conf_row *);      /* never of one broker: see above */
/* Whether Kafka lacks this topic config.  Responses mark it read-only, so that MirrorMaker and
 * other tools leave it out when they copy a topic; it can be changed nevertheless. */
bool topic_conf_is_extension(const struct conf_row *);
/* Why this value of a topic config has no effect.  NULL: it has one, or is the default. */
const char *topic_conf_explain_idle(const struct image *, struct str name, struct str value);
/* RETENTION_OPTIONS: the row does not decide when data is removed. */
enum retention_option topic_conf_retention_option(const struct conf_row *);
/* Does the value fit?  why: one sentence with the way out. */
must_check enum err topic_conf_check(struct str name, struct str value, char *why, size_t cap);

/* The same for a default of every topic, under its broker's name: there a retention of 0, with
 * which somebody empties one topic, can only be a mistake. */
must_check enum err topic_conf_check_default(struct str broker_name, struct str value, char *why,
					     size_t cap);
#define TOPIC_CONF_KEEPS_NOTHING                                                                   \
	"would delete every record of every topic; -1 keeps them forever"

void topic_conf_defaults(struct topic_conf *);
/* The same options for a broker's file, under their broker names, for fields of a struct topic_conf
 * at that offset of the options.  Returns how many, at most topic_conf_n_rows.  After parsing the
 * file: topic_conf_settle. */
int topic_conf_broker_rows(struct conf_row *out, size_t at);
void topic_conf_settle(struct topic_conf *);

/* The values in force for a topic on broker self (-1: nowhere in particular); fixed: the broker's
 * own, settled.  topic NULL: what a new topic gets. */
void topic_conf_of(const struct topic_conf *fixed, const struct image *, int32_t self,
		   const struct image_topic *topic, struct topic_conf *out);
/* For a topic that ignores compaction: the rest of a cleanup.policy. */
struct str topic_conf_drop_compaction(struct str policy);
/* Does a list of throttled replicas ("0:1,0:2", "*") name this one? */
bool topic_conf_throttles(struct str list, int32_t partition, int32_t broker);
void topic_conf_set(struct topic_conf *, struct str name, struct str value); /* invalid: ignored */
/* One value as DescribeConfigs shows it. */
struct str topic_conf_text(const struct topic_conf *, const struct conf_row *, char *tmp,
			   size_t cap);
