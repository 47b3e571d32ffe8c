/* broker_conf.c - the rows of a broker's options; what follows from several: broker_conf_finish.c.
 *
 * Names and defaults are Kafka's unless the text says otherwise.  Its options that no row has are
 * in common/meta/config/kafka_options.c.  Defaults of topics (log.*, message.*) are the rows of
 * common/meta/config/topic_conf.c under their broker names. */
#include "broker/config/broker_conf.h"

#include "broker/core/partition/replica_selector.h"
#include "common/base/text.h"
#include "common/env/store_options.h"
#include "common/meta/config/group_conf.h"

#define AT(field) offsetof(struct broker_conf, field)
/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define I32(name, field, lo, hi, def, ...)                                                         \
	{                                                                                          \
		name, NULL, CONF_I32, AT(field), lo, hi, def, NULL, false, .doc = __VA_ARGS__      \
	}
#define I64(name, field, lo, hi, def, ...)                                                         \
	{                                                                                          \
		name, NULL, CONF_I64, AT(field), lo, hi, def, NULL, false, .doc = __VA_ARGS__      \
	}
#define TEXT(name, alias, field, def, ...)                                                         \
	{                                                                                          \
		name, alias, CONF_STR, AT(field), 0, 0, def, NULL, false, .doc = __VA_ARGS__       \
	}
#define LIST(name, alias, field, def, ...)                                                         \
	{                                                                                          \
		name, alias, CONF_LIST, AT(field), 0, 0, def, NULL, false, .doc = __VA_ARGS__      \
	}
#define BOOL(name, field, def, ...)                                                                \
	{                                                                                          \
		name, NULL, CONF_BOOL, AT(field), 0, 0, def, NULL, false, .doc = __VA_ARGS__       \
	}
/* The broker's value for all share groups, and the bounds of a group's own config. */
#define SHARE(name, field, range, def, lo, hi, ...)                                                \
	{ "group.share." name, NULL, CONF_I32, AT(share.field), range, def, .is_capped = true,     \
	  .doc = __VA_ARGS__ },                                                                    \
	{ "group.share.min." name, NULL, CONF_I32, AT(share_min.field), 0, INT32_MAX, lo,          \
	  .doc = "the lowest share." name " that a group may set" },                               \
	{ "group.share.max." name, NULL, CONF_I32, AT(share_max.field), range, hi,                 \
	  .is_capped = true, .doc = "the highest share." name " that a group may set" }
/* clang-format on */

/* Another class would have rules that nobody here knows. */
static enum err check_authorizer(struct str value, struct text *why)
{
	if (value.n == 0 || str_eq(value, STR("weir")) ||
	    str_eq(value, STR("org.apache.kafka.metadata.authorizer.StandardAuthorizer")))
		return ERR_OK;
	text_printf(why, "is not a supported authorizer: write weir, or "
			 "org.apache.kafka.metadata.authorizer.StandardAuthorizer, whose rules are "
			 "the same");
	return ERR_INVALID;
}

static const struct conf_row rows[] = {
	{ "node.id", "broker.id", CONF_I32, AT(node_id), 0, INT32_MAX, NULL, NULL, false,
	  .doc = "this broker's id, unique in the cluster" },
	LIST("process.roles", NULL, process_roles, "broker",
	     "the node's roles: broker, or broker,controller in a file shared with a controller"),
	TEXT("cluster.id", NULL, cluster_id, "",
	     "the only cluster that this broker may join; empty accepts the controller's"),
	LIST("listeners", NULL, listeners, "PLAINTEXT://:9092",
	     "NAME://host:port to listen on, separated by commas"),
	LIST("advertised.listeners", NULL, advertised_listeners, "",
	     "the addresses that clients are told to connect to; empty uses listeners"),
	TEXT("listener.security.protocol.map", NULL, security_map, "",
	     "NAME:PROTOCOL pairs for listeners not named after their protocol"),
	TEXT("inter.broker.listener.name", NULL, inter_broker_listener, "",
	     "the listener that brokers use among themselves; empty takes the one called "
	     "PLAINTEXT, else the first"),
	TEXT("security.inter.broker.protocol", NULL, inter_broker_protocol, "",
	     "selects the inter-broker listener by its protocol, if it is named after that and "
	     "inter.broker.listener.name is not set"),
	TEXT("http.listener", "admin.listeners", http_listener, "",
	     "host:port of the HTTP server: /console, /metrics, /livez, /readyz and /v1/...; :port "
	     "listens on every address, empty disables it"),
	TEXT("http.tls.listener.name", NULL, http_tls_listener, "",
	     "the listener whose certificate and ssl.* options http.listener uses for HTTPS; empty "
	     "means plain HTTP"),
	BOOL("http.actions.enable", http_actions, "false",
	     "the console may elect leaders, unfence brokers, create and configure topics, produce "
	     "records and reset offsets"),
	BOOL("http.messages.enable", http_messages, "true",
	     "the console shows records to users who may read their topic"),
	BOOL("http.metrics.public", http_public_metrics, "false",
	     "/metrics needs neither authentication nor an ACL; it contains names of topics, "
	     "groups and users"),
	BOOL("remote.log.storage.system.enable", tier.is_enabled, "false",
	     "allows tiered storage, in the store that remote.storage.url names",
	     .was_ignored = true),
	I32("remote.log.manager.task.interval.ms", tier.task_interval_ms, 1, INT32_MAX, "1000",
	    "how often a leader checks for segments to upload or delete", .is_capped = true,
	    .was_ignored = true),
	I32("remote.log.manager.copier.thread.pool.size", tier.n_uploads, -1, 64, "10",
	    "the most uploads at a time; each shard may have at least one", .is_capped = true,
	    .was_ignored = true),
	I32("remote.log.reader.threads", tier.n_downloads, 1, 64, "10",
	    "the most downloads at a time; each shard may have at least one", .is_capped = true,
	    .was_ignored = true),
	I64("remote.log.manager.copy.max.bytes.per.second", tier.upload_rate, 1, INT64_MAX,
	    "9223372036854775807", "limits this broker's uploads", .was_ignored = true),
	I64("remote.log.manager.fetch.max.bytes.per.second", tier.download_rate, 1, INT64_MAX,
	    "9223372036854775807", "limits this broker's downloads", .was_ignored = true),
	I64("remote.log.cache.bytes", tier.cache_bytes, 1, INT64_MAX, "1073741824",
	    "disk space for downloaded records, in all log directories together"),
	I64("remote.log.abandoned.upload.ms", tier.abandoned_ms, 1, INT32_MAX, "3600000",
	    "the objects of a failed upload are deleted after this time, which must be longer than "
	    "the store can take to complete a request"),
	I64("remote.list.offsets.request.timeout.ms", tier.read_timeout_ms, 1, INT64_MAX, "30000",
	    "how long a lookup waits for the store", .was_ignored = true),
	TEXT("schema.registry.url", NULL, registry.urls, "",
	     "URLs of the schema registry with which the console decodes records, separated by "
	     "commas"),
	TEXT("schema.registry.basic.auth.user.info", NULL, registry.user_info, NULL,
	     "USER:PASSWORD for the schema registry", .is_secret = true),
	TEXT("schema.registry.bearer.auth.token", NULL, registry.bearer_token, NULL,
	     "a bearer token for the schema registry", .is_secret = true),
	TEXT("schema.registry.ssl.key.password", NULL, registry.tls.key_password, NULL,
	     "password of the encrypted private key for the schema registry", .is_secret = true),
	TEXT("schema.registry.ssl.keystore.location", NULL, registry.tls.keystore, NULL,
	     "file with the client certificate and key for the schema registry: PEM, PKCS12 or "
	     "JKS"),
	TEXT("schema.registry.ssl.keystore.password", NULL, registry.tls.keystore_password, NULL,
	     "password of the PKCS12 or JKS file", .is_secret = true),
	TEXT("schema.registry.ssl.truststore.location", NULL, registry.tls.truststore, NULL,
	     "file with the schema registry's CAs: PEM, PKCS12 or JKS; without one, those of the "
	     "system"),
	TEXT("schema.registry.ssl.truststore.password", NULL, registry.tls.truststore_password,
	     NULL, "password of the PKCS12 or JKS file", .is_secret = true),
	LIST("controller.listener.names", NULL, controller_listeners, "CONTROLLER",
	     "listeners of a shared file that belong to the controller"),
	LIST("controller.quorum.bootstrap.servers", NULL, controller_servers, "",
	     "host:port of the controllers"),
	LIST("controller.quorum.voters", NULL, controller_voters, "",
	     "id@host:port of each controller, where "
	     "controller.quorum.bootstrap.servers is not set"),
	{ "log.dirs", "log.dir", CONF_PATHS, AT(log_dirs), 0, 0, NULL, NULL, false,
	  .doc = "directories for partitions, separated by commas" },
	TEXT("broker.rack", NULL, rack, NULL, "the rack or availability zone of this broker"),
	I32("num.network.threads", shards, 0, BROKER_SHARDS_MAX, "0",
	    "the number of shards, each one thread; 0 is one per CPU that affinity and cgroup "
	    "quota allow",
	    .is_capped = true),
	I32("num.io.threads", io_threads, 1, 256, "8",
	    "threads of each log directory for flushes and recovery, and as many for cold reads",
	    .is_capped = true),
	I64("log.dir.dirty.bytes.max", dirty_bytes_max, -1, INT64_MAX, "-1",
	    "unflushed bytes in each log directory at which its busiest partitions wait for the "
	    "disk; -1 divides a tenth of the memory among the directories; 0 is no limit",
	    "0|16384|262144"),
	I32("log.journal.bytes", journal_bytes, 0, 256 << 20, "33554432",
	    "size of the journal in each log directory, through which small appends with "
	    "flush.ack=fsync share a sync; less than 32768 disables it",
	    "0|32768|65536|1048576"),
	I32("log.journal.buffer.bytes", journal_buffer_bytes, 0, 64 << 10, "32768",
	    "with flush.ack=fsync, how many journaled bytes a busy partition collects in memory "
	    "for one write to its segment, on ext4 and XFS; at most 65536; "
	    "0 writes each append at once",
	    "0|1024|4096|65536"),
	I32("log.journal.sync.interval.us", journal_interval_us, 0, 10000, "1000",
	    "least time from one sync of the journal to the next while many partitions write at "
	    "once, so that more appends share each; 0 never waits"),
	/* topics and records */
	I32("num.partitions", num_partitions, -1, 100000, "-1",
	    "partitions of an automatically created topic; -1 uses the controllers' "
	    "num.partitions, which applies to all other topics"),
	I32("default.replication.factor", default_replication_factor, -1, 16, "-1",
	    "replicas of an automatically created topic; -1 uses the controllers' "
	    "default.replication.factor, which applies to all other topics"),
	BOOL("auto.create.topics.enable", auto_create_topics, "true",
	     "create a missing topic when a client requests its metadata and allows automatic "
	     "creation"),
	I64("log.roll.hours", roll_hours, 1, INT32_MAX, "168",
	    "log.roll.ms in hours, where that is not set"),
	I64("log.roll.jitter.hours", roll_jitter_hours, 0, INT32_MAX, "0",
	    "log.roll.jitter.ms in hours, where that is not set"),
	I64("log.flush.scheduler.interval.ms", flush_scheduler_ms, 1, INT64_MAX,
	    "9223372036854775807", "the same as log.flush.interval.ms, where that is not set"),
	I64("log.retention.hours", retention_hours, -1, INT32_MAX, "168",
	    "log.retention.ms in hours, where neither that nor log.retention.minutes is set",
	    .zero = TOPIC_CONF_KEEPS_NOTHING),
	I64("log.retention.minutes", retention_minutes, -1, INT32_MAX, NULL,
	    "log.retention.ms in minutes, where that is not set", .zero = TOPIC_CONF_KEEPS_NOTHING),
	I64("log.retention.check.interval.ms", retention_check_ms, 1, INT64_MAX, "300000",
	    "how often retention checks for segments to delete", "50..5000"),
	I64("producer.id.expiration.check.interval.ms", producer_check_ms, 1, INT32_MAX, "600000",
	    "how often the broker checks for expired producer ids"),
	/* replication */
	I64("replica.lag.time.max.ms", lag_max_ms, 1, INT64_MAX / 4, "10000",
	    "a follower that lags for longer than this leaves the ISR", .is_capped = true),
	TEXT("replica.selector.class", NULL, replica_selector, "",
	     "with " REPLICA_SELECTOR_RACK_AWARE ", leaders redirect a consumer to a follower in "
	     "its client.rack"),
	I32("replica.fetch.max.bytes", fetch_bytes, 1, INT32_MAX, "1048576",
	    "bytes a follower asks for per partition", "128..1048576"),
	I32("replica.fetch.response.max.bytes", fetch_response_bytes, 1, INT32_MAX, "10485760",
	    "bytes a follower asks for per fetch", "256..10485760"),
	I32("replica.fetch.wait.max.ms", fetch_wait_ms, 1, 60000, "500",
	    "how long a leader may hold a follower's fetch; capped at half of "
	    "replica.lag.time.max.ms",
	    "1..500"),
	I32("replica.fetch.min.bytes", fetch_min_bytes, 0, INT32_MAX, "1",
	    "bytes that a follower's fetch waits for", "0|1|64"),
	I32("replica.fetch.linger.ms", fetch_linger_ms, 0, 5, "5",
	    "with flush.ack=fsync, how long a follower's fetch may wait for more records while "
	    "many partitions write at once, so that they share a sync; at most 5; 0 never waits"),
	BOOL("replica.stream.enable", streams_replicas, "true",
	     "leaders send small batches to in-sync followers without waiting for their fetches; "
	     "both brokers must enable it"),
	I32("replica.fetch.backoff.ms", fetch_backoff_ms, 1, 60000, "1000",
	    "how long a follower waits before it fetches a partition again after an error",
	    "1..5000"),
	I64("replica.high.watermark.checkpoint.interval.ms", hw_checkpoint_ms, 1, INT64_MAX / 4,
	    "5000", "how often offsets are checkpointed", "50..30000", .is_capped = true),
	/* requests */
	I32("socket.request.max.bytes", request_bytes_max, 1024, INT32_MAX, "104857600",
	    "largest request; a bigger one closes its connection"),
	I32("fetch.max.bytes", fetch_bytes_max, 1024, INT32_MAX, "57671680",
	    "largest fetch response", "1024..57671680"),
	I64("connections.max.idle.ms", idle_ms_max, -1, INT64_MAX / 4, "600000",
	    "a connection that sends no request for this long is closed; -1 is never",
	    "-1|1000|600000", .is_capped = true),
	I64("queued.max.request.bytes", queued_bytes_max, -1, INT64_MAX, "-1",
	    "bytes of requests that the broker receives or serves at once, divided among its "
	    "shards; -1 is 256 MiB for every 8 shards, or less under a cgroup memory limit",
	    "-1|65536"),
	I64("connection.max.request.bytes", conn_bytes_max, 1024, INT64_MAX, "67108864",
	    "request bytes in flight per connection before it stops reading", "16384..67108864"),
	I32("max.incremental.fetch.session.cache.slots", session_slots, 0, 1000000, "1000",
	    "fetch sessions cached per shard", "0|1|2|1000"),
	I32("replica.fetch.sparse.partitions", sparse_partitions, 1, INT32_MAX, "32",
	    "the leader skips idle partitions in a follower's fetch session that has at least this "
	    "many partitions"),
	I32("max.request.partition.size.limit", partitions_per_reply_max, 1, 100000, "2000",
	    "the most partitions in one DescribeTopicPartitions response"),
	I32("telemetry.max.bytes", telemetry_bytes_max, 1, 16777216, "1048576",
	    "the largest push of client metrics, also after decompression", .is_capped = true),
	/* groups */
	I32("group.min.session.timeout.ms", group_session_min_ms, 1, INT32_MAX, "6000",
	    "the shortest session timeout that a member may ask for"),
	I32("group.max.session.timeout.ms", group_session_max_ms, 1, INT32_MAX, "1800000",
	    "the longest session timeout that a member may ask for"),
	I32("group.max.size", group_size_max, 1, INT32_MAX, "2147483647",
	    "how many members a group may have"),
	I32("group.initial.rebalance.delay.ms", group_initial_delay_ms, 0, INT32_MAX, "200",
	    "how long a new group waits for more members; the wait restarts when one joins",
	    "0|200|3000"),
	I64("group.stuck.ms", group_stuck_ms, 1, INT64_MAX / 4, "120000",
	    "a group that has lag and commits nothing for this long is reported as stuck; set it "
	    "above its clients' commit interval"),
	I32("group.consumer.session.timeout.ms", consumer_session_ms, 1000, 1800000, "45000",
	    "with group.protocol=consumer: a member that sends no heartbeat for this long is "
	    "removed"),
	I32("group.consumer.heartbeat.interval.ms", consumer_heartbeat_ms, 50, 60000, "5000",
	    "with group.protocol=consumer: the longest time between two heartbeats of a member",
	    "200|5000"),
	I32("group.consumer.assignment.interval.ms", consumer_assignment_ms, 0, 15000, "0",
	    "with group.protocol=consumer: the least time between two assignments of a group",
	    "0|1000"),
	I32("group.consumer.max.size", consumer_size_max, 1, INT32_MAX, "2147483647",
	    "with group.protocol=consumer: how many members a group may have"),
	LIST("group.consumer.assignors", NULL, consumer_assignors, "uniform,range",
	     "the server-side assignors: uniform and range, or Kafka's class names for them; the "
	     "first one is the default"),
	LIST("group.coordinator.rebalance.protocols", NULL, group_protocols, "classic,consumer",
	     "the enabled group protocols; without consumer, members with group.protocol=consumer "
	     "are rejected"),
	{ "group.consumer.migration.policy", NULL, CONF_ENUM, AT(consumer_policy), 0, 0,
	  "bidirectional", "bidirectional,upgrade,downgrade,disabled", false,
	  .doc = "whether a group in use may change to the consumer protocol, and back" },
	I32("offset.metadata.max.bytes", offset_metadata_max, 0, INT32_MAX, "4096",
	    "the longest text that a client may store with an offset"),
	I64("offsets.retention.minutes", offsets_retention_minutes, 1, INT32_MAX, "10080",
	    "how long the offsets of a group without members are kept"),
	I64("offsets.retention.check.interval.ms", offsets_check_ms, 1, INT64_MAX / 4, "600000",
	    "how often the coordinator checks for expired offsets", .is_capped = true),
	I32("offsets.topic.num.partitions", offsets_partitions, 1, 10000, "50",
	    "partitions of __consumer_offsets when it is created"),
	I32("offsets.topic.replication.factor", offsets_replicas, 1, 16, "3",
	    "replicas of __consumer_offsets when it is created, at most the number of brokers"),
	I32("offsets.topic.segment.bytes", offsets_segment_bytes, 1048576, INT32_MAX, "16777216",
	    "segment.bytes of __consumer_offsets when it is created"),
	/* share groups */
	SHARE("session.timeout.ms", session_ms, SHARE_SESSION_MS_RANGE, "45000", "45000", "60000",
	      "a share group's member that sends no heartbeat for this long is removed"),
	SHARE("heartbeat.interval.ms", heartbeat_ms, SHARE_HEARTBEAT_MS_RANGE, "5000", "5000",
	      "15000", "the longest time between two heartbeats of a share group's member"),
	SHARE("assignment.interval.ms", assignment_ms, SHARE_ASSIGNMENT_MS_RANGE, "0", "0", "15000",
	      "the least time between two assignments of a share group"),
	SHARE("record.lock.duration.ms", lock_ms, SHARE_LOCK_MS_RANGE, "30000", "15000", "60000",
	      "how long a share consumer may hold a record before it is delivered again"),
	SHARE("delivery.count.limit", deliveries_max, SHARE_DELIVERIES_RANGE, "5", "2", "10",
	      "how often a share group delivers a record before it gives up"),
	SHARE("partition.max.record.locks", locks_max, SHARE_LOCKS_RANGE, "2000", "100", "4000",
	      "how many unfinished records a share group may have in one partition"),
	I32("group.share.max.size", share_size_max, 1, 1000, "200",
	    "how many members a share group may have"),
	I32("group.share.max.share.sessions", share_sessions_max, 1, INT32_MAX, "2000",
	    "how many share sessions the broker keeps; each share consumer needs one"),
	LIST("group.share.assignors", NULL, share_assignors, "simple",
	     "the assignor of share groups: simple, or Kafka's class name for it"),
	I32("share.coordinator.state.topic.num.partitions", share_partitions, 1, 10000, "50",
	    "partitions of __share_group_state when it is created"),
	I32("share.coordinator.state.topic.replication.factor", share_replicas, 1, 16, "3",
	    "replicas of __share_group_state when it is created, at most the number of brokers"),
	I32("share.coordinator.state.topic.min.isr", share_min_isr, 1, 16, "2",
	    "min.insync.replicas of __share_group_state, if it has more replicas than that"),
	I32("share.coordinator.state.topic.segment.bytes", share_segment_bytes, 1, INT32_MAX,
	    "16777216", "segment.bytes of __share_group_state when it is created"),
	I32("share.coordinator.state.topic.prune.interval.ms", share_prune_ms, 1, INT32_MAX,
	    "300000",
	    "how often obsolete records of __share_group_state are deleted, at most once a second"),
	I32("share.coordinator.cold.partition.snapshot.interval.ms", share_cold_snapshot_ms, 1,
	    INT32_MAX, "300000",
	    "a snapshot of this age is written again if it keeps obsolete records from being "
	    "deleted"),
	I32("share.coordinator.snapshot.update.records.per.snapshot", share_updates_per_snapshot, 0,
	    INT32_MAX, "500", "how many updates of a share partition follow one snapshot"),
	I32("share.coordinator.write.timeout.ms", share_write_timeout_ms, 1, INT32_MAX, "5000",
	    "how long a broker tries to read or write the state of a share partition"),
	/* transactions */
	I64("transactional.id.expiration.ms", txn_id_expiration_ms, 1, INT64_MAX / 4, "604800000",
	    "a transactional id expires when it has not been used for this long"),
	I64("transaction.remove.expired.transaction.cleanup.interval.ms", txn_id_check_ms, 1,
	    INT32_MAX, "600000",
	    "how often expired transactional ids are removed, at most once a second"),
	I32("transaction.max.timeout.ms", txn_timeout_max_ms, 1, INT32_MAX, "900000",
	    "the longest transaction.timeout.ms that a producer may ask for"),
	I32("transaction.state.log.num.partitions", txn_partitions, 1, 10000, "50",
	    "partitions of __transaction_state when it is created"),
	I32("transaction.state.log.replication.factor", txn_replicas, 1, 16, "3",
	    "replicas of __transaction_state when it is created, at most the number of brokers"),
	I32("transaction.state.log.min.isr", txn_min_isr, 1, 16, "2",
	    "min.insync.replicas of __transaction_state, if it has more replicas than that"),
	I32("transaction.state.log.segment.bytes", txn_segment_bytes, 1, INT32_MAX, "16777216",
	    "segment.bytes of __transaction_state when it is created"),
	/* rights */
	{ "authorizer.class.name", NULL, CONF_STR, AT(authorizer), 0, 0, "", NULL, false,
	  .doc = "weir, or Kafka's StandardAuthorizer, enforces ACLs and super.users; empty allows "
		 "every operation",
	  .check = check_authorizer },
	TEXT("super.users", NULL, super_users, "",
	     "principals that may do everything, separated by semicolons: User:admin;User:ops"),
	BOOL("allow.everyone.if.no.acl.found", allow_everyone, "false",
	     "allow every operation on a resource that has no ACL"),
	BOOL("authorizer.report.only", authz_report_only, "false",
	     "log the operations that ACLs would deny, but allow them"),
	AUDIT_CONF_ROWS(AT(audit)),
	BOOL("audit.log.reads", audit.records_reads, "false",
	     "also audit fetches and the requests of group members, merged with a count"),
	BOOL("audit.log.writes", audit.records_writes, "false",
	     "also audit produce requests and transactions, merged with a count"),
	{ "delegation.token.secret.key", NULL, CONF_STR, AT(delegation_secret), 0, 0, "", NULL,
	  false, .is_secret = true,
	  .doc = "enables delegation tokens; the key must be long, random, and the same on every "
		 "broker" },
	I64("delegation.token.max.lifetime.ms", delegation_life_ms, 1, INT64_MAX / 4, "604800000",
	    "no delegation token is renewed beyond this age"),
	I64("delegation.token.expiry.time.ms", delegation_renew_ms, 1, INT64_MAX / 4, "86400000",
	    "how long a delegation token lasts unless it is renewed"),
	/* controller link */
	TEXT("cluster.secret.file", NULL, secret_file, "",
	     "a file with the secret by which brokers and controllers authenticate each other, the "
	     "same on every node"),
	BOOL("cluster.secret.required", secret_required, "true",
	     "reject nodes without the secret; set it to false while you add the secret to a "
	     "running cluster"),
	I32("broker.heartbeat.interval.ms", heartbeat_ms, 10, 60000, "200",
	    "how often the broker sends a heartbeat to the controller"),
	I32("broker.session.timeout.ms", session_timeout_ms, 100, 3600000, "9000",
	    "a broker that sends no heartbeat for this long is fenced; only the value in the "
	    "controllers' file applies"),
	BOOL("broker.isolation.enable", isolation_enable, "true",
	     "close client connections while cut off from the controllers and all other brokers"),
	I32("controlled.shutdown.timeout.ms", shutdown_timeout_ms, 0, 3600000, "20000",
	    "longest wait for leaders to move away before stopping", "0|100|20000"),
};

/* Own rows first, then those that may change, then the topics'. */
int broker_conf_rows(struct conf_row out[BROKER_ROWS_MAX])
{
	int n = (int)ARRAY_LEN(rows);

	memcpy(out, rows, sizeof(rows));
	n += dynamic_conf_broker_rows(out + n, AT(dynamic));
	n += topic_conf_broker_rows(out + n, AT(topic));
	n += store_options_get_rows(out + n, AT(tier.store));
	n += tls_conf_rows(out + n, AT(tls));
	n += sasl_conf_rows(out + n, AT(sasl));
	ASSERT(n <= BROKER_ROWS_MAX);
	return n;
}
