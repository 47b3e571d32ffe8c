# Between brokers: a partition's leader loads share partitions and fences older leaders.
api 84 ReadShareGroupState versions 0 flexible 0+
request {
	group_id str
	topics [] {
		topic_id uuid
		partitions [] {
			partition i32
			leader_epoch i32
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
			state_epoch i32
			start_offset i64
			state_batches [] batch {
				first_offset i64
				last_offset i64
				delivery_state i8
				delivery_count i16
			}
		}
	}
}
