# A delegation token ends after a period, or with a negative one at once.
api 40 ExpireDelegationToken versions 0-2 flexible 2+
request {
	hmac bytes
	expiry_time_period_ms i64
}
response {
	error_code i16
	expiry_timestamp_ms i64
	throttle_time_ms i32
}
