# Weir's own: a leader streams new batches and high watermarks to a follower
# (broker/shard/replication/stream.h). Never advertised. `token` is from the follower's last Fetch.
# The records, if any, span base_offset to end_offset. The follower has stored all partitions up to
# their end_offset, except those whose positions in the request it lists in `refused`.
api 10014 WeirReplicate versions 0-0 flexible 0+ advertise none
request {
	partitions [] {
		topic_id uuid
		partition i32
		token i64
		base_offset i64
		end_offset i64
		high_watermark i64
		records records?
	}
}
response {
	error_code i16
	refused [] i32
}
