# __consumer_offsets, type 8: what a member has, and what it is to give back first.
api 20008 ConsumerCurrentRecord versions 0 flexible 0+ advertise none stored key value
key {
	group str
	member str
}
value {
	member_epoch i32
	previous_member_epoch i32
	state i8
	assigned_partitions [] topic {
		topic_id uuid
		partitions [] i32
		assignment_epochs []? i32 = null tag 0
	}
	partitions_pending_revocation [] topic
}
