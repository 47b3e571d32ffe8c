/* isolation.c - see isolation.h.
 *
 * Time is counted in ticks of a timer, so a stall of this process counts as one tick at most. */
#include "broker/shard/replication/isolation.h"

#include <stdatomic.h>

#include "broker/peer/peer_client.h"
#include "common/base/log.h"
#include "common/base/mark.h"
#include "kafka/describe_cluster.h"

#define TICK_MS 200
#define PROBE_TICKS 3    /* longer than the long poll of an idle follower */
#define ISOLATED_TICKS 8 /* the probes get one second; the controller has elected by then */
#define ROUND_TICKS 10   /* then the probes start over, on new connections */
#define LEASE_BEATS 4    /* without a response, until the checks start */
#define PROBES_MAX 8     /* per round; a larger cluster is probed in turns */
#define DESCRIBE_VERSION 2
#define RESPONSE_BYTES_MAX (16 << 20)

struct peer_probe {
	struct isolation *owner;
	int32_t broker;
	struct peer_client *remote;
	struct peer_call call;
};
struct isolation {
	struct shard *zero;
	struct timer tick;
	int64_t quiet_ticks;      /* since the last contact with the cluster */
	int64_t extra_ticks;      /* for each round of probes, on a slow network */
	int64_t follower_fetches; /* of all shards, at the last tick */
	struct peer_probe probes[PROBES_MAX];
	int n_probes, n_down;
	int32_t next_peer; /* index into the image's brokers */
};
struct isolation_mail {
	struct mail mail;
	struct shard *to;
};

static void on_tick(void *arg);
static void note_contact(struct isolation *);
static void start_probes(struct isolation *);
static void end_probes(struct isolation *);
static bool find_peer(void *arg, struct peer_addr *);
static void on_probe_response(struct peer_call *, enum err, struct reader *);
static bool lists_as_fenced(struct reader *, int32_t broker);
static void isolate_broker(struct broker *);
static void on_isolation_mail(struct mail *);

struct isolation *isolation_new(struct shard *zero)
{
	struct isolation *iso = mem_alloc(sizeof(*iso));

	iso->zero = zero;
	timer_init(&iso->tick, on_tick, iso);
	return iso;
}

void isolation_free(struct isolation *iso)
{
	isolation_stop_checks(iso);
	mem_free(iso);
}

void isolation_set_allowance(struct isolation *iso, int64_t ms)
{
	iso->extra_ticks = ms / TICK_MS;
}

int64_t isolation_get_lease_ms(const struct isolation *iso)
{
	return (int64_t)LEASE_BEATS * iso->zero->broker->conf->heartbeat_ms +
	       (ISOLATED_TICKS + iso->extra_ticks) * TICK_MS;
}

static int64_t count_follower_fetches(const struct broker *b)
{
	int64_t n = 0;

	for (int i = 0; i < b->n_shards; i++)
		n += metric_read(&b->shards[i]->counts.follower_fetches);
	return n;
}

void isolation_start_checks(struct isolation *iso)
{
	if (iso->tick.set)
		return;
	iso->follower_fetches = count_follower_fetches(iso->zero->broker);
	timer_after_ms(iso->zero->env, &iso->tick, TICK_MS);
}

void isolation_stop_checks(struct isolation *iso)
{
	timer_clear(iso->zero->env, &iso->tick);
	note_contact(iso);
}

static void on_tick(void *arg)
{
	struct isolation *iso = arg;
	struct shard *s = iso->zero;
	int64_t fetches_before = iso->follower_fetches;

	timer_after_ms(s->env, &iso->tick, TICK_MS);
	agreement_log_suspension(s->broker);
	iso->follower_fetches = count_follower_fetches(s->broker);
	if (!s->image || iso->follower_fetches != fetches_before)
		note_contact(iso);
	else if (++iso->quiet_ticks % (ROUND_TICKS + iso->extra_ticks) == PROBE_TICKS)
		start_probes(iso);
	else if (iso->quiet_ticks >= ISOLATED_TICKS + iso->extra_ticks &&
		 s->broker->conf->isolation_enable && !atomic_load(&s->broker->is_isolated))
		isolate_broker(s->broker);
}

static void note_contact(struct isolation *iso)
{
	struct broker *b = iso->zero->broker;

	end_probes(iso);
	iso->quiet_ticks = 0;
	agreement_renew_lease(b, &b->agreement.of_cluster, isolation_get_lease_ms(iso));
	if (atomic_exchange(&b->is_isolated, false))
		log_info("broker", "no longer cut off from the cluster: serving clients");
}

static void start_probes(struct isolation *iso)
{
	const struct shard *s = iso->zero;
	const struct image *im = s->image;
	struct describe_cluster_request request;

	end_probes(iso);
	schema_init(&describe_cluster_request_schema, &request);
	request.include_fenced_brokers = true;
	for (int32_t i = 0; i < im->n_brokers && iso->n_probes < PROBES_MAX; i++) {
		iso->next_peer = (iso->next_peer + 1) % im->n_brokers;
		const struct image_broker *peer = im->brokers[iso->next_peer];
		struct peer_probe *p = &iso->probes[iso->n_probes];
		struct peer_conf conf = { .broker = peer->id,
					  .area = "broker",
					  .name = STR("broker"),
					  .patience_ms = 2 * ROUND_TICKS * TICK_MS,
					  .find = find_peer };

		if (peer->is_fenced || peer->id == s->broker->conf->node_id)
			continue;
		iso->n_probes++;
		*p = (struct peer_probe){ iso, peer->id, .call.done = on_probe_response };
		p->remote = peer_client_new(s->env, &conf, p);
		peer_send(p->remote, &p->call, API_DESCRIBE_CLUSTER, DESCRIBE_VERSION, &request);
	}
	if (iso->n_probes == 0)
		note_contact(iso);
}

static void end_probes(struct isolation *iso)
{
	while (iso->n_probes > 0)
		peer_client_free(iso->probes[--iso->n_probes].remote);
	iso->n_down = 0;
}

static bool find_peer(void *arg, struct peer_addr *at)
{
	const struct peer_probe *p = arg;
	const struct shard *s = p->owner->zero;

	return broker_addr(s->broker, s->image, p->broker, at);
}

/* A cut network shows as a timeout, a missing route, or a name that does not resolve. */
static void on_probe_response(struct peer_call *call, enum err e, struct reader *response)
{
	struct isolation *iso = CONTAINER_OF(call, struct peer_probe, call)->owner;
	int32_t id = iso->zero->broker->conf->node_id;
	const struct image_broker *self = image_broker(iso->zero->image, id);
	bool is_in_service = self && !self->is_fenced;

	if (e == ERR_TIMEOUT || e == ERR_UNREACHABLE || e == ERR_NOT_FOUND)
		return;
	if (e ? ++iso->n_down == iso->n_probes : !is_in_service || !lists_as_fenced(response, id))
		note_contact(iso);
}

static bool lists_as_fenced(struct reader *r, int32_t broker)
{
	struct describe_cluster_response response;
	struct arena arena;
	bool is_fenced = false;

	arena_init(&arena, RESPONSE_BYTES_MAX);
	schema_init(&describe_cluster_response_schema, &response);
	if (!schema_decode(&describe_cluster_response_schema, DESCRIBE_VERSION, r, &arena,
			   &response))
		for (int32_t i = 0; i < response.n_brokers; i++)
			if (response.brokers[i].broker_id == broker)
				is_fenced = response.brokers[i].is_fenced;
	arena_fini(&arena);
	return is_fenced;
}

static void isolate_broker(struct broker *b)
{
	MARK(broker_isolated);
	log_warn("broker",
		 "cut off from the cluster: closing client connections until it is reachable");
	atomic_store(&b->is_isolated, true);
	for (int i = 0; i < b->n_shards; i++) {
		struct isolation_mail *m = mem_alloc(sizeof(*m));

		*m = (struct isolation_mail){ .mail.fn = on_isolation_mail, .to = b->shards[i] };
		env_post(m->to->env, &m->mail);
	}
}

static void on_isolation_mail(struct mail *mail)
{
	struct isolation_mail *m = CONTAINER_OF(mail, struct isolation_mail, mail);

	if (!m->to->is_stopping)
		m->to->close_clients(m->to);
	mem_free(m);
}
