# Between brokers: the group coordinator deletes share partitions.
# Tag 100 is Weir's own: only a state with that epoch is deleted, so a late request does no harm.
api 86 DeleteShareGroupState versions 0 flexible 0+
request {
	group_id str
	topics [] {
		topic_id uuid
		partitions [] {
			partition i32
			state_epoch i32 = -1 tag 100
		}
	}
}
response {
	results [] topic {
		topic_id uuid
		partitions [] {
			partition i32
			error_code i16
			error_message str? = null
		}
	}
}
