#include "broker/link/peer_watch.h"

#include <stdio.h>

#include "broker/peer/peer_client.h"
#include "common/base/version.h"
#include "common/base/words.h"
#include "common/wire/kerr.h"
#include "kafka/api_versions.h"

#define PROBE_VERSION 5
#define INTERVAL_MS 5000
#define TIMEOUT_MS 5000
#define RETRY_MS 1000
#define DENIED_RETRY_MS 15000 /* the other broker logs each attempt */
#define FAILURES_MIN 3
#define RECONNECT_MS 60000
#define WHY_BYTES 512

struct watched_peer {
	struct peer_watch *watch;
	struct list node;
	int32_t id;
	int64_t epoch;
	struct peer_client *client; /* NULL: the next probe connects */
	struct peer_call call;
	int64_t next_ms;
	int n_failures; /* in a row, up to FAILURES_MIN */
	bool has_responded;
	char why[WHY_BYTES];
};
struct peer_watch {
	struct shard *zero;
	struct list peers; /* the first is the next to be reconnected */
	struct map by_id;
	int64_t reconnect_ms;
};

/* ---- one probe ------------------------------------------------------------------------------- */

static bool find_address(void *arg, struct peer_addr *at)
{
	const struct watched_peer *p = arg;
	const struct shard *s = p->watch->zero;

	return broker_addr(s->broker, s->image, p->id, at);
}

static void close_connection(struct watched_peer *p)
{
	peer_client_free(p->client);
	p->client = NULL;
}

static const char *explain_error(const struct watched_peer *p, enum err e)
{
	if (peer_get_tls_refusal(p->client))
		return peer_get_tls_refusal(p->client);
	if (peer_get_sasl_refusal(p->client))
		return peer_get_sasl_refusal(p->client);
	if (e == ERR_NOT_FOUND)
		return "the name does not resolve: check its advertised.listeners";
	if (e == ERR_REFUSED)
		return "nothing listens there: check its advertised.listeners";
	return e == ERR_TIMEOUT ? "no response: a firewall, or the broker hangs" : err_text(e);
}

/* NULL: the expected broker responded.  Every version of the response begins with its error. */
static const char *explain_response(const struct watched_peer *p, struct reader *r)
{
	const struct image_broker *b = image_broker(p->watch->zero->image, p->id);
	int16_t code = reader_i16(r);

	if (r->bad)
		return err_text(ERR_CORRUPT);
	if (code == KERR_UNSUPPORTED_VERSION && b && !b->knows_mirrors)
		return NULL; /* 0.1.0 cannot confirm its id */
	if (code == KERR_REBOOTSTRAP_REQUIRED || code == KERR_UNSUPPORTED_VERSION)
		return "another broker or cluster responds there: correct its advertised.listeners";
	return code == KERR_NONE ? NULL : kerr_text(code);
}

static void on_response(struct peer_call *call, enum err e, struct reader *r)
{
	struct watched_peer *p = CONTAINER_OF(call, struct watched_peer, call);
	const char *why = e ? explain_error(p, e) : explain_response(p, r);
	int64_t now_ms = env_mono_ms(p->watch->zero->env);
	bool is_rejected = e == ERR_DENIED || e == ERR_CLOSED;

	if (!why) {
		p->has_responded = true;
		p->n_failures = 0;
		p->next_ms = now_ms + INTERVAL_MS;
		return;
	}
	(void)snprintf(p->why, sizeof(p->why), "%s%s",
		       peer_get_tls_refusal(p->client) ? "the TLS handshake fails: " : "", why);
	p->n_failures = i32_min(p->n_failures + 1, FAILURES_MIN);
	p->next_ms = now_ms +
		     (is_rejected && p->n_failures == FAILURES_MIN ? DENIED_RETRY_MS : RETRY_MS);
	close_connection(p);
}

static void send_probe(struct watched_peer *p, int64_t allowance_ms)
{
	const struct shard *s = p->watch->zero;
	struct peer_conf conf = { .broker = p->id,
				  .area = "broker",
				  .name = STR("broker"),
				  .patience_ms = RECONNECT_MS, /* the call's timeout comes first */
				  .is_quiet = true,
				  .find = find_address };
	struct api_versions_request request = { .client_software_name = STR("weir-broker"),
						.client_software_version = STR(WEIR_VERSION),
						.cluster_id = str_of(s->broker->cluster_id),
						.node_id = p->id };

	if (!p->client)
		p->client = peer_client_new(s->env, &conf, p);
	p->call =
		(struct peer_call){ .done = on_response, .timeout_ms = TIMEOUT_MS + allowance_ms };
	peer_send(p->client, &p->call, API_API_VERSIONS, PROBE_VERSION, &request);
}

/* ---- all peers ------------------------------------------------------------------------------- */

/* Health names a broker that is fenced or stopping in any case. */
static bool should_watch(const struct shard *s, int32_t id)
{
	int32_t self = s->broker->conf->node_id;

	return id != self && image_broker_active(s->image, id) &&
	       image_broker_active(s->image, self);
}

/* A restart may have corrected the address or the keys. */
static bool is_current(const struct watched_peer *p)
{
	const struct shard *s = p->watch->zero;

	return should_watch(s, p->id) && image_broker(s->image, p->id)->epoch == p->epoch;
}

static void remove_peer(struct watched_peer *p)
{
	close_connection(p);
	map_remove(&p->watch->by_id, (uint64_t)p->id);
	list_remove(&p->node);
	mem_free(p);
}

static void update_peers(struct peer_watch *w)
{
	const struct image *im = w->zero->image;

	LIST_FOR (p, &w->peers, struct watched_peer, node)
		if (!is_current(p))
			remove_peer(p);
	for (int32_t i = 0; im && i < im->n_brokers; i++) {
		const struct image_broker *b = im->brokers[i];
		struct watched_peer *p;

		if (map_find(&w->by_id, (uint64_t)b->id) || !should_watch(w->zero, b->id))
			continue;
		p = mem_alloc(sizeof(*p));
		*p = (struct watched_peer){ .watch = w, .id = b->id, .epoch = b->epoch };
		list_push_back(&w->peers, &p->node);
		map_put(&w->by_id, (uint64_t)b->id, p);
	}
}

/* An open connection outlives a changed password, certificate or DNS record.  Handshakes are
 * expensive, so their rate does not grow with the cluster. */
static void reconnect_oldest(struct peer_watch *w, int64_t now_ms)
{
	struct watched_peer *p = LIST_FIRST(&w->peers, struct watched_peer, node);

	if (!p || now_ms < w->reconnect_ms)
		return;
	w->reconnect_ms = now_ms + RECONNECT_MS;
	close_connection(p);
	p->next_ms = now_ms;
	list_remove(&p->node);
	list_push_back(&w->peers, &p->node);
}

void peer_watch_send_probes(struct peer_watch *w, int64_t allowance_ms)
{
	int64_t now_ms = env_mono_ms(w->zero->env);

	update_peers(w);
	reconnect_oldest(w, now_ms);
	LIST_FOR (p, &w->peers, struct watched_peer, node)
		if (!p->call.remote && now_ms >= p->next_ms)
			send_probe(p, allowance_ms);
}

/* can-restart finds the brokers of a problem by the words "broker N ". */
void peer_watch_report(const struct peer_watch *w, struct arena *mem, Weir__NodeFindings *all)
{
	int32_t self = w->zero->broker->conf->node_id;

	findings_add(mem, all, CHECK_PEERS, GRADE_OK, "no broker's probes of another keep failing");
	LIST_FOR (p, &w->peers, struct watched_peer, node) {
		struct peer_addr at;
		enum grade grade = p->n_failures < FAILURES_MIN ? GRADE_UNKNOWN : GRADE_WARNING;

		if (p->n_failures == 0 || (grade == GRADE_UNKNOWN && p->has_responded) ||
		    !is_current(p))
			continue;
		if (find_address(p, &at))
			findings_add(mem, all, CHECK_PEERS, grade,
				     "broker %d cannot use broker %d at %s:%d: %s", self, p->id,
				     words_shown(mem, at.host), at.port, words_shown(mem, p->why));
		else
			findings_add(mem, all, CHECK_PEERS, grade,
				     "broker %d advertises no listener that matches the "
				     "inter.broker.listener.name of broker %d",
				     p->id, self);
	}
}

struct peer_watch *peer_watch_new(struct shard *zero)
{
	struct peer_watch *w = mem_alloc(sizeof(*w));

	w->zero = zero;
	list_init(&w->peers);
	map_init(&w->by_id, zero->partitions.seed);
	return w;
}

void peer_watch_stop(struct peer_watch *w)
{
	LIST_FOR (p, &w->peers, struct watched_peer, node)
		remove_peer(p);
}

void peer_watch_free(struct peer_watch *w)
{
	peer_watch_stop(w);
	map_fini(&w->by_id);
	mem_free(w);
}
