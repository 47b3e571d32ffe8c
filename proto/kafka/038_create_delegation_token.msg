# A token with which others log in as its owner, for a while.
api 38 CreateDelegationToken versions 0-3 flexible 2+
request {
	owner_principal_type str? 3+ = null
	owner_principal_name str? 3+ = null
	renewers [] {
		principal_type str
		principal_name str
	}
	max_lifetime_ms i64
}
response {
	error_code i16
	principal_type str
	principal_name str
	token_requester_principal_type str 3+
	token_requester_principal_name str 3+
	issue_timestamp_ms i64
	expiry_timestamp_ms i64
	max_timestamp_ms i64
	token_id str
	hmac bytes
	throttle_time_ms i32
}
