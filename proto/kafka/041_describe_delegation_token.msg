# The delegation tokens of some users, or of all.
api 41 DescribeDelegationToken versions 0-3 flexible 2+
request {
	owners []? {
		principal_type str
		principal_name str
	}
}
response {
	error_code i16
	tokens [] {
		principal_type str
		principal_name str
		token_requester_principal_type str 3+
		token_requester_principal_name str 3+
		issue_timestamp i64
		expiry_timestamp i64
		max_timestamp i64
		token_id str
		hmac bytes
		renewers [] {
			principal_type str
			principal_name str
		}
	}
	throttle_time_ms i32
}
