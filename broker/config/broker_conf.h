/* broker_conf.h - the options of a broker: server.properties with Kafka's names.
 *
 * One row per option (broker_conf.c) carries name, type, range, default and text; the rows are
 * also what DescribeConfigs answers for a broker.  Filled once by main before the first shard
 * starts and read-only from then on; what may change at run time comes from the metadata image
 * (topic_conf.h).  Text lives in the conf_store. */
#pragma once
#include "broker/config/sasl_conf.h"
#include "common/audit/conf.h"
#include "common/base/conf/conf.h"
#include "common/env/env.h"
#include "common/env/store_conf.h"
#include "common/env/tls.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/meta/config/topic_conf.h"

#define BROKER_LISTENERS_MAX 8
#define BROKER_QUEUED_BYTES (256 << 20) /* queued.max.request.bytes=-1 */
#define BROKER_JOURNAL_BYTES_MIN (32 << 10) /* as JOURNAL_BYTES_MIN; less disables the journal */
#define BROKER_DIRS_MAX 16
#define BROKER_SHARDS_MAX 64

struct broker_listener {
	struct str name, protocol;   /* PLAINTEXT, SSL, ... */
	struct tls_conf tls;         /* where the protocol has it */
	struct sasl_conf sasl;
	struct connection_limits connections; /* its own, from the file */
	struct peer_addr bind;       /* where we listen */
	struct peer_addr advertised; /* what others are told; port 0 follows the bound one */
};

struct share_limits {
	int32_t session_ms, heartbeat_ms, assignment_ms, lock_ms, deliveries_max, locks_max;
};

struct tier_conf { /* remote.* */
	bool is_enabled;
	struct store_conf store;
	int32_t task_interval_ms, n_uploads, n_downloads;
	int64_t upload_rate, download_rate; /* bytes per second */
	int64_t cache_bytes, abandoned_ms, read_timeout_ms;
};

struct registry_conf { /* schema.registry.* */
	struct str urls, user_info, bearer_token;
	struct tls_conf tls;
};

struct broker_conf {
	int32_t node_id;
	struct str process_roles, listeners, advertised_listeners, security_map,
		inter_broker_listener, inter_broker_protocol;
	struct str controller_listeners, controller_servers, controller_voters;
	struct str log_dirs, rack, cluster_id, http_listener, http_tls_listener;
	bool http_actions, http_messages, http_public_metrics;
	/* The machine's name, set before finishing: what a listener on every address advertises,
	 * as Kafka does.  "" is localhost. */
	char host_name[256];
	int32_t shards; /* 0: one per online core */
	int32_t io_threads;
	int64_t dirty_bytes_max; /* of each log directory; 0 or less: no limit */
	int32_t journal_bytes; /* of each log directory; 0: no journal */
	int32_t journal_buffer_bytes, journal_interval_us;
	struct tls_conf tls; /* of listeners that say nothing of their own */
	struct sasl_options sasl; /* of listeners that say nothing of their own */
	/* topics and records */
	int32_t num_partitions, default_replication_factor;
	bool auto_create_topics;
	struct dynamic_conf dynamic;     /* what the file says of what may change */
	struct topic_conf topic; /* log.*: what a topic gets that says nothing */
	int64_t roll_hours, roll_jitter_hours, retention_hours, retention_minutes;
	int64_t retention_check_ms, flush_scheduler_ms, producer_check_ms;
	/* replication */
	int64_t lag_max_ms;
	int32_t fetch_bytes, fetch_response_bytes, fetch_wait_ms, fetch_min_bytes, fetch_backoff_ms;
	int32_t fetch_linger_ms;
	int64_t hw_checkpoint_ms;
	struct str replica_selector; /* empty: consumers read from leaders */
	/* requests */
	int32_t telemetry_bytes_max;
	int32_t request_bytes_max, fetch_bytes_max;
	int64_t idle_ms_max;
	int64_t queued_bytes_max, conn_bytes_max;
	int32_t session_slots, sparse_partitions;
	bool streams_replicas;
	int32_t partitions_per_reply_max;
	/* groups */
	int32_t group_session_min_ms, group_session_max_ms, group_size_max, group_initial_delay_ms;
	int32_t consumer_session_ms, consumer_heartbeat_ms, consumer_assignment_ms;
	int32_t consumer_size_max, consumer_policy; /* enum consumer_policy */
	struct str consumer_assignors; /* after finishing, by their short names */
	struct str group_protocols;
	bool is_consumer_protocol_off; /* derived from group_protocols */
	int32_t offset_metadata_max;
	int64_t offsets_retention_minutes, offsets_check_ms, group_stuck_ms;
	int32_t offsets_partitions, offsets_replicas, offsets_segment_bytes;
	/* share groups; `share` has the defaults of groups, the other two bound their configs */
	struct share_limits share, share_min, share_max;
	int32_t share_size_max, share_sessions_max;
	int32_t share_partitions, share_replicas, share_min_isr, share_segment_bytes;
	int32_t share_write_timeout_ms, share_updates_per_snapshot;
	int32_t share_prune_ms, share_cold_snapshot_ms;
	struct str share_assignors;
	/* transactions */
	int64_t txn_id_expiration_ms, txn_id_check_ms;
	int32_t txn_timeout_max_ms;
	int32_t txn_partitions, txn_replicas, txn_min_isr, txn_segment_bytes;
	/* rights */
	struct str authorizer; /* empty: nobody is asked */
	struct str super_users;
	bool allow_everyone, authz_report_only;
	struct str delegation_secret; /* empty: there are no delegation tokens */
	int64_t delegation_life_ms, delegation_renew_ms;
	/* controller link */
	struct str secret_file;
	bool secret_required;
	struct audit_conf audit;
	int32_t heartbeat_ms, session_timeout_ms, shutdown_timeout_ms;
	bool isolation_enable;
	/* derived by broker_conf_finish */
	struct broker_listener listener[BROKER_LISTENERS_MAX];
	int32_t n_listeners, inter_broker; /* index into listener */
	struct str dir[BROKER_DIRS_MAX];
	int32_t n_dirs;
	struct peer_addr controller[16];
	int32_t n_controllers;
	bool is_tls_to_controllers;
	struct tls_conf tls_to_controllers;
	struct peer_addr http; /* port -1: none */
	int32_t http_tls;      /* index into listener; -1: in the clear */
	struct registry_conf registry;
	struct tier_conf tier;
};

/* Fills `out` with the rows, those of topic defaults included; returns how many. */
#define BROKER_ROWS_MAX 320
int broker_conf_rows(struct conf_row out[BROKER_ROWS_MAX]);
/* What becomes of other keys (conf_ask). */
enum conf_verdict broker_conf_judge(const void *broker_conf, struct str key, struct str value,
				    char *why, size_t cap);
/* Cross checks, the lists taken apart, and what the controllers decide set back to its default.  On
 * failure `why` is one clear sentence. */
must_check enum err broker_conf_finish(struct broker_conf *, struct conf_store *,
				       const struct conf_row *, int n_rows, char *why,
				       size_t why_cap);
