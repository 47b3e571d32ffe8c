/* cert_authority.c - see cert_authority.h.  X.509 v3 certificates (RFC 5280) with P-256 keys. */
#include "common/net/cert_authority.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#define VERSION_3 2
#define SLACK_S 3600 /* clocks differ */
#define DAY_S 86400L

struct cert_authority {
	EVP_PKEY *key;
	X509 *cert;
	int32_t days;
};

/* What is wrong here is wrong with the program or the memory. */
static void extend(X509 *x, X509 *by, int nid, const char *value)
{
	X509_EXTENSION *e;
	X509V3_CTX of;

	X509V3_set_ctx(&of, by, x, NULL, NULL, 0);
	e = X509V3_EXT_conf_nid(NULL, &of, nid, value);
	ASSERT(e && X509_add_ext(x, e, -1) == 1);
	X509_EXTENSION_free(e);
}

static X509 *cert_new(const char *name, EVP_PKEY *key, int32_t days)
{
	X509 *x = X509_new();
	uint64_t serial;

	ASSERT(x && key && RAND_bytes((unsigned char *)&serial, sizeof(serial)) == 1);
	X509_set_version(x, VERSION_3);
	ASN1_INTEGER_set_uint64(X509_get_serialNumber(x), serial >> 1 | 1);
	X509_gmtime_adj(X509_getm_notBefore(x), -SLACK_S);
	X509_gmtime_adj(X509_getm_notAfter(x), days * DAY_S);
	X509_set_pubkey(x, key);
	X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_UTF8,
				   (const unsigned char *)name, -1, -1, 0);
	return x;
}

struct cert_authority *cert_authority_new(const char *name, int32_t days)
{
	struct cert_authority *a = mem_alloc(sizeof(*a));
	X509 *x;

	a->days = days;
	a->key = EVP_EC_gen("P-256");
	a->cert = x = cert_new(name, a->key, days);
	X509_set_issuer_name(x, X509_get_subject_name(x));
	extend(x, x, NID_basic_constraints, "critical,CA:TRUE");
	extend(x, x, NID_key_usage, "critical,keyCertSign,cRLSign");
	extend(x, x, NID_subject_key_identifier, "hash");
	ASSERT(X509_sign(x, a->key, EVP_sha256()) > 0);
	return a;
}

struct cert_authority *cert_authority_open(struct str cert, struct str key)
{
	BIO *certs = BIO_new_mem_buf(cert.at, (int)cert.n);
	BIO *keys = BIO_new_mem_buf(key.at, (int)key.n);
	struct cert_authority *a = mem_alloc(sizeof(*a));
	int days = 0, seconds = 0;

	a->cert = PEM_read_bio_X509(certs, NULL, NULL, NULL);
	a->key = PEM_read_bio_PrivateKey(keys, NULL, NULL, NULL);
	BIO_free(certs);
	BIO_free(keys);
	if (a->cert && a->key && X509_check_private_key(a->cert, a->key) == 1 &&
	    ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(a->cert)) == 1 && days > 0) {
		a->days = days;
		return a;
	}
	ERR_clear_error();
	cert_authority_free(a);
	return NULL;
}

void cert_authority_free(struct cert_authority *a)
{
	EVP_PKEY_free(a->key);
	X509_free(a->cert);
	mem_free(a);
}

/* Either may be NULL. */
static struct str pem_of(struct arena *mem, EVP_PKEY *key, X509 *cert)
{
	BIO *out = BIO_new(BIO_s_secmem());
	struct str text;
	char *at;

	ASSERT(out);
	ASSERT(!key || PEM_write_bio_PKCS8PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) == 1);
	ASSERT(!cert || PEM_write_bio_X509(out, cert) == 1);
	text.n = (size_t)BIO_get_mem_data(out, &at);
	text.at = at;
	text = arena_str(mem, text);
	BIO_free(out);
	return text;
}

struct str cert_authority_cert(const struct cert_authority *a, struct arena *mem)
{
	return pem_of(mem, NULL, a->cert);
}

struct str cert_authority_key(const struct cert_authority *a, struct arena *mem)
{
	return pem_of(mem, a->key, NULL);
}

struct str cert_authority_sign(const struct cert_authority *a, struct arena *mem, const char *name)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *x = cert_new(name, key, a->days);
	struct str text;

	X509_set_issuer_name(x, X509_get_subject_name(a->cert));
	extend(x, a->cert, NID_authority_key_identifier, "keyid:always");
	extend(x, a->cert, NID_subject_alt_name, "DNS:localhost,IP:127.0.0.1,IP:::1");
	ASSERT(X509_sign(x, a->key, EVP_sha256()) > 0);
	text = pem_of(mem, key, x);
	X509_free(x);
	EVP_PKEY_free(key);
	return text;
}
