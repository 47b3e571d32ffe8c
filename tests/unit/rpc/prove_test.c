/* Over a real socket: nothing passes between two ends before both have proved that they know the
 * cluster's secret. */
#include "cluster/rpc.pb-c.h"
#include "common/net/loop.h"
#include "common/rpc/rpc.h"
#include "tests/lib/test.h"

struct end {
	struct secret secret;
	struct rpc_self self;
	struct rpc *rpc;
	int ups, calls, downs;
	enum err down;
};
struct world {
	struct loops *loops;
	struct env *env;
	struct peer_addr addr;
	struct end client, server;
	enum err answer;
	struct timer watchdog;
};

static void stop(struct world *w)
{
	w->env->ops->stop(w->env);
}

static void server_call(void *arg, struct rpc *r, uint64_t id, const ProtobufCMessage *m)
{
	struct world *w = arg;
	Weir__Status status = WEIR__STATUS__INIT;
	Weir__Response reply = WEIR__RESPONSE__INIT;

	(void)m;
	w->server.calls++;
	reply.status = &status;
	EXPECT_OK(rpc_reply(r, id, &reply.base));
}

static void server_down(void *arg, struct rpc *r, enum err why)
{
	struct world *w = arg;

	(void)r;
	w->server.rpc = NULL;
	w->server.downs++;
	w->server.down = why;
}

static void client_up(void *arg, struct rpc *r)
{
	struct world *w = arg;

	(void)r;
	EXPECT_EQ(w->server.calls, 0);
	w->client.ups++;
}

static void client_down(void *arg, struct rpc *r, enum err why)
{
	struct world *w = arg;

	(void)r;
	w->client.rpc = NULL;
	w->client.downs++;
	w->client.down = why;
	stop(w);
}

static const struct rpc_events server_events = { .call = server_call, .down = server_down };
static const struct rpc_events client_events = { .up = client_up, .down = client_down };

static void accept_one(void *arg, struct env *env, struct conn *c)
{
	struct world *w = arg;

	w->server.rpc = rpc_accept(env, c, &weir__request__descriptor, &server_events, w);
	rpc_prove(w->server.rpc, &w->server.self);
}

static void on_answer(void *arg, enum err e, const ProtobufCMessage *m)
{
	struct world *w = arg;

	(void)m;
	w->answer = e;
	if (!e)
		stop(w);
}

static void on_watchdog(void *arg)
{
	FAIL("nothing happened for 10 s");
	stop(arg);
}

static void set(struct end *e, const char *secret, bool is_required)
{
	char why[200];

	e->secret = (struct secret){ .is_required = is_required };
	e->self = (struct rpc_self){ &e->secret, 1, false };
	if (secret)
		EXPECT(secret_parse(str_of(secret), &e->secret, why, sizeof(why)));
}

/* One call, made before there is a connection. */
static void run(struct world *w, const char *client, const char *server, bool is_required)
{
	struct loops_options o = { .n_actors = 1, .n_io_threads = 1, .seed = 3 };
	Weir__DescribeQuorum in = WEIR__DESCRIBE_QUORUM__INIT;
	Weir__Request q = WEIR__REQUEST__INIT;
	struct listener *l;

	*w = (struct world){ .addr = { .host = "127.0.0.1" }, .answer = ERR_INVALID };
	set(&w->client, client, is_required);
	set(&w->server, server, is_required);
	EXPECT_OK(loops_new(&o, &w->loops));
	w->env = loops_env(w->loops, 0);
	EXPECT_OK(w->env->peers->listen(w->env, &w->addr, accept_one, w, &l, &w->addr.port));
	timer_init(&w->watchdog, on_watchdog, w);
	timer_after_ms(w->env, &w->watchdog, 10000);
	w->client.rpc = rpc_dial(w->env, &w->addr, &weir__response__descriptor, &client_events, w);
	rpc_prove(w->client.rpc, &w->client.self);
	q.body_case = WEIR__REQUEST__BODY_DESCRIBE_QUORUM;
	q.describe_quorum = &in;
	rpc_call(w->client.rpc, &q.base, 5000, on_answer, w);
	loops_run(w->loops);
	rpc_close(w->client.rpc);
	rpc_close(w->server.rpc);
	loops_free(w->loops);
}

static void expect_talk(const char *client, const char *server, bool is_required)
{
	struct world w;

	run(&w, client, server, is_required);
	EXPECT_OK(w.answer);
	EXPECT_EQ(w.client.ups, 1);
	EXPECT_EQ(w.server.calls, 1);
	EXPECT_EQ(w.client.downs + w.server.downs, 0);
}

static void expect_turned_away(const char *client, const char *server, bool is_required)
{
	struct world w;

	run(&w, client, server, is_required);
	EXPECT_EQ(w.answer, ERR_CLOSED);
	EXPECT_EQ(w.client.down, ERR_DENIED);
	EXPECT_EQ(w.client.ups, 0);
	EXPECT_EQ(w.server.calls, 0);
}

#define ONE "first secret of the cluster"
#define TWO "second secret of the cluster"

TEST(what_was_sent_before_the_proof_arrives_after_it)
{
	expect_talk(ONE, ONE, true);
	expect_talk(ONE, ONE "\n" TWO, true);
	expect_talk(NULL, NULL, true);
}

TEST(who_does_not_know_the_secret_gets_nothing_through)
{
	expect_turned_away(TWO, ONE, true);
	expect_turned_away(TWO, ONE, false);
	expect_turned_away(ONE, NULL, true);
}

TEST(one_side_may_lack_it_while_it_is_brought_in)
{
	expect_talk(NULL, ONE, false);
	expect_talk(ONE, NULL, false);
}

/* It is up at once, for it does not know that there is something to prove. */
TEST(who_comes_without_one_is_told_and_cut_off)
{
	struct world w;

	run(&w, NULL, ONE, true);
	EXPECT_EQ(w.answer, ERR_CLOSED);
	EXPECT_EQ(w.client.down, ERR_DENIED);
	EXPECT_EQ(w.server.down, ERR_DENIED);
	EXPECT_EQ(w.server.calls, 0);
}
