/* tls_expiry.c - finds the certificates and revocation lists of a context that expire first. */
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/net/tls.h"

#include <openssl/err.h>

#define DAY_MS INT64_C(86400000)

static int64_t convert_time_ms(const ASN1_TIME *t)
{
	struct tm tm = { 0 };

	return t && ASN1_TIME_to_tm(t, &tm) ? (int64_t)timegm(&tm) * 1000 : 0;
}

static int64_t get_expiry_ms(const X509 *x)
{
	return convert_time_ms(X509_get0_notAfter(x));
}

static bool is_earlier(int64_t at_ms, const struct tls_expiry *first)
{
	return at_ms != 0 && (first->at_ms == 0 || at_ms < first->at_ms);
}

static void note_expiry(struct tls_expiry *first, int64_t at_ms, const X509_NAME *name, bool is_ca)
{
	struct text subject;

	if (!is_earlier(at_ms, first))
		return;
	first->at_ms = at_ms;
	first->is_ca = is_ca;
	text_init(&subject, first->subject, sizeof(first->subject));
	tls_name(name, &subject);
}

/* A CA that was renewed with the same name and key verifies everything that the old one did. */
static bool is_renewed(const X509 *x, STACK_OF(X509) * trusted)
{
	for (int i = 0; i < sk_X509_num(trusted); i++) {
		const X509 *other = sk_X509_value(trusted, i);

		if (X509_subject_name_cmp(x, other) == 0 &&
		    X509_PUBKEY_eq(X509_get_X509_PUBKEY(x), X509_get_X509_PUBKEY(other)) == 1 &&
		    get_expiry_ms(other) > get_expiry_ms(x))
			return true;
	}
	return false;
}

/* Two CAs may have one name, after a change of key. */
static bool has_signed(X509 *issuer, X509 *x)
{
	return tls_names_issuer(x, issuer) && X509_verify(x, X509_get0_pubkey(issuer)) == 1;
}

static bool is_own_ca(const struct tls_keys *k, X509 *ca)
{
	for (int i = 0; i < sk_X509_num(k->chain); i++)
		if (has_signed(ca, sk_X509_value(k->chain, i)))
			return true;
	return has_signed(ca, k->own);
}

static void find_in_chain(const struct tls_keys *k, struct tls_status *out)
{
	note_expiry(&out->own, get_expiry_ms(k->own), X509_get_subject_name(k->own), false);
	for (int i = 0; i < sk_X509_num(k->chain); i++) {
		X509 *x = sk_X509_value(k->chain, i);

		if (!is_renewed(x, k->chain) && !is_renewed(x, k->trusted))
			note_expiry(&out->own, get_expiry_ms(x), X509_get_subject_name(x), true);
	}
}

/* Bundles keep CAs long after they expired; no peer can have relied on those lately. */
static void find_in_trusted(const struct tls_version *v, bool shows_own, int64_t now_ms,
			    struct tls_status *out)
{
	bool verifies_peers = v->conf.connects_to_nodes || v->conf.is_client_only ||
			      v->conf.client_auth != TLS_AUTH_NONE;

	for (int i = 0; i < sk_X509_num(v->keys.trusted); i++) {
		X509 *x = sk_X509_value(v->keys.trusted, i);
		int64_t at_ms = get_expiry_ms(x);
		bool is_own_first = shows_own && is_earlier(at_ms, &out->own);
		bool is_peer_first = verifies_peers && at_ms > now_ms - TLS_WARN_MS &&
				     is_earlier(at_ms, &out->peer_ca);

		if ((!is_own_first && !is_peer_first) || is_renewed(x, v->keys.trusted))
			continue;
		if (shows_own && is_own_ca(&v->keys, x))
			note_expiry(&out->own, at_ms, X509_get_subject_name(x), true);
		else if (is_peer_first)
			note_expiry(&out->peer_ca, at_ms, X509_get_subject_name(x), true);
	}
}

static bool has_newer_crl(const X509_CRL *crl, STACK_OF(X509_CRL) * crls)
{
	for (int i = 0; i < sk_X509_CRL_num(crls); i++) {
		const X509_CRL *other = sk_X509_CRL_value(crls, i);

		if (X509_CRL_cmp(crl, other) == 0 &&
		    convert_time_ms(X509_CRL_get0_nextUpdate(other)) >
			    convert_time_ms(X509_CRL_get0_nextUpdate(crl)))
			return true;
	}
	return false;
}

void tls_find_expiries(const struct tls_version *v, bool is_client, int64_t now_ms,
		       struct tls_status *out)
{
	bool shows_own = v->keys.own && (is_client || !v->conf.is_client_only);

	*out = (struct tls_status){ 0 };
	if (shows_own)
		find_in_chain(&v->keys, out);
	find_in_trusted(v, shows_own, now_ms, out);
	for (int i = 0; i < sk_X509_CRL_num(v->keys.crls); i++) {
		const X509_CRL *crl = sk_X509_CRL_value(v->keys.crls, i);

		if (!has_newer_crl(crl, v->keys.crls))
			note_expiry(&out->crl, convert_time_ms(X509_CRL_get0_nextUpdate(crl)),
				    X509_CRL_get_issuer(crl), true);
	}
	ERR_clear_error();
}

static bool log_certificate(const char *name, const struct tls_expiry *x, int64_t now_ms)
{
	if (x->at_ms == 0 || x->at_ms - now_ms > TLS_WARN_MS)
		return false;
	if (x->at_ms <= now_ms)
		log_error("net",
			  "a certificate has expired, and handshakes that rely on it fail "
			  "(\"certificate verify failed\"): replace it in its file",
			  F_Z("of", name), F_Z("subject", x->subject),
			  F_I64("days_ago", (now_ms - x->at_ms) / DAY_MS));
	else
		log_warn("net", "a certificate ends soon: replace it in its file", F_Z("of", name),
			 F_Z("subject", x->subject),
			 F_I64("days_left", (x->at_ms - now_ms) / DAY_MS));
	return true;
}

bool tls_log_expiries(const char *name, const struct tls_status *s, int64_t now_ms)
{
	bool is_crl_due = s->crl.at_ms != 0 && s->crl.at_ms <= now_ms;
	bool has_logged = log_certificate(name, &s->own, now_ms);

	has_logged |= log_certificate(name, &s->peer_ca, now_ms);
	if (is_crl_due)
		log_warn("net",
			 "a revocation list is outdated, so later revocations are not enforced: "
			 "replace it in its file",
			 F_Z("of", name), F_Z("issuer", s->crl.subject));
	return has_logged || is_crl_due;
}
