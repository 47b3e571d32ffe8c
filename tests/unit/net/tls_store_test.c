/* Key stores and trust stores in every format, as people have them. */
#include "common/base/text.h"
#include "common/crypto/crypto.h"
#include "common/net/tls.h"
#include "tests/lib/certs.h"
#include "tests/lib/test.h"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <stdio.h>

#define TEXT_BYTES 16384
#define JKS_PASSWORD "st\u00f6re\u20ac\U0001f600"

/* Made by keytool: the key of CN=node with the password key-secret, and the trusted CN=ca. */
static const char jks_base64[] =
	"/u3+7QAAAAIAAAACAAAAAgACY2EAAAGitOnL1QAFWC41MDkAAAF2MIIBcjCCARegAwIBAgIUJP8idZ9UwwCh/HcJ"
	"V3j7GrbGQlYwCgYIKoZIzj0EAwIwDTELMAkGA1UEAwwCY2EwIBcNMjYxMjI3MDAzMjI5WhgPMjEyNjEyMDMwMDMy"
	"MjlaMA0xCzAJBgNVBAMMAmNhMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE3r40PLHqGGGeQINn2EDRO/DPUr05"
	"g+hL6Uwk/l3PJJ5bWj6bZxZ80FCbjNV0l55HOP/GkTPWvHHE1ql6a3DqvqNTMFEwHQYDVR0OBBYEFCPeJKf6pS0x"
	"6+t3pEuNXO2yY99UMB8GA1UdIwQYMBaAFCPeJKf6pS0x6+t3pEuNXO2yY99UMA8GA1UdEwEB/wQFMAMBAf8wCgYI"
	"KoZIzj0EAwIDSQAwRgIhALuF0SKJnvs1CU16xi1REHIqdcx3GhuB77Bb6QAZccJfAiEAkgs0OYnuNLX/GcczAVty"
	"W6uY0aoBaLnHFCkY1uW5vrsAAAABAARub2RlAAABorTpyUAAAAB/MH0wDgYKKwYBBAEqAhEBAQUABGvyC6kPVv3p"
	"5er3u7gJnPQI2R0JPKhwmfWEJ679LVx7uuiweQs82Mi7GS6ymRvxKtgORkAgAho1mMb06P3wJM0Vt3d32j1JJVJ8"
	"Eoj4a1wswegrZi2NVyvoYzMFTerkoI88QT79vmN8LR8c3gAAAAEABVguNTA5AAABOTCCATUwgd2gAwIBAgIITuGL"
	"G19+wHUwCgYIKoZIzj0EAwIwDzENMAsGA1UEAxMEbm9kZTAgFw0yNjEyMjcwMDMyMjlaGA8yMTI2MTIwMzAwMzIy"
	"OVowDzENMAsGA1UEAxMEbm9kZTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABIckcO+t1FGI9UN90V2k2M4kl/Y0"
	"Wv8fZNVQycUSxsiJfYn9Qs3fh0zRlzyevHQp/XfxD7uieMr877WqQF2x5sWjITAfMB0GA1UdDgQWBBTDW7yadlS+"
	"Jj51fXXPnIfF/FvgJTAKBggqhkjOPQQDAgNHADBEAiAVvMSfqDK7/xwHTb8AxzC0b82KLJWvdTkOW5bMpY9y8QIg"
	"HlX18ynxvSlvRll+uGUyloW4epWJwA2o6uxQbhAgzEn1re1kq4IBoOlEs/a/u6L83NUX0g==";

static char path[512], why[1024];
static struct tls_keys keys;

static struct str save(struct str bytes)
{
	FILE *f;

	snprintf(path, sizeof(path), "%s/store", test_tmpdir());
	f = fopen(path, "w");
	EXPECT(f && fwrite(bytes.at, 1, bytes.n, f) == bytes.n && fclose(f) == 0);
	return str_of(path);
}

/* words: why it is refused; NULL: it loads, with that many certificates in the chain or trusted. */
static void expect_load(struct tls_conf conf, int n_certs, const char *words)
{
	enum err e = tls_keys_load(&conf, &keys, why, sizeof(why));

	if (words ? !e || !strstr(why, words) : e)
		FAIL("expected '%s', got '%s'", words ? words : "success", e ? why : "success");
	if (!e)
		EXPECT_EQ(keys.own ? 1 + sk_X509_num(keys.chain) : sk_X509_num(keys.trusted),
			  n_certs);
	tls_keys_fini(&keys);
}

static void expect_trusted(struct str bytes, int n_certs, const char *words)
{
	expect_load((struct tls_conf){ .truststore = save(bytes) }, n_certs, words);
}

/* The text with something else before each line and at its end. */
static void append_lines(struct text *out, const char *text, const char *before, const char *end)
{
	struct str rest = str_trim(str_of(text)), line;

	while (str_cut(&rest, '\n', &line))
		text_printf(out, "%s%.*s%s", before, (int)line.n, line.at, end);
}

TEST(pem_is_read_with_any_indentation_and_line_end)
{
	static const char *const forms[][2] = {
		{ "", "\r\n" }, { "", "\r" },    { "  ", "\n" }, { "\t", " \n" },
		{ "", " " },    { "", "" },      { "", "\\n" },  { "\xc2\xa0", "\n" },
		{ "", "\n\n" }, { "", " \\\n" },
	};
	static char text[TEXT_BYTES], wide[2 * TEXT_BYTES] = "\xff\xfe";
	struct cert ca, node;
	struct text t;

	cert_make(&ca, "/CN=ca", NULL, 1000, NULL);
	cert_make(&node, "/CN=node", NULL, 1000, &ca);
	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		text_init(&t, text, sizeof(text));
		text_str(&t, i % 2 ? STR("\xef\xbb\xbf") : STR("0 s:CN=ca\n"));
		append_lines(&t, ca.text, forms[i][0], forms[i][1]);
		append_lines(&t, node.key, forms[i][0], forms[i][1]);
		append_lines(&t, node.text, forms[i][0], forms[i][1]);
		expect_trusted(str_of(text), 2, NULL);
		expect_load((struct tls_conf){ .keystore = str_of(path) }, 2, NULL);
		expect_load((struct tls_conf){ .key = str_of(text), .chain = str_of(text) }, 2,
			    NULL);
	}
	for (size_t i = 0; ca.text[i]; i++)
		wide[2 + 2 * i] = ca.text[i];
	expect_trusted((struct str){ wide, 2 + 2 * strlen(ca.text) }, 1, NULL);
	cert_free(&ca);
	cert_free(&node);
}

TEST(no_certificate_is_dropped_silently_unless_it_is_commented_out)
{
	char text[TEXT_BYTES];
	struct cert a, b;
	struct text t;

	cert_make(&a, "/CN=a", NULL, 1000, NULL);
	cert_make(&b, "/CN=b", NULL, 1000, NULL);
	text_init(&t, text, sizeof(text));
	text_str(&t, str_of(a.text));
	append_lines(&t, b.text, " # ", "\n");
	expect_trusted(str_of(text), 1, NULL);
	text_init(&t, text, sizeof(text));
	text_str(&t, str_of(a.text));
	append_lines(&t, b.text, "> ", "\n");
	expect_trusted(str_of(text), 0, "has a CERTIFICATE that cannot be read");
	snprintf(text, sizeof(text), "%s%s", a.text, b.text + 1);
	expect_trusted(str_of(text), 0, "BEGIN line is damaged");
	snprintf(text, sizeof(text), "%s%.200s", a.text, b.text);
	expect_trusted(str_of(text), 0, "damaged or truncated");
	snprintf(text, sizeof(text), "%.200s\n%s", a.text, b.text);
	expect_trusted(str_of(text), 0, "damaged or truncated");
	expect_trusted(STR(""), 0, "neither PEM, PKCS12 nor JKS");
	cert_free(&a);
	cert_free(&b);
}

static struct str get_bytes(BIO *b)
{
	char *at;
	long n = BIO_get_mem_data(b, &at);

	return (struct str){ at, (size_t)n };
}

TEST(trusted_certificates_are_read_from_der_pkcs7_and_openssls_trusted_form)
{
	PKCS7 *bundle = PKCS7_new();
	struct cert ca;

	cert_make(&ca, "/CN=ca", NULL, 1000, NULL);
	PKCS7_set_type(bundle, NID_pkcs7_signed);
	PKCS7_content_new(bundle, NID_pkcs7_data);
	PKCS7_add_certificate(bundle, ca.x);
	for (int form = 0; form < 4; form++) {
		BIO *b = BIO_new(BIO_s_mem());

		EXPECT(form == 0   ? i2d_X509_bio(b, ca.x)
		       : form == 1 ? i2d_PKCS7_bio(b, bundle)
		       : form == 2 ? PEM_write_bio_PKCS7(b, bundle)
				   : PEM_write_bio_X509_AUX(b, ca.x));
		expect_trusted(get_bytes(b), 1, NULL);
		BIO_free(b);
	}
	PKCS7_free(bundle);
	cert_free(&ca);
}

TEST(an_encrypted_pem_key_needs_its_password_in_a_key_store_only)
{
	char text[TEXT_BYTES];
	struct tls_conf conf;
	struct cert node;
	struct text t;

	cert_make(&node, "/CN=node", NULL, 1000, NULL);
	for (int is_traditional = 0; is_traditional < 2; is_traditional++) {
		BIO *b = BIO_new(BIO_s_mem());

		EXPECT((is_traditional ? PEM_write_bio_PrivateKey_traditional
				       : PEM_write_bio_PrivateKey)(
			b, node.pkey, EVP_aes_128_cbc(), (const uint8_t *)"secret", 6, NULL, NULL));
		BIO_write(b, node.text, (int)strlen(node.text) + 1);
		text_init(&t, text, sizeof(text));
		append_lines(&t, get_bytes(b).at, "", " ");
		expect_trusted(str_of(text), 1, NULL);
		conf = (struct tls_conf){ .keystore = str_of(path) };
		expect_load(conf, 0, "set ssl.key.password");
		conf.key_password = STR("wrong");
		expect_load(conf, 0, "ssl.key.password does not open");
		conf.key_password = STR("secret");
		expect_load(conf, 1, NULL);
		BIO_free(b);
	}
	cert_free(&node);
}

TEST(the_chain_is_the_issuers_of_the_valid_certificate_in_order)
{
	struct cert ca, middle, node, expired, other;
	struct tls_conf conf = { .keystore = save(STR("")) };

	cert_make(&ca, "/CN=ca", NULL, 1000, NULL);
	cert_make(&other, "/CN=other", NULL, 1000, NULL);
	cert_make(&middle, "/CN=middle", NULL, 1000, &ca);
	cert_make(&expired, "/CN=node", NULL, -5, &other);
	cert_make(&node, "/CN=node", NULL, 1000, &middle);
	cert_write(path,
		   (const char *[]){ expired.key, expired.text, ca.text, other.text, node.text,
				     middle.text, middle.text, node.key },
		   8);
	if (EXPECT_OK(tls_keys_load(&conf, &keys, why, sizeof(why))) &&
	    EXPECT_EQ(sk_X509_num(keys.chain), 2)) {
		EXPECT_EQ(X509_cmp(keys.own, node.x), 0);
		EXPECT_EQ(X509_cmp(sk_X509_value(keys.chain, 0), middle.x), 0);
		EXPECT_EQ(X509_cmp(sk_X509_value(keys.chain, 1), ca.x), 0);
	}
	tls_keys_fini(&keys);
	for (size_t i = 0; i < 5; i++)
		cert_free((struct cert *[]){ &ca, &middle, &node, &expired, &other }[i]);
}

static struct str save_pkcs12(const struct cert *c, const char *password, const char *key_password)
{
	STACK_OF(PKCS12_SAFEBAG) *bags = NULL;
	STACK_OF(PKCS7) *safes = NULL;
	BIO *b = BIO_new(BIO_s_mem());
	PKCS12 *p;

	EXPECT(PKCS12_add_cert(&bags, c->x));
	EXPECT(PKCS12_add_key(&bags, c->pkey, 0, 1, NID_aes_128_cbc, key_password));
	EXPECT(PKCS12_add_safe(&safes, bags, NID_aes_128_cbc, 1, password));
	p = PKCS12_add_safes(safes, 0);
	EXPECT(PKCS12_set_mac(p, password, -1, NULL, 0, 1, NULL) && i2d_PKCS12_bio(b, p));
	save(get_bytes(b));
	BIO_free(b);
	PKCS12_free(p);
	sk_PKCS7_pop_free(safes, PKCS7_free);
	sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
	return str_of(path);
}

TEST(pkcs12_has_no_password_an_empty_one_or_a_second_for_its_key)
{
	struct tls_conf conf;
	struct cert node;

	cert_make(&node, "/CN=node", NULL, 1000, NULL);
	expect_load((struct tls_conf){ .keystore = save_pkcs12(&node, NULL, NULL) }, 1, NULL);
	expect_load((struct tls_conf){ .keystore = save_pkcs12(&node, "", "") }, 1, NULL);
	conf = (struct tls_conf){ .keystore = save_pkcs12(&node, JKS_PASSWORD, "second") };
	expect_load(conf, 0, "ssl.keystore.password is not set");
	conf.keystore_password = STR("wrong");
	expect_load(conf, 0, "ssl.keystore.password is wrong");
	conf.keystore_password = STR(JKS_PASSWORD);
	expect_load(conf, 0, "set ssl.key.password");
	conf.key_password = STR("second");
	expect_load(conf, 1, NULL);
	cert_free(&node);
}

TEST(jks_is_a_key_store_and_a_trust_store)
{
	struct tls_conf conf;
	struct arena mem;
	struct str jks;

	arena_init(&mem, TEXT_BYTES);
	EXPECT(base64_read(&mem, str_of(jks_base64), &jks));
	expect_trusted(jks, 2, NULL);
	conf = (struct tls_conf){ .truststore = str_of(path), .truststore_password = STR("wrong") };
	expect_load(conf, 0, "ssl.truststore.password is wrong");
	conf = (struct tls_conf){ .keystore = str_of(path) };
	expect_load(conf, 0, "ssl.keystore.password is not set");
	conf.keystore_password = STR(JKS_PASSWORD);
	expect_load(conf, 0, "set ssl.key.password");
	conf.key_password = STR("wrong");
	expect_load(conf, 0, "ssl.key.password does not open");
	conf.key_password = STR("key-secret");
	expect_load(conf, 1, NULL);
	for (size_t n = 4; n < jks.n; n += 13)
		expect_trusted((struct str){ jks.at, n }, 0, "damaged or truncated JKS");
	expect_trusted(STR("\xce\xce\xce\xce"), 0, "keytool -importkeystore");
	arena_fini(&mem);
}
