# Between brokers: the group coordinator creates or resets share partitions.
api 83 InitializeShareGroupState versions 0 flexible 0+
request {
	group_id str
	topics [] {
		topic_id uuid
		partitions [] {
			partition i32
			state_epoch i32
			start_offset i64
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
