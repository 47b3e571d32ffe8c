/* tls_store.h - the contents of one key store, trust store or revocation list, and the readers of
 * their formats.  A reader adds what it finds to the store; after an error `why` has a sentence. */
#pragma once
#include "common/base/text.h"

#include <openssl/x509.h>

#define STORE_KEYS_MAX 16

struct tls_store {
	const char *option;    /* for messages */
	struct str file;       /* null: the option holds the PEM text itself */
	struct str password, key_password;
	bool wants_keys; /* false: private keys are skipped, so they need no password */
	bool is_crl_file;
	EVP_PKEY *keys[STORE_KEYS_MAX];
	int n_keys;
	STACK_OF(X509) *certs;
	STACK_OF(X509_CRL) *crls;
	struct text *why;
};

static inline void store_fini(struct tls_store *s)
{
	for (int i = 0; i < s->n_keys; i++)
		EVP_PKEY_free(s->keys[i]);
	sk_X509_pop_free(s->certs, X509_free);
	sk_X509_CRL_pop_free(s->crls, X509_CRL_free);
}

must_check enum err store_parse_pem(struct tls_store *, struct str bytes);
must_check enum err store_parse_jks(struct tls_store *, struct str bytes);
/* ERR_UNSUPPORTED, without a message: the bytes are not PKCS12. */
must_check enum err store_parse_pkcs12(struct tls_store *, struct str bytes);

/* These take over the reference. */
must_check enum err store_add_key(struct tls_store *, EVP_PKEY *);
void store_add_cert(struct tls_store *, X509 *);
void store_add_crl(struct tls_store *, X509_CRL *);
void store_add_pkcs7(struct tls_store *, PKCS7 *);

/* Each writes the option, the file and the cause to `why`, and returns ERR_INVALID. */
enum err store_refuse(const struct tls_store *, const char *cause);
enum err store_refuse_format(const struct tls_store *);
enum err store_refuse_password(const struct tls_store *);
enum err store_refuse_key_password(const struct tls_store *);

/* Makes the ciphers of older Java and OpenSSL available for decrypting files. */
void store_load_legacy_ciphers(void);
/* After a failed decryption: true, with a message, if OpenSSL lacks the cipher. */
bool store_lacks_cipher(const struct tls_store *);
