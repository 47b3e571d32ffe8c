# __consumer_offsets, type 15: the partitions for which a share group has state.
# n_partitions is Weir's own, and others skip it: the metadata does not have a deleted topic's.
api 20015 SharePartitionsRecord versions 0 flexible 0+ advertise none stored key value
key {
	group_id str
}
value {
	initializing_topics [] topic {
		topic_id uuid
		topic_name str
		partitions [] i32
	}
	initialized_topics [] topic
	deleting_topics [] {
		topic_id uuid
		topic_name str
		n_partitions i32 tag 100
	}
}
