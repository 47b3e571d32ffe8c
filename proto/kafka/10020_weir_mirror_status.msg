# Weir's own: the mirrored partitions that this broker leads, and what it knows as a mirror's
# manager. Never advertised. A null mirror means all of them; null topics, all topics.
# Offsets, lags and times are -1 where they are unknown. The states are those of mirror_status.h.
# is_unchecked: the copy has yet to be compared with the log of the source's leader.
# has_new_copies: a topic began to follow after the groups' offsets were last copied.
api 10020 WeirMirrorStatus versions 0-0 flexible 0+ advertise none
request {
	mirror str? = null
	topics []? {
		name str
	}
}
response {
	error_code i16
	error_message str? = null
	topics [] {
		name str
		topic_id uuid
		mirror str
		generation i64
		partitions [] {
			partition i32
			leader_epoch i32
			state i8
			reason str? = null
			log_start i64
			high_watermark i64
			last_stable i64
			log_end i64
			is_settled bool
			source_log_start i64
			source_end i64
			source_epoch i32
			source_age_ms i64
			lag_records i64
			lag_bytes i64
			lag_ms i64
			highest_producer_id i64
			truncate_offset i64
			gap_end i64
			transactions [] {
				producer_id i64
				first_offset i64
				was_aborted bool
			}
			is_unchecked bool tag 0
		}
	}
	managed [] {
		mirror str
		synced_age_ms i64
		offsets_age_ms i64
		groups i32
		notes [] {
			kind i8
			subject str
			text str
		}
		has_new_copies bool tag 0
	}
}
