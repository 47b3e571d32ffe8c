/* tls_context.c - options and files become an SSL_CTX, and another one when the files change.
 *
 *   on_look -> look (job: stat; read what has changed) -> looked: exchange, or tell why not
 *
 * A connection holds the SSL_CTX that it began with.  Connections are made on all actors, so the
 * pointer has a lock; it is held for a few instructions. */
#include "common/net/tls.h"

#include "common/base/log.h"
#include "common/base/text.h"

#include <openssl/err.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>

#define LOOK_MS 1000
#define DAY_MS INT64_C(86400000)
#define WARN_DAYS 30                      /* before the end, once a day */
#define READ_AHEAD_TLS ((size_t)64 << 10) /* of one connection, while it has data: a few records */

/* Which version of a file it was. */
struct stamp {
	dev_t device;
	ino_t inode;
	off_t size;
	struct timespec at;
};
struct made {
	SSL_CTX *ctx;
	int64_t ends_ms;
	char subject[256], why[512];
	struct stamp stamps[2];
	enum err err;
};
struct tls_context {
	struct env *env;
	char name[128];
	struct tls_conf conf;
	struct tls_look look;
	pthread_mutex_t lock;
	SSL_CTX *ctx;
	_Atomic int64_t ends_ms;
	_Atomic uint32_t refs;
	/* looking at the files */
	struct timer timer;
	struct job job;
	struct stamp stamps[2], seen[2]; /* in force or refused; at the last look */
	struct made made;
	int64_t warned_ms; /* wall clock */
	bool is_looking, is_closed;
};

static void make(const struct tls_conf *, struct made *);
static enum err build(const struct tls_conf *, const struct tls_keys *, struct made *,
		      struct text *why);
static enum err choose_protocols(SSL_CTX *, struct str list, struct text *why);
static enum err choose_ciphers(SSL_CTX *, struct str list, struct text *why);
static void trust(SSL_CTX *, const struct tls_keys *);
static void take_stamps(const struct tls_conf *, struct stamp out[2]);
static void on_look(void *);
static void look(struct job *);
static void looked(struct job *);

static enum err context_open(struct env *env, const char *name, const struct tls_conf *conf,
			     struct tls_context **out, char *why, size_t cap)
{
	struct tls_context *c = mem_alloc(sizeof(*c));
	char wrong[512] = "";

	c->env = env;
	c->conf = *conf;
	snprintf(c->name, sizeof(c->name), "%s", name);
	pthread_mutex_init(&c->lock, NULL);
	atomic_init(&c->refs, 1);
	timer_init(&c->timer, on_look, c);
	c->look.checks_host = conf->identification.n > 0;
	c->look.in_kernel = conf->in_kernel;
	c->look.client_auth = conf->client_auth;
	c->look.rules = principal_rules_new(conf->principal_rules, wrong, sizeof(wrong));
	if (!c->look.rules) {
		snprintf(why, cap, "%s: ssl.principal.mapping.rules %s", name, wrong);
		tls_context_put(c);
		return ERR_INVALID;
	}
	make(conf, &c->made);
	if (c->made.err) {
		snprintf(why, cap, "%s: %s", name, c->made.why);
		tls_context_put(c);
		return ERR_INVALID;
	}
	c->ctx = c->made.ctx;
	memcpy(c->stamps, c->made.stamps, sizeof(c->stamps));
	atomic_store(&c->ends_ms, c->made.ends_ms);
	if (env)
		timer_after_ms(env, &c->timer, LOOK_MS);
	*out = c;
	return ERR_OK;
}

static void context_close(struct tls_context *c)
{
	if (!c)
		return;
	if (c->env)
		timer_clear(c->env, &c->timer);
	c->is_closed = true;
	if (!c->is_looking)
		tls_context_put(c);
}

struct tls_context *tls_context_get(struct tls_context *c)
{
	atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
	return c;
}

void tls_context_put(struct tls_context *c)
{
	if (!c || atomic_fetch_sub_explicit(&c->refs, 1, memory_order_acq_rel) > 1)
		return;
	SSL_CTX_free(c->ctx);
	principal_rules_free(c->look.rules);
	pthread_mutex_destroy(&c->lock);
	mem_free(c);
}

SSL *tls_context_ssl(struct tls_context *c)
{
	SSL *ssl;

	pthread_mutex_lock(&c->lock);
	ssl = SSL_new(c->ctx);
	pthread_mutex_unlock(&c->lock);
	ASSERT(ssl); /* out of memory */
	return ssl;
}

const struct tls_look *tls_context_look(const struct tls_context *c)
{
	return &c->look;
}

static int64_t context_ends_ms(struct tls_context *c)
{
	return atomic_load(&c->ends_ms);
}

/* ---- making one ------------------------------------------------------------------------------ */

/* The stamps first: what changes while it is read is read again. */
static void make(const struct tls_conf *conf, struct made *m)
{
	struct tls_keys keys;
	struct text why;

	*m = (struct made){ 0 };
	take_stamps(conf, m->stamps);
	m->err = tls_keys_load(conf, &keys, m->why, sizeof(m->why));
	if (m->err)
		return;
	text_init(&why, m->why, sizeof(m->why));
	m->err = build(conf, &keys, m, &why);
	tls_keys_fini(&keys);
	ERR_clear_error();
}

static int64_t ms_of(const ASN1_TIME *t)
{
	struct tm tm = { 0 };

	return ASN1_TIME_to_tm(t, &tm) ? (int64_t)timegm(&tm) * 1000 : 0;
}

/* Who asks for certificates remembers no sessions: each caller proves anew who it is. */
static void tune(SSL_CTX *ctx, bool has_names)
{
	static const unsigned char id[] = "weir";

	SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF |
					 SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_COMPRESSION);
	SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY |
				      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_read_ahead(ctx, 1);
	SSL_CTX_set_default_read_buffer_len(ctx, READ_AHEAD_TLS);
	SSL_CTX_set_session_id_context(ctx, id, sizeof(id) - 1);
	if (!has_names)
		return;
	SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
	SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(ctx, 0);
}

static enum err build(const struct tls_conf *conf, const struct tls_keys *k, struct made *m,
		      struct text *why)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_method());
	struct text subject;
	enum err e;

	ASSERT(ctx);
	tune(ctx, conf->client_auth != TLS_AUTH_NONE);
	e = choose_protocols(ctx, conf->protocols, why);
	e = e ? e : choose_ciphers(ctx, conf->ciphers, why);
	if (!e && k->own && SSL_CTX_use_cert_and_key(ctx, k->own, k->key, k->chain, 1) != 1) {
		text_str(why, STR("the certificate cannot be used: "));
		tls_openssl_why(why);
		e = ERR_INVALID;
	}
	if (e) {
		SSL_CTX_free(ctx);
		return e;
	}
	trust(ctx, k);
	if (k->own) {
		text_init(&subject, m->subject, sizeof(m->subject));
		tls_subject(k->own, &subject);
		m->ends_ms = ms_of(X509_get0_notAfter(k->own));
	}
	m->ctx = ctx;
	return ERR_OK;
}

/* Java's clients choose among their certificates by the authorities that they are told. */
static void trust(SSL_CTX *ctx, const struct tls_keys *k)
{
	X509_STORE *store = SSL_CTX_get_cert_store(ctx);

	if (!k->trusted)
		SSL_CTX_set_default_verify_paths(ctx);
	for (int i = 0; i < sk_X509_num(k->trusted); i++) {
		X509 *x = sk_X509_value(k->trusted, i);

		X509_STORE_add_cert(store, x);
		SSL_CTX_add_client_CA(ctx, x);
	}
	X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN); /* Java trusts any that is listed */
}

static enum err choose_protocols(SSL_CTX *ctx, struct str list, struct text *why)
{
	struct str one;
	int min = 0, max = 0;

	while (str_cut(&list, ',', &one)) {
		int v = str_same(str_trim(one), STR("TLSv1.3"))   ? TLS1_3_VERSION
			: str_same(str_trim(one), STR("TLSv1.2")) ? TLS1_2_VERSION
								  : 0;
		if (!v) {
			text_printf(why,
				    "ssl.enabled.protocols: %.*s is not available, TLSv1.2 "
				    "and TLSv1.3 are",
				    (int)one.n, one.at);
			return ERR_INVALID;
		}
		min = min && min < v ? min : v;
		max = max > v ? max : v;
	}
	SSL_CTX_set_min_proto_version(ctx, min ? min : TLS1_2_VERSION);
	SSL_CTX_set_max_proto_version(ctx, max ? max : TLS1_3_VERSION);
	return ERR_OK;
}

/* OpenSSL has two lists, one for TLS 1.3; whoever names ciphers of one alone wants that version. */
static enum err choose_ciphers(SSL_CTX *ctx, struct str list, struct text *why)
{
	char old_names[2048] = "", new_names[512] = "";
	struct text old, new;
	struct str one;

	text_init(&old, old_names, sizeof(old_names));
	text_init(&new, new_names, sizeof(new_names));
	while (str_cut(&list, ',', &one)) {
		char name[128];
		bool is_new;

		one = str_trim(one);
		if (one.n == 0)
			continue;
		snprintf(name, sizeof(name), "%.*s", (int)one.n, one.at);
		is_new = strncmp(name, "TLS_", 4) == 0 && !strstr(name, "_WITH_");
		if (!is_new && strncmp(name, "TLS_", 4) == 0)
			snprintf(name, sizeof(name), "%s", OPENSSL_cipher_name(name));
		text_printf(is_new ? &new : &old, "%s%s", (is_new ? new.n : old.n) ? ":" : "",
			    name);
	}
	if (old.n + new.n == 0)
		return ERR_OK;
	if (old.cut || new.cut || (old.n && !SSL_CTX_set_cipher_list(ctx, old_names)) ||
	    !SSL_CTX_set_ciphersuites(ctx, new_names)) {
		text_str(why,
			 STR("ssl.cipher.suites has a name that OpenSSL does not know; openssl "
			     "ciphers -stdname lists them"));
		return ERR_INVALID;
	}
	if (!new.n)
		SSL_CTX_set_max_proto_version(ctx, TLS1_2_VERSION);
	if (!old.n)
		SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION);
	return ERR_OK;
}

/* ---- files that change ----------------------------------------------------------------------- */

/* Links are followed: Kubernetes renews a secret by turning one. */
static void take_stamp(struct str path, struct stamp *out)
{
	char name[4096];
	struct stat s;

	memset(out, 0, sizeof(*out)); /* compared as bytes */
	snprintf(name, sizeof(name), "%.*s", (int)path.n, path.n ? path.at : "");
	if (path.n == 0 || stat(name, &s) != 0)
		return;
	out->device = s.st_dev;
	out->inode = s.st_ino;
	out->size = s.st_size;
	out->at = s.st_mtim;
}

static void take_stamps(const struct tls_conf *conf, struct stamp out[2])
{
	take_stamp(conf->keystore, &out[0]);
	take_stamp(conf->truststore, &out[1]);
}

static void warn_of_end(struct tls_context *c)
{
	int64_t now_ms = env_wall_ms(c->env), ends_ms = context_ends_ms(c);

	if (ends_ms == 0 || ends_ms - now_ms > WARN_DAYS * DAY_MS || now_ms - c->warned_ms < DAY_MS)
		return;
	c->warned_ms = now_ms;
	if (ends_ms <= now_ms)
		log_error(
			"net",
			"a certificate has expired, and clients refuse to connect (they say "
			"\"certificate has expired\" or \"certificate verify failed\"): put a new "
			"one in the place of its file",
			F_Z("of", c->name), F_I64("days_ago", (now_ms - ends_ms) / DAY_MS));
	else
		log_warn("net", "a certificate ends soon: put a new one in the place of its file",
			 F_Z("of", c->name), F_I64("days_left", (ends_ms - now_ms) / DAY_MS));
}

static void on_look(void *arg)
{
	struct tls_context *c = arg;

	warn_of_end(c);
	c->is_looking = true;
	c->job.work = look;
	c->job.done = looked;
	env_submit(c->env, &c->job);
}

/* On a thread of the pool: nobody else touches `made` and the stamps meanwhile.  A file that has
 * changed since the last look may be half written: it is read at the next one. */
static void look(struct job *j)
{
	struct tls_context *c = CONTAINER_OF(j, struct tls_context, job);
	struct stamp now[2];
	struct text why;
	bool is_settled;

	take_stamps(&c->conf, now);
	is_settled = memcmp(now, c->seen, sizeof(now)) == 0;
	memcpy(c->seen, now, sizeof(now));
	c->made = (struct made){ 0 };
	if (!is_settled || memcmp(now, c->stamps, sizeof(now)) == 0)
		return;
	make(&c->conf, &c->made);
	if (!c->made.err) {
		text_init(&why, c->made.why, sizeof(c->made.why));
		c->made.err = tls_renewal(&c->conf, c->ctx, c->made.ctx, &why);
	}
	memcpy(c->stamps, c->made.stamps, sizeof(c->stamps));
}

/* A certificate that has ended is no better than the one in force. */
static void looked(struct job *j)
{
	struct tls_context *c = CONTAINER_OF(j, struct tls_context, job);
	struct made *m = &c->made;
	SSL_CTX *old = m->ctx;

	c->is_looking = false;
	if (m->ctx && m->ends_ms > 0 && m->ends_ms < env_wall_ms(c->env) &&
	    m->ends_ms <= context_ends_ms(c)) {
		m->err = ERR_INVALID;
		snprintf(m->why, sizeof(m->why), "the certificate has expired");
	}
	if (m->err) {
		log_error("net", "new keys or certificates are refused, the old ones stay in force",
			  F_Z("of", c->name), F_Z("why", m->why));
	} else if (m->ctx) {
		pthread_mutex_lock(&c->lock);
		old = c->ctx;
		c->ctx = m->ctx;
		pthread_mutex_unlock(&c->lock);
		atomic_store(&c->ends_ms, m->ends_ms);
		log_info("net", "keys and certificates were read again", F_Z("of", c->name),
			 F_Z("subject", m->subject),
			 F_I64("days_left", (m->ends_ms - env_wall_ms(c->env)) / DAY_MS));
	}
	SSL_CTX_free(old);
	m->ctx = NULL;
	if (c->is_closed)
		tls_context_put(c);
	else
		timer_after_ms(c->env, &c->timer, LOOK_MS);
}

const struct tls_ops net_tls = {
	.open = context_open,
	.close = context_close,
	.ends_ms = context_ends_ms,
	.listen = listener_tls,
	.dial = dial_tls,
	.peer_name = conn_peer_name,
	.make_certificate_optional = conn_make_certificate_optional,
};
