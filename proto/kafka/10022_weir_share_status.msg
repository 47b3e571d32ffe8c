# Weir's own: the progress of share partitions that this broker leads. Never advertised.
api 10022 WeirShareStatus versions 0-0 flexible 0+ advertise none
request {
	group_id str
}
response {
	error_code i16
}
