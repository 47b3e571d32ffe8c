/* cipher.c - see cipher.h.  libcrypto's functions fail only without memory. */
#include "common/crypto/cipher.h"

#include <limits.h>
#include <openssl/evp.h>

#define TAG_BYTES 16

/* Encrypting writes the tag; decrypting verifies it. */
static bool run_cipher(bool encrypts, const uint8_t *key, const uint8_t *nonce, struct str in,
		       uint8_t *out, uint8_t *tag)
{
	EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
	bool is_good;
	int n = 0;

	ASSERT(ctx && in.n <= INT_MAX);
	ASSERT(EVP_CipherInit_ex(ctx, EVP_aes_256_gcm(), NULL, key, nonce, encrypts) == 1);
	if (in.n > 0)
		ASSERT(EVP_CipherUpdate(ctx, out, &n, (const uint8_t *)in.at, (int)in.n) == 1);
	if (!encrypts)
		ASSERT(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, TAG_BYTES, tag) == 1);
	is_good = EVP_CipherFinal_ex(ctx, out + n, &n) == 1;
	if (encrypts)
		ASSERT(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, tag) == 1);
	EVP_CIPHER_CTX_free(ctx);
	return is_good;
}

struct str cipher_encrypt(struct arena *mem, const uint8_t key[CIPHER_KEY_BYTES],
			  const uint8_t nonce[CIPHER_NONCE_BYTES], struct str text)
{
	size_t n = CIPHER_NONCE_BYTES + text.n + TAG_BYTES;
	uint8_t *out = arena_must(mem, n);

	memcpy(out, nonce, CIPHER_NONCE_BYTES);
	ASSERT(run_cipher(true, key, nonce, text, out + CIPHER_NONCE_BYTES, out + n - TAG_BYTES));
	return (struct str){ (char *)out, n };
}

bool cipher_decrypt(struct arena *mem, const uint8_t key[CIPHER_KEY_BYTES], struct str message,
		    struct str *text)
{
	uint8_t tag[TAG_BYTES], *out;
	struct str in;

	if (message.n < CIPHER_NONCE_BYTES + TAG_BYTES)
		return false;
	in = (struct str){ message.at + CIPHER_NONCE_BYTES,
			   message.n - CIPHER_NONCE_BYTES - TAG_BYTES };
	out = arena_must(mem, in.n + 1);
	memcpy(tag, in.at + in.n, TAG_BYTES);
	*text = (struct str){ (char *)out, in.n };
	return run_cipher(false, key, (const uint8_t *)message.at, in, out, tag);
}
