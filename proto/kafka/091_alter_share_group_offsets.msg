# Resets the start offsets of a share group without members.
api 91 AlterShareGroupOffsets versions 0 flexible 0+
request {
	group_id str
	topics [] {
		topic_name str
		partitions [] {
			partition_index i32
			start_offset i64
		}
	}
}
response {
	throttle_time_ms i32
	error_code i16
	error_message str? = null
	responses [] topic {
		topic_name str
		topic_id uuid
		partitions [] {
			partition_index i32
			error_code i16
			error_message str? = null
		}
	}
}
