/* Both ends in one process: what a listener with TLS and who dials it make of each other. */
#include "common/env/tls.h"
#include "common/net/loop.h"
#include "common/net/tls.h"
#include "tests/lib/certs.h"
#include "tests/lib/heard.h"
#include "tests/lib/test.h"

#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

enum { FRAMES = 60, STEP = 9973, FILE_BYTES = 3 << 20, HEAD_BYTES = 40 };

struct pair;
struct guest { /* one accepted connection: echoes, and moves to the other actor after each frame */
	struct pair *pair;
	struct env *env;
};
struct pair {
	struct loops *loops;
	struct tls_conf ours, theirs;
	struct tls_context *server, *client;
	struct listener *listener;
	struct peer_addr at;
	struct conn *conn;
	int n_frames;
	bool is_up, moves, fails, finishes, rekeys, in_kernel;
	struct file *file;
	_Atomic int n_callers;
	enum err down;
	char peer[256];
	const char *protocol, *cipher;
};

static struct cert ca, other_ca, own, alice;
static char why[1024], own_pem[512], ca_pem[512], other_pem[512];

static void write_certs(void)
{
	const char *dir = test_tmpdir();

	cert_make(&ca, "/CN=ca", NULL, 1000, NULL);
	cert_make(&other_ca, "/CN=other", NULL, 1000, NULL);
	cert_make(&own, "/O=Acme/CN=broker", "IP:127.0.0.1", 1000, &ca);
	cert_make(&alice, "/C=DE/O=Acme/CN=alice", NULL, 1000, &ca);
	snprintf(own_pem, sizeof(own_pem), "%s/own.pem", dir);
	snprintf(ca_pem, sizeof(ca_pem), "%s/ca.pem", dir);
	snprintf(other_pem, sizeof(other_pem), "%s/other.pem", dir);
	cert_write(own_pem, (const char *[]){ own.key, own.text }, 2);
	cert_write(ca_pem, (const char *[]){ ca.text }, 1);
	cert_write(other_pem, (const char *[]){ other_ca.text }, 1);
	heard_begin();
}

static void forget_certs(void)
{
	heard_end();
	cert_free(&ca);
	cert_free(&other_ca);
	cert_free(&own);
	cert_free(&alice);
}

static struct tls_conf defaults(void)
{
	return (struct tls_conf){ .protocols = STR("TLSv1.2,TLSv1.3"),
				  .identification = STR("https"),
				  .principal_rules = STR("DEFAULT") };
}

/* ---- the side that listens ------------------------------------------------------------------- */

static void moved(void *arg, struct conn *c)
{
	struct guest *g = arg;

	(void)c;
	g->env = loops_env(g->pair->loops, !g->env->id);
}

static void guest_up(void *arg, struct conn *c)
{
	struct guest *g = arg;
	struct str name = g->env->peers->tls->peer_name(c);

	g->pair->in_kernel = !tls_seals(c->tls);
	snprintf(g->pair->peer, sizeof(g->pair->peer), "%.*s", (int)name.n, name.n ? name.at : "");
}

static void guest_frame(void *arg, struct conn *c, struct buf *b)
{
	struct guest *g = arg;
	struct span v[2] = { { .buf = b, .n = b->len } };
	int n = 1;

	if (g->pair->file)
		v[n++] = (struct span){ .file = file_get(g->pair->file), .n = FILE_BYTES };
	g->env->peers->send(c, v, n);
	if (g->pair->moves)
		g->env->peers->move(c, loops_env(g->pair->loops, !g->env->id), moved);
	if (g->pair->finishes) {
		/* Its last records find the socket full. */
		setsockopt(c->fd, SOL_SOCKET, SO_SNDBUF,
			   &(int){ g->pair->in_kernel ? 16 << 10 : 1 << 20 }, sizeof(int));
		g->env->peers->finish(c);
		mem_free(g);
	}
}

static void guest_down(void *arg, struct conn *c, enum err e)
{
	(void)c, (void)e;
	mem_free(arg);
}

static const struct conn_events guest_events = { .up = guest_up,
						 .frame = guest_frame,
						 .down = guest_down };

static void accept_guest(void *arg, struct env *env, struct conn *c)
{
	struct guest *g = mem_alloc(sizeof(*g));

	*g = (struct guest){ arg, env };
	g->pair->n_callers++;
	env->peers->bind(c, &guest_events, g, 64 << 20);
}

/* ---- the side that dials --------------------------------------------------------------------- */

static uint8_t byte_at(int frame, size_t i)
{
	return (uint8_t)((size_t)frame * 31 + i * 7 + i / 251);
}

static void send_frames(struct env *env, struct conn *c, int n)
{
	for (int f = 0; f < n; f++) {
		size_t len = HEAD_BYTES + (size_t)(f * STEP);
		struct buf *b = buf_new(env->bufs, len);

		for (size_t i = 0; i < len; i++)
			b->at[i] = byte_at(f, i);
		b->len = (uint32_t)len;
		env->peers->send(c, &(struct span){ .buf = b, .n = b->len }, 1);
	}
}

static void on_up(void *arg, struct conn *c)
{
	struct pair *p = arg;

	p->is_up = true;
	if (c->tls) {
		p->protocol = SSL_get_version(tls_ssl(c->tls));
		p->cipher = SSL_CIPHER_standard_name(SSL_get_current_cipher(tls_ssl(c->tls)));
	}
	if (p->rekeys)
		EXPECT(SSL_key_update(tls_ssl(c->tls), SSL_KEY_UPDATE_REQUESTED));
	send_frames(loops_env(p->loops, 0), c, p->file ? 1 : FRAMES);
}

static void on_frame(void *arg, struct conn *c, struct buf *b)
{
	struct pair *p = arg;
	size_t len = HEAD_BYTES + (size_t)(p->n_frames * STEP), bad = 0;

	for (size_t i = 0; i < b->len; i++)
		bad += b->at[i] != (i < len ? byte_at(p->n_frames, i) : (uint8_t)(i - len));
	EXPECT_EQ(bad, 0);
	EXPECT_EQ(b->len, len + (p->file ? FILE_BYTES : 0));
	buf_put(b);
	if (++p->n_frames < (p->file ? 1 : FRAMES) && !test_failed())
		return;
	loops_env(p->loops, 0)->peers->close(c);
	loops_stop(p->loops);
}

static void on_down(void *arg, struct conn *c, enum err e)
{
	struct pair *p = arg;

	(void)c;
	p->down = e;
	loops_stop(p->loops);
}

static const struct conn_events events = { .up = on_up, .frame = on_frame, .down = on_down };

static void pair_new(struct pair *p)
{
	struct loops_options o = { .n_actors = 2, .n_io_threads = 2, .seed = 7 };

	write_certs();
	*p = (struct pair){ .ours = defaults(),
			    .theirs = defaults(),
			    .at = { .host = "127.0.0.1" } };
	p->ours.keystore = str_of(own_pem);
	p->ours.truststore = p->theirs.truststore = str_of(ca_pem);
	EXPECT_OK(loops_new(&o, &p->loops));
}

static void pair_run(struct pair *p)
{
	struct env *env = loops_env(p->loops, 0);
	const struct tls_ops *tls = env->peers->tls;

	EXPECT_OK(tls->open(env, "ours", &p->ours, &p->server, why, sizeof(why)));
	EXPECT_OK(tls->open(env, "theirs", &p->theirs, &p->client, why, sizeof(why)));
	EXPECT_OK(env->peers->listen(env, &p->at, accept_guest, p, &p->listener, &p->at.port));
	tls->listen(p->listener, p->server);
	p->conn = env->peers->dial(env, &p->at, &events, p);
	tls->dial(p->conn, p->client);
	loops_run(p->loops);
}

static void pair_free(struct pair *p)
{
	const struct tls_ops *tls = loops_env(p->loops, 0)->peers->tls;

	tls->close(p->server);
	tls->close(p->client);
	loops_free(p->loops);
	forget_certs();
}

/* ---- what holds ------------------------------------------------------------------------------ */

TEST(frames_of_any_size_arrive_whole_while_the_connection_moves)
{
	struct pair p;

	pair_new(&p);
	p.moves = true;
	pair_run(&p);
	EXPECT_EQ(p.n_frames, FRAMES);
	EXPECT_Z(p.peer, "");
	pair_free(&p);
}

/* To be asked after a connection, which may have loaded the module. */
static bool kernel_has_tls(void)
{
#ifdef OPENSSL_NO_KTLS
	return false;
#else
	return access("/proc/net/tls_stat", F_OK) == 0;
#endif
}

static void send_file(bool in_kernel, struct str protocols)
{
	struct pair p;
	struct env *env;
	char path[512];
	uint8_t *bytes = mem_alloc(FILE_BYTES);

	pair_new(&p);
	p.ours.in_kernel = in_kernel;
	p.ours.protocols = protocols;
	p.finishes = true;
	env = loops_env(p.loops, 0);
	snprintf(path, sizeof(path), "%s/file", test_tmpdir());
	EXPECT_OK(env->files->open(env, path, FILE_READ | FILE_WRITE | FILE_CREATE, &p.file));
	for (size_t i = 0; i < FILE_BYTES; i++)
		bytes[i] = (uint8_t)i;
	EXPECT_OK(env->files->writev(p.file, &(struct file_iov){ bytes, FILE_BYTES }, 1, 0));
	pair_run(&p);
	EXPECT_EQ(p.n_frames, 1);
	EXPECT_EQ(p.in_kernel, in_kernel && kernel_has_tls());
	file_put(p.file);
	mem_free(bytes);
	pair_free(&p);
}

TEST(parts_of_files_are_sealed_too)
{
	send_file(false, STR("TLSv1.3"));
}

TEST(the_kernel_encrypts_where_it_can_and_openssl_elsewhere)
{
	struct pair p;

	send_file(true, STR("TLSv1.2"));
	send_file(true, STR("TLSv1.3"));
	pair_new(&p);
	p.moves = p.ours.in_kernel = p.theirs.in_kernel = true;
	pair_run(&p);
	EXPECT_EQ(p.n_frames, FRAMES);
	pair_free(&p);
}

TEST(who_asks_for_new_keys_gets_them_or_from_the_kernel_the_end)
{
	struct pair p;

	pair_new(&p);
	p.rekeys = p.ours.in_kernel = true;
	pair_run(&p);
	EXPECT_EQ(p.n_frames == FRAMES, !p.in_kernel);
	EXPECT_EQ(strstr(heard(), "requested a key update") != NULL, p.in_kernel);
	pair_free(&p);
}

TEST(tls_1_2_works_with_a_cipher_that_java_names)
{
	struct pair p;

	pair_new(&p);
	p.theirs.ciphers = STR("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256");
	pair_run(&p);
	EXPECT_EQ(p.n_frames, FRAMES);
	EXPECT_Z(p.is_up ? p.protocol : "", "TLSv1.2");
	EXPECT_Z(p.is_up ? p.cipher : "", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256");
	pair_free(&p);
}

TEST(a_certificate_gives_its_caller_a_name)
{
	struct pair p;

	pair_new(&p);
	p.ours.client_auth = TLS_AUTH_REQUIRED;
	p.ours.principal_rules = STR("RULE:^CN=([a-z]+),O=Acme,C=DE$/$1@acme/U,DEFAULT");
	p.theirs.key = str_of(alice.key);
	p.theirs.chain = str_of(alice.text);
	pair_run(&p);
	EXPECT_EQ(p.n_frames, FRAMES);
	EXPECT_Z(p.peer, "ALICE@ACME");
	pair_free(&p);
}

/* Runs a pair that must not come to a connection; `word` is in the log. */
static void refused(struct pair *p, const char *word)
{
	pair_run(p);
	EXPECT_EQ(p->n_frames, 0);
	EXPECT(p->down != ERR_OK);
	if (!strstr(heard(), word))
		FAIL("no '%s' in: %s", word, heard());
	pair_free(p);
}

TEST(who_is_refused_reads_why)
{
	struct pair p;
	struct cert old;

	pair_new(&p);
	p.theirs.truststore = str_of(other_pem);
	refused(&p, "not signed by a trusted CA");

	pair_new(&p);
	snprintf(p.at.host, sizeof(p.at.host), "127.0.0.2");
	refused(&p, "is not for 127.0.0.2 but for 127.0.0.1");

	pair_new(&p);
	cert_make(&old, "/CN=old", "IP:127.0.0.1", -24, &ca);
	p.ours.keystore = (struct str){ 0 };
	p.ours.key = str_of(old.key);
	p.ours.chain = str_of(old.text);
	refused(&p, "expired on 20");
	cert_free(&old);

	pair_new(&p);
	p.ours.client_auth = TLS_AUTH_REQUIRED;
	refused(&p, "presented no certificate");

	pair_new(&p);
	p.ours.client_auth = TLS_AUTH_REQUIRED;
	p.ours.principal_rules = STR("RULE:^CN=bob$/bob/");
	p.theirs.key = str_of(alice.key);
	p.theirs.chain = str_of(alice.text);
	refused(&p, "no rule of ssl.principal.mapping.rules");

	pair_new(&p);
	p.ours.protocols = STR("TLSv1.3");
	p.theirs.protocols = STR("TLSv1.2");
	refused(&p, "no version of TLS in common");
}

TEST(a_wrong_name_is_taken_where_nobody_checks)
{
	struct pair p;

	pair_new(&p);
	snprintf(p.at.host, sizeof(p.at.host), "127.0.0.2");
	p.theirs.identification = STR("");
	pair_run(&p);
	EXPECT_EQ(p.n_frames, FRAMES);
	pair_free(&p);
}
