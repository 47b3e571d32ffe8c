# Acknowledges and acquires records in a share session. v2 acquire modes and lock renewal.
api 78 ShareFetch versions 1-2 flexible 1+
request {
	group_id str? = null
	member_id str? = null
	share_session_epoch i32
	max_wait_ms i32
	min_bytes i32
	max_bytes i32 = 2147483647
	max_records i32
	batch_size i32
	share_acquire_mode i8 2+
	is_renew_ack bool 2+
	topics [] {
		topic_id uuid
		partitions [] {
			partition_index i32
			acknowledgement_batches [] batch {
				first_offset i64
				last_offset i64
				acknowledge_types [] i8
			}
		}
	}
	forgotten_topics_data [] forgotten {
		topic_id uuid
		partitions [] i32
	}
}
response {
	throttle_time_ms i32
	error_code i16
	error_message str? = null
	acquisition_lock_timeout_ms i32
	responses [] topic {
		topic_id uuid
		partitions [] {
			partition_index i32
			error_code i16
			error_message str? = null
			acknowledge_error_code i16
			acknowledge_error_message str? = null
			current_leader struct {
				leader_id i32
				leader_epoch i32
			}
			records records?
			acquired_records [] acquired {
				first_offset i64
				last_offset i64
				delivery_count i16
			}
		}
	}
	node_endpoints [] endpoint {
		node_id i32
		host str
		port i32
		rack str? = null
	}
}
