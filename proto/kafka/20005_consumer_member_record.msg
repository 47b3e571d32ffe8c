# __consumer_offsets, type 5: a member of such a group. One that speaks the classic protocol has the
# last part.
api 20005 ConsumerMemberRecord versions 0 flexible 0+ advertise none stored key value
key {
	group str
	member str
}
value {
	instance_id str? = null
	rack_id str? = null
	client_id str
	client_host str
	subscribed_topic_names [] str
	subscribed_topic_regex str? = null
	rebalance_timeout_ms i32 = -1
	server_assignor str? = null
	classic struct? = null tag 0 {
		session_timeout_ms i32
		supported_protocols [] {
			name str
			metadata bytes
		}
	}
}
