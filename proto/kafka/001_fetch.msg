# Reads record batches, for consumers and for followers. v7 sessions (KIP-227); v9 leader
# epochs; v10 zstd; v11 rack; v12 diverging epochs; v13 topic ids; v15 replica epoch; v16 leader
# hints; v17 directory id; v18 the follower's high watermark. Versions 0-3 carried older batch
# formats and are gone.
# The fields with tags from 100 on are Weir's own, between its brokers; others skip them.  100: see
# broker/shard/replication/producer_sync.h.  101: the log was compacted, offsets may be missing between batches.
# 102: the follower's disk is full; it shall store these records all the same (broker/shard/dirs/space.h).
# 103: below this offset tombstones may have been removed (broker/core/partition/divergence.h).
# 104: the leader may stream records to this follower (broker/shard/replication/stream.h); 0: it may not.
# 105: the follower only wants to know whether it is behind (broker/shard/replication/follow.h).
# 106: the follower is in neither the ISR nor the ELR; only if its log ends at the log start (broker/shard/replication/reconcile.h).
# 107: the log has each key once below this offset; only for a repair (broker/shard/tasks/repair_fetch.h).
api 1 Fetch versions 4-18 flexible 12+
request {
	cluster_id str? 12+ = null tag 0
	replica_id i32 4-14 = -1
	replica_state struct 15+ tag 1 {
		replica_id i32 = -1
		replica_epoch i64 = -1
	}
	max_wait_ms i32
	min_bytes i32
	max_bytes i32 = 0x7fffffff
	isolation_level i8
	session_id i32 7+
	session_epoch i32 7+ = -1
	topics [] {
		topic str 4-12
		topic_id uuid 13+
		partitions [] {
			partition i32
			current_leader_epoch i32 9+ = -1
			fetch_offset i64
			last_fetched_epoch i32 12+ = -1
			log_start_offset i64 5+ = -1
			partition_max_bytes i32
			replica_directory_id uuid 17+ tag 0
			high_watermark i64 18+ = 0x7fffffffffffffff tag 1
			producers_from i64 12+ = -1 tag 100
			is_full bool 12+ tag 102
			stream_token i64 12+ tag 104
			is_probe bool 12+ tag 105
			predates_loss bool 12+ tag 108
			was_compacted bool 12+ tag 109
		}
	}
	forgotten_topics_data [] forgotten_topic 7+ {
		topic str 7-12
		topic_id uuid 13+
		partitions [] i32
	}
	rack_id str 11+
}
response {
	throttle_time_ms i32
	error_code i16 7+
	session_id i32 7+
	responses [] topic {
		topic str 4-12
		topic_id uuid 13+
		partitions [] {
			partition_index i32
			error_code i16
			high_watermark i64
			last_stable_offset i64 = -1
			log_start_offset i64 5+ = -1
			diverging_epoch struct 12+ tag 0 {
				epoch i32 = -1
				end_offset i64 = -1
			}
			current_leader struct 12+ tag 1 {
				leader_id i32 = -1
				leader_epoch i32 = -1
			}
			snapshot_id struct 12+ tag 2 {
				end_offset i64 = -1
				epoch i32 = -1
			}
			aborted_transactions []? {
				producer_id i64
				first_offset i64
			}
			producers struct? 12+ = null tag 100 {
				end_offset i64
				next_id i64 = -1
				snapshot bytes
				last_epoch i32 12+ = -1 tag 0
			}
			has_holes bool 12+ tag 101
			uses_reserve bool 12+ tag 102
			tombstones_removed_to i64 12+ tag 103
			is_ineligible bool 12+ tag 106
			compacted_to i64 12+ tag 107
			preferred_read_replica i32 11+ = -1
			records records?
		}
	}
	node_endpoints [] 16+ tag 0 {
		node_id i32
		host str
		port i32
		rack str? = null
	}
}
