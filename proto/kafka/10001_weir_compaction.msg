# Weir's own: how far the compaction of this broker's replicas is, and the wish to have it done now.
# Never advertised. State: 0 at rest, 1 asked for or dirty enough, 2 at work.
# open_from: where the first transaction that is open begins, and compaction ends.
# compacted_to: since 0.4.0 also with POLICY_VIOLATION, because the policy may have changed.
api 10001 WeirCompaction versions 0-0 flexible 0+ advertise none
request {
	begin bool
	topics [] {
		name str
		partitions [] i32
	}
}
response {
	topics [] {
		name str
		partitions [] {
			partition_index i32
			error_code i16
			state i8
			clean_bytes i64
			dirty_bytes i64
			compacted_to i64 = -1
			ended_ms i64
			next_in_ms i64 = -1
			done_bytes i64
			all_bytes i64
			bytes_before i64
			bytes_after i64
			records_gone i64
			problem str? = null
			open_from i64 = -1 tag 0
		}
	}
}
