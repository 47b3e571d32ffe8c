/* Which new stores may replace the current ones, what is revoked, and what expires first. */
#include "common/base/text.h"
#include "common/net/tls.h"
#include "tests/lib/certs.h"
#include "tests/lib/test.h"

#include <time.h>

#define HOSTS "DNS:x,IP:10.0.0.1"
#define YEAR (365 * 24)
#define CERTS_MAX 16

static struct cert certs[CERTS_MAX], *ca, *other_ca, *middle, *node;
static int n_certs;
static struct arena mem;

static const struct tls_conf for_clients = { .identification = { "https", 5 } };
static const struct tls_conf for_brokers = { .identification = { "https", 5 },
					     .client_auth = TLS_AUTH_REQUIRED,
					     .connects_to_nodes = true,
					     .host = { "x", 1 } };
static const struct tls_conf for_controllers = { .connects_to_nodes = true,
						 .is_client_only = true };

static struct cert *make(const char *subject, const char *hosts, int hours, struct cert *by)
{
	ASSERT(n_certs < CERTS_MAX);
	cert_make(&certs[n_certs], subject, hosts, hours, by);
	return &certs[n_certs++];
}

static struct cert *make_ca(const char *subject, int hours, struct cert *by)
{
	struct cert *c = make(subject, NULL, hours, by);

	cert_extend(c, "basicConstraints", "critical,CA:TRUE", by);
	return c;
}

static struct cert *make_node(const char *extension, const char *value)
{
	struct cert *c = make("/CN=a", HOSTS, YEAR, ca);

	cert_extend(c, extension, value, ca);
	return c;
}

static void set_up(void)
{
	arena_init(&mem, SIZE_MAX);
	ca = make("/CN=ca", NULL, 2 * YEAR, NULL);
	other_ca = make("/CN=other", NULL, 2 * YEAR, NULL);
	middle = make_ca("/CN=middle", 2 * YEAR, ca);
	node = make("/CN=a", HOSTS, YEAR, ca);
}

static void tear_down(void)
{
	while (n_certs > 0)
		cert_free(&certs[--n_certs]);
	arena_fini(&mem);
}

static const char *join(const char *a, const char *b)
{
	return arena_printf(&mem, "%s%s", a, b).at;
}

static const char *revoke_cert(const struct cert *c, const struct cert *by, int hours)
{
	char *text = arena_must(&mem, 2048);

	cert_revoke(c, by, hours, text, 2048);
	return text;
}

/* The role's options with inline stores; trusted NULL: the system's. */
static struct tls_conf with_stores(struct tls_conf conf, const struct cert *own, const char *chain,
				   const char *trusted)
{
	conf.key = str_of(own->key);
	conf.chain = str_of(join(own->text, chain));
	conf.trusted = str_of(trusted);
	return conf;
}

static struct tls_version *load(struct tls_conf conf)
{
	char why[TLS_WHY_MAX];
	struct tls_version *v = tls_version_load(&conf, why, sizeof(why));

	if (!v)
		FAIL("%s", why);
	ASSERT(v);
	return v;
}

/* words: why it is refused; NULL: it is accepted. */
#define EXPECT_CHANGE(...) expect_change(__LINE__, __VA_ARGS__)
static void expect_change(int line, enum tls_change change, struct tls_conf old,
			  struct tls_conf new, const char *words)
{
	struct tls_version *before = load(old), *after = load(new);
	struct tls_renewal r = { before, after, change,
				 old.connects_to_nodes && old.client_auth != TLS_AUTH_NONE };
	char why[TLS_WHY_MAX];
	struct text t;
	enum err e;

	text_init(&t, why, sizeof(why));
	e = tls_check_renewal(&r, &t);
	if (words ? !e || !strstr(why, words) : e)
		FAIL("line %d: expected '%s', got '%s'", line, words ? words : "success", why);
	tls_version_free(before);
	tls_version_free(after);
}

#define EXPECT_RENEWAL(role, old, new, words)                                                      \
	EXPECT_CHANGE(TLS_FILES_CHANGED, with_stores(role, old, "", ca->text),                     \
		      with_stores(role, new, "", ca->text), words)

TEST(a_renewal_keeps_subject_and_names)
{
	struct tls_conf lax = for_brokers;
	struct cert *renamed;

	set_up();
	renamed = make("/CN=b", HOSTS, YEAR, ca);
	EXPECT_RENEWAL(for_brokers, node, make("/CN=a", HOSTS ",DNS:y", YEAR, ca), NULL);
	EXPECT_RENEWAL(for_brokers, node, renamed, "its subject is CN=b, and ACLs may name");
	EXPECT_RENEWAL(for_clients, node, make("/CN=a", "DNS:x", YEAR, ca),
		       "only for x, and the old one is for x, 10.0.0.1");
	lax.allow_dn_changes = lax.allow_san_changes = true;
	EXPECT_RENEWAL(lax, node, renamed, NULL);
	EXPECT_RENEWAL(lax, node, make("/CN=a", "DNS:x", YEAR, ca), NULL);
	EXPECT_RENEWAL(lax, node, make("/CN=a", "DNS:y", YEAR, ca), "lacks the advertised host");
	tear_down();
}

TEST(a_renewal_must_work_in_each_role_that_it_has)
{
	struct tls_conf asked = for_controllers, old_tls = for_brokers;
	struct cert *server, *client;

	set_up();
	server = make_node("extendedKeyUsage", "serverAuth");
	client = make_node("extendedKeyUsage", "clientAuth");
	asked.client_auth = TLS_AUTH_REQUIRED;
	old_tls.protocols = STR("TLSv1.2");
	EXPECT_RENEWAL(for_clients, node, server, NULL);
	EXPECT_RENEWAL(for_clients, node, client, "not for a TLS server");
	EXPECT_RENEWAL(for_brokers, node, server, "not for a TLS client");
	EXPECT_RENEWAL(old_tls, node, server, "not for a TLS client");
	EXPECT_RENEWAL(for_brokers, node, client, "not for a TLS server");
	EXPECT_RENEWAL(asked, node, server, "not for a TLS client");
	EXPECT_RENEWAL(asked, node, client, NULL);
	EXPECT_RENEWAL(for_controllers, node, server, NULL);
	EXPECT_RENEWAL(for_clients, node, make_node("keyUsage", "keyAgreement"),
		       "digital signature");
	/* The peers have put up with it so far. */
	EXPECT_RENEWAL(for_clients, client, make_node("extendedKeyUsage", "clientAuth"), NULL);
	tear_down();
}

TEST(a_renewal_must_be_valid_now_whatever_the_old_one_is)
{
	struct cert *early, *expired;

	set_up();
	early = make("/CN=a", HOSTS, YEAR, ca);
	cert_begin_at(early, 1, ca);
	expired = make("/CN=a", HOSTS, -5, ca);
	EXPECT_RENEWAL(for_clients, node, early, "not valid yet");
	EXPECT_CHANGE(TLS_FILES_CHANGED, with_stores(for_clients, node, "", other_ca->text),
		      with_stores(for_clients, early, "", other_ca->text), "not valid yet");
	EXPECT_RENEWAL(for_clients, node, expired, "has expired");
	EXPECT_RENEWAL(for_clients, expired, make("/CN=a", HOSTS, -2, ca), "has expired");
	EXPECT_RENEWAL(for_brokers, expired, node, NULL);
	EXPECT_RENEWAL(for_brokers, expired, expired, NULL);
	EXPECT_RENEWAL(for_brokers, expired, make("/CN=a", HOSTS, YEAR, other_ca),
		       "not signed by a");
	tear_down();
}

TEST(a_renewal_needs_its_intermediate_certificate)
{
	struct cert *a, *b;

	set_up();
	a = make("/CN=a", HOSTS, YEAR, middle);
	b = make("/CN=a", HOSTS, YEAR, middle);
	for (enum tls_change change = TLS_FILES_CHANGED; change <= TLS_OPTIONS_PROPOSED; change++) {
		struct tls_conf old = with_stores(for_clients, a, middle->text, other_ca->text);

		EXPECT_CHANGE(change, old, with_stores(for_clients, b, "", other_ca->text),
			      "its issuer CN=middle");
		EXPECT_CHANGE(change, old,
			      with_stores(for_clients, b, middle->text, other_ca->text), NULL);
		EXPECT_CHANGE(change, with_stores(for_clients, node, "", ca->text),
			      with_stores(for_clients, b, "", ca->text), "intermediate");
		EXPECT_CHANGE(change, with_stores(for_brokers, a, middle->text, ca->text),
			      with_stores(for_brokers, node, "", ca->text), NULL);
	}
	tear_down();
}

TEST(a_ca_is_changed_in_an_order_that_keeps_nodes_connected)
{
	struct tls_conf start, both, moved, end, outside;
	const char *both_cas;
	struct cert *next;

	set_up();
	next = make("/CN=a", HOSTS, YEAR, other_ca);
	both_cas = join(ca->text, other_ca->text);
	start = with_stores(for_brokers, node, "", ca->text);
	both = with_stores(for_brokers, node, "", both_cas);
	moved = with_stores(for_brokers, next, "", both_cas);
	end = with_stores(for_brokers, next, "", other_ca->text);
	EXPECT_CHANGE(TLS_OPTIONS_PROPOSED, start, both, NULL);
	EXPECT_CHANGE(TLS_OPTIONS_PROPOSED, both, moved, NULL);
	EXPECT_CHANGE(TLS_OPTIONS_PROPOSED, moved, end, NULL);
	EXPECT_CHANGE(TLS_OPTIONS_PROPOSED, start, end, "still have the old stores");
	EXPECT_CHANGE(TLS_OPTIONS_PROPOSED, start, moved, "still have the old stores");
	EXPECT_CHANGE(TLS_FILES_CHANGED, start, end, NULL);
	EXPECT_CHANGE(TLS_FILES_CHANGED, start, with_stores(for_brokers, node, "", other_ca->text),
		      "not signed by a");
	/* The CAs of clients are independent of ours. */
	outside = with_stores(for_clients, node, "", ca->text);
	EXPECT_CHANGE(TLS_FILES_CHANGED, outside,
		      with_stores(for_clients, node, "", other_ca->text), NULL);
	end = with_stores(for_clients, next, other_ca->text, ca->text);
	EXPECT_CHANGE(TLS_OPTIONS_PROPOSED, outside, end, NULL);
	EXPECT_CHANGE(TLS_FILES_CHANGED, outside, end, "not signed by a");
	EXPECT_CHANGE(TLS_OPTIONS_PROPOSED, outside, for_clients, "no key store");
	tear_down();
}

static bool is_revoked(const char *trusted, struct cert *const *certs_of_chain, int n)
{
	struct tls_version *v = load((struct tls_conf){ .trusted = str_of(trusted) });
	STACK_OF(X509) *chain = sk_X509_new_null();
	X509 *revoked;
	bool is;

	for (int i = 0; i < n; i++)
		sk_X509_push(chain, certs_of_chain[i]->x);
	revoked = tls_find_revoked(SSL_CTX_get_cert_store(v->ctx), v->keys.crls, chain);
	is = revoked != NULL;
	X509_free(revoked);
	sk_X509_free(chain);
	tls_version_free(v);
	return is;
}

TEST(a_list_revokes_what_it_names_even_when_it_is_outdated)
{
	struct cert *leaf, *namesake;
	struct tls_conf forged = { 0 };
	char why[TLS_WHY_MAX];
	const char *trusted;

	set_up();
	leaf = make("/CN=leaf", NULL, YEAR, middle);
	namesake = make("/CN=middle", NULL, YEAR, NULL);
	trusted = join(ca->text, revoke_cert(middle, ca, -1));
	EXPECT(is_revoked(trusted, (struct cert *[]){ leaf, middle, ca }, 3));
	EXPECT(is_revoked(trusted, (struct cert *[]){ leaf, middle }, 2));
	EXPECT(!is_revoked(trusted, (struct cert *[]){ node, ca }, 2));
	trusted = join(ca->text, revoke_cert(leaf, middle, 1));
	EXPECT(is_revoked(trusted, (struct cert *[]){ leaf, middle, ca }, 3));
	trusted = join(ca->text, revoke_cert(leaf, namesake, 1));
	EXPECT(!is_revoked(trusted, (struct cert *[]){ leaf, middle, ca }, 3));
	forged.trusted = str_of(join(trusted, middle->text));
	EXPECT(!tls_version_load(&forged, why, sizeof(why)) && strstr(why, "signature is not"));
	/* A list that revokes our own certificate is accepted; a revoked renewal is not. */
	trusted = join(ca->text, revoke_cert(node, ca, 1));
	EXPECT_CHANGE(TLS_FILES_CHANGED, with_stores(for_brokers, node, "", ca->text),
		      with_stores(for_brokers, node, "", trusted), NULL);
	EXPECT_CHANGE(TLS_FILES_CHANGED,
		      with_stores(for_brokers, make("/CN=a", HOSTS, YEAR, ca), "", trusted),
		      with_stores(for_brokers, node, "", trusted), "has been revoked");
	tear_down();
}

TEST(a_revoked_ca_above_a_trusted_one_counts)
{
	struct cert *issuing, *leaf;
	const char *lower, *all, *harmless;

	set_up();
	issuing = make_ca("/CN=issuing", YEAR, middle);
	leaf = make("/CN=leaf", NULL, YEAR, issuing);
	lower = join(issuing->text, middle->text);
	all = join(lower, ca->text);
	harmless = revoke_cert(node, ca, 2);
	for (int n = 1; n <= 2; n++) { /* librdkafka passes single certificates */
		struct cert *chain[] = { leaf, issuing };

		EXPECT(!is_revoked(join(all, harmless), chain, n));
		EXPECT(is_revoked(join(all, revoke_cert(middle, ca, 1)), chain, n));
		EXPECT(is_revoked(join(lower, revoke_cert(middle, ca, 1)), chain, n));
		EXPECT(is_revoked(join(join(all, harmless), revoke_cert(middle, ca, -1)), chain,
				  n));
	}
	tear_down();
}

/* words: in the flaw; NULL: there is none. */
static void expect_flaw(struct tls_conf conf, const char *words)
{
	struct tls_version *v = load(conf);
	char why[TLS_WHY_MAX];
	struct text t;

	text_init(&t, why, sizeof(why));
	tls_find_flaw(v, conf.client_auth != TLS_AUTH_NONE, &t);
	if (words ? !strstr(why, words) : t.n > 0)
		FAIL("expected '%s', got '%s'", words ? words : "", why);
	tls_version_free(v);
}

TEST(a_first_certificate_is_checked_for_its_role)
{
	struct cert *client, *server, *lower;

	set_up();
	client = make_node("extendedKeyUsage", "clientAuth");
	server = make_node("extendedKeyUsage", "serverAuth");
	lower = make("/CN=a", HOSTS, YEAR, middle);
	expect_flaw(with_stores(for_brokers, node, "", ca->text), NULL);
	expect_flaw(with_stores(for_clients, client, "", ca->text), "not for a TLS server");
	expect_flaw(with_stores(for_clients, client, "", other_ca->text), "not for a TLS server");
	expect_flaw(with_stores(for_controllers, client, "", other_ca->text), NULL);
	expect_flaw(with_stores(for_clients, server, "", ca->text), NULL);
	expect_flaw(with_stores(for_brokers, server, "", ca->text), "not for a TLS client");
	expect_flaw(with_stores(for_brokers, lower, "", ca->text), "does not verify it");
	expect_flaw(with_stores(for_brokers, lower, middle->text, ca->text), NULL);
	expect_flaw(with_stores(for_clients, node, "", other_ca->text), NULL);
	tear_down();
}

TEST(an_expired_ca_is_named_with_its_store)
{
	struct cert *ended, *lower;
	struct tls_conf old;

	set_up();
	ended = make_ca("/CN=ended", -5, ca);
	lower = make("/CN=a", HOSTS, YEAR, ended);
	old = with_stores(for_brokers, node, "", ca->text);
	EXPECT_CHANGE(TLS_FILES_CHANGED, old,
		      with_stores(for_brokers, lower, ended->text, ca->text),
		      "the CA certificate CN=ended in ssl.keystore.certificate.chain has expired");
	EXPECT_CHANGE(TLS_FILES_CHANGED, old,
		      with_stores(for_brokers, lower, "", join(ca->text, ended->text)),
		      "the CA certificate CN=ended in ssl.truststore.certificates has expired");
	tear_down();
}

/* words: in the one problem that is reported; NULL: there is none. */
static void expect_problem(struct tls_conf conf, bool is_critical, const char *words)
{
	struct tls_problem problems[TLS_PROBLEMS_MAX];
	int64_t now_ms = (int64_t)time(NULL) * 1000;
	struct tls_version *v = load(conf);
	struct tls_status status;
	int n;

	tls_find_expiries(v, false, now_ms, &status);
	n = tls_status_problems(&mem, &status, "X", now_ms, problems);
	if (n != (words != NULL) ||
	    (n && (!strstr(problems[0].text.at, words) || problems[0].is_critical != is_critical)))
		FAIL("expected '%s', got %d: '%s'", words ? words : "", n,
		     n ? problems[0].text.at : "");
	tls_version_free(v);
}

TEST(expiry_covers_every_certificate_that_is_relied_on)
{
	struct cert *ending, *ended, *soon;
	const char *old_text;

	set_up();
	ending = make("/CN=ending", NULL, 100, NULL);
	ended = make_ca("/CN=ended", -100, ca);
	soon = make("/CN=a", HOSTS, 100, ca);
	expect_problem(with_stores(for_brokers, node, "", ca->text), false, NULL);
	expect_problem(with_stores(for_clients, soon, "", ca->text), false,
		       "the certificate of X ends in 4d");
	expect_problem(with_stores(for_controllers, soon, "", ca->text), false, NULL);
	expect_problem(
		with_stores(for_clients, make("/CN=a", HOSTS, YEAR, ended), ended->text, ca->text),
		true, "the CA certificate CN=ended of X expired 4d");
	expect_problem(
		with_stores(for_brokers, make("/CN=a", HOSTS, YEAR, ending), "", ending->text),
		false, "the CA certificate CN=ending of X ends in");
	old_text = join(ca->text, ending->text);
	expect_problem(with_stores(for_brokers, node, "", old_text), false, "CN=ending");
	expect_problem(with_stores(for_clients, node, "", old_text), false, NULL);
	expect_problem(with_stores(for_brokers, node, "", join(ca->text, ended->text)), false,
		       "CN=ended");
	/* Neither a CA that has been renewed nor one that expired long ago is relied on. */
	X509_gmtime_adj(X509_getm_notAfter(ending->x), 3600L * YEAR);
	cert_begin_at(ending, -1, ending);
	old_text = join(old_text, make("/CN=junk", NULL, -1000, NULL)->text);
	expect_problem(with_stores(for_brokers, node, "", join(old_text, ending->text)), false,
		       NULL);
	old_text = join(ca->text, revoke_cert(soon, ca, -2));
	expect_problem(with_stores(for_brokers, node, "", old_text), false, "list of CN=ca for X");
	expect_problem(with_stores(for_brokers, node, "", join(old_text, revoke_cert(soon, ca, 2))),
		       false, NULL);
	tear_down();
}
