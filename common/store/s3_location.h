/* s3_location.h - where a bucket is, by the options and the environment. */
#pragma once
#include "common/base/arena.h"
#include "common/base/text.h"
#include "common/env/store_conf.h"

#define S3_SCHEME "s3://"

struct s3_location {
	const char *origin, *host; /* SCHEME://HOST and HOST, with any port */
	const char *bucket_path;   /* "/BUCKET", or "" if the host names it */
	const char *prefix;        /* empty, or ends in '/' */
	const char *region;
	const char *amazon_domain; /* REGION.amazonaws.com; NULL: an endpoint was given */
};

must_check enum err s3_locate_bucket(struct arena *, struct str url, const struct store_conf *,
				     struct s3_location *, struct text *why);
/* A copy of the option, or else of the first that is set of some variables: "A,B".  Or NULL. */
const char *s3_get_setting(struct arena *, struct str option, const char *variables);
