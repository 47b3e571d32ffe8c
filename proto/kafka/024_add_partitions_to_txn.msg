# Adds partitions to a transaction. v4: several transactions, between brokers, may only verify
# (KIP-890).  Tags 100 and 101 are Weir's own: a leader's log end (broker/core/txn/txn_history.h).
api 24 AddPartitionsToTxn versions 0-5 flexible 3+
request {
	transactions [] 4+ {
		transactional_id str
		producer_id i64
		producer_epoch i16
		verify_only bool
		topics [] {
			name str
			partitions [] i32
		}
		topic_id uuid 4+ tag 100
		log_end i64 4+ = -1 tag 101
	}
	v3_and_below_transactional_id str 0-3
	v3_and_below_producer_id i64 0-3
	v3_and_below_producer_epoch i16 0-3
	v3_and_below_topics [] topic 0-3
}
response {
	throttle_time_ms i32
	error_code i16 4+
	results_by_transaction [] 4+ {
		transactional_id str
		topic_results [] {
			name str
			results_by_partition [] partition_result {
				partition_index i32
				partition_error_code i16
			}
		}
	}
	results_by_topic_v3_and_below [] topic_result 0-3
}
