/* tls_export.c - see tls_export.h. */
#include "common/net/tls_export.h"

#include "common/net/tls.h"

#include <openssl/pem.h>

static BIO *open_buffer(void)
{
	BIO *pem = BIO_new(BIO_s_secmem());

	ASSERT(pem);
	return pem;
}

static const char *close_buffer(BIO *pem, struct arena *mem)
{
	char *at;
	long n = BIO_get_mem_data(pem, &at);
	const char *copy = n > 0 ? arena_printf(mem, "%.*s", (int)n, at).at : NULL;

	BIO_free(pem);
	return copy;
}

static const char *export_certificates(X509 *first, STACK_OF(X509) * rest, struct arena *mem)
{
	BIO *pem = open_buffer();

	ASSERT(!first || PEM_write_bio_X509(pem, first));
	for (int i = 0; i < sk_X509_num(rest); i++)
		ASSERT(PEM_write_bio_X509(pem, sk_X509_value(rest, i)));
	return close_buffer(pem, mem);
}

static const char *export_crls(STACK_OF(X509_CRL) * crls, struct arena *mem)
{
	BIO *pem = open_buffer();

	for (int i = 0; i < sk_X509_CRL_num(crls); i++)
		ASSERT(PEM_write_bio_X509_CRL(pem, sk_X509_CRL_value(crls, i)));
	return close_buffer(pem, mem);
}

static const char *export_key(EVP_PKEY *key, struct arena *mem)
{
	BIO *pem = open_buffer();

	ASSERT(!key || PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL));
	return close_buffer(pem, mem);
}

static const char *export_ciphers(const SSL_CTX *ctx, struct arena *mem)
{
	STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(ctx);
	BIO *list = open_buffer();

	for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); i++) {
		const SSL_CIPHER *cipher = sk_SSL_CIPHER_value(ciphers, i);

		if (SSL_CIPHER_get_kx_nid(cipher) != NID_kx_any) /* not of TLS 1.3 */
			BIO_printf(list, "%s:", SSL_CIPHER_get_name(cipher));
	}
	return close_buffer(list, mem);
}

struct tls_export tls_export_context(struct tls_context *context, struct arena *mem)
{
	const struct tls_version *v = tls_context_get_version(context);

	return (struct tls_export){
		.key = export_key(v->keys.key, mem),
		.certificates = export_certificates(v->keys.own, v->keys.chain, mem),
		.trusted = export_certificates(NULL, v->keys.trusted, mem),
		.revocation_lists = export_crls(v->keys.crls, mem),
		.ciphers = v->conf.ciphers.n > 0 ? export_ciphers(v->ctx, mem) : NULL,
		.has_chain = sk_X509_num(v->keys.chain) > 0,
		.checks_host = tls_context_look(context)->checks_host,
	};
}

static bool is_trusted(const struct tls_keys *keys, const X509 *certificate)
{
	for (int i = 0; i < sk_X509_num(keys->trusted); i++)
		if (X509_cmp(sk_X509_value(keys->trusted, i), certificate) == 0)
			return true;
	return false;
}

int tls_export_verify(struct tls_context *context, struct str der, int verdict)
{
	const unsigned char *at = (const unsigned char *)der.at;
	X509 *certificate = d2i_X509(NULL, &at, (long)der.n);
	bool lacks_issuer = verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT ||
			    verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
			    verdict == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE;
	STACK_OF(X509) * chain;
	X509 *revoked;

	if (!certificate)
		return X509_V_ERR_UNSPECIFIED;
	if (lacks_issuer && is_trusted(&tls_context_get_version(context)->keys, certificate))
		verdict = X509_V_OK;
	chain = sk_X509_new_null();
	ASSERT(chain && sk_X509_push(chain, certificate));
	if ((revoked = tls_context_find_revoked(context, chain)))
		verdict = X509_V_ERR_CERT_REVOKED;
	X509_free(revoked);
	sk_X509_pop_free(chain, X509_free);
	return verdict;
}
