/* tls_build.c - builds an SSL_CTX from options and the stores that they name. */
#include "common/base/text.h"
#include "common/net/tls.h"

#include <openssl/err.h>
#include <stdio.h>

#define READ_AHEAD_TLS ((size_t)64 << 10) /* of one connection, while it has data: a few records */

/* With client certificates no session is resumed: every connection is verified in full. */
static void set_modes(SSL_CTX *ctx, bool has_names)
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

/* Java's clients choose among their certificates by the authorities that they are told. */
static void add_trusted(SSL_CTX *ctx, const struct tls_keys *k)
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

/* OpenSSL has two lists, one for TLS 1.3; ciphers of only one list select that version. */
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

/* OpenSSL accepts groups that the enabled TLS versions cannot use, and fails in each handshake. */
static bool can_begin_handshake(SSL_CTX *ctx)
{
	SSL *ssl = SSL_new(ctx);
	bool can;

	ASSERT(ssl);
	SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
	ERR_clear_error();
	can = SSL_get_error(ssl, SSL_connect(ssl)) == SSL_ERROR_WANT_READ;
	SSL_free(ssl);
	return can;
}

static enum err choose_groups(SSL_CTX *ctx, struct str list, struct text *why)
{
	static const char usual[] = "usual ones are X25519, P-256 and P-384";
	char names[512];
	struct text t;
	struct str one;

	text_init(&t, names, sizeof(names));
	while (str_cut(&list, ',', &one)) {
		if ((one = str_trim(one)).n == 0)
			continue;
		text_printf(&t, "%s%.*s", t.n ? ":" : "", (int)one.n, one.at);
		if (t.cut || !SSL_CTX_set1_groups_list(ctx, names)) {
			text_printf(why,
				    "ssl.named.groups: %.*s is repeated, or unknown to OpenSSL in "
				    "this spelling; %s",
				    (int)one.n, one.at, usual);
			return ERR_INVALID;
		}
	}
	if (t.n == 0 || can_begin_handshake(ctx))
		return ERR_OK;
	text_printf(why, "ssl.named.groups has no group for the newest enabled TLS version; %s",
		    usual);
	return ERR_INVALID;
}

static enum err build_context(struct tls_version *v, struct text *why)
{
	const struct tls_keys *k = &v->keys;

	v->ctx = SSL_CTX_new(TLS_method());
	ASSERT(v->ctx);
	set_modes(v->ctx, v->conf.client_auth != TLS_AUTH_NONE);
	if (choose_protocols(v->ctx, v->conf.protocols, why) ||
	    choose_ciphers(v->ctx, v->conf.ciphers, why) ||
	    choose_groups(v->ctx, v->conf.groups, why))
		return ERR_INVALID;
	if (k->own && SSL_CTX_use_cert_and_key(v->ctx, k->own, k->key, k->chain, 1) != 1) {
		text_str(why, STR("the certificate cannot be used: "));
		tls_openssl_why(why);
		return ERR_INVALID;
	}
	add_trusted(v->ctx, k);
	return ERR_OK;
}

struct tls_version *tls_version_load(const struct tls_conf *conf, char *why, size_t cap)
{
	struct tls_version *v = mem_alloc(sizeof(*v));
	struct text t;
	enum err e;

	arena_init(&v->mem, SIZE_MAX);
	v->conf = tls_conf_copy(&v->mem, conf);
	text_init(&t, why, cap);
	e = tls_keys_load(conf, &v->keys, why, cap);
	e = e ? e : build_context(v, &t);
	ERR_clear_error();
	if (e)
		tls_version_free(v);
	return e ? NULL : v;
}

void tls_version_free(struct tls_version *v)
{
	if (!v)
		return;
	SSL_CTX_free(v->ctx);
	tls_keys_fini(&v->keys);
	arena_fini(&v->mem);
	mem_free(v);
}
