# __consumer_offsets, type 3: a group of the new protocol (KIP-848), and what its members are.
api 20003 ConsumerEpochRecord versions 0 flexible 0+ advertise none stored key value
key {
	group str
}
value {
	epoch i32
	metadata_hash i64 tag 0
}
