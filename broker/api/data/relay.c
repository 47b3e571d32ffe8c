/* relay.c - a queue and a connection for each leader that something is taken to.
 *
 *   relay_produce -> queue -> ask (its head) -> on_answer -> not yet: ask again after a pause
 *                                                         -> answered: the next one
 *   no connection, a bad answer, too late: everything that waits is given back */
#include "broker/api/data/relay.h"

#include "broker/peer/peer_client.h"
#include "broker/shard/base/broker.h"
#include "kafka/apis.h"
#include "kafka/produce.h"

#define RELAY_MS 500  /* of patience, for each request */
#define AGAIN_MS 2    /* metadata reaches all brokers within about a millisecond */
#define VERSION_MIN 9 /* the first that can say whose request it is */

struct relay {
	struct list node;
	struct relays *all;
	int32_t leader;
	struct peer_client *remote; /* NULL: it failed, and is not used again */
	struct list queue;          /* struct waiting, oldest first; the head has been sent */
	struct peer_call call;
	struct timer again; /* the head is sent again */
};
struct relays {
	struct shard *shard;
	struct list relays;
};
struct waiting { /* in the request's arena */
	struct list node;
	struct req *q;
	int64_t until_ms;
};

static struct relay *relay_to(struct relays *, int32_t leader);
static void ask(struct relay *);
static void on_answer(struct peer_call *, enum err, struct reader *);
static enum err read_answer(const struct req *, struct reader *, struct produce_response **);
static bool is_refused(const struct produce_response *);
static void answered(struct relay *, struct produce_response *);
static bool find(void *arg, struct peer_addr *);
static void on_again(void *arg);
static void give_back(struct relay *);

struct relays *relays_new(struct shard *s)
{
	struct relays *a = mem_alloc(sizeof(*a));

	a->shard = s;
	list_init(&a->relays);
	return a;
}

void relays_free(struct relays *a)
{
	if (!a)
		return;
	LIST_FOR (r, &a->relays, struct relay, node) {
		give_back(r);
		list_remove(&r->node);
		mem_free(r);
	}
	mem_free(a);
}

bool relay_produce(struct relays *a, struct req *q, int32_t leader)
{
	/* The last answers of a broker that ends come when its relays have gone. */
	struct relay *r = a ? relay_to(a, leader) : NULL;
	struct waiting *w;

	if (!r)
		return false;
	w = ARENA_NEW(q, struct waiting, 1);
	w->q = q;
	w->until_ms = env_mono_ms(a->shard->env) + RELAY_MS;
	list_push_back(&r->queue, &w->node);
	if (r->queue.next == &w->node)
		ask(r);
	return true;
}

static struct relay *relay_to(struct relays *a, int32_t leader)
{
	struct shard *s = a->shard;
	struct peer_addr at;
	struct relay *r;

	LIST_FOR (have, &a->relays, struct relay, node)
		if (have->leader == leader && have->remote)
			return have;
	if (!broker_addr(s->broker, s->image, leader, &at))
		return NULL;
	r = mem_alloc(sizeof(*r));
	r->all = a;
	r->leader = leader;
	list_init(&r->queue);
	r->call.done = on_answer;
	timer_init(&r->again, on_again, r);
	list_push_back(&a->relays, &r->node);
	r->remote = peer_client_new(s->env,
				    &(struct peer_conf){ .broker = leader,
							 .area = "broker",
							 .name = STR("relay"),
							 .patience_ms = RELAY_MS,
							 .find = find },
				    r);
	return r;
}

static bool find(void *arg, struct peer_addr *at)
{
	const struct relay *r = arg;
	const struct shard *s = r->all->shard;

	return broker_addr(s->broker, s->image, r->leader, at);
}

static struct waiting *head_of(const struct relay *r)
{
	return LIST_FIRST(&r->queue, struct waiting, node);
}

static int version_of(const struct req *q)
{
	return i32_max(q->head.api_version, VERSION_MIN);
}

static void ask(struct relay *r)
{
	const struct waiting *w = head_of(r);

	if (!w)
		return;
	r->call.timeout_ms = i64_max(w->until_ms - env_mono_ms(r->all->shard->env), 1);
	r->call.who = w->q->caller->who;
	peer_send(r->remote, &r->call, API_PRODUCE, version_of(w->q), w->q->in);
}

static void on_answer(struct peer_call *call, enum err e, struct reader *answer)
{
	struct relay *r = CONTAINER_OF(call, struct relay, call);
	const struct waiting *w = head_of(r);
	struct env *env = r->all->shard->env;
	struct produce_response *out;

	if (e || read_answer(w->q, answer, &out))
		give_back(r);
	else if (is_refused(out) && env_mono_ms(env) < w->until_ms)
		timer_after_ms(env, &r->again, AGAIN_MS);
	else
		answered(r, out);
}

/* Into the request's arena: the reply points into it. */
static enum err read_answer(const struct req *q, struct reader *answer,
			    struct produce_response **out)
{
	struct arena *a = (struct arena *)(uintptr_t)&q->arena;
	size_t n = reader_left(answer);
	uint8_t *copy = arena_alloc(a, n + 1);
	struct reader r;

	if (!copy)
		return ERR_LIMIT;
	memcpy(copy, answer->at, n);
	reader_init(&r, copy, n);
	*out = schema_new(&produce_response_schema, a, 1);
	return schema_decode(&produce_response_schema, version_of(q), &r, a, *out);
}

/* It does not lead yet, or leads no more. */
static bool is_refused(const struct produce_response *out)
{
	for (int32_t i = 0; i < out->n_responses; i++)
		for (int32_t j = 0; j < out->responses[i].n_partition_responses; j++)
			if (out->responses[i].partition_responses[j].error_code ==
			    KERR_NOT_LEADER_OR_FOLLOWER)
				return true;
	return false;
}

static void answered(struct relay *r, struct produce_response *out)
{
	struct waiting *w = head_of(r);
	struct req *q = w->q;

	list_remove(&w->node);
	q->out = out;
	ask(r);
	req_done(q);
}

static void on_again(void *arg)
{
	ask(arg);
}

/* No way, a bad answer, or none in time: then it might come for the wrong request.  relays_free
 * frees the relay. */
static void give_back(struct relay *r)
{
	struct waiting *w;

	timer_clear(r->all->shard->env, &r->again);
	peer_client_free(r->remote);
	r->remote = NULL;
	while ((w = head_of(r))) {
		list_remove(&w->node);
		req_done(w->q);
	}
}
