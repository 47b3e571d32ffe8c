# __share_group_state, type 0: the whole state of a share partition.
api 20060 ShareSnapshotRecord versions 0 flexible 0+ advertise none stored key value
key {
	group_id str
	topic_id uuid
	partition i32
}
value {
	snapshot_epoch i32
	state_epoch i32
	leader_epoch i32
	start_offset i64
	delivery_complete_count i32 = -1 tag 0
	create_timestamp i64
	write_timestamp i64
	state_batches [] batch {
		first_offset i64
		last_offset i64
		delivery_state i8
		delivery_count i16
	}
}
