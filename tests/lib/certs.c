#include "tests/lib/certs.h"

#include "common/base/text.h"
#include "tests/lib/test.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <unistd.h>

static void add_names(X509_NAME *name, const char *subject)
{
	struct str rest = str_of(subject + 1), one, key;

	while (str_cut(&rest, '/', &one)) {
		char field[32];

		(void)str_cut(&one, '=', &key);
		snprintf(field, sizeof(field), "%.*s", (int)key.n, key.at);
		X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8,
					   (const unsigned char *)one.at, (int)one.n, -1, 0);
	}
}

static void extend(X509 *x, int nid, const char *value)
{
	X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, NULL, nid, value);

	EXPECT(e != NULL);
	X509_add_ext(x, e, -1);
	X509_EXTENSION_free(e);
}

static void to_text(BIO *b, char *out, size_t cap)
{
	int n = BIO_read(b, out, (int)cap - 1);

	EXPECT(n > 0);
	out[n > 0 ? n : 0] = '\0';
	BIO_free(b);
}

void cert_make(struct cert *c, const char *subject, const char *hosts, int hours, struct cert *by)
{
	static int serial;
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *x = X509_new();
	BIO *out = BIO_new(BIO_s_mem());

	X509_set_version(x, 2);
	ASN1_INTEGER_set(X509_get_serialNumber(x), ++serial);
	X509_gmtime_adj(X509_getm_notBefore(x), -3600 * 24 * 365L);
	X509_gmtime_adj(X509_getm_notAfter(x), 3600L * hours);
	X509_set_pubkey(x, key);
	add_names(X509_get_subject_name(x), subject);
	X509_set_issuer_name(x, X509_get_subject_name(by ? by->x : x));
	if (!by)
		extend(x, NID_basic_constraints, "critical,CA:TRUE");
	if (hosts)
		extend(x, NID_subject_alt_name, hosts);
	X509_sign(x, by ? by->pkey : key, EVP_sha256());
	PEM_write_bio_X509(out, x);
	to_text(out, c->text, sizeof(c->text));
	out = BIO_new(BIO_s_mem());
	PEM_write_bio_PKCS8PrivateKey(out, key, NULL, NULL, 0, NULL, NULL);
	to_text(out, c->key, sizeof(c->key));
	c->x = x;
	c->pkey = key;
}

void cert_free(struct cert *c)
{
	X509_free(c->x);
	EVP_PKEY_free(c->pkey);
}

void cert_write(const char *path, const char *const *parts, int n)
{
	char fresh[512];
	FILE *f;

	snprintf(fresh, sizeof(fresh), "%s.new", path);
	f = fopen(fresh, "w");
	for (int i = 0; f && i < n; i++)
		fputs(parts[i], f);
	EXPECT(f && fclose(f) == 0 && rename(fresh, path) == 0);
}

static void sign_again(struct cert *c, const struct cert *by)
{
	BIO *out = BIO_new(BIO_s_mem());

	X509_sign(c->x, by->pkey, EVP_sha256());
	PEM_write_bio_X509(out, c->x);
	to_text(out, c->text, sizeof(c->text));
}

void cert_extend(struct cert *c, const char *name, const char *value, const struct cert *by)
{
	extend(c->x, OBJ_sn2nid(name), value);
	sign_again(c, by);
}

void cert_begin_at(struct cert *c, int hours, const struct cert *by)
{
	X509_gmtime_adj(X509_getm_notBefore(c->x), 3600L * hours);
	sign_again(c, by);
}

void cert_revoke(const struct cert *c, const struct cert *by, int hours, char *out, size_t cap)
{
	ASN1_TIME *due = X509_gmtime_adj(NULL, 3600L * hours);
	ASN1_TIME *issued = X509_gmtime_adj(NULL, -3600 * 24 * 365L);
	X509_REVOKED *entry = X509_REVOKED_new();
	X509_CRL *crl = X509_CRL_new();
	BIO *text = BIO_new(BIO_s_mem());

	X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(c->x));
	X509_REVOKED_set_revocationDate(entry, issued);
	X509_CRL_add0_revoked(crl, entry);
	X509_CRL_set_issuer_name(crl, X509_get_subject_name(by->x));
	X509_CRL_set1_lastUpdate(crl, issued);
	X509_CRL_set1_nextUpdate(crl, due);
	X509_CRL_sign(crl, by->pkey, EVP_sha256());
	PEM_write_bio_X509_CRL(text, crl);
	to_text(text, out, cap);
	X509_CRL_free(crl);
	ASN1_TIME_free(issued);
	ASN1_TIME_free(due);
}
