# Acknowledges records in a share session. v2 lock renewal.
api 79 ShareAcknowledge versions 1-2 flexible 1+
request {
	group_id str? = null
	member_id str? = null
	share_session_epoch i32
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
}
response {
	throttle_time_ms i32
	error_code i16
	error_message str? = null
	acquisition_lock_timeout_ms i32 2+
	responses [] topic {
		topic_id uuid
		partitions [] {
			partition_index i32
			error_code i16
			error_message str? = null
			current_leader struct {
				leader_id i32
				leader_epoch i32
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
