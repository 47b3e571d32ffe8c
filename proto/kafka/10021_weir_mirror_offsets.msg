# Weir's own: a mirror's manager stores offsets of the source's groups at the coordinator of one
# partition of __consumer_offsets. Never advertised. Nothing is changed for a topic that has failed over
# or is not in the generation given. An offset of -1 lets the stored one expire; has_moved: the source's
# offset has just changed. `limits` lowers the offsets of every group to the ends, by partition,
# and renews those that are old. Offsets were skipped if is_read: members here read their topic; or
# if is_ahead: the group has committed a higher offset here; or if is_behind: it keeps a lower one in a
# promoted topic; or if is_refused: the share group cannot exist here.
# A coordinator of 0.3.0 responds without has_share_support. It refuses offsets of promoted topics,
# and stores nothing for a share group, whose positions are in start_offset while `offset` is -1.
api 10021 WeirMirrorOffsets versions 0-0 flexible 0+ advertise none
request {
	mirror str
	manager i32
	partition i32
	groups [] {
		group_id str
		offsets [] {
			topic_id uuid
			generation i64
			partition i32
			offset i64
			leader_epoch i32
			metadata str
			has_moved bool
			start_offset i64 tag 0
		}
		is_share bool tag 0
	}
	limits [] {
		topic_id uuid
		generation i64
		ends [] i64
	}
}
response {
	error_code i16
	groups [] {
		error_code i16
		is_read bool
		is_ahead bool
		is_behind bool tag 0
		is_refused bool tag 1
	}
	has_share_support bool tag 0
}
