/* tls_pkcs12.c - PKCS12 files, bag by bag.  PKCS12_parse would return the first key only, and knows
 * one password, whereas Java may protect a key with a password of its own.
 * Source: RFC 7292. */
#include "common/net/tls.h"
#include "common/net/tls_store.h"

#include <openssl/err.h>
#include <openssl/pkcs12.h>

#define NESTING_MAX 4

static enum err refuse_damaged(const struct tls_store *s)
{
	store_refuse(s, "is a damaged PKCS12 file: ");
	tls_openssl_why(s->why);
	return ERR_INVALID;
}

static enum err add_key(struct tls_store *s, const PKCS8_PRIV_KEY_INFO *info)
{
	EVP_PKEY *key = info ? EVP_PKCS82PKEY(info) : NULL;

	return key ? store_add_key(s, key) : refuse_damaged(s);
}

static enum err add_encrypted_key(struct tls_store *s, const PKCS12_SAFEBAG *bag,
				  struct str password)
{
	PKCS8_PRIV_KEY_INFO *info = PKCS12_decrypt_skey(bag, password.at, (int)password.n);
	enum err e;

	if (!info && s->key_password.n > 0)
		info = PKCS12_decrypt_skey(bag, s->key_password.at, (int)s->key_password.n);
	if (!info)
		return store_lacks_cipher(s) ? ERR_INVALID : store_refuse_key_password(s);
	e = add_key(s, info);
	PKCS8_PRIV_KEY_INFO_free(info);
	return e;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by NESTING_MAX */
static enum err read_bags(struct tls_store *s, const STACK_OF(PKCS12_SAFEBAG) * bags,
			  struct str password, int depth)
{
	enum err e = depth > NESTING_MAX ? refuse_damaged(s) : ERR_OK;

	for (int i = 0; !e && i < sk_PKCS12_SAFEBAG_num(bags); i++) {
		const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
		int type = PKCS12_SAFEBAG_get_nid(bag);
		void *value = s;

		if (type == NID_keyBag && s->wants_keys)
			e = add_key(s, PKCS12_SAFEBAG_get0_p8inf(bag));
		else if (type == NID_pkcs8ShroudedKeyBag && s->wants_keys)
			e = add_encrypted_key(s, bag, password);
		else if (type == NID_safeContentsBag)
			e = read_bags(s, PKCS12_SAFEBAG_get0_safes(bag), password, depth + 1);
		else if (type == NID_certBag && (value = PKCS12_SAFEBAG_get1_cert(bag)))
			store_add_cert(s, value);
		else if (type == NID_crlBag && (value = PKCS12_SAFEBAG_get1_crl(bag)))
			store_add_crl(s, value);
		e = value ? e : refuse_damaged(s);
	}
	return e;
}

static enum err read_safe(struct tls_store *s, PKCS7 *safe, struct str password)
{
	STACK_OF(PKCS12_SAFEBAG) *bags = NULL;
	enum err e;

	ERR_clear_error();
	if (safe->d.ptr && PKCS7_type_is_encrypted(safe)) {
		if (!(bags = PKCS12_unpack_p7encdata(safe, password.at, (int)password.n)))
			return store_lacks_cipher(s) ? ERR_INVALID : store_refuse_password(s);
	} else if (!safe->d.ptr || !(bags = PKCS12_unpack_p7data(safe))) {
		return refuse_damaged(s);
	}
	e = read_bags(s, bags, password, 0);
	sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
	return e;
}

/* The format tells an empty password from none, and tools write either. */
static bool find_password(const struct tls_store *s, PKCS12 *p, struct str *password)
{
	*password = s->password.n ? s->password : STR("");
	if (!PKCS12_mac_present(p) || PKCS12_verify_mac(p, password->at, (int)password->n) == 1)
		return true;
	*password = (struct str){ 0 };
	return s->password.n == 0 && PKCS12_verify_mac(p, NULL, 0) == 1;
}

enum err store_parse_pkcs12(struct tls_store *s, struct str bytes)
{
	const uint8_t *at = (const uint8_t *)bytes.at;
	PKCS12 *p = d2i_PKCS12(NULL, &at, (long)bytes.n);
	STACK_OF(PKCS7) *safes = NULL;
	struct str password;
	enum err e = ERR_OK;

	if (!p)
		return ERR_UNSUPPORTED;
	store_load_legacy_ciphers();
	if (!find_password(s, p, &password))
		e = store_refuse_password(s);
	else if (!(safes = PKCS12_unpack_authsafes(p)))
		e = refuse_damaged(s);
	for (int i = 0; !e && i < sk_PKCS7_num(safes); i++)
		e = read_safe(s, sk_PKCS7_value(safes, i), password);
	sk_PKCS7_pop_free(safes, PKCS7_free);
	PKCS12_free(p);
	return e;
}
