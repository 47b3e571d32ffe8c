/* The APIs this broker serves.  ApiVersions announces exactly these rows; a handler that is not
 * here does not exist. */
#include "broker/api/handlers.h"
#include "broker/authn/authn.h"
#include "kafka/apis.h"

static const struct api rows[] = {
	{ API_PRODUCE, 3, 13, API_OVERLAPS, handle_produce },
	{ API_FETCH, 4, 18, API_PLAIN, handle_fetch },
	{ API_LIST_OFFSETS, 0, 11, API_PLAIN, handle_list_offsets },
	{ API_METADATA, 0, 13, API_PLAIN, handle_metadata },
	{ API_OFFSET_COMMIT, 1, 10, API_PLAIN, handle_offset_commit },
	{ API_OFFSET_FETCH, 1, 10, API_PLAIN, handle_offset_fetch },
	{ API_FIND_COORDINATOR, 0, 6, API_PLAIN, handle_find_coordinator },
	{ API_JOIN_GROUP, 0, 9, API_PLAIN, handle_join_group },
	{ API_HEARTBEAT, 0, 4, API_PLAIN, handle_heartbeat },
	{ API_LEAVE_GROUP, 0, 5, API_PLAIN, handle_leave_group },
	{ API_SYNC_GROUP, 0, 5, API_PLAIN, handle_sync_group },
	{ API_DESCRIBE_GROUPS, 0, 6, API_PLAIN, handle_describe_groups },
	{ API_LIST_GROUPS, 0, 5, API_PLAIN, handle_list_groups },
	{ API_SASL_HANDSHAKE, 0, 1, API_PLAIN, handle_sasl_handshake },
	{ API_API_VERSIONS, 0, 5, API_PLAIN, handle_api_versions },
	{ API_CREATE_TOPICS, 0, 7, API_PLAIN, handle_create_topics },
	{ API_DELETE_TOPICS, 0, 6, API_PLAIN, handle_delete_topics },
	{ API_DELETE_RECORDS, 0, 2, API_PLAIN, handle_delete_records },
	{ API_INIT_PRODUCER_ID, 0, 5, API_PLAIN, handle_init_producer_id },
	{ API_OFFSET_FOR_LEADER_EPOCH, 0, 4, API_PLAIN, handle_offset_for_leader_epoch },
	{ API_ADD_PARTITIONS_TO_TXN, 0, 5, API_OVERLAPS, handle_add_partitions_to_txn },
	{ API_ADD_OFFSETS_TO_TXN, 0, 4, API_PLAIN, handle_add_offsets_to_txn },
	{ API_END_TXN, 0, 5, API_PLAIN, handle_end_txn },
	{ API_WRITE_TXN_MARKERS, 1, 2, API_PLAIN, handle_write_txn_markers },
	{ API_TXN_OFFSET_COMMIT, 0, 6, API_PLAIN, handle_txn_offset_commit },
	{ API_DESCRIBE_ACLS, 0, 3, API_PLAIN, handle_describe_acls },
	{ API_CREATE_ACLS, 0, 3, API_PLAIN, handle_create_acls },
	{ API_DELETE_ACLS, 0, 3, API_PLAIN, handle_delete_acls },
	{ API_DESCRIBE_CONFIGS, 0, 4, API_PLAIN, handle_describe_configs },
	{ API_ALTER_CONFIGS, 0, 2, API_PLAIN, handle_alter_configs },
	{ API_ALTER_REPLICA_LOG_DIRS, 0, 2, API_PLAIN, handle_alter_replica_log_dirs },
	{ API_DESCRIBE_LOG_DIRS, 0, 5, API_PLAIN, handle_describe_log_dirs },
	{ API_SASL_AUTHENTICATE, 0, 2, API_PLAIN, handle_sasl_authenticate },
	{ API_CREATE_PARTITIONS, 0, 3, API_PLAIN, handle_create_partitions },
	{ API_CREATE_DELEGATION_TOKEN, 0, 3, API_PLAIN, handle_create_delegation },
	{ API_RENEW_DELEGATION_TOKEN, 0, 2, API_PLAIN, handle_renew_delegation },
	{ API_EXPIRE_DELEGATION_TOKEN, 0, 2, API_PLAIN, handle_expire_delegation },
	{ API_DESCRIBE_DELEGATION_TOKEN, 0, 3, API_PLAIN, handle_describe_delegations },
	{ API_DELETE_GROUPS, 0, 3, API_PLAIN, handle_delete_groups },
	{ API_ELECT_LEADERS, 0, 2, API_PLAIN, handle_elect_leaders },
	{ API_INCREMENTAL_ALTER_CONFIGS, 0, 1, API_PLAIN, handle_incremental_alter_configs },
	{ API_ALTER_PARTITION_REASSIGNMENTS, 0, 1, API_PLAIN,
	  handle_alter_partition_reassignments },
	{ API_LIST_PARTITION_REASSIGNMENTS, 0, 0, API_PLAIN, handle_list_partition_reassignments },
	{ API_OFFSET_DELETE, 0, 0, API_PLAIN, handle_offset_delete },
	{ API_DESCRIBE_CLIENT_QUOTAS, 0, 1, API_PLAIN, handle_describe_quotas },
	{ API_ALTER_CLIENT_QUOTAS, 0, 1, API_PLAIN, handle_alter_quotas },
	{ API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, 0, API_PLAIN, handle_describe_users },
	{ API_ALTER_USER_SCRAM_CREDENTIALS, 0, 0, API_PLAIN, handle_alter_users },
	{ API_DESCRIBE_QUORUM, 0, 2, API_PLAIN, handle_describe_quorum },
	{ API_UPDATE_FEATURES, 0, 2, API_PLAIN, handle_update_features },
	{ API_DESCRIBE_CLUSTER, 0, 2, API_PLAIN, handle_describe_cluster },
	{ API_DESCRIBE_PRODUCERS, 0, 0, API_PLAIN, handle_describe_producers },
	{ API_UNREGISTER_BROKER, 0, 0, API_PLAIN, handle_unregister_broker },
	{ API_DESCRIBE_TRANSACTIONS, 0, 0, API_PLAIN, handle_describe_transactions },
	{ API_LIST_TRANSACTIONS, 0, 2, API_PLAIN, handle_list_transactions },
	{ API_CONSUMER_GROUP_HEARTBEAT, 0, 1, API_PLAIN, handle_consumer_group_heartbeat },
	{ API_CONSUMER_GROUP_DESCRIBE, 0, 1, API_PLAIN, handle_consumer_group_describe },
	{ API_GET_TELEMETRY_SUBSCRIPTIONS, 0, 0, API_PLAIN, handle_get_telemetry_subscriptions },
	{ API_PUSH_TELEMETRY, 0, 0, API_PLAIN, handle_push_telemetry },
	{ API_LIST_CONFIG_RESOURCES, 0, 1, API_PLAIN, handle_list_config_resources },
	{ API_DESCRIBE_TOPIC_PARTITIONS, 0, 0, API_PLAIN, handle_describe_topic_partitions },
	{ API_SHARE_GROUP_HEARTBEAT, 1, 1, API_PLAIN, handle_share_group_heartbeat },
	{ API_SHARE_GROUP_DESCRIBE, 1, 1, API_PLAIN, handle_share_group_describe },
	{ API_SHARE_FETCH, 1, 2, API_PLAIN, handle_share_fetch },
	{ API_SHARE_ACKNOWLEDGE, 1, 2, API_PLAIN, handle_share_acknowledge },
	{ API_ADD_RAFT_VOTER, 0, 1, API_PLAIN, handle_add_raft_voter },
	{ API_REMOVE_RAFT_VOTER, 0, 0, API_PLAIN, handle_remove_raft_voter },
	{ API_INITIALIZE_SHARE_GROUP_STATE, 0, 0, API_OVERLAPS, handle_share_group_state },
	{ API_READ_SHARE_GROUP_STATE, 0, 0, API_OVERLAPS, handle_share_group_state },
	{ API_WRITE_SHARE_GROUP_STATE, 0, 1, API_OVERLAPS, handle_share_group_state },
	{ API_DELETE_SHARE_GROUP_STATE, 0, 0, API_OVERLAPS, handle_share_group_state },
	{ API_READ_SHARE_GROUP_STATE_SUMMARY, 0, 1, API_OVERLAPS, handle_share_group_state },
	{ API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, 1, API_PLAIN, handle_describe_share_group_offsets },
	{ API_ALTER_SHARE_GROUP_OFFSETS, 0, 0, API_PLAIN, handle_alter_share_group_offsets },
	{ API_DELETE_SHARE_GROUP_OFFSETS, 0, 0, API_PLAIN, handle_delete_share_group_offsets },
	{ API_UNREGISTER_CONTROLLER, 0, 0, API_PLAIN, handle_unregister_controller },
	{ API_WEIR_CONTROL, 0, 0, API_HIDDEN, handle_weir_control },
	{ API_WEIR_COMPACTION, 0, 0, API_HIDDEN, handle_weir_compaction },
	{ API_WEIR_STORAGE, 0, 0, API_HIDDEN, handle_weir_storage },
	{ API_WEIR_CLIENTS, 0, 0, API_HIDDEN, handle_weir_clients },
	{ API_WEIR_CLIENT_METRICS, 0, 0, API_HIDDEN, handle_weir_client_metrics },
	{ API_WEIR_SLOW_REQUESTS, 0, 0, API_HIDDEN, handle_weir_slow_requests },
	{ API_WEIR_APPEND, 0, 0, API_HIDDEN, handle_weir_append },
	{ API_WEIR_REPLICATE, 0, 0, API_HIDDEN, handle_weir_replicate },
	{ API_WEIR_MIRROR_STATUS, 0, 0, API_HIDDEN, handle_weir_mirror_status },
	{ API_WEIR_MIRROR_OFFSETS, 0, 0, API_HIDDEN, handle_weir_mirror_offsets },
};

const struct api *api_row(int key)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (rows[i].key == key)
			return &rows[i];
	return NULL;
}

const struct api *api_rows(int *n)
{
	*n = (int)ARRAY_LEN(rows);
	return rows;
}
