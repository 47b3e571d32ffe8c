# __consumer_offsets, type 7: what a member is to have.
api 20007 ConsumerTargetRecord versions 0 flexible 0+ advertise none stored key value
key {
	group str
	member str
}
value {
	topic_partitions [] {
		topic_id uuid
		partitions [] i32
	}
}
