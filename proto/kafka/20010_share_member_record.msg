# __consumer_offsets, type 10: a member of a share group.
api 20010 ShareMemberRecord versions 0 flexible 0+ advertise none stored key value
key {
	group_id str
	member_id str
}
value {
	rack_id str? = null
	client_id str
	client_host str
	subscribed_topic_names [] str
}
