# Weir's own: the metrics that clients have pushed to this broker. Never advertised. A null filter
# matches everything; client_id and metric match parts of the text. dropped: how many clients and
# samples the broker has not stored since it started.
api 10004 WeirClientMetrics versions 0-0 flexible 0+ advertise none
request {
	principal str? = null
	client_id str? = null
	metric str? = null
}
response {
	error_code i16
	error_message str? = null
	subscriptions i32
	dropped i64
	clients [] {
		instance_id uuid
		client_id str
		principal str
		host str
		software_name str
		software_version str
		group_id str
		samples [] {
			name str
			prometheus_name str
			labels [] {
				name str
				value str
			}
			value f64
			age_ms i64
		}
	}
}
