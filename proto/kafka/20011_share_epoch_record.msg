# __consumer_offsets, type 11: the epoch of a share group.
api 20011 ShareEpochRecord versions 0 flexible 0+ advertise none stored key value
key {
	group_id str
}
value {
	epoch i32
	metadata_hash i64
}
