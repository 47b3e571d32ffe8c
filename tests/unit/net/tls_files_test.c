/* What is said of files that hold no usable key or certificate. */
#include "common/net/tls.h"
#include "tests/lib/certs.h"
#include "tests/lib/test.h"

#include <stdio.h>

static void refuse(const char *name, unsigned char *der, int n, const char *words)
{
	char path[512], why[1024];
	struct tls_conf conf = { 0 };
	struct tls_keys keys;
	FILE *f;

	snprintf(path, sizeof(path), "%s/%s", test_tmpdir(), name);
	f = fopen(path, "w");
	EXPECT(f && fwrite(der, 1, (size_t)n, f) == (size_t)n && fclose(f) == 0);
	conf.keystore = str_of(path);
	EXPECT_EQ(tls_keys_load(&conf, &keys, why, sizeof(why)), ERR_INVALID);
	if (!strstr(why, words))
		FAIL("no '%s' in: %s", words, why);
}

TEST(der_is_named_with_the_command_that_converts_it)
{
	unsigned char *der = NULL;
	struct cert c;
	int n;

	cert_make(&c, "/CN=a", NULL, 1000, NULL);
	n = i2d_X509(c.x, &der);
	refuse("cert.der", der, n,
	       "certificate in DER format. Convert it to PEM: openssl x509 -inform DER");
	refuse("cut.p12", der, n - 1, "neither PEM, PKCS12 nor JKS, or it is damaged");
	OPENSSL_free(der);
	der = NULL;
	n = i2d_PrivateKey(c.pkey, &der);
	refuse("key.der", der, n,
	       "private key in DER format. Convert it to PEM: openssl pkey -inform DER");
	OPENSSL_free(der);
	cert_free(&c);
}
