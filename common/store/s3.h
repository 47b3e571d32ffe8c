/* s3.h - an object store in a bucket of Amazon S3 or of a compatible server. */
#pragma once
#include "common/env/store.h"
#include "common/env/store_conf.h"

must_check enum err s3_store_open(struct str url, const struct store_conf *, struct store **out,
				  struct text *why);
