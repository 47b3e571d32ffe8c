# The members of share groups, and their assignments.
api 77 ShareGroupDescribe versions 1 flexible 1+
request {
	group_ids [] str
	include_authorized_operations bool
}
response {
	throttle_time_ms i32
	groups [] {
		error_code i16
		error_message str? = null
		group_id str
		group_state str
		group_epoch i32
		assignment_epoch i32
		assignor_name str
		members [] {
			member_id str
			rack_id str? = null
			member_epoch i32
			client_id str
			client_host str
			subscribed_topic_names [] str
			assignment struct {
				topic_partitions [] {
					topic_id uuid
					topic_name str
					partitions [] i32
				}
			}
		}
		authorized_operations i32 = -2147483648
	}
}
