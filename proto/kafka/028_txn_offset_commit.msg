# Offsets within a transaction. v2 leader epochs; v3 the member's identity; v5 adds the group by
# itself; v6 topic ids, and the new group protocol's errors.
api 28 TxnOffsetCommit versions 0-6 flexible 3+
request {
	transactional_id str
	group_id str
	producer_id i64
	producer_epoch i16
	generation_id i32 3+ = -1
	member_id str 3+
	group_instance_id str? 3+ = null
	topics [] {
		name str 0-5
		topic_id uuid 6+
		partitions [] {
			partition_index i32
			committed_offset i64
			committed_leader_epoch i32 2+ = -1
			committed_metadata str?
		}
	}
}
response {
	throttle_time_ms i32
	topics [] {
		name str 0-5
		topic_id uuid 6+
		partitions [] {
			partition_index i32
			error_code i16
		}
	}
}
