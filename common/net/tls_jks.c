/* tls_jks.c - Java's JKS files, which OpenSSL does not read.  Numbers are big-endian:
 *
 *   file         magic, version (1 or 2), count: u32 each; the entries; SHA-1 of the password,
 *                a fixed phrase and everything before
 *   entry        tag u32, alias, time i64; then for tag 1 a key and a counted chain of
 *                certificates, for tag 2 one trusted certificate
 *   certificate  its type as text (version 2 only), length u32, DER
 *   key          length u32, an EncryptedPrivateKeyInfo whose data is: salt, PKCS8 XORed with a
 *                chain of SHA-1 digests, SHA-1 of the password and the PKCS8
 *
 * Passwords are hashed as UTF-16BE. */
#include "common/net/tls_store.h"
#include "common/wire/reader.h"

#include <openssl/sha.h>

#define PHRASE "Mighty Aphrodite"
#define KEY_ALGORITHM "1.3.6.1.4.1.42.2.17.1.1"

enum { TAG_KEY = 1, TAG_TRUSTED = 2, DIGEST_BYTES = SHA_DIGEST_LENGTH };

static enum err refuse_damaged(const struct tls_store *s)
{
	return store_refuse(s, "is a damaged or truncated JKS file");
}

static void hash_unit(EVP_MD_CTX *md, uint32_t unit)
{
	EVP_DigestUpdate(md, (const uint8_t[]){ (uint8_t)(unit >> 8), (uint8_t)unit }, 2);
}

/* SHA-1 of the password and two more parts; `out` may be one of them. */
static void hash_with_password(struct str password, struct str a, struct str b, uint8_t *out)
{
	EVP_MD_CTX *md = EVP_MD_CTX_new();

	ASSERT(md && EVP_DigestInit_ex(md, EVP_sha1(), NULL) == 1);
	for (size_t i = 0; i < password.n;) {
		const uint8_t *at = (const uint8_t *)password.at + i;
		unsigned long point = *at;
		int n = UTF8_getc(at, (int)(password.n - i), &point);

		i += n > 0 ? (size_t)n : 1;
		if (point > 0xffff) {
			hash_unit(md, 0xd800 + (uint32_t)((point - 0x10000) >> 10));
			point = 0xdc00 + (point & 0x3ff);
		}
		hash_unit(md, (uint32_t)point);
	}
	EVP_DigestUpdate(md, a.at, a.n);
	EVP_DigestUpdate(md, b.at, b.n);
	ASSERT(EVP_DigestFinal_ex(md, out, NULL) == 1);
	EVP_MD_CTX_free(md);
}

/* Writes data.n - 2 * DIGEST_BYTES bytes; false: the password is wrong. */
static bool decrypt_key(struct str password, struct str data, uint8_t *plain)
{
	size_t n = data.n - 2 * (size_t)DIGEST_BYTES;
	uint8_t digest[DIGEST_BYTES];

	memcpy(digest, data.at, DIGEST_BYTES);
	for (size_t i = 0; i < n; i++) {
		if (i % DIGEST_BYTES == 0)
			hash_with_password(password, (struct str){ (char *)digest, DIGEST_BYTES },
					   STR(""), digest);
		plain[i] = (uint8_t)data.at[DIGEST_BYTES + i] ^ digest[i % DIGEST_BYTES];
	}
	hash_with_password(password, (struct str){ (char *)plain, n }, STR(""), digest);
	return CRYPTO_memcmp(digest, data.at + DIGEST_BYTES + n, DIGEST_BYTES) == 0;
}

static enum err add_key(struct tls_store *s, struct str data)
{
	uint8_t *plain = mem_alloc(data.n);
	const uint8_t *at = plain;
	EVP_PKEY *key;
	enum err e;

	if (!decrypt_key(s->key_password, data, plain) && !decrypt_key(s->password, data, plain))
		e = s->password.n + s->key_password.n ? store_refuse_key_password(s)
						      : store_refuse_password(s);
	else if ((key = d2i_AutoPrivateKey(NULL, &at, (long)data.n - 2L * DIGEST_BYTES)))
		e = store_add_key(s, key);
	else
		e = store_refuse(s, "has a private key of a type that OpenSSL does not know");
	OPENSSL_cleanse(plain, data.n);
	mem_free(plain);
	return e;
}

static enum err read_key(struct tls_store *s, struct str der)
{
	const uint8_t *at = (const uint8_t *)der.at;
	X509_SIG *info = der.n ? d2i_X509_SIG(NULL, &at, (long)der.n) : NULL;
	const ASN1_OCTET_STRING *data;
	const X509_ALGOR *algorithm;
	char oid[64] = "";
	enum err e;

	if (!info)
		return refuse_damaged(s);
	X509_SIG_get0(info, &algorithm, &data);
	OBJ_obj2txt(oid, sizeof(oid), algorithm->algorithm, 1);
	if (strcmp(oid, KEY_ALGORITHM) != 0 || ASN1_STRING_length(data) <= 2 * DIGEST_BYTES)
		e = refuse_damaged(s);
	else
		e = add_key(s, (struct str){ (const char *)ASN1_STRING_get0_data(data),
					     (size_t)ASN1_STRING_length(data) });
	X509_SIG_free(info);
	return e;
}

static enum err read_certificate(struct tls_store *s, struct reader *r, uint32_t version,
				 bool is_kept)
{
	const uint8_t *at;
	struct str der;
	X509 *x;

	if (version == 2)
		reader_take(r, reader_u16(r));
	der = reader_take(r, reader_u32(r));
	at = (const uint8_t *)der.at;
	if (r->bad || !(x = d2i_X509(NULL, &at, (long)der.n)))
		return refuse_damaged(s);
	if (is_kept)
		store_add_cert(s, x);
	else
		X509_free(x);
	return ERR_OK;
}

/* In a trust store Java trusts the first certificate of a key's chain, and not its issuers. */
static enum err read_entry(struct tls_store *s, struct reader *r, uint32_t version)
{
	uint32_t tag = reader_u32(r), n_certs = 1;
	enum err e = ERR_OK;

	reader_take(r, reader_u16(r));
	reader_i64(r);
	if (tag == TAG_KEY) {
		struct str key = reader_take(r, reader_u32(r));

		n_certs = reader_u32(r);
		if (!r->bad && s->wants_keys)
			e = read_key(s, key);
	}
	if (r->bad || (tag != TAG_KEY && tag != TAG_TRUSTED))
		return refuse_damaged(s);
	for (uint32_t i = 0; !e && i < n_certs; i++)
		e = read_certificate(s, r, version, s->wants_keys || i == 0);
	return e;
}

/* As in Java, the checksum is not verified without a password. */
enum err store_parse_jks(struct tls_store *s, struct str bytes)
{
	uint8_t digest[DIGEST_BYTES];
	uint32_t version, n_entries;
	struct reader r;
	enum err e = ERR_OK;

	if (bytes.n < DIGEST_BYTES)
		return refuse_damaged(s);
	bytes.n -= DIGEST_BYTES;
	reader_init(&r, bytes.at, bytes.n);
	reader_u32(&r);
	version = reader_u32(&r);
	n_entries = reader_u32(&r);
	if (r.bad || (version != 1 && version != 2))
		return refuse_damaged(s);
	hash_with_password(s->password, STR(PHRASE), bytes, digest);
	if (s->password.n > 0 && CRYPTO_memcmp(digest, bytes.at + bytes.n, DIGEST_BYTES) != 0)
		return store_refuse_password(s);
	for (uint32_t i = 0; !e && i < n_entries; i++)
		e = read_entry(s, &r, version);
	return e;
}
