# Weir's own: appends record batches at the offsets that they carry, on the leader of a topic that is
# being restored. Never advertised. The batches are written only if the log ends at expected_end;
# without records the request only returns the log's range. The response waits until the log's end is
# committed. last_crc: of the log's last batch, so that a caller can resume; -1: the log is empty.
api 10013 WeirAppend versions 0-0 flexible 0+ advertise none
request {
	timeout_ms i32
	topics [] {
		name str
		partitions [] {
			partition_index i32
			expected_end i64
			records records?
		}
	}
}
response {
	error_code i16
	error_message str? = null
	topics [] {
		name str
		partitions [] {
			partition_index i32
			error_code i16
			error_message str? = null
			log_end i64 = -1
			last_crc i64 = -1
		}
	}
}
