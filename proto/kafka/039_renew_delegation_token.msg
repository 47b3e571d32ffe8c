# A delegation token lasts longer.
api 39 RenewDelegationToken versions 0-2 flexible 2+
request {
	hmac bytes
	renew_period_ms i64
}
response {
	error_code i16
	expiry_timestamp_ms i64
	throttle_time_ms i32
}
