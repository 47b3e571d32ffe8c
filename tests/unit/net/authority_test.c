/* Certificates of an authority of one's own, as strict readers see them. */
#include "common/net/cert_authority.h"
#include "tests/lib/test.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

enum { DAYS = 30, ARENA_BYTES = 1 << 20 };

static X509 *cert_of(struct str pem)
{
	BIO *in = BIO_new_mem_buf(pem.at, (int)pem.n);
	X509 *x = PEM_read_bio_X509(in, NULL, NULL, NULL);

	BIO_free(in);
	return x;
}

static bool is_good(X509 *x, X509 *authority, const char *address)
{
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *at = X509_STORE_CTX_new();
	bool good;

	X509_STORE_add_cert(store, authority);
	X509_STORE_CTX_init(at, store, x, NULL);
	X509_VERIFY_PARAM_set_flags(X509_STORE_CTX_get0_param(at), X509_V_FLAG_X509_STRICT);
	X509_VERIFY_PARAM_set1_ip_asc(X509_STORE_CTX_get0_param(at), address);
	good = X509_verify_cert(at) == 1;
	X509_STORE_CTX_free(at);
	X509_STORE_free(store);
	return good;
}

TEST(what_it_signs_is_good_for_this_machine_and_with_it_alone)
{
	struct cert_authority *ours = cert_authority_new("ours", DAYS),
			      *other = cert_authority_new("ours", DAYS);
	X509 *ca, *other_ca, *x;
	struct arena mem;
	struct str pem;
	EVP_PKEY *key;
	BIO *in;

	arena_init(&mem, ARENA_BYTES);
	ca = cert_of(cert_authority_cert(ours, &mem));
	other_ca = cert_of(cert_authority_cert(other, &mem));
	pem = cert_authority_sign(ours, &mem, "alice");
	x = cert_of(pem);
	EXPECT(is_good(x, ca, "127.0.0.1"));
	EXPECT(is_good(x, ca, "::1"));
	EXPECT(!is_good(x, ca, "10.0.0.1"));
	EXPECT(!is_good(x, other_ca, "127.0.0.1"));
	EXPECT(X509_check_host(x, "localhost", 0, 0, NULL) == 1);
	EXPECT(X509_check_ca(ca) == 1 && X509_check_ca(x) == 0);

	in = BIO_new_mem_buf(pem.at, (int)pem.n);
	key = PEM_read_bio_PrivateKey(in, NULL, NULL, NULL);
	EXPECT(X509_check_private_key(x, key) == 1);
	BIO_free(in);
	EVP_PKEY_free(key);
	X509_free(x);
	X509_free(ca);
	X509_free(other_ca);
	arena_fini(&mem);
	cert_authority_free(ours);
	cert_authority_free(other);
}

TEST(it_goes_on_where_its_files_are)
{
	struct cert_authority *ours = cert_authority_new("ours", DAYS), *again, *other;
	struct str cert, key, pem;
	struct arena mem;
	X509 *ca, *x;

	arena_init(&mem, ARENA_BYTES);
	cert = cert_authority_cert(ours, &mem);
	key = cert_authority_key(ours, &mem);
	again = cert_authority_open(cert, key);
	EXPECT(again != NULL);
	pem = cert_authority_sign(again, &mem, "bob");
	ca = cert_of(cert);
	x = cert_of(pem);
	EXPECT(is_good(x, ca, "127.0.0.1"));
	other = cert_authority_new("ours", DAYS);
	EXPECT(cert_authority_open(cert, cert_authority_key(other, &mem)) == NULL);
	EXPECT(cert_authority_open(key, cert) == NULL);
	X509_free(x);
	X509_free(ca);
	cert_authority_free(ours);
	cert_authority_free(again);
	cert_authority_free(other);
	arena_fini(&mem);
}
