/* s3_response.c - see s3_response.h. */
#include "common/store/s3_response.h"

#include "common/store/xml.h"

#define QUOTED_BYTES_MAX 160
#define WRONG_REGION "the region is wrong; check remote.storage.s3.region"
#define WRONG_TOKEN "the session token is invalid or has expired"

/* The first row that has the response's code or its status applies. */
static const struct cause {
	const char *code;
	int status;
	enum err error;
	enum s3_retry retry;
	const char *text;
} causes[] = {
	{ "NoSuchKey", 0, ERR_NOT_FOUND, S3_NO_RETRY, "the object is missing" },
	{ "NoSuchBucket", 0, ERR_INVALID, S3_NO_RETRY,
	  "the bucket does not exist; create it, or correct the URL" },
	{ "InvalidAccessKeyId", 0, ERR_DENIED, S3_RETRY_WITH_NEW_KEY,
	  "the server does not know the access key id" },
	{ "SignatureDoesNotMatch", 0, ERR_DENIED, S3_RETRY_WITH_NEW_KEY,
	  "the secret access key is wrong" },
	{ "ExpiredToken", 0, ERR_DENIED, S3_RETRY_WITH_NEW_KEY, WRONG_TOKEN },
	{ "InvalidToken", 0, ERR_DENIED, S3_RETRY_WITH_NEW_KEY, WRONG_TOKEN },
	{ "InvalidTokenId", 0, ERR_DENIED, S3_RETRY_WITH_NEW_KEY, WRONG_TOKEN },
	{ "RequestTimeTooSkewed", 0, ERR_DENIED, S3_NO_RETRY,
	  "this machine's clock differs too much from the server's; synchronize them" },
	{ "AuthorizationHeaderMalformed", 0, ERR_INVALID, S3_NO_RETRY, WRONG_REGION },
	{ "IllegalLocationConstraintException", 0, ERR_INVALID, S3_NO_RETRY, WRONG_REGION },
	{ "InvalidRegion", 0, ERR_INVALID, S3_NO_RETRY, WRONG_REGION },
	{ "PermanentRedirect", 0, ERR_INVALID, S3_NO_RETRY, WRONG_REGION },
	{ "AccessDenied", 0, ERR_DENIED, S3_NO_RETRY,
	  "access is denied; allow s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket" },
	{ "BadDigest", 0, ERR_IO, S3_RETRY, "the upload was damaged in transit" },
	{ "RequestTimeout", 408, ERR_TIMEOUT, S3_RETRY, "the request was too slow" },
	{ "ConditionalRequestConflict", 409, ERR_IO, S3_RETRY, "another request uses the key" },
	{ "PreconditionFailed", 412, ERR_EXISTS, S3_NO_RETRY, "the object exists" },
	{ "InvalidRange", 416, ERR_CORRUPT, S3_NO_RETRY, "the object is truncated" },
	{ "SlowDown", 429, ERR_IO, S3_RETRY, "the server limits the rate of requests" },
	{ "NotImplemented", 501, ERR_UNSUPPORTED, S3_NO_RETRY,
	  "the server lacks a feature, such as PUT with If-None-Match" },
	{ "QuotaExceeded", 507, ERR_NOSPACE, S3_NO_RETRY, "the store is full" },
};

static struct cause find_cause(struct str code, int status)
{
	for (size_t i = 0; i < ARRAY_LEN(causes); i++)
		if ((str_eq(code, str_of(causes[i].code)) ||
		     (status && status == causes[i].status)) &&
		    (causes[i].error != ERR_NOT_FOUND || status == 404))
			return causes[i];
	if (status >= 500 || str_eq(code, STR("InternalError")))
		return (struct cause){ .error = ERR_IO, S3_RETRY, "the server failed" };
	return (struct cause){ .error = status == 403 ? ERR_DENIED : ERR_INVALID,
			       .text = code.n > 0 ? "the server refuses the request" : S3_NOT_S3 };
}

static const struct xml_element *parse_error(const struct http_call *call)
{
	const struct xml_element *document = xml_parse(call->mem, call->body);
	const struct xml_element *error = xml_find_element(document, "Error");

	return error ? error : xml_find_element(document, "ErrorResponse/Error");
}

static void quote_text(struct text *why, const char *label, struct str text)
{
	if (text.n == 0)
		return;
	text_str(why, str_of(label));
	text_shown(why, (struct str){ text.at, size_min(text.n, QUOTED_BYTES_MAX) });
}

/* Other elements may repeat the request, with its token. */
void s3_quote_error(const struct http_call *call, struct text *why)
{
	const struct xml_element *error = parse_error(call);

	text_printf(why, "HTTP %d", call->status);
	quote_text(why, " ", xml_get_text(error, "Code"));
	quote_text(why, ", bucket in ", call->bucket_region);
	quote_text(why, ": ", xml_get_text(error, "Message"));
}

enum err s3_explain_error(const struct http_call *call, enum s3_retry *retry, struct text *why)
{
	struct cause cause = find_cause(xml_get_text(parse_error(call), "Code"), call->status);

	text_printf(why, "%s (", cause.text);
	s3_quote_error(call, why);
	text_printf(why, ")");
	*retry = cause.retry;
	return cause.error;
}

bool s3_parse_page(struct arena *mem, struct str body, struct str prefix, struct s3_page *page)
{
	const struct xml_element *root = xml_find_element(xml_parse(mem, body), "ListBucketResult");
	bool is_truncated;
	size_t n = 0;

	if (!root || parse_bool(xml_get_text(root, "IsTruncated"), &is_truncated))
		return false;
	for (const struct xml_element *e = root->first; e; e = e->next)
		n++;
	*page = (struct s3_page){ .entries = arena_must(mem, n * sizeof(*page->entries)) };
	for (const struct xml_element *e = root->first; e; e = e->next) {
		bool is_object = str_eq(e->name, STR("Contents"));
		struct store_entry entry = { .key = xml_get_text(e, is_object ? "Key" : "Prefix") };

		if (!is_object && !str_eq(e->name, STR("CommonPrefixes")))
			continue;
		if (!str_has_prefix(entry.key, prefix) ||
		    (is_object && parse_i64(xml_get_text(e, "Size"), &entry.bytes)) ||
		    entry.bytes < 0)
			return false;
		entry.key.at = arena_c_string(mem, entry.key);
		if (entry.key.n > prefix.n) /* some tools mark a folder with an empty object */
			page->entries[page->n_entries++] = entry;
	}
	if (is_truncated)
		page->next_token = xml_get_text(root, "NextContinuationToken");
	return !is_truncated || page->next_token.n > 0;
}

bool s3_parse_range(const struct http_call *call, int64_t *start, int64_t *object_bytes)
{
	struct str rest = call->content_range, first, last;

	*start = 0;
	*object_bytes = -1;
	if (call->status == 200)
		return call->content_length.n == 0 ||
		       (!parse_i64(call->content_length, object_bytes) && *object_bytes >= 0);
	return call->status == 206 && str_skip_prefix(&rest, STR("bytes ")) &&
	       str_cut(&rest, '-', &first) && str_cut(&rest, '/', &last) &&
	       !parse_i64(first, start) && !parse_i64(rest, object_bytes) &&
	       *start <= *object_bytes;
}
