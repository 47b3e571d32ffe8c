# The start offsets of share groups. Null topics: all of them. v1 lag.
api 90 DescribeShareGroupOffsets versions 0-1 flexible 0+
request {
	groups [] {
		group_id str
		topics []? = null {
			topic_name str
			partitions [] i32
		}
	}
}
response {
	throttle_time_ms i32
	groups [] {
		group_id str
		topics [] {
			topic_name str
			topic_id uuid
			partitions [] {
				partition_index i32
				start_offset i64
				leader_epoch i32
				lag i64 1+ = -1
				error_code i16
				error_message str? = null
			}
		}
		error_code i16
		error_message str? = null
	}
}
