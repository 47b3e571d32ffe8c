/* The other broker is the test: it hears what was sent, and answers, or does not. */
#include "broker/peer/peer_client.h"
#include "common/base/endian.h"
#include "kafka/apis.h"
#include "kafka/list_offsets.h"
#include "tests/lib/test.h"
#include "tests/unit/shard/fake_env.h"

#define VERSION 7
#define PATIENCE_MS 5000
#define CALLS 6

struct rig {
	struct fake_env fake;
	struct peer_client *remote;
	struct call {
		struct peer_call call;
		struct rig *rig;
		int n_done;
		enum err err;
		int32_t throttle_ms; /* the answer's */
	} v[CALLS];
	int n_up, n_down;
	bool is_lost, is_nowhere, asks_again, ends;
};

static bool find(void *arg, struct peer_addr *at)
{
	const struct rig *r = arg;

	*at = (struct peer_addr){ "b2", 9092 };
	return !r->is_nowhere;
}

static void up(void *arg)
{
	((struct rig *)arg)->n_up++;
}

static void down(void *arg, enum err why, bool is_lost)
{
	struct rig *r = arg;

	(void)why;
	r->n_down++;
	r->is_lost = is_lost;
}

static void ask(struct rig *r, int i)
{
	struct list_offsets_request in;

	schema_init(&list_offsets_request_schema, &in);
	peer_send(r->remote, &r->v[i].call, API_LIST_OFFSETS, VERSION, &in);
}

static void done(struct peer_call *call, enum err e, struct reader *answer)
{
	struct call *c = CONTAINER_OF(call, struct call, call);
	struct rig *r = c->rig;

	c->n_done++;
	c->err = e;
	if (answer)
		c->throttle_ms = reader_i32(answer);
	if (r->ends) {
		peer_client_free(r->remote);
		r->remote = NULL;
	} else if (r->asks_again) {
		ask(r, (int)(c - r->v));
	}
}

static void begin(struct rig *r, bool is_kept)
{
	*r = (struct rig){ 0 };
	fake_env_init(&r->fake);
	for (int i = 0; i < CALLS; i++) {
		r->v[i].rig = r;
		r->v[i].call.done = done;
	}
	r->remote = peer_client_new(&r->fake.env,
				    &(struct peer_conf){ .broker = 2,
							 .area = "broker",
							 .name = STR("test"),
							 .patience_ms = PATIENCE_MS,
							 .find = find,
							 .up = is_kept ? up : NULL,
							 .down = is_kept ? down : NULL },
				    r);
}

static void end(struct rig *r)
{
	peer_client_free(r->remote);
	fake_env_fini(&r->fake);
}

static struct conn *connected(struct rig *r)
{
	struct conn *c = fake_env_dialled(&r->fake);

	c->events->up(c->arg, c);
	return c;
}

/* Answers the nth request of the connection. */
static void answer(struct rig *r, struct conn *c, int n, int32_t throttle_ms)
{
	struct buf *b = buf_new(r->fake.env.bufs, 64);

	memset(b->at, 0, 64);
	memcpy(b->at, c->sent[n]->at + 4, 4); /* the correlation id, behind key and version */
	store_be32(b->at + 5, (uint32_t)throttle_ms); /* behind the header's tags */
	b->len = 64;
	c->heard_us = r->fake.now_us;
	c->events->frame(c->arg, c, b);
}

TEST(many_may_be_asked_at_once_and_each_gets_its_answer)
{
	struct rig r;
	struct conn *c;

	begin(&r, false);
	EXPECT_EQ(r.fake.n_dialled, 0);
	ask(&r, 0);
	ask(&r, 1);
	c = connected(&r);
	ask(&r, 2);
	EXPECT_EQ(r.fake.n_dialled, 1);
	EXPECT_EQ(c->n_sent, 3);
	for (int i = 0; i < 3; i++)
		answer(&r, c, i, 100 + i);
	for (int i = 0; i < 3; i++) {
		EXPECT_EQ(r.v[i].n_done, 1);
		EXPECT_EQ(r.v[i].err, ERR_OK);
		EXPECT_EQ(r.v[i].throttle_ms, 100 + i);
	}
	end(&r);
}

TEST(a_silent_broker_is_given_up_and_asked_on_another_connection)
{
	struct rig r;
	struct conn *c;

	begin(&r, true);
	c = connected(&r);
	ask(&r, 0);
	fake_env_pass(&r.fake, PATIENCE_MS - 1);
	c->heard_us = r.fake.now_us; /* a part of an answer */
	fake_env_pass(&r.fake, PATIENCE_MS - 1);
	EXPECT_EQ(r.v[0].n_done, 0);
	fake_env_pass(&r.fake, 2);
	EXPECT_EQ(r.v[0].err, ERR_TIMEOUT);
	EXPECT(c->is_closed);
	EXPECT(r.n_down == 1 && !r.is_lost);
	ask(&r, 0);
	fake_env_pass(&r.fake, PEER_REST_MIN_MS);
	EXPECT_EQ(r.fake.n_dialled, 2);
	c = connected(&r);
	answer(&r, c, 0, 7);
	EXPECT_EQ(r.v[0].throttle_ms, 7);
	end(&r);
}

TEST(the_limit_of_silence_doubles_until_a_response_is_quick)
{
	struct rig r;
	struct conn *c;

	begin(&r, true);
	c = connected(&r);
	ask(&r, 0);
	fake_env_pass(&r.fake, PATIENCE_MS + 1);
	EXPECT(c->is_closed);
	fake_env_pass(&r.fake, PEER_REST_MIN_MS);
	c = connected(&r);
	for (int i = 0; i < 2; i++) {
		ask(&r, 0);
		fake_env_pass(&r.fake, 2 * PATIENCE_MS - 1);
		EXPECT(!c->is_closed);
		EXPECT_EQ(peer_get_silence_ms(r.remote), 2 * PATIENCE_MS - 1);
		answer(&r, c, i, 0);
	}
	ask(&r, 0);
	answer(&r, c, 2, 0);
	ask(&r, 0);
	fake_env_pass(&r.fake, PATIENCE_MS + 1);
	EXPECT(c->is_closed);
	end(&r);
}

TEST(a_call_with_a_time_of_its_own_ends_then_and_the_next_is_answered)
{
	struct rig r;
	struct conn *c;

	begin(&r, false);
	r.v[0].call.timeout_ms = 100;
	ask(&r, 0);
	ask(&r, 1);
	c = connected(&r);
	fake_env_pass(&r.fake, 100);
	EXPECT_EQ(r.v[0].err, ERR_TIMEOUT);
	EXPECT_EQ(r.v[1].n_done, 0);
	answer(&r, c, 0, 1); /* too late, and for nobody */
	answer(&r, c, 1, 2);
	EXPECT_EQ(r.v[0].n_done, 1);
	EXPECT_EQ(r.v[1].throttle_ms, 2);
	end(&r);
}

TEST(nobody_waits_longer_than_the_connection_lives)
{
	struct rig r;
	struct conn *c;

	begin(&r, true);
	ask(&r, 0);
	c = connected(&r);
	ask(&r, 1);
	c->events->down(c->arg, c, ERR_CLOSED);
	EXPECT(r.v[0].err == ERR_CLOSED && r.v[1].err == ERR_CLOSED);
	EXPECT(r.n_down == 1 && r.is_lost);
	ask(&r, 2);
	fake_env_pass(&r.fake, PEER_REST_MIN_MS);
	c = fake_env_dialled(&r.fake);
	c->events->down(c->arg, c, ERR_REFUSED);
	EXPECT_EQ(r.v[2].err, ERR_REFUSED);
	EXPECT(!r.is_lost);
	r.is_nowhere = true;
	ask(&r, 3);
	fake_env_pass(&r.fake, 2 * PEER_REST_MIN_MS);
	EXPECT_EQ(r.v[3].err, ERR_NOT_FOUND);
	end(&r);
}

TEST(an_answer_out_of_line_ends_the_connection)
{
	struct rig r;
	struct conn *c;

	begin(&r, false);
	ask(&r, 0);
	ask(&r, 1);
	c = connected(&r);
	answer(&r, c, 1, 0);
	EXPECT(r.v[0].err == ERR_CORRUPT && r.v[1].err == ERR_CORRUPT);
	EXPECT(c->is_closed);
	end(&r);
}

TEST(who_is_told_may_end_it_or_ask_again)
{
	struct rig r;
	struct conn *c;

	begin(&r, true);
	ask(&r, 0);
	ask(&r, 1);
	c = connected(&r);
	r.asks_again = true;
	answer(&r, c, 0, 0);
	EXPECT_EQ(c->n_sent, 3);
	c->events->down(c->arg, c, ERR_CLOSED);
	EXPECT_EQ(r.v[0].n_done, 2);
	EXPECT_EQ(r.v[1].n_done, 1);
	fake_env_pass(&r.fake, PEER_REST_MIN_MS);
	c = connected(&r);
	EXPECT_EQ(c->n_sent, 2);
	r.ends = true;
	answer(&r, c, 0, 0);
	EXPECT_EQ(r.v[0].n_done, 2);
	EXPECT_EQ(r.v[1].n_done, 2);
	EXPECT(c->is_closed);
	end(&r);
}

/* Whatever the other side does, and however often: a call ends once. */
static void walk(uint64_t seed)
{
	struct rig r;
	struct prng p;
	int n_asked = 0, n_done = 0;

	prng_seed(&p, seed);
	begin(&r, prng_u64(&p) % 2);
	for (int step = 0; step < 200; step++) {
		struct conn *c = r.fake.n_dialled ? fake_env_dialled(&r.fake) : NULL;
		int i = (int)(prng_u64(&p) % CALLS);

		switch (prng_u64(&p) % 6) {
		case 0:
		case 1:
			if (r.v[i].call.remote)
				break;
			r.v[i].call.timeout_ms = prng_u64(&p) % 2 ? 50 : 0;
			ask(&r, i);
			n_asked++;
			break;
		case 2: fake_env_pass(&r.fake, (int64_t)(prng_u64(&p) % 300)); break;
		case 3:
			if (c && !c->is_closed && !c->is_finished && !peer_is_up(r.remote))
				c->events->up(c->arg, c);
			break;
		case 4:
			if (c && !c->is_closed && peer_is_up(r.remote) && c->pending < c->n_sent)
				answer(&r, c, (int)c->pending++, 0);
			break;
		case 5:
			if (c && !c->is_closed && prng_u64(&p) % 4 == 0) {
				c->is_closed = true;
				c->events->down(c->arg, c, ERR_CLOSED);
			}
			break;
		default: break;
		}
	}
	r.is_nowhere = true;
	struct conn *c = r.fake.n_dialled ? fake_env_dialled(&r.fake) : NULL;
	if (c && !c->is_closed)
		c->events->down(c->arg, c, ERR_TIMEOUT);
	fake_env_pass(&r.fake, 3 * PEER_REST_MAX_MS);
	for (int i = 0; i < CALLS; i++)
		n_done += r.v[i].n_done;
	EXPECT_EQ(n_done, n_asked);
	end(&r);
}

TEST(every_call_ends_once)
{
	for (uint64_t seed = 1; seed <= 300; seed++)
		walk(seed);
}
