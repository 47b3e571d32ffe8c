# Weir's own: what each replica of this broker takes of its disk, how fast it grows, and what
# retention will take away. Never advertised.
# only_topics: only the sizes and counters of the topics that the caller may describe.
# The counters begin at 0 with the process.
api 10002 WeirStorage versions 0-0 flexible 0+ advertise none
request {
	older_than_ms i64
	only_topics bool tag 0
	topic_name str? = null tag 1
}
response {
	error_code i16
	error_message str? = null
	dirs [] {
		path str
		error_code i16
		total_bytes i64 = -1
		free_bytes i64 = -1
		full_in_ms i64 = -1
	}
	topics [] {
		name str
		partitions [] {
			partition_index i32
			error_code i16
			dir i32 = -1
			bytes i64
			hourly_bytes i64
			next_in_ms i64 = -1
			day_bytes i64
			older_bytes i64
		}
		bytes_in i64 = -1 tag 0
		records_in i64 = -1 tag 1
		bytes_out i64 = -1 tag 2
	}
	bytes_in i64 = -1 tag 0
	records_in i64 = -1 tag 1
	bytes_out i64 = -1 tag 2
}
