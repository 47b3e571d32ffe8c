/* tls_store_fuzz.c - any bytes as a JKS file and as PEM, for a key store and a trust store: each
 * reader succeeds or gives a message.  The JKS checksum is skipped, as it is without a password.
 * PKCS12 is OpenSSL's to parse, and its iteration counts would only cause timeouts here. */
#include "common/net/tls_store.h"

#include <openssl/err.h>

static void read_store(enum err (*parse)(struct tls_store *, struct str), struct str bytes,
		       bool wants_keys, struct str key_password)
{
	char message[512];
	struct text why;
	struct tls_store s = { .option = "ssl.keystore.location",
			       .file = STR("store"),
			       .key_password = key_password,
			       .wants_keys = wants_keys,
			       .why = &why };
	enum err e;

	text_init(&why, message, sizeof(message));
	e = parse(&s, bytes);
	ASSERT((e != ERR_OK) == (why.n > 0));
	ASSERT(wants_keys || s.n_keys == 0);
	store_fini(&s);
	ERR_clear_error();
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n)
{
	struct str bytes = { (const char *)at, n };

	for (int wants_keys = 0; wants_keys < 2; wants_keys++) {
		read_store(store_parse_jks, bytes, wants_keys, STR("key-secret"));
		read_store(store_parse_pem, bytes, wants_keys, (struct str){ 0 });
	}
	return 0;
}
