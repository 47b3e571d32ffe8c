/* tls_renewal.c - decides whether new stores may replace the current ones.
 *
 * Both versions shake hands with themselves in memory, with our certificate in each role that it
 * has.  A fault counts only if the old version does not have it too: the peers evidently tolerate
 * that one, for example because they trust a CA that is not in our own trust store. */
#include "common/net/tls.h"

#include "common/base/text.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#define FAULTS_MAX 32
#define ROUNDS_MAX 64 /* a round moves up to one buffer of a BIO pair each way */
#define UNTRUSTED X509_V_ERR_CERT_UNTRUSTED

struct fault {
	int code;          /* X509_V_ERR_... */
	bool is_of_client; /* found by the server */
	bool is_of_leaf;
	bool is_in_truststore; /* else in the key store */
	char subject[TLS_NAME_MAX];
};
struct trial {
	const struct tls_version *server, *client;
	struct fault faults[FAULTS_MAX];
	int n_faults;
	bool lacks_root;   /* an untrusted chain does not end in a self-signed certificate */
	char failure[256]; /* of the handshake itself; empty: none */
};

/* ---- one handshake --------------------------------------------------------------------------- */

static void add_fault(struct trial *t, struct fault f)
{
	switch (f.code) {
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
	case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE: t->lacks_root = true; [[fallthrough]];
	case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
	case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
	case X509_V_ERR_CERT_SIGNATURE_FAILURE:
		f = (struct fault){ .code = UNTRUSTED, .is_of_client = f.is_of_client };
		break;
	default: break;
	}
	if (t->n_faults < FAULTS_MAX)
		t->faults[t->n_faults++] = f;
}

/* Lets the handshake continue, so that all faults are found.  Java, unlike OpenSSL, insists that a
 * key which signs a handshake is allowed to. */
static int record_faults(int is_good, X509_STORE_CTX *at)
{
	SSL *ssl = X509_STORE_CTX_get_ex_data(at, SSL_get_ex_data_X509_STORE_CTX_idx());
	struct trial *t = SSL_get_app_data(ssl);
	int depth = X509_STORE_CTX_get_error_depth(at);
	struct fault f = { .code = X509_STORE_CTX_get_error(at),
			   .is_of_client = SSL_is_server(ssl),
			   .is_of_leaf = depth == 0,
			   .is_in_truststore =
				   depth > 0 && depth >= X509_STORE_CTX_get_num_untrusted(at) };
	const struct tls_version *verifier = f.is_of_client ? t->server : t->client;
	struct text subject;
	X509 *revoked;

	text_init(&subject, f.subject, sizeof(f.subject));
	if (X509_STORE_CTX_get_current_cert(at))
		tls_subject(X509_STORE_CTX_get_current_cert(at), &subject);
	if (!is_good)
		add_fault(t, f);
	if (!is_good || !f.is_of_leaf)
		return 1;
	f.code = X509_V_ERR_KEYUSAGE_NO_DIGITAL_SIGNATURE;
	if (!(X509_get_key_usage(X509_STORE_CTX_get0_cert(at)) & KU_DIGITAL_SIGNATURE))
		add_fault(t, f);
	f.code = X509_V_ERR_CERT_REVOKED;
	revoked = tls_find_revoked(X509_STORE_CTX_get0_store(at), verifier->keys.crls,
				   X509_STORE_CTX_get0_chain(at));
	if (revoked)
		add_fault(t, f);
	X509_free(revoked);
	return 1;
}

static SSL *new_end(struct trial *t, const struct tls_version *v, BIO *wire, bool verifies)
{
	SSL *ssl = SSL_new(v->ctx);

	ASSERT(ssl);
	SSL_set_app_data(ssl, t);
	SSL_set_bio(ssl, wire, wire);
	SSL_set_verify(ssl, verifies ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0,
		       record_faults);
	return ssl;
}

static void expect_host(SSL *client, const struct tls_conf *conf)
{
	char host[256];

	if (conf->host.n == 0 || conf->identification.n == 0)
		return;
	snprintf(host, sizeof(host), "%.*s", (int)conf->host.n, conf->host.at);
	if (!X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(client), host))
		X509_VERIFY_PARAM_set1_host(SSL_get0_param(client), host, 0);
}

static void run_trial(struct trial *t, bool has_client_auth)
{
	BIO *wires[2];
	SSL *ends[2];
	struct text failure;
	int n_done = 0;

	text_init(&failure, t->failure, sizeof(t->failure));
	ASSERT(BIO_new_bio_pair(&wires[0], 0, &wires[1], 0) == 1);
	ends[0] = new_end(t, t->client, wires[0], true);
	ends[1] = new_end(t, t->server, wires[1], has_client_auth);
	SSL_set_connect_state(ends[0]);
	SSL_set_accept_state(ends[1]);
	expect_host(ends[0], &t->server->conf);
	for (int i = 0; i < 2 * ROUNDS_MAX && n_done < 2 && failure.n == 0; i++) {
		int code;

		ERR_clear_error();
		code = SSL_get_error(ends[i % 2], SSL_do_handshake(ends[i % 2]));
		n_done = code == SSL_ERROR_NONE ? n_done + 1 : 0;
		if (code && code != SSL_ERROR_WANT_READ && code != SSL_ERROR_WANT_WRITE)
			tls_openssl_why(&failure);
	}
	if (n_done < 2 && failure.n == 0)
		text_str(&failure, STR("it does not complete"));
	SSL_free(ends[0]);
	SSL_free(ends[1]);
}

/* ---- which faults count ---------------------------------------------------------------------- */

static bool has_fault(const struct trial *t, struct fault f)
{
	for (int i = 0; i < t->n_faults; i++)
		if (t->faults[i].code == f.code && t->faults[i].is_of_client == f.is_of_client &&
		    t->faults[i].is_of_leaf == f.is_of_leaf)
			return true;
	return false;
}

static bool is_same_leaf(const struct tls_renewal *r)
{
	return X509_cmp(r->old->keys.own, r->new->keys.own) == 0;
}

/* Other nodes are assumed to have our trust store.  Clients have their own, so for their listener
 * ours only guards against a mistake: a stray file, or a chain that stops short of its root. */
static bool needs_own_trust(const struct tls_renewal *r, const struct trial *new)
{
	const struct tls_conf *conf = &r->new->conf;

	if (conf->connects_to_nodes)
		return r->is_client || !conf->is_client_only || is_same_leaf(r);
	return r->new->keys.trusted && !is_same_leaf(r) &&
	       (r->change == TLS_FILES_CHANGED || new->lacks_root);
}

static bool is_new_fault(const struct tls_renewal *r, const struct trial *old,
			 const struct trial *new, struct fault f)
{
	if (f.code == UNTRUSTED)
		return !has_fault(old, f) && needs_own_trust(r, new);
	if (!f.is_of_client && r->new->conf.is_client_only)
		return false;
	/* The state of an unchanged certificate must not block a new trust store or list. */
	if (f.code == X509_V_ERR_CERT_HAS_EXPIRED || f.code == X509_V_ERR_CERT_NOT_YET_VALID ||
	    f.code == X509_V_ERR_CERT_REVOKED)
		return !is_same_leaf(r) && (f.is_of_leaf || !has_fault(old, f));
	return !has_fault(old, f);
}

static const char *explain_fault(struct fault f)
{
	switch (f.code) {
	case UNTRUSTED:
		return "it is not signed by a CA in this node's ssl.truststore, and the old one "
		       "is: add its intermediate certificates to the key store, or its CA to the "
		       "trust store first";
	case X509_V_ERR_CERT_NOT_YET_VALID: return "is not valid yet: compare the clocks";
	case X509_V_ERR_CERT_HAS_EXPIRED: return "has expired";
	case X509_V_ERR_CERT_REVOKED: return "the certificate or its CA has been revoked";
	case X509_V_ERR_INVALID_PURPOSE:
		return f.is_of_client
			       ? "its key usage is not for a TLS client, and this node presents it "
				 "to other nodes: it needs extendedKeyUsage=serverAuth,clientAuth"
			       : "its key usage is not for a TLS server: it needs "
				 "extendedKeyUsage=serverAuth";
	case X509_V_ERR_HOSTNAME_MISMATCH:
	case X509_V_ERR_IP_ADDRESS_MISMATCH:
		return "it lacks the advertised host, which other brokers connect to";
	default: return X509_verify_cert_error_string(f.code);
	}
}

static void describe_fault(const struct tls_conf *conf, struct fault f, struct text *why)
{
	struct str file = f.is_in_truststore ? conf->truststore : conf->keystore;

	if (f.is_in_truststore && conf->trusted.n > 0)
		file = STR("ssl.truststore.certificates");
	if (file.n == 0)
		file = f.is_in_truststore ? STR("the system's trust store")
					  : STR("ssl.keystore.certificate.chain");
	if (f.code == X509_V_ERR_CERT_NOT_YET_VALID || f.code == X509_V_ERR_CERT_HAS_EXPIRED)
		text_printf(why, "the %scertificate %s in %.*s ", f.is_of_leaf ? "" : "CA ",
			    f.subject, (int)file.n, file.at);
	text_str(why, str_of(explain_fault(f)));
}

/* Without an old version to compare with, only faults count that no setting of a peer explains. */
bool tls_find_flaw(const struct tls_version *v, bool is_client, struct text *why)
{
	struct trial t = { .server = v, .client = v };

	if (v->keys.own && (is_client || !v->conf.is_client_only))
		run_trial(&t, is_client);
	ERR_clear_error();
	for (int i = 0; i < t.n_faults && why->n == 0; i++) {
		struct fault f = t.faults[i];

		if (!f.is_of_client && v->conf.is_client_only)
			continue;
		if (f.code == UNTRUSTED && v->conf.connects_to_nodes)
			text_str(why, STR("this node's own trust store does not verify it: add its "
					  "intermediate certificates to the key store, or its CA "
					  "to the trust store"));
		else if (f.code == X509_V_ERR_INVALID_PURPOSE ||
			 f.code == X509_V_ERR_CERT_REVOKED ||
			 f.code == X509_V_ERR_KEYUSAGE_NO_DIGITAL_SIGNATURE ||
			 f.code == X509_V_ERR_CERT_NOT_YET_VALID)
			describe_fault(&v->conf, f, why);
		if (f.code == X509_V_ERR_CERT_NOT_YET_VALID)
			return true;
	}
	return false;
}

static void check_handshakes(const struct tls_renewal *r, struct text *why)
{
	struct trial old = { .server = r->old, .client = r->old };
	struct trial trials[] = { { .server = r->new, .client = r->new },
				  { .server = r->new, .client = r->old },
				  { .server = r->old, .client = r->new } };
	bool meets_old = r->change == TLS_OPTIONS_PROPOSED && r->new->conf.connects_to_nodes;

	run_trial(&old, r->is_client);
	for (size_t i = 0; i < (meets_old ? ARRAY_LEN(trials) : 1) && why->n == 0; i++) {
		struct trial *t = &trials[i];

		run_trial(t, r->is_client);
		for (int j = 0; j < t->n_faults && why->n == 0; j++) {
			struct fault f = t->faults[j];

			if ((i > 0 && f.code != UNTRUSTED) || !is_new_fault(r, &old, t, f))
				continue;
			if (i == 0)
				describe_fault(&r->new->conf, f, why);
			else
				text_str(
					why,
					STR("nodes that still have the old stores could not "
					    "connect: "
					    "add the new CA to every node's trust store first, and "
					    "remove the old CA last"));
		}
		if (why->n == 0 && t->failure[0] && !old.failure[0])
			text_printf(why, "a TLS handshake with it fails: %s", t->failure);
	}
}

/* ---- what a handshake with ourselves does not show ------------------------------------------- */

static bool has_issuer_in(X509 *x, STACK_OF(X509) * certs, bool is_root)
{
	for (int i = 0; i < sk_X509_num(certs); i++) {
		X509 *issuer = sk_X509_value(certs, i);

		if (tls_names_issuer(x, issuer) && tls_names_issuer(issuer, issuer) == is_root)
			return true;
	}
	return false;
}

/* Clients usually trust only the root, even if our own trust store has the intermediate. */
static bool lacks_intermediate(const struct tls_keys *old, const struct tls_keys *new)
{
	return has_issuer_in(old->own, old->chain, false) && sk_X509_num(new->chain) == 0 &&
	       !tls_names_issuer(new->own, new->own) &&
	       !has_issuer_in(new->own, new->trusted, true);
}

static bool has_name(const GENERAL_NAMES *all, GENERAL_NAME *one)
{
	for (int i = 0; i < sk_GENERAL_NAME_num(all); i++)
		if (GENERAL_NAME_cmp(sk_GENERAL_NAME_value(all, i), one) == 0)
			return true;
	return false;
}

static bool has_names_of(X509 *x, X509 *old)
{
	GENERAL_NAMES *had = X509_get_ext_d2i(old, NID_subject_alt_name, NULL, NULL);
	GENERAL_NAMES *has = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
	bool all = true;

	for (int i = 0; i < sk_GENERAL_NAME_num(had); i++)
		all &= has_name(has, sk_GENERAL_NAME_value(had, i));
	GENERAL_NAMES_free(had);
	GENERAL_NAMES_free(has);
	return all;
}

static void check_identity(const struct tls_renewal *r, struct text *why)
{
	X509 *old = r->old->keys.own, *x = r->new->keys.own;

	if (!r->new->conf.allow_dn_changes && X509_subject_name_cmp(old, x) != 0) {
		text_str(why, STR("its subject is "));
		tls_subject(x, why);
		text_str(why, STR(", and ACLs may name the old one, "));
		tls_subject(old, why);
		text_str(why, STR(": set ssl.allow.dn.changes=true to accept it"));
	} else if (!r->new->conf.allow_san_changes && !has_names_of(x, old)) {
		text_str(why, STR("it is only for "));
		tls_hosts(x, why);
		text_str(why, STR(", and the old one is for "));
		tls_hosts(old, why);
		text_str(why, STR(": set ssl.allow.san.changes=true to accept it"));
	} else if (lacks_intermediate(&r->old->keys, &r->new->keys)) {
		text_str(why,
			 STR("it has no intermediate certificate, and the old one has: add the "
			     "certificate of its issuer "));
		tls_name(X509_get_issuer_name(x), why);
		text_str(why, STR(" to the key store"));
	}
}

enum err tls_check_renewal(const struct tls_renewal *r, struct text *why)
{
	bool shows_own = r->is_client || !r->new->conf.is_client_only;

	if (r->old->keys.own && !r->new->keys.own && shows_own)
		text_str(why, STR("there would be no key store"));
	if (r->old->keys.own && r->new->keys.own) {
		if (shows_own)
			check_identity(r, why);
		if (why->n == 0)
			check_handshakes(r, why);
	}
	ERR_clear_error();
	return why->n > 0 ? ERR_INVALID : ERR_OK;
}
