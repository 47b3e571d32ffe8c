# __consumer_offsets, type 6: for which epoch of a group the partitions were shared out, and when.
api 20006 ConsumerTargetEpochRecord versions 0 flexible 0+ advertise none stored key value
key {
	group str
}
value {
	assignment_epoch i32
	assignment_timestamp i64 tag 0
}
