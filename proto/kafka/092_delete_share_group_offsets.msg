# Deletes the state of a share group without members for some topics.
api 92 DeleteShareGroupOffsets versions 0 flexible 0+
request {
	group_id str
	topics [] {
		topic_name str
	}
}
response {
	throttle_time_ms i32
	error_code i16
	error_message str? = null
	responses [] topic {
		topic_name str
		topic_id uuid
		error_code i16
		error_message str? = null
	}
}
