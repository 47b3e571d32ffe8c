/* options.h - the controller's options file: the same server.properties that Kafka's controller
 * reads.  What only brokers act on is accepted and left alone, so one file may serve both. */
#pragma once
#include "common/audit/conf.h"
#include "common/base/conf/conf.h"
#include "common/env/tls.h"
#include "controller/server/node.h"

struct options {
	struct str process_roles, broker_id;
	int32_t node_id;
	struct str listeners, advertised, security_map, controller_names;
	struct str quorum_voters, quorum_servers;
	struct str metadata_dir, log_dirs, cluster_id, log_level, secret_file, admin_file;
	struct str http_listener, http_tls_name;
	int64_t session_timeout_ms, disconnect_grace_ms, stall_max_ms, election_ms;
	int64_t rebalance_interval_s, unclean_interval_ms, snapshot_bytes, clock_tolerance_ms;
	bool rebalance_enable, delete_topic_enable, secret_required;
	bool demotion_enable, migrates_tls;
	int64_t disk_slow_ms;
	int32_t num_partitions, replication_factor, min_insync;
	struct audit_conf audit;
	struct topic_conf topic;
	struct tls_conf tls; /* of listeners that say nothing of their own */
	struct {
		struct str mechanism, jaas, jaas_path, super_users, authorizer;
	} sasl; /* listener_sasl.h */
	/* private */
	struct conf_row *rows;
	int n_rows;
	struct conf_store *store;
};

void options_init(struct options *);
void options_fini(struct options *);
void options_print(const struct options *);
/* What the node runs on; text lives in the options and in the buffers of out. */
struct resolved {
	struct peer_addr listen, http; /* http.port -1: none */
	struct tls_conf tls, http_tls;
	bool has_tls, has_http_tls;
	bool connects_with_tls; /* differs from has_tls only during a migration */
	struct str listener_name;
	char dir[2048];
	struct node_options node;
};
must_check enum err options_resolve(struct options *, struct resolved *, char *why, size_t cap);
