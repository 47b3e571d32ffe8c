# Weir's own: the client connections of this broker. Never advertised. A null filter matches every
# connection; client_id and software match parts of the text. matches: how many connections passed
# the filters, which is more than are listed if the limit or the broker's own one was reached.
api 10003 WeirClients versions 0-0 flexible 0+ advertise none
request {
	limit i32
	principal str? = null
	host str? = null
	listener str? = null
	client_id str? = null
	software str? = null
	min_idle_ms i64
}
response {
	error_code i16
	error_message str? = null
	matches i32
	clients [] {
		host str
		port i32
		listener str
		principal str? = null
		client_id str? = null
		software_name str? = null
		software_version str? = null
		age_ms i64
		idle_ms i64
	}
}
