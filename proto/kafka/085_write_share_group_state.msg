# Between brokers: a partition's leader stores record states. v1 the count of finished records.
api 85 WriteShareGroupState versions 0-1 flexible 0+
request {
	group_id str
	topics [] {
		topic_id uuid
		partitions [] {
			partition i32
			state_epoch i32
			leader_epoch i32
			start_offset i64
			delivery_complete_count i32 1+ = -1
			state_batches [] batch {
				first_offset i64
				last_offset i64
				delivery_state i8
				delivery_count i16
			}
		}
	}
}
response {
	results [] topic {
		topic_id uuid
		partitions [] {
			partition i32
			error_code i16
			error_message str? = null
		}
	}
}
