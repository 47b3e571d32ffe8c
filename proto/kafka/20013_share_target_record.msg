# __consumer_offsets, type 13: a share group member's target assignment.
api 20013 ShareTargetRecord versions 0 flexible 0+ advertise none stored key value
key {
	group_id str
	member_id str
}
value {
	topic_partitions [] {
		topic_id uuid
		partitions [] i32
	}
}
