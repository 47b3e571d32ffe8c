/* access_key.h - an AWS access key, and the formats in which it arrives.  Pure. */
#pragma once
#include "common/base/arena.h"

struct access_key {
	char id[256], secret[256], token[8192];
	int64_t expires_s; /* wall clock; 0: never */
};

/* Each returns NULL or the problem, which quotes nothing. */
const char *access_key_set(struct access_key *, struct str id, struct str secret, struct str token);
const char *access_key_parse_profile(struct access_key *, struct str file, struct str profile);
/* The response of a container's endpoint or of the instance metadata service. */
const char *access_key_parse_json(struct access_key *, struct arena *, struct str response);
/* The response to AssumeRoleWithWebIdentity. */
const char *access_key_parse_xml(struct access_key *, struct arena *, struct str response);
bool access_key_fits_header(struct str); /* it is one line of printable ASCII */
