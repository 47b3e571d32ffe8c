/* handlers.h - the request handlers that table.c dispatches to, by folder.
 *
 * broker/client/req.h says what a handler receives and how it responds.  The two SASL handlers are
 * declared in broker/authn/authn.h. */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_api_versions(struct req *);

/* admin/ */
enum api_ret handle_alter_configs(struct req *);
enum api_ret handle_incremental_alter_configs(struct req *);
enum api_ret handle_alter_replica_log_dirs(struct req *);
enum api_ret handle_create_partitions(struct req *);
enum api_ret handle_create_topics(struct req *);
enum api_ret handle_delete_topics(struct req *);
enum api_ret handle_describe_cluster(struct req *);
enum api_ret handle_unregister_broker(struct req *);
enum api_ret handle_describe_configs(struct req *);
enum api_ret handle_list_config_resources(struct req *);
enum api_ret handle_describe_log_dirs(struct req *);
enum api_ret handle_describe_topic_partitions(struct req *);
enum api_ret handle_elect_leaders(struct req *);
enum api_ret handle_describe_quorum(struct req *);
enum api_ret handle_add_raft_voter(struct req *);
enum api_ret handle_remove_raft_voter(struct req *);
enum api_ret handle_unregister_controller(struct req *);
enum api_ret handle_alter_partition_reassignments(struct req *);
enum api_ret handle_list_partition_reassignments(struct req *);
enum api_ret handle_update_features(struct req *);

/* data/ */
enum api_ret handle_delete_records(struct req *);
enum api_ret handle_fetch(struct req *);
enum api_ret handle_list_offsets(struct req *);
enum api_ret handle_offset_for_leader_epoch(struct req *);
enum api_ret handle_metadata(struct req *);
enum api_ret handle_produce(struct req *);

/* group/ */
enum api_ret handle_find_coordinator(struct req *);
enum api_ret handle_join_group(struct req *);
enum api_ret handle_sync_group(struct req *);
enum api_ret handle_heartbeat(struct req *);
enum api_ret handle_leave_group(struct req *);
enum api_ret handle_offset_commit(struct req *);
enum api_ret handle_offset_fetch(struct req *);
enum api_ret handle_offset_delete(struct req *);
enum api_ret handle_describe_groups(struct req *);
enum api_ret handle_list_groups(struct req *);
enum api_ret handle_delete_groups(struct req *);
enum api_ret handle_consumer_group_heartbeat(struct req *);
enum api_ret handle_consumer_group_describe(struct req *);
enum api_ret handle_share_group_heartbeat(struct req *);
enum api_ret handle_share_group_describe(struct req *);
enum api_ret handle_describe_share_group_offsets(struct req *);
enum api_ret handle_alter_share_group_offsets(struct req *);
enum api_ret handle_delete_share_group_offsets(struct req *);

/* security/ */
enum api_ret handle_describe_acls(struct req *);
enum api_ret handle_create_acls(struct req *);
enum api_ret handle_delete_acls(struct req *);
enum api_ret handle_create_delegation(struct req *);
enum api_ret handle_renew_delegation(struct req *);
enum api_ret handle_expire_delegation(struct req *);
enum api_ret handle_describe_delegations(struct req *);
enum api_ret handle_describe_quotas(struct req *);
enum api_ret handle_alter_quotas(struct req *);
enum api_ret handle_describe_users(struct req *);
enum api_ret handle_alter_users(struct req *);

/* share/ */
enum api_ret handle_share_fetch(struct req *);
enum api_ret handle_share_acknowledge(struct req *);
enum api_ret handle_share_group_state(struct req *);

/* telemetry/ */
enum api_ret handle_get_telemetry_subscriptions(struct req *);
enum api_ret handle_push_telemetry(struct req *);
enum api_ret handle_weir_client_metrics(struct req *);
enum api_ret handle_weir_slow_requests(struct req *);

/* txn/ */
enum api_ret handle_describe_producers(struct req *);
enum api_ret handle_init_producer_id(struct req *);
enum api_ret handle_add_partitions_to_txn(struct req *);
enum api_ret handle_add_offsets_to_txn(struct req *);
enum api_ret handle_end_txn(struct req *);
enum api_ret handle_write_txn_markers(struct req *);
enum api_ret handle_txn_offset_commit(struct req *);
enum api_ret handle_describe_transactions(struct req *);
enum api_ret handle_list_transactions(struct req *);

/* weir/ */
enum api_ret handle_weir_append(struct req *);
enum api_ret handle_weir_replicate(struct req *);
enum api_ret handle_weir_clients(struct req *);
enum api_ret handle_weir_compaction(struct req *);
enum api_ret handle_weir_control(struct req *);
enum api_ret handle_weir_mirror_status(struct req *);
enum api_ret handle_weir_mirror_offsets(struct req *);
enum api_ret handle_weir_storage(struct req *);
