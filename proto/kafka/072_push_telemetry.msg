# A client's own metrics as OpenTelemetry protobuf (KIP-714).
api 72 PushTelemetry versions 0 flexible 0+
request {
	client_instance_id uuid
	subscription_id i32
	terminating bool
	compression_type i8
	metrics bytes
}
response {
	throttle_time_ms i32
	error_code i16
}
