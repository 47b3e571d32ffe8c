# Transactions of a coordinator. v1 by duration; v2 by a pattern of the id.
# The tags are Weir's own, between brokers: broker/coord/txn/orphan_resolver.h.
api 66 ListTransactions versions 0-2 flexible 0+
request {
	state_filters [] str
	producer_id_filters [] i64
	duration_filter i64 1+ = -1
	transactional_id_pattern str? 2+ = null
	orphans [] 0+ tag 100 {
		number i64
		topic_id uuid
		partition i32
		producer_id i64
		producer_epoch i16
		first_offset i64
		awaited_ms i64
	}
}
response {
	throttle_time_ms i32
	error_code i16
	unknown_state_filters [] str
	transaction_states [] {
		transactional_id str
		producer_id i64
		transaction_state str
	}
	orphans [] 0+ tag 100 {
		number i64
		outcome i8
		awaited_ms i64
	}
	coordinators i32 0+ = -1 tag 101
}
