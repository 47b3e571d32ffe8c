/* credentials.h - chooses the source of the S3 access key, and keeps the key fresh.
 *
 * The first source that is configured is used.  If it fails, no other is tried:
 *   options      a key; a credentials file or profile; the instance metadata endpoint
 *   environment  a key; web identity; a credentials file or profile; the container's endpoint; the
 *                instance metadata endpoint
 *   ~/.aws/credentials */
#pragma once
#include "common/net/http_pool.h"
#include "common/store/access_key.h"
#include "common/store/s3_location.h"

struct credentials;
/* Sends nothing.  The result lies in the arena, and any thread may use it. */
must_check enum err credentials_open(struct arena *, const struct store_conf *,
				     const struct s3_location *, struct credentials **out,
				     struct text *why);
/* May block.  `was_rejected`: the server refused the last key, so the source is asked now. */
must_check enum err credentials_get_key(struct credentials *, struct http_pool *, bool was_rejected,
					struct access_key *out, struct text *why);
const char *credentials_describe_source(const struct credentials *);
