# Between brokers: the group coordinator deletes share partitions.
api 86 DeleteShareGroupState versions 0 flexible 0+
request {
	group_id str
	topics [] {
		topic_id uuid
		partitions [] {
			partition i32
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
