/* credentials.c - see credentials.h. */
#include "common/store/credentials.h"

#include <stdlib.h>
#include <unistd.h>

#include "common/base/spin.h"
#include "common/env/whole_file.h"
#include "common/net/clock.h"
#include "common/store/s3_response.h"
#include "common/store/sigv4.h"

#define FILE_BYTES_MAX (1 << 20)
#define RECHECK_S 10 /* for a key without an expiry, and after a failed refresh */
#define ECS_ORIGIN "http://169.254.170.2"
#define ROLES_PATH "/latest/meta-data/iam/security-credentials/"

struct refresh {
	const struct credentials *from;
	struct http_pool *pool;
	struct arena mem;
	struct access_key key;
	struct text *why;
};

struct credentials {
	const char *source;                  /* for messages */
	enum err (*fetch)(struct refresh *); /* NULL: the key is fixed */
	const char *url, *path, *profile, *role, *session, *token;
	atomic_flag lock; /* of the rest; never held during a fetch */
	struct access_key key;
	int64_t refresh_s;
};

/* ---- fetching a key -------------------------------------------------------------------------- */

static enum err report_problem(struct text *why, const char *problem)
{
	if (problem)
		text_str(why, str_of(problem));
	return problem ? ERR_DENIED : ERR_OK;
}

static enum err read_file(struct refresh *r, struct str *text)
{
	int error = whole_file_read(&r->mem, r->from->path, FILE_BYTES_MAX, text);

	if (error)
		text_printf(r->why, "cannot read %s: %s", r->from->path, strerrordesc_np(error));
	return error ? ERR_DENIED : ERR_OK;
}

static enum err trim_token(struct refresh *r, struct str *token)
{
	(void)str_skip_prefix(token, STR("\xef\xbb\xbf"));
	*token = str_trim(*token);
	token->at = arena_c_string(&r->mem, *token);
	return access_key_fits_header(*token)
		       ? ERR_OK
		       : report_problem(r->why, "the token is not one line of ASCII");
}

static enum err send_request(struct refresh *r, struct http_call call, const char *path,
			     struct str *response)
{
	struct str url = str_of(r->from->url);
	enum err e;

	if (path[0] && str_has_suffix(url, STR("/")))
		path++;
	call.mem = &r->mem;
	call.url = arena_printf(&r->mem, "%s%s", url.at, path).at;
	e = http_pool_send(r->pool, &call, r->why);
	*response = call.body;
	if (e || call.status == 200)
		return e;
	s3_quote_error(&call, r->why);
	return call.status >= 500 || call.status == 429 ? ERR_IO : ERR_DENIED;
}

static enum err fetch_from_file(struct refresh *r)
{
	struct str text, profile = str_of(r->from->profile);
	enum err e = read_file(r, &text);

	return e ? e : report_problem(r->why, access_key_parse_profile(&r->key, text, profile));
}

static enum err fetch_from_sts(struct refresh *r)
{
	struct store_body body;
	struct http_call call = { .method = "POST", .upload = &body };
	struct str token, form, response;
	enum err e;

	if ((e = read_file(r, &token)) || (e = trim_token(r, &token)))
		return e;
	form = arena_printf(&r->mem,
			    "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=%s&"
			    "RoleSessionName=%s&WebIdentityToken=%s",
			    sigv4_encode_uri(&r->mem, str_of(r->from->role), false),
			    sigv4_encode_uri(&r->mem, str_of(r->from->session), false),
			    sigv4_encode_uri(&r->mem, token, false));
	body = store_make_body(&form);
	http_call_add_header(&call, "content-type", "application/x-www-form-urlencoded");
	e = send_request(r, call, "", &response);
	return e ? e : report_problem(r->why, access_key_parse_xml(&r->key, &r->mem, response));
}

static enum err fetch_from_container(struct refresh *r)
{
	struct http_call call = { .method = "GET" };
	struct str token = str_of(r->from->token), response;
	enum err e;

	if ((r->from->path && (e = read_file(r, &token))) || (e = trim_token(r, &token)))
		return e;
	http_call_add_header(&call, "authorization", token.at);
	e = send_request(r, call, "", &response);
	return e ? e : report_problem(r->why, access_key_parse_json(&r->key, &r->mem, response));
}

/* IMDSv2 only. */
static enum err fetch_from_instance(struct refresh *r)
{
	struct http_call put = { .method = "PUT" }, get = { .method = "GET" };
	struct str token, role, path, response;
	enum err e;

	http_call_add_header(&put, "content-length", "0");
	http_call_add_header(&put, "x-aws-ec2-metadata-token-ttl-seconds", "300");
	if ((e = send_request(r, put, "/latest/api/token", &token)) || (e = trim_token(r, &token)))
		return e;
	http_call_add_header(&get, "x-aws-ec2-metadata-token", token.at);
	if ((e = send_request(r, get, ROLES_PATH, &role))) {
		text_printf(r->why, "; check that the instance has a role");
		return e;
	}
	path = arena_printf(&r->mem, ROLES_PATH "%s", arena_c_string(&r->mem, str_trim(role)));
	e = send_request(r, get, path.at, &response);
	return e ? e : report_problem(r->why, access_key_parse_json(&r->key, &r->mem, response));
}

/* The next refresh is due after half of the key's remaining life. */
static enum err refresh_key(struct credentials *c, struct http_pool *pool, struct access_key *out,
			    struct text *why)
{
	struct refresh r = { c, pool, .why = why };
	int64_t now_s = clock_read_ms(CLOCK_REALTIME) / 1000;
	enum err e;

	arena_init(&r.mem, SIZE_MAX / 2);
	e = c->fetch(&r);
	arena_fini(&r.mem);
	if (e)
		return e;
	spin_lock(&c->lock);
	*out = c->key = r.key;
	c->refresh_s = now_s + (r.key.expires_s ? (r.key.expires_s - now_s + 1) / 2 : RECHECK_S);
	spin_unlock(&c->lock);
	return ERR_OK;
}

/* While the key is valid, one caller refreshes it and the others go on, even if that fails. */
enum err credentials_get_key(struct credentials *c, struct http_pool *pool, bool was_rejected,
			     struct access_key *out, struct text *why)
{
	char buffer[STORE_WHY_BYTES];
	int64_t now_s = clock_read_ms(CLOCK_REALTIME) / 1000;
	bool is_due, is_valid;
	struct text cause;
	enum err e;

	spin_lock(&c->lock);
	*out = c->key;
	if ((is_due = now_s >= c->refresh_s))
		c->refresh_s = now_s + RECHECK_S;
	spin_unlock(&c->lock);
	is_valid = out->id[0] && !was_rejected && (!out->expires_s || now_s < out->expires_s);
	if (!c->fetch || (is_valid && !is_due))
		return ERR_OK;
	text_init(&cause, buffer, sizeof(buffer));
	if (!(e = refresh_key(c, pool, out, &cause)) || is_valid)
		return ERR_OK;
	text_printf(why, "no credentials from %s: %s", c->source, buffer);
	return e;
}

const char *credentials_describe_source(const struct credentials *c)
{
	return c->source;
}

/* ---- choosing the source: each use_ function returns whether its source is configured -------- */

struct choice {
	struct arena *mem;
	struct credentials *c;
	const char *problem;
};

static const char *get_variable(const struct choice *x, const char *names)
{
	return s3_get_setting(x->mem, STR(""), names);
}

static bool use_key(struct choice *x, const char *source, struct str id, struct str secret,
		    struct str token)
{
	if (id.n == 0 && secret.n == 0)
		return false;
	x->c->source = source;
	x->problem = access_key_set(&x->c->key, id, secret, token);
	return true;
}

static bool use_file(struct choice *x, const struct store_conf *conf, bool is_named)
{
	const char *path =
		s3_get_setting(x->mem, conf->credentials_file, "AWS_SHARED_CREDENTIALS_FILE");
	const char *profile = s3_get_setting(x->mem, conf->profile, "AWS_PROFILE");
	const char *home = getenv("HOME");

	if (!path)
		path = arena_printf(x->mem, "%s/.aws/credentials", home ? home : "").at;
	if (!is_named && access(path, F_OK))
		return false;
	x->c->path = path;
	x->c->profile = profile ? profile : "default";
	x->c->source = arena_printf(x->mem, "profile %s in %s", x->c->profile, path).at;
	x->c->fetch = fetch_from_file;
	return true;
}

static bool use_endpoint(struct choice *x, const char *source, const char *url,
			 enum err (*fetch)(struct refresh *))
{
	if (!url)
		return false;
	x->c->source = source;
	x->c->url = url;
	x->c->fetch = fetch;
	if (!str_has_prefix(str_of(url), STR("http://")) &&
	    !str_has_prefix(str_of(url), STR("https://")))
		x->problem = "its URL must begin with http:// or https://";
	return true;
}

/* A token for another server must not go to Amazon. */
static bool use_web_identity(struct choice *x, const char *amazon_domain)
{
	const char *url = get_variable(x, "AWS_ENDPOINT_URL_STS,AWS_ENDPOINT_URL");
	const char *session = get_variable(x, "AWS_ROLE_SESSION_NAME");

	if (!(x->c->path = get_variable(x, "AWS_WEB_IDENTITY_TOKEN_FILE")))
		return false;
	if (!url && amazon_domain)
		url = arena_printf(x->mem, "https://sts.%s", amazon_domain).at;
	x->c->source = "web identity";
	x->c->session = session ? session : "weir";
	if (!(x->c->role = get_variable(x, "AWS_ROLE_ARN")))
		x->problem = "AWS_ROLE_ARN is not set";
	else if (!use_endpoint(x, x->c->source, url, fetch_from_sts))
		x->problem = "with an S3 endpoint, AWS_ENDPOINT_URL_STS must be set too";
	return true;
}

static bool use_container(struct choice *x)
{
	const char *path = get_variable(x, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
	const char *url = path ? arena_printf(x->mem, ECS_ORIGIN "/%s", path + (*path == '/')).at
			       : get_variable(x, "AWS_CONTAINER_CREDENTIALS_FULL_URI");

	x->c->path = get_variable(x, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
	x->c->token = get_variable(x, "AWS_CONTAINER_AUTHORIZATION_TOKEN");
	return use_endpoint(x, "the container's endpoint", url, fetch_from_container);
}

static bool use_instance(struct choice *x, const char *url)
{
	return use_endpoint(x, "the instance metadata service", url, fetch_from_instance);
}

static bool use_options(struct choice *x, const struct store_conf *conf)
{
	return use_key(x, "the options remote.storage.s3.*", conf->access_key_id,
		       conf->secret_access_key, conf->session_token) ||
	       ((conf->credentials_file.n > 0 || conf->profile.n > 0) && use_file(x, conf, true)) ||
	       use_instance(x, s3_get_setting(x->mem, conf->metadata_endpoint, NULL));
}

static bool use_environment(struct choice *x, const struct store_conf *conf,
			    const char *amazon_domain)
{
	return use_key(x, "the AWS_* variables", str_of(getenv("AWS_ACCESS_KEY_ID")),
		       str_of(getenv("AWS_SECRET_ACCESS_KEY")),
		       str_of(getenv("AWS_SESSION_TOKEN"))) ||
	       use_web_identity(x, amazon_domain) ||
	       (get_variable(x, "AWS_SHARED_CREDENTIALS_FILE,AWS_PROFILE") &&
		use_file(x, conf, true)) ||
	       use_container(x) ||
	       (!str_same(str_of(getenv("AWS_EC2_METADATA_DISABLED")), STR("true")) &&
		use_instance(x, get_variable(x, "AWS_EC2_METADATA_SERVICE_ENDPOINT")));
}

enum err credentials_open(struct arena *mem, const struct store_conf *conf,
			  const struct s3_location *location, struct credentials **out,
			  struct text *why)
{
	struct choice x = { mem, arena_must(mem, sizeof(*x.c)), NULL };
	struct access_key key;

	*out = x.c;
	if (!use_options(&x, conf) && !use_environment(&x, conf, location->amazon_domain) &&
	    !use_file(&x, conf, false))
		return report_problem(
			why,
			"there are no credentials: set AWS_ACCESS_KEY_ID and "
			"AWS_SECRET_ACCESS_KEY, or remote.storage.s3.credentials.file, or for an "
			"EC2 instance's role remote.storage.s3.metadata.endpoint");
	if (x.problem) {
		text_printf(why, "no credentials from %s: %s", x.c->source, x.problem);
		return ERR_DENIED;
	}
	return x.c->fetch == fetch_from_file ? credentials_get_key(x.c, NULL, false, &key, why)
					     : ERR_OK;
}
