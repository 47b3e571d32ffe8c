/* http.c - see http.h.  Nothing waits here: all of it is in memory. */
#include "controller/server/http.h"

#include <stdio.h>

#include "common/base/text.h"
#include "common/base/version.h"
#include "common/meta/health/health.h"
#include "common/web/console.h"
#include "common/web/json_write.h"
#include "common/web/process.h"
#include "common/web/prom.h"
#include "common/web/state.h"
#include "controller/server/balancer/balancer.h"
#include "controller/server/disk_status.h"
#include "controller/server/kafka_port.h"

#define RATES_MS 10000 /* rates are those of at least so long, once the process is as old */

struct sample {
	int64_t at_ms, offset, records, commit_ms;
};
struct controller_http {
	struct node *node;
	struct http *port;
	int64_t started_ms;
	struct loop_watch watch;
	struct sample older, old; /* of earlier scrapes */
};

static void asked(void *site, struct http_ask *);

enum err controller_http_start(struct node *n, const struct peer_addr *at, struct tls_context *tls,
			       struct controller_http **out, char *why, size_t cap)
{
	struct controller_http *s = mem_alloc(sizeof(*s));
	enum err e;

	s->node = n;
	s->started_ms = env_wall_ms(n->env);
	*out = NULL;
	e = http_open(n->env, 1, at, "controller.http.listener", asked, s, &s->port, why, cap);
	if (!s->port) {
		mem_free(s);
		return e;
	}
	if (tls)
		http_secure(s->port, tls);
	s->older = s->old =
		(struct sample){ .at_ms = env_mono_ms(n->env), .offset = mlog_end(n->log) };
	loop_watch_start(&s->watch, n->env);
	*out = s;
	return ERR_OK;
}

void controller_http_stop(struct controller_http *s)
{
	if (s)
		http_close(s->port);
}

void controller_http_free(struct controller_http *s)
{
	if (!s)
		return;
	http_free(s->port);
	loop_watch_stop(&s->watch);
	mem_free(s);
}

/* ---- metrics --------------------------------------------------------------------------------- */

#define OF_CLUSTER(name) "kafka_controller_kafkacontroller_" name
#define OF_QUORUM(name) "kafka_server_raftmetrics_" name

/* Only the active one has them, so that sums are right. */
static void put_cluster(struct writer *w, const struct node *n, const struct census *c)
{
	const struct image *im = n->stable;
	int32_t active = 0, silent = 0;

	for (int32_t i = 0; i < im->n_brokers; i++)
		active += !im->brokers[i]->is_fenced;
	for (int32_t i = 0; i < im->n_voters; i++)
		silent += !quorum_hears_of(n->quorum, im->voters[i].id);
	prom_one(w, OF_CLUSTER("activebrokercount"), "gauge", "Brokers in service.", active);
	prom_one(w, OF_CLUSTER("fencedbrokercount"), "gauge", "Brokers out of service.",
		 im->n_brokers - active);
	prom_one(w, OF_CLUSTER("globaltopiccount"), "gauge", "Topics.", im->n_topics);
	prom_one(w, OF_CLUSTER("globalpartitioncount"), "gauge", "Partitions.", c->partitions);
	prom_one(w, OF_CLUSTER("offlinepartitionscount"), "gauge", "Partitions without a leader.",
		 c->offline);
	prom_one(w, OF_CLUSTER("preferredreplicaimbalancecount"), "gauge",
		 "Partitions whose leader is not the preferred replica.", c->not_preferred);
	prom_one(w, "weir_controllers_silent", "gauge",
		 "Voters that the active controller does not hear from.", silent);
}

static void put_quorum(struct writer *w, const struct node *n)
{
	const char *state = quorum_leads(n->quorum)         ? "leader"
			    : quorum_leader(n->quorum) >= 0 ? "follower"
							    : "candidate";

	prom_family(w, OF_QUORUM("current_state"), "gauge",
		    "Raft role of this controller: leader, follower or candidate.");
	prom_sample(w, OF_QUORUM("current_state"),
		    PROM_LABELS({ .name = "current_state", .text = str_of(state) }), 1);
	prom_one(w, OF_QUORUM("current_leader"), "gauge", "Id of the quorum's leader; -1: none.",
		 quorum_leader(n->quorum));
	prom_one(w, OF_QUORUM("current_vote"), "gauge",
		 "Id of the controller that this one voted for; -1: none.", quorum_vote(n->quorum));
	prom_one(w, OF_QUORUM("current_epoch"), "gauge",
		 "Current epoch (Raft term) of this controller.", quorum_term(n->quorum));
	prom_one(w, OF_QUORUM("high_watermark"), "gauge", "High watermark of the metadata log.",
		 quorum_committed(n->quorum));
	prom_one(w, OF_QUORUM("log_end_offset"), "gauge",
		 "End offset of this controller's metadata log.", mlog_end(n->log));
}

static void put_clocks(struct writer *w, const Weir__ClusterClocks *all)
{
	prom_family(w, "weir_clock_offset_ms", "gauge",
		    "How far a node's clock is ahead of the median of all; below 0: behind.");
	for (size_t i = 0; all && i < all->n_nodes; i++) {
		char node[32];

		snprintf(node, sizeof(node), "%s-%d",
			 all->nodes[i]->is_controller ? "controller" : "broker", all->nodes[i]->id);
		prom_sample(w, "weir_clock_offset_ms",
			    PROM_LABELS({ .name = "clock", .text = str_of(node) }),
			    all->nodes[i]->offset_ms);
	}
}

static void put_health(struct writer *w, struct node *n)
{
	Weir__Response m = WEIR__RESPONSE__INIT;
	struct health h;

	rpc_describe_controller(n, &m);
	health_of_cluster(&n->scratch,
			  &(struct health_facts){ .image = n->stable, .controller = m.controller },
			  &h);
	put_cluster(w, n, &h.parts);
	put_clocks(w, m.controller->clocks);
	prom_one(w, "weir_health", "gauge",
		 "As weir cluster health: 0 healthy, 1 degraded, 2 critical, 3 unknown.", h.worst);
	prom_family(w, "weir_health_check", "gauge",
		    "As weir cluster check: 0 ok, 1 warning, 2 critical, 3 unknown.");
	for (int i = 0; i < h.n; i++)
		prom_sample(w, "weir_health_check",
			    PROM_LABELS({ .name = "check", .text = str_of(h.v[i].check) }),
			    h.v[i].grade);
	prom_family(w, "weir_health_service", "gauge",
		    "Whether writes, reads and commits work: 0 ok, 2 failed, 3 unknown.");
	for (int i = 0; i < SERVICES; i++)
		prom_sample(w, "weir_health_service",
			    PROM_LABELS({ .name = "requests",
					  .text = str_of(health_service_names[i]) }),
			    h.services[i]);
	prom_one(w, "weir_tolerated_host_failures", "gauge",
		 "Hosts that can fail while acks=all writes continue; -1: unknown.",
		 h.tolerance.hosts);
	arena_reset(&n->scratch);
}

static void put_traffic(struct writer *w, struct quorum_traffic t)
{
#define OF_CHANNEL(name) "kafka_server_raftchannelmetrics_" name "_total"
	prom_one(w, OF_CHANNEL("request"), "counter", "Messages sent to other controllers.",
		 t.n_out);
	prom_one(w, OF_CHANNEL("response"), "counter", "Messages received from other controllers.",
		 t.n_in);
	prom_one(w, OF_CHANNEL("outgoing_byte"), "counter", "Bytes sent to other controllers.",
		 t.bytes_out);
	prom_one(w, OF_CHANNEL("incoming_byte"), "counter",
		 "Bytes received from other controllers.", t.bytes_in);
}

/* Kafka's dashboards ask for rates that the server has worked out. */
static void put_rates(struct writer *w, struct controller_http *s)
{
	const struct node *n = s->node;
	struct sample now = { env_mono_ms(n->env), n->stable->offset, n->tally.records,
			      n->tally.commit_ms };
	double seconds;
	int64_t own;

	if (now.at_ms - s->old.at_ms >= RATES_MS) {
		s->older = s->old;
		s->old = now;
	}
	seconds = (double)i64_max(now.at_ms - s->older.at_ms, 1) / 1000;
	own = now.records - s->older.records;
	prom_gauge(w, OF_QUORUM("append_records_rate"),
		   "Records per second that this controller appended as leader.",
		   (double)own / seconds);
	prom_gauge(w, OF_QUORUM("fetch_records_rate"),
		   "Records per second that this controller replicated from the leader.",
		   (double)i64_max(now.offset - s->older.offset - own, 0) / seconds);
	prom_gauge(w, OF_QUORUM("commit_latency_avg"),
		   "Milliseconds from the append of a record to its commit.",
		   (double)(now.commit_ms - s->older.commit_ms) / (double)i64_max(own, 1));
}

static void put_tally(struct writer *w, struct node *n)
{
	struct node_counters *t = &n->tally;

	counters_settle(t, n->stable, n->is_active, env_mono_us(n->env));
	prom_family(w, "weir_leader_changes_total", "counter", "Partition leader changes.");
	for (int i = 0; i < COUNTERS_CAUSES; i++)
		prom_sample(
			w, "weir_leader_changes_total",
			PROM_LABELS({ .name = "cause", .text = str_of(counters_cause_names[i]) }),
			t->leaders[i]);
	prom_family(w, "weir_partition_leaderless_seconds_total", "counter",
		    "Total time for which partitions had no leader.");
	prom_seconds(w, "weir_partition_leaderless_seconds_total", (struct prom_labels){ 0 },
		     t->leaderless_us);
	prom_one(w, "kafka_server_replicamanager_isrshrinks_total", "counter", "ISR shrinks.",
		 t->isr_shrinks);
	prom_one(w, "kafka_server_replicamanager_isrexpands_total", "counter", "ISR expansions.",
		 t->isr_expands);
}

static void answer_metrics(struct controller_http *s, struct http_ask *a)
{
	struct node *n = s->node;
	struct writer w;

	writer_init(&w, a->env->bufs, 1 << 13);
	prom_family(&w, "weir_build_info", "gauge", "Role, id and version of this node.");
	prom_sample(&w, "weir_build_info",
		    PROM_LABELS({ .name = "role", .text = STR("controller") },
				{ .name = "node_id", .number = n->options->id },
				{ .name = "version", .text = STR(WEIR_VERSION) }),
		    1);
	prom_one(&w, "weir_ready", "gauge", "1 while the quorum has an active controller.",
		 quorum_leader(n->quorum) >= 0);
	prom_one(&w, OF_CLUSTER("activecontrollercount"), "gauge",
		 "1 if this controller is the active one.", n->is_active);
	prom_one(&w, "kafka_controller_controllerstats_uncleanleaderelections_total", "counter",
		 "Unclean elections: the new leader may lack records.", n->n_unclean);
	put_quorum(&w, n);
	put_traffic(&w, quorum_traffic(n->quorum));
	put_rates(&w, s);
	put_tally(&w, n);
	balancer_put_metrics(n, &w);
	disk_status_put_metrics(n, &w);
	loop_watch_metrics(&w, &s->watch, 1);
	if (n->is_active)
		put_health(&w, n);
	process_metrics(&w, a->env, s->started_ms);
	http_reply(a, PROM_TYPE, &w);
}

/* ---- the rest -------------------------------------------------------------------------------- */

static void answer_ready(const struct node *n, struct http_ask *a)
{
	char why[400];
	struct text t;

	if (quorum_leader(n->quorum) >= 0) {
		http_say(a, 200, "ok");
		return;
	}
	text_init(&t, why, sizeof(why));
	quorum_why(n->quorum, &t);
	http_say(a, 503, "no controller is active: %s", why);
}

static void answer_cluster(struct node *n, struct http_ask *a)
{
	struct state_node self = { .role = "controller",
				   .id = n->options->id,
				   .cluster_id = n->options->ctl.cluster_id };
	Weir__Response m = WEIR__RESPONSE__INIT;
	struct writer w;

	rpc_describe_controller(n, &m);
	self.controller = m.controller;
	writer_init(&w, a->env->bufs, 1 << 13);
	state_cluster(&w, &a->mem, n->stable, &self);
	arena_reset(&n->scratch);
	http_reply(a, JSON_TYPE, &w);
}

static void answer_events(struct node *n, struct http_ask *a)
{
	Weir__ReadLog range = state_range(a->request.query, n->stable->offset);
	Weir__Response m = WEIR__RESPONSE__INIT;
	struct writer w;

	if (http_refuses_numbers(a, STATE_RANGE_NAMES))
		return;
	rpc_describe_log(n, &range, &m);
	writer_init(&w, a->env->bufs, 1 << 14);
	state_events(&w, &a->mem, n->stable, m.log, range.from + range.count, NULL);
	arena_reset(&n->scratch);
	http_reply(a, JSON_TYPE, &w);
}

static void fill_partitions(void *image, struct writer *w)
{
	state_partitions(w, image, NULL);
}

static void release_image(struct http_ask *a)
{
	image_put(a->work);
}

static void answer_partitions(struct node *n, struct http_ask *a)
{
	struct image *im = a->work = image_clone(n->stable);

	im->offset = n->stable->offset;
	a->release = release_image;
	http_reply_long(a, JSON_TYPE, fill_partitions, im);
}

/* Who may see what stands in the brokers' options, which a controller does not know: any sign that
 * it matters is enough. */
static bool is_guarded(const struct node *n)
{
	const struct image *im = n->stable;

	for (int32_t i = 0; i < im->n_brokers; i++)
		for (int32_t k = 0; k < im->brokers[i]->n_endpoints; k++)
			if (!str_same(im->brokers[i]->endpoints[k].protocol, STR("PLAINTEXT")))
				return true;
	return (im->acls && im->acls->n > 0) || n->secret.n > 0 || n->tls;
}

static void asked(void *arg, struct http_ask *a)
{
	struct controller_http *s = arg;
	struct str path = a->request.path;

	if (a->request.method == HTTP_POST)
		http_say(a, 405,
			 "a controller's HTTP port is read-only: send the request to a broker");
	else if (str_eq(path, STR("/metrics")))
		answer_metrics(s, a);
	else if (str_eq(path, STR("/livez")))
		http_say(a, 200, "ok");
	else if (str_eq(path, STR("/readyz")))
		answer_ready(s->node, a);
	else if (console_answer(a))
		return;
	else if (!quorum_is_current(s->node->quorum))
		http_say(a, 503, "This controller has not caught up with the metadata log yet.");
	else if (is_guarded(s->node))
		http_say(a, 403,
			 "This cluster is secured, and a controller does not authenticate HTTP "
			 "clients: use a broker's http.listener.");
	else if (str_eq(path, STR("/v1/cluster")))
		answer_cluster(s->node, a);
	else if (str_eq(path, STR("/v1/partitions")))
		answer_partitions(s->node, a);
	else if (str_eq(path, STR("/v1/events")))
		answer_events(s->node, a);
	else
		http_say(a, 404, "the available paths are " CONSOLE_PATHS);
}
