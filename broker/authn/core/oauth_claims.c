/* oauth_claims.c - see oauth_claims.h. */
#include "broker/authn/core/oauth_claims.h"

#include <jansson.h>

#include "common/base/text.h"

#define USER_BYTES_MAX 255
#define SECONDS_MAX 1e12 /* later times count as this one, so that milliseconds cannot overflow */

/* Seconds since 1970, whole or not; false: the claim is not there, or no time. */
static bool read_time(const json_t *claims, const char *name, double *out_s)
{
	const json_t *v = json_object_get(claims, name);

	*out_s = json_number_value(v);
	if (*out_s > SECONDS_MAX)
		*out_s = SECONDS_MAX;
	return json_is_number(v) && *out_s >= 0;
}

static bool is_one_of(struct str list, struct str one)
{
	struct str each;

	while (str_cut(&list, ',', &each))
		if (str_eq(str_trim(each), one))
			return true;
	return false;
}

/* A text, or a list of them. */
static bool is_for(struct str audiences, const json_t *aud)
{
	if (json_is_string(aud))
		return is_one_of(audiences, str_of(json_string_value(aud)));
	for (size_t i = 0; i < json_array_size(aud); i++)
		if (is_one_of(audiences, str_of(json_string_value(json_array_get(aud, i)))))
			return true;
	return false;
}

static const char *judge_times(const struct oauth_conf *c, const json_t *claims, double now_s,
			       double *ends_s)
{
	double begins_s;

	if (!read_time(claims, "exp", ends_s))
		return "the token has no expiration time (exp)";
	if (!read_time(claims, "iat", &begins_s))
		return "the token has no issue time (iat)";
	if (now_s - c->skew_s >= *ends_s)
		return "the token has expired: the client must get a new one";
	if (begins_s > *ends_s)
		return "the token expires before it was issued";
	if (json_object_get(claims, "nbf") &&
	    (!read_time(claims, "nbf", &begins_s) || begins_s > now_s + c->skew_s))
		return "the token is not valid yet (nbf): check that the clocks agree";
	return NULL;
}

static int append_json(const char *at, size_t n, void *text)
{
	text_str(text, (struct str){ at, n });
	return 0;
}

static const char *quote_claim(const char *reason, const json_t *claims, const char *name,
			       struct oauth_identity *out)
{
	const json_t *value = json_object_get(claims, name);
	struct text t;

	text_init(&t, out->why, sizeof(out->why));
	text_printf(&t, "%s: its %s is %s", reason, name, value ? "" : "missing");
	if (value)
		(void)json_dump_callback(value, append_json, &t,
					 JSON_ENCODE_ANY | JSON_COMPACT | JSON_ENSURE_ASCII);
	return out->why;
}

const char *oauth_check_claims(const struct oauth_conf *c, const json_t *claims, int64_t now_ms,
			       struct oauth_identity *out)
{
	struct str issuer = str_of(json_string_value(json_object_get(claims, "iss")));
	struct str user = str_of(
		json_string_value(json_object_getn(claims, c->user_claim.at, c->user_claim.n)));
	const char *why;
	double ends_s;

	if ((why = judge_times(c, claims, (double)now_ms / 1000, &ends_s)))
		return why;
	if (c->issuer.n > 0 && !str_eq(issuer, c->issuer))
		return quote_claim("the token is not from sasl.oauthbearer.expected.issuer", claims,
				   "iss", out);
	if (c->audiences.n > 0 && !is_for(c->audiences, json_object_get(claims, "aud")))
		return quote_claim("the token is not for sasl.oauthbearer.expected.audience",
				   claims, "aud", out);
	if (str_trim(user).n == 0)
		return "the token names no user: see sasl.oauthbearer.sub.claim.name";
	if (user.n > USER_BYTES_MAX)
		return "the token's user name is too long";
	*out = (struct oauth_identity){ .user = user, .ends_ms = (int64_t)(ends_s * 1000) };
	return NULL;
}
