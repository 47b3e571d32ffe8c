# Weir's own: the slowest requests that this broker has recorded, slowest first. Never advertised.
# A request matches if any of its time lies between since_ms and until_ms. A null filter matches
# every request; client_id matches a part of the text. topic is null if it is deleted or hidden.
api 10005 WeirSlowRequests versions 0-0 flexible 0+ advertise none
request {
	limit i32
	since_ms i64
	until_ms i64
	topic str? = null
	client_id str? = null
}
response {
	error_code i16
	error_message str? = null
	recorded_since_ms i64
	matches i32
	rows [] {
		arrived_ms i64
		api str
		client_id str
		principal str
		host str
		port i32
		topic str? = null
		partition i32
		follower i32
		error i16
		is_closed bool
		queue_us i64
		local_us i64
		disk_us i64
		remote_us i64
		throttle_us i64
		response_queue_us i64
		send_us i64
	}
}
