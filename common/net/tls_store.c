/* tls_store.c - loads the key store, the trust store and the revocation lists that options name. */
#include "common/net/tls_store.h"

#include "common/base/log.h"
#include "common/base/text.h"
#include "common/net/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/provider.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>

#define FILE_MAX_MIB 32 /* a revocation list of half a million entries */

/* ---- messages -------------------------------------------------------------------------------- */

enum err store_refuse(const struct tls_store *s, const char *cause)
{
	text_str(s->why, str_of(s->option));
	if (s->file.n > 0)
		text_printf(s->why, "=%.*s", (int)s->file.n, s->file.at);
	text_printf(s->why, " %s", cause);
	return ERR_INVALID;
}

enum err store_refuse_format(const struct tls_store *s)
{
	return store_refuse(s, s->is_crl_file
				       ? "is not a revocation list in PEM or DER, or it is damaged"
				       : "is neither PEM, PKCS12 nor JKS, or it is damaged");
}

enum err store_refuse_password(const struct tls_store *s)
{
	store_refuse(s, "does not open with its password: ");
	text_printf(s->why, "ssl.%s.password is %s", s->wants_keys ? "keystore" : "truststore",
		    s->password.n ? "wrong, or the file is damaged" : "not set");
	return ERR_INVALID;
}

enum err store_refuse_key_password(const struct tls_store *s)
{
	return store_refuse(s, s->key_password.n
				       ? "has a private key that ssl.key.password does not open"
				       : "has an encrypted private key: set ssl.key.password");
}

/* ---- for the readers ------------------------------------------------------------------------- */

static OSSL_PROVIDER *volatile legacy_provider; /* stays loaded, and visible to leak checkers */

/* The first call activates the default provider, whose digests the legacy one needs. */
static void load_legacy_provider(void)
{
	OSSL_PROVIDER_available(NULL, "default");
	legacy_provider = OSSL_PROVIDER_try_load(NULL, "legacy", 1);
	ERR_clear_error();
}

void store_load_legacy_ciphers(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, load_legacy_provider);
}

bool store_lacks_cipher(const struct tls_store *s)
{
	bool is_unsupported = false;

	for (unsigned long e; (e = ERR_get_error());)
		is_unsupported |= ERR_GET_LIB(e) == ERR_LIB_EVP &&
				  (ERR_GET_REASON(e) == ERR_R_UNSUPPORTED ||
				   ERR_GET_REASON(e) == EVP_R_UNKNOWN_PBE_ALGORITHM ||
				   ERR_GET_REASON(e) == EVP_R_UNKNOWN_CIPHER ||
				   ERR_GET_REASON(e) == EVP_R_UNSUPPORTED_CIPHER);
	if (is_unsupported)
		store_refuse(s, "is encrypted with a cipher that this OpenSSL lacks: install its "
				"legacy provider, or encrypt the file with AES");
	return is_unsupported;
}

enum err store_add_key(struct tls_store *s, EVP_PKEY *key)
{
	if (s->n_keys == STORE_KEYS_MAX) {
		EVP_PKEY_free(key);
		return store_refuse(s, "has more than 16 private keys: keep this node's only");
	}
	s->keys[s->n_keys++] = key;
	return ERR_OK;
}

void store_add_cert(struct tls_store *s, X509 *x)
{
	s->certs = s->certs ? s->certs : sk_X509_new_null();
	ASSERT(sk_X509_push(s->certs, x) > 0);
}

/* OpenSSL would sort the entries at the first lookup, in the middle of a handshake. */
void store_add_crl(struct tls_store *s, X509_CRL *crl)
{
	sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(crl));
	s->crls = s->crls ? s->crls : sk_X509_CRL_new_null();
	ASSERT(sk_X509_CRL_push(s->crls, crl) > 0);
}

void store_add_pkcs7(struct tls_store *s, PKCS7 *p)
{
	PKCS7_SIGNED *bundle = PKCS7_type_is_signed(p) ? p->d.sign : NULL;

	while (bundle && sk_X509_num(bundle->cert) > 0)
		store_add_cert(s, sk_X509_shift(bundle->cert));
	while (bundle && sk_X509_CRL_num(bundle->crl) > 0)
		store_add_crl(s, sk_X509_CRL_shift(bundle->crl));
	PKCS7_free(p);
}

/* ---- one file -------------------------------------------------------------------------------- */

static enum err refuse_der(const struct tls_store *s, const char *kind, const char *command)
{
	store_refuse(s, "is a ");
	text_printf(
		s->why,
		"%s in DER format. Convert it to PEM: openssl %s -inform DER -in %.*s -out new.pem",
		kind, command, (int)s->file.n, s->file.at);
	return ERR_INVALID;
}

static void *decode_der(const uint8_t **at, const uint8_t *end, const ASN1_ITEM *type)
{
	const uint8_t *next = *at;
	void *value = ASN1_item_d2i(NULL, &next, end - next, type);

	*at = value ? next : *at;
	return value;
}

static bool is_der_key(const uint8_t *at, const uint8_t *end)
{
	X509_SIG *encrypted = decode_der(&at, end, ASN1_ITEM_rptr(X509_SIG));
	EVP_PKEY *key = encrypted ? NULL : d2i_AutoPrivateKey(NULL, &at, end - at);
	bool is_key = encrypted || key;

	X509_SIG_free(encrypted);
	EVP_PKEY_free(key);
	return is_key;
}

/* Certificates and lists, one after the other; a DER file cannot hold a key and its certificate. */
static enum err parse_der(struct tls_store *s, struct str bytes)
{
	const uint8_t *at = (const uint8_t *)bytes.at, *end = at + bytes.n;
	void *value;

	while (at < end && *at == 0x30) {
		if ((value = decode_der(&at, end, ASN1_ITEM_rptr(X509))))
			store_add_cert(s, value);
		else if ((value = decode_der(&at, end, ASN1_ITEM_rptr(X509_CRL))))
			store_add_crl(s, value);
		else if ((value = decode_der(&at, end, ASN1_ITEM_rptr(PKCS7))))
			store_add_pkcs7(s, value);
		else if (is_der_key(at, end))
			return refuse_der(s, "private key", "pkey");
		else
			break;
	}
	if (str_trim((struct str){ (const char *)at, (size_t)(end - at) }).n > 0)
		return store_refuse_format(s);
	return s->wants_keys && s->certs ? refuse_der(s, "certificate", "x509") : ERR_OK;
}

/* Recognizes the format by its first bytes: files from Java are often named for another one. */
static enum err parse_file(struct tls_store *s, struct str bytes)
{
	enum err e;

	ERR_clear_error();
	if (str_has_prefix(bytes, STR("\xfe\xed\xfe\xed")))
		return store_parse_jks(s, bytes);
	if (str_has_prefix(bytes, STR("\xce\xce\xce\xce"))) {
		store_refuse(s, "is a JCEKS file. Convert it to PKCS12: ");
		text_printf(s->why,
			    "keytool -importkeystore -srckeystore %.*s -destkeystore new.p12 "
			    "-deststoretype PKCS12",
			    (int)s->file.n, s->file.at);
		return ERR_INVALID;
	}
	/* A text may begin with "0", too, but no ASCII follows it in DER of 128 bytes or more. */
	if (bytes.n < 2 || bytes.at[0] != 0x30 ||
	    ((uint8_t)bytes.at[1] < 0x80 && memmem(bytes.at, bytes.n, "-----", 5)))
		return store_parse_pem(s, bytes);
	e = store_parse_pkcs12(s, bytes);
	return e == ERR_UNSUPPORTED ? parse_der(s, bytes) : e;
}

static enum err refuse_unreadable(const struct tls_store *s, const char *cause)
{
	store_refuse(s, "cannot be read: ");
	text_str(s->why, str_of(cause));
	return ERR_INVALID;
}

static enum err load_file(struct tls_store *s)
{
	char path[4096], *bytes;
	struct stat st;
	enum err e;
	size_t n;
	FILE *f;

	snprintf(path, sizeof(path), "%.*s", (int)s->file.n, s->file.at);
	if (stat(path, &st) != 0)
		return refuse_unreadable(s, strerror(errno));
	if (!S_ISREG(st.st_mode)) /* opening a pipe would block */
		return store_refuse(s, "is not a file");
	if (st.st_size > FILE_MAX_MIB << 20)
		return refuse_unreadable(s, "it is too long for keys and certificates");
	if (!(f = fopen(path, "re")))
		return refuse_unreadable(s, strerror(errno));
	bytes = mem_alloc((size_t)st.st_size + 1);
	n = fread(bytes, 1, (size_t)st.st_size, f);
	e = ferror(f) ? refuse_unreadable(s, strerror(errno))
		      : parse_file(s, (struct str){ bytes, n });
	(void)fclose(f);
	OPENSSL_cleanse(bytes, n);
	mem_free(bytes);
	return e;
}

/* ---- the key store --------------------------------------------------------------------------- */

bool tls_names_issuer(const X509 *x, const X509 *issuer)
{
	return X509_NAME_cmp(X509_get_issuer_name(x), X509_get_subject_name(issuer)) == 0;
}

static bool is_valid_now(const X509 *x)
{
	return X509_cmp_current_time(X509_get0_notBefore(x)) < 0 &&
	       X509_cmp_current_time(X509_get0_notAfter(x)) > 0;
}

/* The first certificate that has its key and is valid now, else the first that has its key. */
static bool choose_own(struct tls_store *s, struct tls_keys *k)
{
	for (int i = 0; i < sk_X509_num(s->certs); i++) {
		X509 *x = sk_X509_value(s->certs, i);

		if (k->own && (is_valid_now(k->own) || !is_valid_now(x)))
			continue;
		for (int j = 0; j < s->n_keys; j++)
			if (X509_check_private_key(x, s->keys[j])) {
				k->own = x;
				k->key = s->keys[j];
			}
	}
	return k->own && X509_up_ref(k->own) && EVP_PKEY_up_ref(k->key);
}

/* Each issuer follows the certificate that it signed, as Java's clients require.  Other
 * certificates of the file, such as the trusted entries of a Java store, are not sent. */
static void build_chain(const struct tls_store *s, struct tls_keys *k)
{
	k->chain = sk_X509_new_null();
	for (int at = -1; at < sk_X509_num(k->chain); at++) {
		X509 *x = at < 0 ? k->own : sk_X509_value(k->chain, at);

		for (int i = 0; !tls_names_issuer(x, x) && i < sk_X509_num(s->certs); i++) {
			X509 *issuer = sk_X509_value(s->certs, i);

			if (tls_names_issuer(x, issuer) && X509_cmp(issuer, k->own) != 0)
				X509_add_cert(k->chain, issuer,
					      X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP);
		}
	}
}

/* Either option may hold both the key and the certificates. */
static enum err parse_inline_keys(struct tls_store *s, const struct tls_conf *c)
{
	enum err e;

	s->option = "ssl.keystore.key";
	if (c->keystore.n > 0) {
		text_str(s->why, STR("ssl.keystore.location and ssl.keystore.key are both set: "
				     "keep one of them"));
		return ERR_INVALID;
	}
	if (c->key.n > 0 && (e = store_parse_pem(s, c->key)))
		return e;
	if (s->n_keys > 0)
		s->option = "ssl.keystore.certificate.chain";
	return s->n_keys > 0 && c->chain.n > 0 ? store_parse_pem(s, c->chain) : ERR_OK;
}

/* Java chooses a key for each peer, so a store that works there may be refused here. */
static void warn_of_unused_keys(const struct tls_store *s, const struct tls_keys *k)
{
	char subject[256];
	struct text t;

	text_init(&t, subject, sizeof(subject));
	tls_subject(k->own, &t);
	log_warn("net", "key store has several keys, and only one is used: remove the others",
		 F_STR("store", s->file.n > 0 ? s->file : STR("ssl.keystore.key")),
		 F_Z("used", subject));
}

static enum err load_keystore(const struct tls_conf *c, struct tls_keys *k, struct text *why)
{
	bool is_inline = c->key.n > 0 || c->chain.n > 0;
	struct tls_store s = { .option = "ssl.keystore.location",
			       .file = c->keystore,
			       .password = c->keystore_password,
			       .key_password = c->key_password,
			       .wants_keys = true,
			       .why = why };
	enum err e;

	if (!is_inline && c->keystore.n == 0)
		return ERR_OK;
	e = is_inline ? parse_inline_keys(&s, c) : load_file(&s);
	if (!e && s.n_keys == 0)
		e = store_refuse(&s, "has no private key");
	if (!e && !s.certs)
		e = store_refuse(&s, "has no certificate");
	if (!e && !choose_own(&s, k))
		e = store_refuse(&s, "has a private key that belongs to none of its certificates");
	if (!e && s.n_keys > 1)
		warn_of_unused_keys(&s, k);
	if (!e)
		build_chain(&s, k);
	store_fini(&s);
	return e;
}

/* ---- the trust store and the revocation lists ------------------------------------------------ */

/* A list of a CA outside the trust store, such as an intermediate one, is verified when used. */
static enum err verify_crl(const struct tls_store *s, X509_CRL *crl, STACK_OF(X509) * trusted)
{
	X509 *issuer = NULL;

	for (int i = 0; i < sk_X509_num(trusted); i++) {
		X509 *x = sk_X509_value(trusted, i);

		if (X509_NAME_cmp(X509_CRL_get_issuer(crl), X509_get_subject_name(x)) != 0)
			continue;
		if (X509_CRL_verify(crl, X509_get0_pubkey(x)) == 1)
			return ERR_OK;
		issuer = x;
	}
	if (!issuer)
		return ERR_OK;
	store_refuse(s, "has a revocation list whose signature is not that of the trusted CA ");
	tls_subject(issuer, s->why);
	return ERR_INVALID;
}

static enum err take_crls(struct tls_store *s, struct tls_keys *k)
{
	for (int i = 0; i < sk_X509_CRL_num(s->crls); i++)
		if (verify_crl(s, sk_X509_CRL_value(s->crls, i), k->trusted))
			return ERR_INVALID;
	while (sk_X509_CRL_num(s->crls) > 0) {
		k->crls = k->crls ? k->crls : sk_X509_CRL_new_null();
		ASSERT(sk_X509_CRL_push(k->crls, sk_X509_CRL_shift(s->crls)) > 0);
	}
	return ERR_OK;
}

static enum err load_truststore(const struct tls_conf *c, struct tls_keys *k, struct text *why)
{
	struct tls_store s = { .option = "ssl.truststore.certificates", .why = why };
	enum err e;

	if (c->trusted.n > 0) {
		e = store_parse_pem(&s, c->trusted);
	} else if (c->truststore.n > 0) {
		s.option = "ssl.truststore.location";
		s.file = c->truststore;
		s.password = c->truststore_password;
		e = load_file(&s);
	} else {
		return ERR_OK;
	}
	if (!e && !s.certs)
		e = store_refuse(&s, "has no certificate");
	k->trusted = s.certs;
	s.certs = NULL;
	e = e ? e : take_crls(&s, k);
	store_fini(&s);
	return e;
}

static enum err load_crl_file(const struct tls_conf *c, struct tls_keys *k, struct text *why)
{
	struct tls_store s = {
		.option = "ssl.crl.location", .file = c->crl, .is_crl_file = true, .why = why
	};
	enum err e;

	if (c->crl.n == 0)
		return ERR_OK;
	e = load_file(&s);
	if (!e && !s.crls)
		e = store_refuse(&s, "has no revocation list");
	e = e ? e : take_crls(&s, k);
	store_fini(&s);
	return e;
}

enum err tls_keys_load(const struct tls_conf *c, struct tls_keys *k, char *why, size_t cap)
{
	struct text t;
	enum err e;

	*k = (struct tls_keys){ 0 };
	text_init(&t, why, cap);
	if ((e = load_keystore(c, k, &t)) || (e = load_truststore(c, k, &t)) ||
	    (e = load_crl_file(c, k, &t)))
		tls_keys_fini(k);
	ERR_clear_error();
	return e;
}

void tls_keys_fini(struct tls_keys *k)
{
	EVP_PKEY_free(k->key);
	X509_free(k->own);
	sk_X509_pop_free(k->chain, X509_free);
	sk_X509_pop_free(k->trusted, X509_free);
	sk_X509_CRL_pop_free(k->crls, X509_CRL_free);
	*k = (struct tls_keys){ 0 };
}
