# __consumer_offsets, type 14: a share group member's current assignment.
api 20014 ShareCurrentRecord versions 0 flexible 0+ advertise none stored key value
key {
	group_id str
	member_id str
}
value {
	member_epoch i32
	previous_member_epoch i32
	state i8
	assigned_partitions [] {
		topic_id uuid
		partitions [] i32
	}
}
