# __consumer_offsets, type 12: the epoch of a share group's target assignment.
api 20012 ShareTargetEpochRecord versions 0 flexible 0+ advertise none stored key value
key {
	group_id str
}
value {
	assignment_epoch i32
	assignment_timestamp i64 tag 0
}
