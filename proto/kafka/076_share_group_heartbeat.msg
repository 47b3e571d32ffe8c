# Joins, stays in or leaves a share group (KIP-932). Null: unchanged since the last heartbeat.
api 76 ShareGroupHeartbeat versions 1 flexible 1+
request {
	group_id str
	member_id str
	member_epoch i32
	rack_id str? = null
	subscribed_topic_names []? str = null
}
response {
	throttle_time_ms i32
	error_code i16
	error_message str? = null
	member_id str? = null
	member_epoch i32
	heartbeat_interval_ms i32
	assignment struct? = null {
		topic_partitions [] {
			topic_id uuid
			partitions [] i32
		}
	}
}
