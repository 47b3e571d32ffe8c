# Between brokers: the start offsets of share partitions. v1 the count of finished records.
api 87 ReadShareGroupStateSummary versions 0-1 flexible 0+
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
			leader_epoch i32
			start_offset i64
			delivery_complete_count i32 1+ = -1
		}
	}
}
