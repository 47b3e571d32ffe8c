/* oauth_keys.c - see oauth_keys.h.
 *
 *   timer -> begin -> [download -> downloaded] -> parse (job) -> parsed -> end: wake, timer */
#include "broker/authn/oauth_keys.h"

#include <stdio.h>

#include "common/base/log.h"
#include "common/crypto/jaas.h"
#include "common/env/address.h"
#include "common/env/tls.h"

#define OPTION "sasl.oauthbearer.jwks.endpoint.url"
#define APART_MS 1000 /* anybody can send tokens with unknown keys */
#define DOWNLOAD_MS 5000
#define RETRY_MS_MAX 10000
#define WAITING_BYTES_MAX (16 << 20)
#define WAITER_BYTES 4096 /* a request, beside its frame */

struct oauth_keys {
	struct env *env;
	const struct oauth_conf *conf;
	struct arena mem; /* texts of the options */
	const char *path; /* NULL: they come from `web` */
	const struct download_ops *downloads;
	struct download *web;
	struct tls_context *trust;
	struct jwks *is;
	struct oauth_keys_status status;
	struct list waiting, served; /* for the next read; for the one under way */
	int64_t waiting_bytes;
	struct timer timer;
	int64_t begun_ms, retry_ms;
	bool is_reading, is_stopped;
	/* the job's, while it runs */
	struct job job;
	char *text;
	size_t n;
	uint8_t digest[HASH_SIZE_MAX]; /* of the text of `is` */
	struct jwks *next;             /* NULL: nothing new */
	const char *why;
};

/* ---- who waits ------------------------------------------------------------------------------- */

static void wake(struct oauth_keys *k, struct list *all, bool is_fresh)
{
	LIST_FOR (w, all, struct oauth_wait, node) {
		list_remove(&w->node);
		k->waiting_bytes -= w->bytes + WAITER_BYTES;
		w->wake(w, is_fresh);
	}
}

static void read_soon(struct oauth_keys *k)
{
	timer_after_ms(k->env, &k->timer, i64_max(k->begun_ms + APART_MS - env_mono_ms(k->env), 0));
}

bool oauth_keys_wait(struct oauth_keys *k, struct oauth_wait *w)
{
	if (k->is_stopped || k->waiting_bytes > WAITING_BYTES_MAX)
		return false;
	if (!k->is_reading && list_empty(&k->waiting))
		read_soon(k);
	k->waiting_bytes += w->bytes + WAITER_BYTES;
	list_push_back(k->is_reading && !k->is ? &k->served : &k->waiting, &w->node);
	return true;
}

struct jwks *oauth_keys_get(struct oauth_keys *k)
{
	return k->is ? jwks_get(k->is) : NULL;
}

/* ---- reading --------------------------------------------------------------------------------- */

static void end(struct oauth_keys *k, const char *why)
{
	k->is_reading = false;
	if (k->is_stopped)
		return;
	k->status.has_keys = k->is && jwks_count(k->is) > 0;
	snprintf(k->status.failure, sizeof(k->status.failure), "%s",
		 why                  ? why
		 : k->status.has_keys ? ""
				      : "the key set has no usable key");
	if (why)
		log_warn("client",
			 k->is ? "the signing keys of tokens cannot be read, keeping the last "
				 "valid ones"
			       : "the signing keys of tokens cannot be read, so no token is "
				 "accepted until they can",
			 F_STR(OPTION, k->conf->keys), F_Z("why", why));
	k->retry_ms = why ? i64_min(2 * k->retry_ms + APART_MS, RETRY_MS_MAX) : 0;
	if (k->path || !list_empty(&k->waiting))
		read_soon(k);
	else
		timer_after_ms(k->env, &k->timer, why ? k->retry_ms : k->conf->refresh_ms);
	wake(k, &k->served, !why);
}

static const char *read_file(struct oauth_keys *k)
{
	int64_t size = 0;
	struct file *f;
	enum err e = k->env->files->open(k->env, k->path, FILE_READ, &f);

	if (e)
		return err_text(e);
	if (!(e = k->env->files->size(f, &size)) && size > 0) {
		k->n = (size_t)i64_min(size, JWKS_TEXT_MAX + 1);
		k->text = mem_alloc(k->n);
		e = k->env->files->read(f, k->text, k->n, 0, &k->n);
	}
	file_put(f);
	return e ? err_text(e) : size == 0 ? "the file is empty, or is not a regular file" : NULL;
}

static void parse(struct job *j)
{
	struct oauth_keys *k = CONTAINER_OF(j, struct oauth_keys, job);
	uint8_t digest[HASH_SIZE_MAX];

	k->next = NULL;
	if ((k->why = k->path ? read_file(k) : NULL))
		return;
	hash_of(HASH_SHA512, (struct str){ k->text, k->n }, digest);
	if (memcmp(digest, k->digest, sizeof(digest)) != 0 &&
	    !(k->why = jwks_read((struct str){ k->text, k->n }, &k->next)))
		memcpy(k->digest, digest, sizeof(digest));
}

static void parsed(struct job *j)
{
	struct oauth_keys *k = CONTAINER_OF(j, struct oauth_keys, job);

	mem_free(k->text);
	k->text = NULL;
	if (k->next) {
		jwks_put(k->is);
		k->is = k->next;
		if (jwks_count(k->is) > 0)
			log_info("client", "loaded new token signing keys (JWKS)",
				 F_STR(OPTION, k->conf->keys), F_I64("keys", jwks_count(k->is)));
		else
			log_warn("client",
				 "the key set has no usable key, so every token is rejected: it "
				 "needs "
				 "RSA of 2048 bits or more, or EC with P-256, P-384 or P-521",
				 F_STR(OPTION, k->conf->keys));
	}
	end(k, k->why);
}

static void downloaded(void *arg, struct str body, const char *why)
{
	struct oauth_keys *k = arg;

	if (why) {
		end(k, why);
		return;
	}
	k->text = memcpy(mem_alloc(body.n + 1), body.at, body.n);
	k->n = body.n;
	env_submit(k->env, &k->job);
}

static void begin(void *arg)
{
	struct oauth_keys *k = arg;

	k->is_reading = true;
	k->begun_ms = env_mono_ms(k->env);
	LIST_FOR (w, &k->waiting, struct oauth_wait, node) {
		list_remove(&w->node);
		list_push_back(&k->served, &w->node);
	}
	if (k->path)
		env_submit(k->env, &k->job);
	else
		k->downloads->begin(k->web);
}

/* ---- beginning and end ----------------------------------------------------------------------- */

/* Whom to believe stands in sasl.jaas.config, as in Kafka: who signs clients' certificates must not
 * be able to speak for the provider. */
static enum err open_tls(struct oauth_keys *k, struct str jaas, char *why, size_t cap)
{
	struct tls_conf c = { .identification = STR("https"),
			      .principal_rules = STR("DEFAULT"),
			      .is_client_only = true };
	struct jaas j;

	if (jaas.n > 0 && !jaas_read(&k->mem, jaas, &j)) {
		c.truststore = jaas_get(&j, STR("ssl.truststore.location"));
		c.truststore_password = jaas_get(&j, STR("ssl.truststore.password"));
		c.crl = jaas_get(&j, STR("ssl.crl.location"));
	}
	return k->env->peers->tls->open(k->env, "sasl.jaas.config of OAUTHBEARER", &c, &k->trust,
					why, cap);
}

static enum err open_web(struct oauth_keys *k, struct str jaas, char *why, size_t cap)
{
	struct download_conf c = { .env = k->env,
				   .url = arena_str(&k->mem, k->conf->keys).at,
				   .bytes_max = JWKS_TEXT_MAX,
				   .timeout_ms = DOWNLOAD_MS,
				   .done = downloaded,
				   .arg = k };
	enum err e = ERR_UNSUPPORTED;

	if (k->downloads) {
		if ((e = open_tls(k, jaas, why, cap))) /* http may redirect to https */
			return e;
		c.trust = k->trust;
		e = k->downloads->open(&c, &k->web);
	}
	if (e)
		snprintf(why, cap, OPTION ": the HTTP client cannot be started: %s", err_text(e));
	return e;
}

enum err oauth_keys_open(struct env *env, const struct download_ops *downloads,
			 const struct sasl_options *o, struct oauth_keys **out, char *why,
			 size_t cap)
{
	struct oauth_keys *k = *out = mem_alloc(sizeof(*k));
	struct str path = address_file(o->bearer.keys);

	k->env = env;
	k->conf = &o->bearer;
	k->job = (struct job){ .work = parse, .done = parsed };
	k->downloads = downloads;
	arena_init(&k->mem, JAAS_ARENA_BYTES);
	list_init(&k->waiting);
	list_init(&k->served);
	timer_init(&k->timer, begin, k);
	if (str_null(path))
		return open_web(k, o->jaas, why, cap);
	k->path = arena_str(&k->mem, path).at;
	return ERR_OK;
}

void oauth_keys_start(struct oauth_keys *k)
{
	if (k)
		begin(k);
}

struct tls_context *oauth_keys_get_trust(const struct oauth_keys *k)
{
	return k ? k->trust : NULL;
}

const struct oauth_keys_status *oauth_keys_get_status(const struct oauth_keys *k)
{
	return k ? &k->status : NULL;
}

void oauth_keys_stop(struct oauth_keys *k)
{
	if (!k)
		return;
	k->is_stopped = true;
	timer_clear(k->env, &k->timer);
	if (k->web)
		k->downloads->stop(k->web);
	wake(k, &k->served, false);
	wake(k, &k->waiting, false);
}

void oauth_keys_free(struct oauth_keys *k)
{
	if (!k)
		return;
	if (k->web)
		k->downloads->close(k->web);
	if (k->trust)
		k->env->peers->tls->close(k->trust);
	jwks_put(k->is);
	arena_fini(&k->mem);
	mem_free(k);
}
