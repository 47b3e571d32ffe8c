# __consumer_offsets, type 16: which topics a regular expression of a group's members means.
api 20016 ConsumerPatternRecord versions 0 flexible 0+ advertise none stored key value
key {
	group str
	pattern str
}
value {
	topics [] str
	version i64
	timestamp i64
}
