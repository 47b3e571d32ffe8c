# __transaction_state: a transactional id, after each change. v1 for ids whose clients may speak the
# second generation of the protocol (KIP-890).  Tag 100 is Weir's own; others skip it: the epoch before
# the last InitProducerId, if that named it.  So are tags 101 to 103: broker/core/txn/txn_history.h.
api 20050 TxnRecord versions 0-1 flexible 1+ advertise none stored key value
key {
	transactional_id str
}
value {
	producer_id i64
	producer_epoch i16
	transaction_timeout_ms i32
	transaction_status i8
	transaction_partitions []? {
		topic str
		partition_ids [] i32
	}
	transaction_last_update_timestamp_ms i64
	transaction_start_timestamp_ms i64
	previous_producer_id i64 1+ = -1 tag 0
	next_producer_id i64 1+ = -1 tag 1
	client_transaction_version i16 1+ tag 2
	last_producer_epoch i16 1+ = -1 tag 100
	abort_free_epoch i32 1+ = -1 tag 101
	has_all_starts bool 1+ tag 102
	starts [] 1+ tag 103 {
		topic_id uuid
		partition i32
		producer_id i64
		producer_epoch i16
		offset i64
		is_committed bool
		missed_ms i64 1+ tag 0
	}
}
