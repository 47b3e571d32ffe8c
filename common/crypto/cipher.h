/* cipher.h - AES-256-GCM for small secrets.  A message is the nonce, the ciphertext and the tag. */
#pragma once
#include "common/base/arena.h"

#define CIPHER_KEY_BYTES 32
#define CIPHER_NONCE_BYTES 12

/* The nonce must never be used twice with one key. */
struct str cipher_encrypt(struct arena *, const uint8_t key[CIPHER_KEY_BYTES],
			  const uint8_t nonce[CIPHER_NONCE_BYTES], struct str text);
/* False: the message was made with another key, or has been changed. */
must_check bool cipher_decrypt(struct arena *, const uint8_t key[CIPHER_KEY_BYTES],
			       struct str message, struct str *text);
