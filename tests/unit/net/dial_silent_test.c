/* A name whose first address says nothing: who answers is found all the same, by the daemons'
 * connections and by the command's.  The names are this file's own: getaddrinfo is replaced. */
#include "common/base/text.h"
#include "common/net/loop.h"
#include "controller/cli/client/kafka_client.h"
#include "tests/lib/test.h"
#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define FILLERS 8

static int64_t lookup_ms;

/* "a,b" stands for the addresses a and b, in this order. */
int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints,
		struct addrinfo **out)
{
	struct addrinfo **last = out;
	struct str all = str_of(name), one;

	if (lookup_ms > 0)
		cli_sleep_ms(lookup_ms);
	*out = NULL;
	while (str_cut(&all, ',', &one)) {
		struct addrinfo *i = mem_alloc(sizeof(*i));
		struct sockaddr_in *a = mem_alloc(sizeof(*a));
		int32_t number = 0;
		char host[64];

		snprintf(host, sizeof(host), "%.*s", (int)one.n, one.at);
		a->sin_family = AF_INET;
		EXPECT_OK(parse_i32(str_of(port), &number));
		a->sin_port = htons((uint16_t)number);
		EXPECT_EQ(inet_pton(AF_INET, host, &a->sin_addr), 1);
		*i = (struct addrinfo){ .ai_family = AF_INET,
					.ai_socktype = hints->ai_socktype,
					.ai_addr = (struct sockaddr *)a,
					.ai_addrlen = sizeof(*a) };
		*last = i;
		last = &i->ai_next;
	}
	return *out ? 0 : EAI_NONAME;
}

void freeaddrinfo(struct addrinfo *i)
{
	while (i) {
		struct addrinfo *next = i->ai_next;

		mem_free(i->ai_addr);
		mem_free(i);
		i = next;
	}
}

/* One that listens at 127.0.0.2, and at 127.0.0.1 with the same port one that is silent: a socket
 * whose queue is full drops what asks for a connection. */
struct pair {
	int silent, open, filler[FILLERS];
	int32_t port;
};

static int listen_at(const char *host, int32_t port, int backlog)
{
	struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	inet_pton(AF_INET, host, &a.sin_addr);
	if (bind(fd, (struct sockaddr *)&a, sizeof(a)) != 0 || listen(fd, backlog) != 0) {
		close(fd);
		return -1;
	}
	return fd;
}

static void pair_open(struct pair *p)
{
	struct sockaddr_in a;
	socklen_t n = sizeof(a);

	do { /* until the port is free at both */
		p->silent = listen_at("127.0.0.1", 0, 0);
		getsockname(p->silent, (struct sockaddr *)&a, &n);
		p->port = ntohs(a.sin_port);
		p->open = listen_at("127.0.0.2", p->port, 8);
		if (p->open < 0)
			close(p->silent);
	} while (p->open < 0);
	for (int i = 0; i < FILLERS; i++) {
		p->filler[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
		(void)connect(p->filler[i], (struct sockaddr *)&a, sizeof(a));
	}
}

static void pair_close(struct pair *p)
{
	for (int i = 0; i < FILLERS; i++)
		close(p->filler[i]);
	close(p->silent);
	close(p->open);
}

struct dialler {
	struct env *env;
	char where[80];
	int ups;
	enum err why;
};

static void on_up(void *arg, struct conn *c)
{
	struct dialler *d = arg;

	d->ups++;
	d->env->peers->name(c, d->where, sizeof(d->where));
	d->env->ops->stop(d->env);
}

static void on_frame(void *arg, struct conn *c, struct buf *b)
{
	(void)arg, (void)c;
	buf_put(b);
}

static void on_down(void *arg, struct conn *c, enum err why)
{
	struct dialler *d = arg;

	(void)c;
	d->why = why;
	d->env->ops->stop(d->env);
}

static const struct conn_events events = { .up = on_up, .frame = on_frame, .down = on_down };

static struct dialler dial(const char *name, int32_t port, int64_t timeout_ms)
{
	struct loops_options o = {
		.n_actors = 1, .n_io_threads = 1, .seed = 1, .dial_timeout_ms = timeout_ms
	};
	struct peer_addr a = { .port = port };
	struct dialler d = { 0 };
	struct loops *loops;

	snprintf(a.host, sizeof(a.host), "%s", name);
	EXPECT_OK(loops_new(&o, &loops));
	d.env = loops_env(loops, 0);
	(void)d.env->peers->dial(d.env, &a, &events, &d);
	loops_run(loops);
	loops_free(loops);
	return d;
}

TEST(a_silent_address_does_not_hide_the_next)
{
	struct pair p;
	struct dialler d;
	char want[80];

	pair_open(&p);
	snprintf(want, sizeof(want), "127.0.0.2:%d", p.port);
	d = dial("127.0.0.1,127.0.0.2", p.port, 20000);
	EXPECT_EQ(d.ups, 1);
	EXPECT_STR(str_of(d.where), want);
	d = dial("127.0.0.2,127.0.0.1", p.port, 20000);
	EXPECT_STR(str_of(d.where), want);
	d = dial("127.0.0.3,127.0.0.1,127.0.0.2", p.port, 20000); /* the first refuses */
	EXPECT_STR(str_of(d.where), want);
	pair_close(&p);
}

TEST(all_silent_ends_at_the_deadline)
{
	struct pair p;
	struct dialler d;

	pair_open(&p);
	d = dial("127.0.0.1,127.0.0.3,127.0.0.1", p.port, 600);
	EXPECT_EQ(d.ups, 0);
	EXPECT_EQ(d.why, ERR_TIMEOUT);
	d = dial("127.0.0.3,127.0.0.4", p.port, 20000);
	EXPECT_EQ(d.why, ERR_REFUSED);
	pair_close(&p);
}

TEST(the_command_finds_it_too)
{
	struct pair p;
	struct sockaddr_in a;
	socklen_t n = sizeof(a);
	int fd = -1;

	pair_open(&p);
	EXPECT_OK(sock_dial((struct addr){ "127.0.0.1,127.0.0.2", p.port }, cli_now_ms() + 20000,
			    &fd));
	EXPECT_EQ(getpeername(fd, (struct sockaddr *)&a, &n), 0);
	EXPECT_EQ(ntohl(a.sin_addr.s_addr), 0x7f000002);
	close(fd);
	EXPECT_EQ(sock_dial((struct addr){ "127.0.0.1", p.port }, cli_now_ms() + 300, &fd),
		  ERR_TIMEOUT);
	EXPECT_EQ(sock_dial((struct addr){ "127.0.0.3,127.0.0.4", p.port }, cli_now_ms() + 20000,
			    &fd),
		  ERR_REFUSED);
	pair_close(&p);
}

TEST(a_slow_lookup_does_not_use_up_the_commands_deadline)
{
	struct cli cli = { 0 };
	struct kafka k;
	struct pair p;

	pair_open(&p);
	lookup_ms = 2000;
	EXPECT_OK(kafka_dial(&k, &cli, (struct addr){ "127.0.0.2", p.port },
			     cli_now_ms() + lookup_ms));
	EXPECT(kafka_extend_deadline(&k, 0) >= lookup_ms);
	lookup_ms = 0;
	kafka_close(&k);
	pair_close(&p);
}
