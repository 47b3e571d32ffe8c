/* s3_response.h - reads S3's errors, listings and ranges.  Pure. */
#pragma once
#include "common/net/http_pool.h"

#define S3_NOT_S3 "the response is not that of an S3 server; check remote.storage.s3.endpoint"

enum s3_retry { S3_NO_RETRY, S3_RETRY, S3_RETRY_WITH_NEW_KEY };
/* For a response that is no success.  It never returns ERR_OK. */
enum err s3_explain_error(const struct http_call *, enum s3_retry *, struct text *why);
/* Appends the status, and the code and message of an error of S3 or STS. */
void s3_quote_error(const struct http_call *, struct text *why);

struct s3_page {
	struct store_entry *entries; /* their keys begin with the prefix, and are longer */
	int n_entries;
	struct str next_token; /* empty: this is the last page */
};
must_check bool s3_parse_page(struct arena *, struct str body, struct str prefix, struct s3_page *);
/* Finds where a GET's body starts in the object, and the object's size, or -1 if not stated. */
must_check bool s3_parse_range(const struct http_call *, int64_t *start, int64_t *object_bytes);
