/* s3_location.c - see s3_location.h.  No message quotes a value, which may hold a secret. */
#include "common/store/s3_location.h"

#include <ctype.h>
#include <stdlib.h>

#include "common/store/checks.h"

const char *s3_get_setting(struct arena *mem, struct str option, const char *variables)
{
	struct str rest = str_of(variables), name;

	while (option.n == 0 && str_cut(&rest, ',', &name))
		option = str_trim(str_of(getenv(arena_c_string(mem, name))));
	return option.n > 0 ? arena_c_string(mem, option) : NULL;
}

static bool is_name(struct str s, const char *punctuation)
{
	for (size_t i = 0; i < s.n; i++)
		if (s.at[i] <= 0 || !(isalnum(s.at[i]) || strchr(punctuation, s.at[i])))
			return false;
	return s.n > 0 && s.n < 256 && s.at[0] != '.';
}

static const char *set_host(struct arena *mem, struct str endpoint, const char *bucket,
			    bool is_in_host, struct s3_location *out)
{
	bool is_plaintext = str_skip_prefix(&endpoint, STR("http://"));

	while (str_has_suffix(endpoint, STR("/")))
		endpoint.n--;
	if (!(is_plaintext || str_skip_prefix(&endpoint, STR("https://"))) ||
	    !is_name(endpoint, "-._:[]"))
		return "remote.storage.s3.endpoint or AWS_ENDPOINT_URL must be like "
		       "https://HOST:PORT or http://HOST:PORT, without a user or a path";
	out->host = arena_c_string(mem, endpoint);
	if (is_in_host)
		out->host = arena_printf(mem, "%s.%s", bucket, out->host).at;
	out->bucket_path = is_in_host ? "" : arena_printf(mem, "/%s", bucket).at;
	out->origin = arena_printf(mem, "%s://%s", is_plaintext ? "http" : "https", out->host).at;
	return NULL;
}

static const char *find_server(struct arena *mem, const char *bucket, const struct store_conf *conf,
			       struct s3_location *out)
{
	const char *endpoint =
		s3_get_setting(mem, conf->endpoint, "AWS_ENDPOINT_URL_S3,AWS_ENDPOINT_URL");
	const char *region = s3_get_setting(mem, conf->region, "AWS_REGION,AWS_DEFAULT_REGION");
	/* Amazon's wildcard certificate does not cover a name with dots. */
	bool is_in_host = conf->addressing == STORE_ADDRESSING_AUTO
				  ? !endpoint && !strchr(bucket, '.')
				  : conf->addressing == STORE_ADDRESSING_HOST;

	if (!endpoint && !region)
		return "set remote.storage.s3.region or AWS_REGION for Amazon S3, or "
		       "remote.storage.s3.endpoint or AWS_ENDPOINT_URL for another server";
	out->region = region ? region : "us-east-1";
	if (!is_name(str_of(out->region), "-_"))
		return "remote.storage.s3.region or AWS_REGION must be a name like eu-west-1";
	if (!endpoint) {
		const char *country = str_has_prefix(str_of(region), STR("cn-")) ? ".cn" : "";

		out->amazon_domain = arena_printf(mem, "%s.amazonaws.com%s", region, country).at;
		endpoint = arena_printf(mem, "https://s3.%s", out->amazon_domain).at;
	}
	return set_host(mem, str_of(endpoint), bucket, is_in_host, out);
}

enum err s3_locate_bucket(struct arena *mem, struct str url, const struct store_conf *conf,
			  struct s3_location *out, struct text *why)
{
	const char *problem = "an S3 URL must be like s3://BUCKET/PREFIX, without credentials, a "
			      "port or a query";
	struct str bucket;

	*out = (struct s3_location){ .prefix = "" };
	if (str_skip_prefix(&url, STR(S3_SCHEME)) && !str_contains(url, STR("?")) &&
	    str_cut(&url, '/', &bucket) && is_name(bucket, "-._"))
		problem = find_server(mem, arena_c_string(mem, bucket), conf, out);
	if (problem) {
		text_str(why, str_of(problem));
		return ERR_INVALID;
	}
	if (url.n > 0)
		out->prefix = arena_printf(mem, "%.*s/", (int)url.n, url.at).at;
	return store_check_key(out->prefix, why);
}
