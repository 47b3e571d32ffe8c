/* sasl_kerberos.c - SASL GSSAPI (RFC 4752) with MIT Kerberos.
 *
 *   client                           server
 *   its ticket                  ->
 *                               <-   a proof, if the client asks for one; it answers with no bytes
 *                               <-   the security layers on offer, signed
 *   the chosen layer, signed    ->
 *
 * Like Java's, this client asks for no proof, because the signed offer is one.  Each exchange reads
 * the keytab again, so a new one needs no restart. */
#include "common/net/sasl_backend.h"

#include <errno.h>
#include <gssapi/gssapi_krb5.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define LAYER_NONE 1 /* the only one that Kafka has */
#define LAYER_BYTES 4

struct kerberos {
	const char *principal, *service, *keytab, *cache; /* MIT's names, or NULL */
	int keytab_fd;                                    /* of keytab_bytes, or -1 */
	krb5_context context; /* of a client that has used its keytab; under the lock */
};
struct handshake {
	gss_ctx_id_t context;
	bool has_sent_layer;
};

/* ---- errors ---------------------------------------------------------------------------------- */

static const char *suggest_remedy(krb5_error_code code)
{
	switch (code) {
	case KRB5KRB_AP_ERR_BADKEYVER:
	case KRB5_KT_KVNONOTFOUND:
		return "the key version differs: add the new key to the broker's keytab, and keep "
		       "the old one until its tickets expire";
	case KRB5KRB_AP_ERR_NOT_US:
	case KRB5KRB_AP_WRONG_PRINC:
	case KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN:
		return "the service name differs: sasl.kerberos.service.name and the host that the "
		       "client dials must match the broker's principal";
	case KRB5KRB_AP_ERR_SKEW:
	case KRB5KRB_AP_ERR_TKT_NYV:
		return "synchronize the clocks of the client, the broker and the KDC";
	case KRB5KRB_AP_ERR_TKT_EXPIRED: return "run kinit, or check the clocks";
	case KRB5KRB_AP_ERR_BAD_INTEGRITY:
	case KRB5KDC_ERR_PREAUTH_FAILED:
		return "the keytab's key version may be out of date: export the keytab again";
	case KRB5_FCC_NOFILE:
	case KRB5_CC_NOTFOUND:
		return "run kinit, or name a keyTab that has the principal in sasl.jaas.config";
	case KRB5_KDC_UNREACH:
	case KRB5_REALM_UNKNOWN:
	case KRB5_CONFIG_NODEFREALM: return "check the KDC, and /etc/krb5.conf or KRB5_CONFIG";
	default: return NULL;
	}
}

/* The minor status is read through a pointer, so that the call that sets it can be an argument. */
static bool check_status(OM_uint32 major, const OM_uint32 *minor, struct text *why)
{
	bool has_cause = *minor && GSS_ROUTINE_ERROR(major) != GSS_S_DEFECTIVE_TOKEN;
	const char *remedy = suggest_remedy((krb5_error_code)*minor);
	gss_buffer_desc message = GSS_C_EMPTY_BUFFER;
	OM_uint32 ignored, more = 0;

	if (major == GSS_S_COMPLETE)
		return true;
	gss_display_status(&ignored, has_cause ? *minor : major,
			   has_cause ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, GSS_C_NO_OID, &more,
			   &message);
	text_shown(why, message.length ? (struct str){ message.value, message.length }
				       : STR("unknown Kerberos error"));
	if (remedy)
		text_printf(why, "; %s", remedy);
	gss_release_buffer(&ignored, &message);
	return false;
}

/* ---- credentials ----------------------------------------------------------------------------- */

static gss_buffer_desc view_as_buffer(struct str s)
{
	return (gss_buffer_desc){ s.n, (void *)(uintptr_t)s.at };
}

static struct str take_buffer(struct net_exchange *x, gss_buffer_desc *b)
{
	struct str copy =
		b->length ? arena_str(&x->mem, (struct str){ b->value, b->length }) : STR("");
	OM_uint32 minor;

	gss_release_buffer(&minor, b);
	return copy;
}

static bool import_name(struct str text, gss_OID type, gss_name_t *out, struct text *why)
{
	gss_buffer_desc buffer = view_as_buffer(text);
	OM_uint32 minor = 0;

	return check_status(gss_import_name(&minor, &buffer, type, out), &minor, why);
}

/* The replay cache is in memory, like Java's, so it needs no writable directory.  All listeners
 * share it, and open it before the threads start. */
static const char *get_replay_cache(void)
{
	static char name[64];
	int fd;

	if (!name[0] && (fd = memfd_create("kerberos-replays", MFD_CLOEXEC)) >= 0)
		(void)snprintf(name, sizeof(name), "file2:/proc/self/fd/%d", fd);
	return name;
}

static void drop_tickets(const struct kerberos *k)
{
	krb5_ccache cache;

	if (k->context && !krb5_cc_resolve(k->context, k->cache, &cache))
		krb5_cc_destroy(k->context, cache);
}

/* MIT would replace the tickets at half their life, and a hung KDC would then hold up logins that
 * have a valid one.  Without this note in the cache it waits until they are about to expire. */
static void postpone_refresh(const struct kerberos *k)
{
	krb5_ccache cache;

	if (!k->context || krb5_cc_resolve(k->context, k->cache, &cache))
		return;
	krb5_cc_set_config(k->context, cache, NULL, "refresh_time", NULL);
	krb5_cc_close(k->context, cache);
}

/* The context is created here, because that reads krb5.conf and closing must not. */
static void prepare_cache(struct net_provider *p)
{
	struct kerberos *k = p->state;

	pthread_mutex_lock(&p->lock);
	if (!k->context && krb5_init_context(&k->context))
		k->context = NULL;
	if (atomic_exchange(&p->is_stale, false))
		drop_tickets(k);
	postpone_refresh(k);
	pthread_mutex_unlock(&p->lock);
}

/* gss_acquire_cred_from checks this too, but blames a client's ticket cache, and in MIT 1.20 leaks
 * memory when a server's key is missing. */
static bool check_keytab(const struct kerberos *k, struct text *why)
{
	krb5_context context = NULL;
	krb5_principal name = NULL;
	krb5_keytab keytab = NULL;
	krb5_keytab_entry entry;
	krb5_error_code code;

	if ((code = krb5_init_context(&context)) ||
	    (code = krb5_parse_name(context, k->principal, &name)) ||
	    (code = krb5_kt_resolve(context, k->keytab, &keytab)) ||
	    (code = krb5_kt_get_entry(context, keytab, name, 0, 0, &entry))) {
		const char *message = krb5_get_error_message(context, code);

		text_printf(why, "the keytab %s cannot be used: %s", k->keytab, message);
		krb5_free_error_message(context, message);
	} else {
		krb5_free_keytab_entry_contents(context, &entry);
	}
	if (keytab)
		krb5_kt_close(context, keytab);
	krb5_free_principal(context, name);
	krb5_free_context(context);
	return code == 0;
}

/* With a client's keytab, MIT gets the ticket-granting ticket when it needs one. */
static bool acquire_credential(struct net_provider *p, gss_cred_id_t *out, struct text *why)
{
	const struct kerberos *k = p->state;
	bool is_server = p->role == SASL_ROLE_SERVER, ok;
	gss_OID_set_desc only_kerberos = { 1, gss_mech_krb5 };
	gss_key_value_element_desc items[] = {
		{ is_server ? "rcache" : "ccache", k->cache },
		{ is_server ? "keytab" : "client_keytab", k->keytab },
	};
	gss_key_value_set_desc store = { k->keytab ? 2 : 1, items };
	gss_name_t name = GSS_C_NO_NAME;
	OM_uint32 minor = 0;

	if (k->keytab && k->principal && !check_keytab(k, why))
		return false;
	if (k->principal &&
	    !import_name(str_of(k->principal), GSS_KRB5_NT_PRINCIPAL_NAME, &name, why))
		return false;
	if (!is_server && k->keytab)
		prepare_cache(p);
	ok = check_status(gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &only_kerberos,
						is_server ? GSS_C_ACCEPT : GSS_C_INITIATE,
						k->cache ? &store : NULL, out, NULL, NULL),
			  &minor, why);
	gss_release_name(&minor, &name);
	return ok;
}

static bool check_credential(struct net_provider *p, struct text *why)
{
	gss_cred_id_t credential = GSS_C_NO_CREDENTIAL;
	bool ok = acquire_credential(p, &credential, why);
	OM_uint32 minor;

	gss_release_cred(&minor, &credential);
	return ok;
}

static void export_variable(const char *name, const char *value)
{
	if (value && !str_eq(str_of(getenv(name)), str_of(value)))
		(void)setenv(name, value, 1);
}

bool sasl_kerberos_make_default(struct sasl_provider *provider, struct text *why)
{
	struct net_provider *p = CONTAINER_OF(provider, struct net_provider, base);
	const struct kerberos *k = p->state;

	export_variable("KRB5CCNAME", k->cache);
	export_variable("KRB5_CLIENT_KTNAME", k->keytab);
	return check_credential(p, why);
}

static struct str read_default_realm(struct arena *mem)
{
	struct str realm = STR("");
	krb5_context context;
	char *name;

	if (krb5_init_context(&context))
		return realm;
	if (!krb5_get_default_realm(context, &name)) {
		realm = arena_str(mem, str_of(name));
		krb5_free_default_realm(context, name);
	}
	krb5_free_context(context);
	return realm;
}

static const char *copy_name(struct arena *mem, const char *prefix, struct str name)
{
	return name.n ? arena_printf(mem, "%s%.*s", prefix, (int)name.n, name.at).at : NULL;
}

static bool fail_memory_file(struct text *why)
{
	text_printf(why, "a file in memory cannot be created: %s", strerror(errno));
	return false;
}

static bool open_kerberos(struct net_provider *p, const struct sasl_provider_conf *conf,
			  struct text *why)
{
	const struct kerberos_login *login = &conf->kerberos;
	struct kerberos *k = p->state = arena_must(&p->mem, sizeof(*k));
	struct str bytes = login->keytab_bytes;

	k->principal = copy_name(&p->mem, "", login->principal);
	k->service = copy_name(&p->mem, "", login->service);
	k->keytab = copy_name(&p->mem, "FILE:", login->keytab_path);
	k->keytab_fd = bytes.n ? memfd_create("keytab", MFD_CLOEXEC) : -1;
	if (bytes.n) {
		if (k->keytab_fd < 0 || write(k->keytab_fd, bytes.at, bytes.n) != (ssize_t)bytes.n)
			return fail_memory_file(why);
		k->keytab = arena_printf(&p->mem, "FILE:/proc/self/fd/%d", k->keytab_fd).at;
	}
	if (p->role != SASL_ROLE_SERVER) {
		static atomic_uint n_caches;

		k->cache = k->keytab ? arena_printf(&p->mem, "MEMORY:weir-%u", n_caches++).at
				     : copy_name(&p->mem, "", login->ticket_cache);
		return true;
	}
	if (str_eq(login->principal, STR("*")))
		k->principal = NULL;
	p->base.realm = read_default_realm(&p->mem);
	k->cache = get_replay_cache();
	return k->cache[0] ? check_credential(p, why) : fail_memory_file(why);
}

static void close_kerberos(struct net_provider *p)
{
	struct kerberos *k = p->state;

	drop_tickets(k);
	krb5_free_context(k->context);
	if (k->keytab_fd >= 0)
		close(k->keytab_fd);
}

/* ---- the exchange ---------------------------------------------------------------------------- */

static void write_layer(struct net_exchange *x, struct handshake *h)
{
	uint8_t layer[LAYER_BYTES] = { LAYER_NONE }; /* and a buffer size of 0 */
	gss_buffer_desc in = { sizeof(layer), layer }, out = GSS_C_EMPTY_BUFFER;
	OM_uint32 minor = 0;

	h->has_sent_layer =
		check_status(gss_wrap(&minor, h->context, 0, GSS_C_QOP_DEFAULT, &in, NULL, &out),
			     &minor, &x->base.why);
	x->base.out = take_buffer(x, &out);
}

/* A client's authorization id is ignored, as in Kafka: the ticket names the user. */
static bool read_layer(struct net_exchange *x, const struct handshake *h, struct str token)
{
	gss_buffer_desc in = view_as_buffer(token), out = GSS_C_EMPTY_BUFFER;
	OM_uint32 minor = 0;
	bool is_signed = check_status(gss_unwrap(&minor, h->context, &in, &out, NULL, NULL), &minor,
				      &x->base.why);
	struct str layer = take_buffer(x, &out);

	if (is_signed && (layer.n < LAYER_BYTES || !(layer.at[0] & LAYER_NONE)))
		text_printf(&x->base.why, "a SASL security layer is not supported: use SASL_SSL");
	return x->base.why.n == 0;
}

static void write_ticket(struct net_exchange *x, struct handshake *h, gss_cred_id_t credential)
{
	const struct kerberos *k = x->provider->state;
	gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
	gss_name_t server = GSS_C_NO_NAME;
	OM_uint32 minor = 0;

	if (!import_name(arena_printf(&x->mem, "%s@%s", k->service, x->host),
			 GSS_C_NT_HOSTBASED_SERVICE, &server, &x->base.why))
		return;
	check_status(gss_init_sec_context(&minor, credential, &h->context, server, gss_mech_krb5,
					  GSS_C_INTEG_FLAG, 0, NULL, NULL, NULL, &out, NULL, NULL),
		     &minor, &x->base.why);
	x->base.out = take_buffer(x, &out);
	gss_release_name(&minor, &server);
}

static void accept_ticket(struct net_exchange *x, struct handshake *h, gss_cred_id_t credential,
			  struct str token)
{
	gss_buffer_desc in = view_as_buffer(token), out = GSS_C_EMPTY_BUFFER, name = out;
	gss_name_t client = GSS_C_NO_NAME;
	struct text *why = &x->base.why;
	OM_uint32 minor = 0;

	if (check_status(gss_accept_sec_context(&minor, &h->context, credential, &in, NULL, &client,
						NULL, &out, NULL, NULL, NULL),
			 &minor, why))
		check_status(gss_display_name(&minor, client, &name, NULL), &minor, why);
	gss_release_name(&minor, &client);
	x->base.principal = take_buffer(x, &name);
	x->base.out = take_buffer(x, &out);
	if (why->n == 0 && x->base.out.n == 0)
		write_layer(x, h);
}

static void begin_handshake(struct net_exchange *x, struct str token)
{
	struct handshake *h = x->state = arena_must(&x->mem, sizeof(*h));
	gss_cred_id_t credential = GSS_C_NO_CREDENTIAL;
	OM_uint32 minor;

	if (!acquire_credential(x->provider, &credential, &x->base.why))
		return;
	if (x->provider->role != SASL_ROLE_SERVER)
		write_ticket(x, h, credential);
	else if (token.n == 0) /* MIT would begin SPNEGO */
		text_printf(&x->base.why, "the client sent no ticket");
	else
		accept_ticket(x, h, credential, token);
	gss_release_cred(&minor, &credential);
}

static void step_kerberos(struct net_exchange *x, struct str token)
{
	bool is_server = x->provider->role == SASL_ROLE_SERVER;
	struct handshake *h = x->state;

	if (!h) {
		begin_handshake(x, token);
	} else if (!h->has_sent_layer) {
		if (is_server || read_layer(x, h, token))
			write_layer(x, h);
	} else if (is_server) {
		x->base.is_done = read_layer(x, h, token);
		x->base.out = STR("");
	}
}

static void end_handshake(struct net_exchange *x)
{
	struct handshake *h = x->state;
	OM_uint32 minor;

	if (h && h->context)
		gss_delete_sec_context(&minor, &h->context, GSS_C_NO_BUFFER);
}

const struct sasl_backend sasl_kerberos_backend = {
	.open = open_kerberos,
	.step = step_kerberos,
	.end = end_handshake,
	.close = close_kerberos,
};
