/* access_key.c - see access_key.h. */
#include "common/store/access_key.h"

#include <time.h>

#include "common/base/conf/properties.h"
#include "common/base/json_read.h"
#include "common/base/text.h"
#include "common/store/xml.h"

bool access_key_fits_header(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if (s.at[i] < ' ' || s.at[i] > '~')
			return false;
	return true;
}

static bool copy_field(char *to, size_t cap, struct str value)
{
	struct text t;

	text_init(&t, to, cap);
	text_str(&t, str_trim(value));
	return !t.cut && access_key_fits_header((struct str){ to, t.n });
}

const char *access_key_set(struct access_key *key, struct str id, struct str secret,
			   struct str token)
{
	key->expires_s = 0;
	if (!copy_field(key->id, sizeof(key->id), id) ||
	    !copy_field(key->secret, sizeof(key->secret), secret) ||
	    !copy_field(key->token, sizeof(key->token), token))
		return "the key, its secret or its token is too long or not printable ASCII";
	if (!key->id[0])
		return "the access key id is missing";
	return key->secret[0] ? NULL : "the secret access key is missing";
}

/* The properties parser splits "[profile NAME]" into a key and a value. */
static bool is_section(struct property line, struct str profile)
{
	struct str name = str_eq(line.key, STR("profile")) ? line.value : line.key;

	return str_skip_prefix(&name, profile) && str_eq(name, STR("]"));
}

const char *access_key_parse_profile(struct access_key *key, struct str file, struct str profile)
{
	struct properties *lines = properties_new(file);
	struct str id = STR(""), secret = id, token = id;
	bool is_inside = false, is_found = false;
	const char *problem = NULL;
	struct property line;

	while (!problem && !properties_next(lines, &line, &problem)) {
		if (str_skip_prefix(&line.key, STR("[")))
			is_inside = is_section(line, profile);
		if (!is_inside)
			continue;
		is_found = true;
		if (str_same(line.key, STR("aws_access_key_id")))
			id = line.value;
		else if (str_same(line.key, STR("aws_secret_access_key")))
			secret = line.value;
		else if (str_same(line.key, STR("aws_session_token")))
			token = line.value;
		else if (str_same(line.key, STR("role_arn")))
			problem = "role_arn is not supported; use a key or web identity";
	}
	if (!problem)
		problem = is_found ? access_key_set(key, id, secret, token)
				   : "the file has no such profile";
	properties_free(lines);
	return problem;
}

static const char *parse_expiry(struct access_key *key, const char *text)
{
	struct tm date = { 0 }, zone = { 0 };

	if (!text[0])
		return NULL;
	text = strptime(text, "%Y-%m-%dT%H:%M:%S", &date);
	if (!text || !strptime(text + strspn(text, ".0123456789"), "%z", &zone))
		return "the key's expiration is not a time";
	key->expires_s = timegm(&date) - zone.tm_gmtoff;
	return NULL;
}

static struct str get_member(const struct json_value *object, const char *name)
{
	const struct json_value *member = json_member(object, name);

	return member && member->kind == JSON_TEXT ? member->text : STR("");
}

const char *access_key_parse_json(struct access_key *key, struct arena *mem, struct str response)
{
	struct json_value *v;
	const char *problem;
	size_t at;

	if (json_read_data(mem, response, 1000, &v, &at))
		return "the response is not JSON";
	problem = access_key_set(key, get_member(v, "AccessKeyId"),
				 get_member(v, "SecretAccessKey"), get_member(v, "Token"));
	return problem ? problem
		       : parse_expiry(key, arena_c_string(mem, get_member(v, "Expiration")));
}

const char *access_key_parse_xml(struct access_key *key, struct arena *mem, struct str response)
{
	const struct xml_element *e = xml_find_element(
		xml_parse(mem, response),
		"AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials");
	const char *problem =
		access_key_set(key, xml_get_text(e, "AccessKeyId"),
			       xml_get_text(e, "SecretAccessKey"), xml_get_text(e, "SessionToken"));

	return problem ? problem
		       : parse_expiry(key, arena_c_string(mem, xml_get_text(e, "Expiration")));
}
