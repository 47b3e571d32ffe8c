/* link.c - the connection to the active controller: dial, register, heartbeat, again.
 *
 *   RESTING --retry--> DIALLING --on_up--> REGISTERING --registered--> REGISTERED
 *   any --on_down, refusal, a gap in the metadata, another one is active--> rest: RESTING
 *
 * The next one is whom a standby named, else the next configured.  Each is tried once without a
 * pause: after an election every millisecond counts, and a standby knows.  If a dial is slow,
 * controller_probe.c tries all controllers beside it.
 *
 * While it is down the broker goes on with the image it has: leaders serve, followers fetch; only
 * what needs a decision waits, unless the other brokers are lost too (replication/isolation.h).
 * Questions and ISR changes are requests.c, metadata is metadata_stream.c. */
#include "broker/link/link.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "broker/link/link_priv.h"
#include "broker/link/peer_watch.h"
#include "broker/link/watchdog.h"
#include "broker/shard/balance/disk_choices.h"
#include "broker/shard/balance/load_reporter.h"
#include "broker/shard/base/agreement.h"
#include "broker/shard/tasks/condition.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/settings.h"
#include "common/base/log.h"
#include "common/base/mark.h"
#include "common/base/text.h"
#include "common/base/uuid_pb.h"
#include "common/env/secret_watch.h"
#include "common/wire/kerr.h"

/* The controller answers a registration when it is on its disk.  Backoff between attempts; and how
 * long a stopping broker waits for a controller that is not there. */
#define REGISTER_TIMEOUT_MS 5000
#define REGISTER_DOUBLINGS_MAX 3
#define REST_MIN_MS 20
#define REST_MAX_MS 1000
#define REST_MAX_OF_MANY_MS 250
#define SHUTDOWN_ALONE_MS 1000
#define COMPLAIN_EVERY_US 10000000
#define BEHIND_EVERY_US 60000000
#define REPORT_PENDING_MAX (4 << 20) /* load reports must not pile up before heartbeats */
#define REFUSALS_OF_DEPOSED 4        /* by then a deposed leader has stepped down */

static void dial(void *arg);
static void complain(struct ctllink *);
static int next_controller(const struct ctllink *);
static int64_t pause_ms(struct ctllink *);
static void on_up(void *arg, struct rpc *);
static void on_down(void *arg, struct rpc *, enum err why);
static void on_push(void *arg, struct rpc *, const ProtobufCMessage *);
static void push_request(struct ctl_line *, const Weir__Request *);
static void send_register(struct ctllink *);
static void fill_endpoints(struct ctllink *, Weir__RegisterBroker *);
static void registered(void *arg, enum err, const ProtobufCMessage *);
static void go_elsewhere(struct ctllink *, const Weir__Status *);
static void report_behind(struct ctllink *);
static bool accept_cluster(struct ctllink *, const char *cluster_id);
static void on_heartbeat_timer(void *arg);
static void beat(struct ctllink *);
static void applied(struct ctl_line *);
static void heartbeat_answer(struct ctllink *, const Weir__HeartbeatAnswer *);
static void on_shutdown_timer(void *arg);

static const struct rpc_events events = { .up = on_up, .down = on_down, .push = on_push };

struct ctllink *ctllink_new(struct shard *zero, struct watchdog *watchdog)
{
	struct ctllink *l = mem_alloc(sizeof(*l));

	l->ctl = (struct ctl_line){
		.ask = ctllink_ask, .alter = ctllink_alter, .applied = applied, .push = push_request
	};
	l->ctl.check_broker = ctllink_check_broker;
	zero->broker->ctl = &l->ctl;
	l->zero = zero;
	l->env = zero->env;
	l->broker = zero->broker;
	l->self = (struct rpc_self){ &zero->secret, zero->broker->conf->node_id, false };
	l->broker_epoch = l->undecided_by = -1;
	l->is_fenced = true;
	l->down_us = env_mono_us(l->env);
	list_init(&l->looks);
	arena_init(&l->beat_arena, RPC_FRAME_MAX);
	l->pulse = pulse_new(l->broker);
	l->watchdog = watchdog;
	l->isolation = isolation_new(zero);
	l->peer_watch = peer_watch_new(zero);
	timer_init(&l->retry, dial, l);
	timer_init(&l->heartbeat, on_heartbeat_timer, l);
	timer_init(&l->shutdown, on_shutdown_timer, l);
	ctllink_meta_init(l);
	l->secret_watch = secret_watch_start(l->env, &zero->secret);
	ctllink_init_probes(l);
	ctllink_ask_init(l);
	return l;
}

void ctllink_free(struct ctllink *l)
{
	rpc_close(l->rpc);
	ctllink_end_probes(l);
	mem_free(l->search);
	mem_free(l->controllers);
	ctllink_look_end(l);
	pulse_free(l->pulse);
	isolation_free(l->isolation);
	peer_watch_free(l->peer_watch);
	ctllink_meta_free(l);
	secret_watch_free(l->secret_watch);
	arena_fini(&l->arena);
	arena_fini(&l->beat_arena);
	mem_free(l);
}

void ctllink_stop(struct ctllink *l)
{
	l->is_stopped = true;
	rpc_close(l->rpc);
	ctllink_end_probes(l);
	ctllink_look_end(l);
	peer_watch_stop(l->peer_watch);
	pulse_tell(l->pulse, NULL, -1);
	watchdog_set_controller(l->watchdog, NULL, -1);
	isolation_stop_checks(l->isolation);
	l->rpc = NULL;
	l->state = CTL_RESTING;
	timer_clear(l->env, &l->retry);
	timer_clear(l->env, &l->heartbeat);
	timer_clear(l->env, &l->shutdown);
	timer_clear(l->env, &l->hold);
	seen_stop(&l->seen);
	ctllink_ask_stop(l);
}

void ctllink_start(struct ctllink *l)
{
	dial(l);
}

int64_t ctllink_broker_epoch(const struct ctllink *l)
{
	return l->broker_epoch;
}

/* ---- the connection -------------------------------------------------------------------------- */

struct rpc *ctllink_dial(struct ctllink *l, const struct peer_addr *addr)
{
	struct rpc *rpc = rpc_dial(l->env, addr, &weir__response__descriptor, &events, l);

	rpc_prove(rpc, &l->self);
	return rpc;
}

void ctllink_adopt(struct ctllink *l, struct rpc *rpc, const struct peer_addr *addr)
{
	l->ended = ERR_TIMEOUT;
	ctllink_restart(l);
	timer_clear(l->env, &l->retry);
	l->addr = *addr;
	l->rpc = rpc;
	send_register(l);
}

static void dial(void *arg)
{
	struct ctllink *l = arg;

	l->state = CTL_DIALLING;
	l->addr = l->hint.port > 0 ? l->hint : l->controllers[l->controller];
	l->dialled_us = env_mono_us(l->env);
	l->rpc = ctllink_dial(l, &l->addr);
	ctllink_start_search(l);
}

static void rest(struct ctllink *l)
{
	complain(l);
	if (l->state == CTL_REGISTERED)
		l->down_us = env_mono_us(l->env);
	l->state = CTL_RESTING;
	l->rpc = NULL;
	image_put(l->snapshot); /* the next stream must not add its pieces to these */
	l->snapshot = NULL;
	l->is_pinging = false;
	isolation_start_checks(l->isolation);
	l->hint.port = 0;
	l->controller = next_controller(l);
	timer_clear(l->env, &l->heartbeat);
	/* Nobody is there to move our leaders: do not sit out the whole shutdown.  Every failed try
	 * comes by here and must not put it off again. */
	if (l->shutdown_done && l->shutdown.at_us > env_mono_us(l->env) + SHUTDOWN_ALONE_MS * 1000)
		timer_after_ms(l->env, &l->shutdown, SHUTDOWN_ALONE_MS);
	timer_after_ms(l->env, &l->retry, pause_ms(l));
}

/* When all have been asked, then every COMPLAIN_EVERY_US: a controller may be away for long.  Only
 * then is it a warning, because every election and every restart of a controller begins so. */
static void complain(struct ctllink *l)
{
	int64_t now_us = env_mono_us(l->env);
	int n = l->n_controllers;

	if (l->tries < n || (l->tries > n && now_us < l->complained_us + COMPLAIN_EVERY_US))
		return;
	l->complained_us = now_us;
	log_warn_if(l->tries > n, "controller",
		    l->n_refused > 0 && l->ended == ERR_REFUSED
			    ? "no controller accepts this broker, trying again"
			    : "no active controller, trying again",
		    F_Z("controller", l->addr.host), F_I64("port", l->addr.port),
		    F_Z("why", l->ended ? err_text(l->ended) : l->refusal));
}

/* Behind the one that was tried last, hint or not: it comes last in this round. */
static int next_controller(const struct ctllink *l)
{
	int last = l->controller;

	for (int i = 0; i < l->n_controllers; i++)
		if (l->controllers[i].port == l->addr.port &&
		    strcmp(l->controllers[i].host, l->addr.host) == 0)
			last = i;
	return (last + 1) % l->n_controllers;
}

static int64_t pause_ms(struct ctllink *l)
{
	int n = l->n_controllers, tries = l->tries++;

	if (l->ended == ERR_DENIED && tries >= n - 1)
		return rpc_denied_ms(&l->env->prng, (tries - n + 1) / n);
	if (n == 1)
		return rpc_backoff_ms(&l->env->prng, tries, REST_MIN_MS, REST_MAX_MS);
	if (tries < n)
		return 0;
	return rpc_backoff_ms(&l->env->prng, (tries - n) / n, REST_MIN_MS, REST_MAX_OF_MANY_MS);
}

void ctllink_restart(struct ctllink *l)
{
	rpc_close(l->rpc);
	ctllink_lost(l);
	rest(l);
}

static void on_up(void *arg, struct rpc *rpc)
{
	struct ctllink *l = arg;

	if (rpc != l->rpc) {
		ctllink_note_probe(l, rpc, true);
		return;
	}
	ctllink_note_dial_time(l, (env_mono_us(l->env) - l->dialled_us) / 1000);
	send_register(l);
}

static void on_down(void *arg, struct rpc *rpc, enum err why)
{
	struct ctllink *l = arg;

	if (rpc != l->rpc) {
		ctllink_note_probe(l, rpc, false);
		return;
	}
	if (l->state == CTL_DIALLING && l->hint.port > 0 && why != ERR_DENIED)
		l->hint_failed_us = env_mono_us(l->env);
	l->ended = why;
	if (l->state == CTL_REGISTERED)
		log_info("controller", "the connection closed", F_Z("why", err_text(why)));
	rest(l);
}

static void on_push(void *arg, struct rpc *rpc, const ProtobufCMessage *m)
{
	struct ctllink *l = arg;
	const Weir__Response *r = (const Weir__Response *)(const void *)m;

	if (rpc != l->rpc)
		return;
	l->heard_us = env_mono_us(l->env);
	isolation_stop_checks(l->isolation);
	if (r->body_case == WEIR__RESPONSE__BODY_METADATA)
		ctllink_meta_push(l, r->metadata);
	else if (r->body_case == WEIR__RESPONSE__BODY_HEARTBEAT)
		heartbeat_answer(l, r->heartbeat);
	else if (r->body_case == WEIR__RESPONSE__BODY_LOOK_AT)
		ctllink_look(l, r->look_at);
	else if (r->body_case == WEIR__RESPONSE__BODY_ENVELOPE && l->ctl.on_envelope)
		l->ctl.on_envelope(l->zero, r->envelope);
	else if (r->body_case == WEIR__RESPONSE__BODY_PLACE_REPLICA)
		disk_choices_add(l->broker->disk_choices, r->place_replica);
	else if (r->body_case == WEIR__RESPONSE__BODY_START_LOAD_REPORTS)
		load_reporter_wake(l->broker->load_reporter);
}

static void push_request(struct ctl_line *ctl, const Weir__Request *m)
{
	struct ctllink *l = CONTAINER_OF(ctl, struct ctllink, ctl);

	if (l->state == CTL_REGISTERED && (m->body_case != WEIR__REQUEST__BODY_LOAD_REPORT ||
					   rpc_pending(l->rpc) < REPORT_PENDING_MAX))
		(void)rpc_push(l->rpc, &m->base);
}

/* ---- registration ---------------------------------------------------------------------------- */

/* The incarnation tells this process from an earlier one with the same id; the previous epoch tells
 * the controller whether all that one had is here; the metadata offset says where to begin the
 * stream. */
static void send_register(struct ctllink *l)
{
	const struct broker_conf *c = l->broker->conf;
	const struct dirs *dirs = l->broker->dirs;
	Weir__RegisterBroker in = WEIR__REGISTER_BROKER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__HistoryPosition seen = history_position_message(l->seen.position);
	ProtobufCBinaryData ids[BROKER_DIRS_MAX];
	int64_t epochs[BROKER_DIRS_MAX];
	struct retention_conf own = agreement_own_retention(l->broker);
	Weir__RetentionDefaults retention;

	l->state = CTL_REGISTERING;
	ctllink_start_search(l);
	in.id = c->node_id;
	in.cluster_id = l->broker->cluster_id[0] ? l->broker->cluster_id
						 : (char *)(uintptr_t)dirs->cluster_id;
	in.incarnation = uuid_bytes(&l->broker->incarnation);
	in.rack = c->rack.n ? (char *)(uintptr_t)arena_str_z(&l->arena, c->rack) : NULL;
	in.retention = retention_conf_write(&own, &retention);
	for (int i = 0; i < dirs->n; i++) {
		if (dirs->v[i].is_unusable)
			continue;
		epochs[in.n_log_dirs] = dirs->v[i].previous_epoch;
		ids[in.n_log_dirs++] = uuid_bytes(&dirs->v[i].id);
	}
	in.has_handles_envelopes = in.handles_envelopes = l->ctl.on_envelope != NULL;
	in.has_knows_mirrors = in.knows_mirrors = true;
	in.has_has_store = in.has_store = l->broker->object_store != NULL;
	in.has_assigns_dirs = in.assigns_dirs = true;
	in.dir_epochs = epochs;
	in.n_dir_epochs = l->broker_epoch < 0 ? in.n_log_dirs : 0;
	in.log_dirs = ids;
	in.has_previous_epoch = true;
	in.previous_epoch = l->broker_epoch >= 0 ? l->broker_epoch : dirs_previous_epoch(dirs);
	in.has_metadata_offset = true;
	in.metadata_offset = l->image ? l->image->offset : 0;
	in.has_metadata_epoch = l->image != NULL;
	in.metadata_epoch = l->image ? l->image->controller_epoch : 0;
	in.seen = &seen;
	in.settings = settings_describe(l->broker, &l->arena);
	fill_endpoints(l, &in);
	request.body_case = WEIR__REQUEST__BODY_REGISTER_BROKER;
	request.register_broker = &in;
	rpc_call(l->rpc, &request.base,
		 REGISTER_TIMEOUT_MS << i32_min(l->n_timeouts, REGISTER_DOUBLINGS_MAX), registered,
		 l);
	arena_reset(&l->arena);
}

/* Every listener is told; which of them a client gets depends on the one it came in by. */
static void fill_endpoints(struct ctllink *l, Weir__RegisterBroker *in)
{
	const struct broker_conf *c = l->broker->conf;

	in->endpoints = arena_must(&l->arena, sizeof(*in->endpoints) * (size_t)c->n_listeners);
	for (int32_t i = 0; i < c->n_listeners; i++) {
		/* The one that brokers use among themselves comes first. */
		const struct broker_listener *from =
			&c->listener[(c->inter_broker + i) % c->n_listeners];
		Weir__Endpoint *to = in->endpoints[in->n_endpoints++] =
			arena_must(&l->arena, sizeof(*to));
		weir__endpoint__init(to);
		to->name = arena_str_z(&l->arena, from->name);
		to->host = arena_str_z(&l->arena, str_of(from->advertised.host));
		to->port = from->advertised.port;
		to->protocol = arena_str_z(&l->arena, from->protocol);
	}
}

/* Refusals are mostly an operator's mistake or another process with this id: said
 * twice, however often the connection failed before; tried on. */
static void registered(void *arg, enum err e, const ProtobufCMessage *m)
{
	struct ctllink *l = arg;
	const Weir__Response *r = (const Weir__Response *)(const void *)m;

	if (e == ERR_CLOSED)
		return; /* down follows */
	if (!e && r->status->code == KERR_NOT_CONTROLLER) {
		go_elsewhere(l, r->status);
		return;
	}
	if (!e && r->status->code == KERR_INCONSISTENT_CLUSTER_ID && seen_is_adopted(&l->seen)) {
		ctllink_refuse_history(l, 0); /* the controller's advice, a recovery, cannot work */
		return;
	}
	if (e || r->status->code != KERR_NONE ||
	    r->body_case != WEIR__RESPONSE__BODY_REGISTERED_BROKER ||
	    !accept_cluster(l, r->registered_broker->cluster_id)) {
		if (l->n_refused++ < 2)
			log_warn("controller", "registration refused, trying again",
				 F_Z("why", e                    ? err_text(e)
					    : r->status->message ? r->status->message
								 : kerr_name(r->status->code)));
		l->n_timeouts += e == ERR_TIMEOUT;
		l->ended = e ? e : ERR_REFUSED;
		ctllink_restart(l);
		return;
	}
	if (r->registered_broker->metadata_end < l->seen.position.offset) {
		ctllink_refuse_history(l, r->registered_broker->metadata_end);
		return;
	}
	agreement_note_registration(l->broker, r->registered_broker->metadata_end);
	l->tries = l->n_refused = l->n_timeouts = 0;
	l->refusal[0] = '\0';
	l->undecided_by = -1;
	l->heard_us = env_mono_us(l->env);
	l->state = CTL_REGISTERED;
	if (l->broker_epoch != r->registered_broker->broker_epoch)
		seen_register(&l->seen, r->registered_broker->broker_epoch);
	l->broker_epoch = r->registered_broker->broker_epoch;
	l->sent_applied = -1;
	log_info("controller", "registered", F_I64("broker_epoch", l->broker_epoch),
		 F_Z("cluster_id", l->broker->cluster_id));
	pulse_tell(l->pulse, &l->addr, l->broker_epoch);
	watchdog_set_controller(l->watchdog, &l->addr, l->broker_epoch);
	ctllink_up(l);
	on_heartbeat_timer(l);
}

struct peer_addr ctllink_read_hint(const Weir__Status *s)
{
	struct peer_addr addr = { .port = 0 };

	if (s->active_host && s->has_active_port && strlen(s->active_host) < sizeof(addr.host)) {
		memcpy(addr.host, s->active_host, strlen(s->active_host));
		addr.port = s->active_port;
	}
	return addr;
}

/* A standby says who is active; it may have become so itself since it was asked. */
static void go_elsewhere(struct ctllink *l, const Weir__Status *s)
{
	struct peer_addr there = ctllink_read_hint(s);
	bool was_hint = l->hint.port > 0;
	struct text t;

	text_init(&t, l->refusal, sizeof(l->refusal));
	text_str(&t, str_of(s->message ? s->message : ""));
	l->undecided_by = s->has_active_controller ? -1 : s->answered_by;
	l->ended = ERR_OK;
	if (s->is_behind)
		report_behind(l);
	if (s->has_active_controller && s->active_controller == s->answered_by &&
	    l->tries++ < l->n_controllers) {
		send_register(l);
		return;
	}
	ctllink_restart(l);
	/* A hint that was wrong is not taken again before everybody has been asked. */
	if (there.port > 0 && !was_hint) {
		l->hint = there;
		timer_after_ms(l->env, &l->retry, 0);
	}
}

static void report_behind(struct ctllink *l)
{
	int64_t now_us = i64_max(env_mono_us(l->env), 1);

	atomic_store(&l->broker->has_refused_metadata, true);
	if (l->behind_logged_us > 0 && now_us < l->behind_logged_us + BEHIND_EVERY_US)
		return;
	l->behind_logged_us = now_us;
	log_error("controller", "the controllers lack metadata that brokers have seen",
		  F_Z("why", l->refusal));
}

static void explain_refusal(struct ctllink *l, int64_t offset)
{
	struct text t;

	text_init(&t, l->refusal, sizeof(l->refusal));
	text_printf(&t, "broker %d refuses the controller at %s:%d: ", l->broker->conf->node_id,
		    l->addr.host, l->addr.port);
	if (seen_is_adopted(&l->seen)) {
		text_printf(&t, "it lacks the metadata of Kafka that the broker was adopted with. "
				"If the address is right, stop all controllers, run weir storage "
				"adopt --into, also naming this broker's directories, start one "
				"controller on the result, and add the others empty");
		return;
	}
	text_printf(&t,
		    "its metadata (offset %lld) does not continue what the broker has seen (offset "
		    "%lld). If no controller with the newer metadata can be started, keep the "
		    "brokers running, stop all controllers, and run with the metadata.log.dir of "
		    "one: weir quorum recover DIR %s",
		    (long long)offset, (long long)l->seen.position.offset,
		    l->image ? "--from-brokers" : "--accept-loss");
}

void ctllink_refuse_history(struct ctllink *l, int64_t offset)
{
	explain_refusal(l, offset);
	l->undecided_by = l->image ? i32_max(l->image->controller, 0) : 0;
	l->ended = ERR_OK;
	/* Where there are several, it may be a deposed leader: the others are tried first. */
	if (++l->n_refused > REFUSALS_OF_DEPOSED || l->n_controllers == 1)
		report_behind(l);
	ctllink_restart(l);
	timer_after_ms(l->env, &l->retry, REST_MAX_OF_MANY_MS);
}

/* A directory that belongs to one cluster never joins another. */
static bool accept_cluster(struct ctllink *l, const char *cluster_id)
{
	const struct broker_conf *c = l->broker->conf;
	const char *own = l->broker->dirs->cluster_id;

	if ((own[0] && strcmp(own, cluster_id) != 0) ||
	    (c->cluster_id.n && !str_eq(c->cluster_id, str_of(cluster_id)))) {
		log_error("controller",
			  "it belongs to another cluster: check "
			  "controller.quorum.bootstrap.servers and log.dirs",
			  F_Z("theirs", cluster_id), F_Z("ours", own));
		return false;
	}
	if (l->broker->cluster_id[0])
		return true;
	memcpy(l->broker->cluster_id, cluster_id,
	       size_min(strlen(cluster_id), CLUSTER_ID_TEXT - 1));
	if (!own[0])
		memcpy(l->broker->dirs->cluster_id, l->broker->cluster_id, CLUSTER_ID_TEXT);
	return true;
}

/* ---- heartbeats ------------------------------------------------------------------------------ */

static void on_heartbeat_timer(void *arg)
{
	struct ctllink *l = arg;

	ctllink_watch(l);
	if (l->state != CTL_REGISTERED)
		return;
	beat(l);
	peer_watch_send_probes(l->peer_watch, l->allowance_ms);
	timer_after_ms(l->env, &l->heartbeat, l->broker->conf->heartbeat_ms);
}

/* A push, not a call: an answer that is late must not hold up the next beat. */
static void beat(struct ctllink *l)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Heartbeat in = WEIR__HEARTBEAT__INIT;
	ProtobufCBinaryData offline[BROKER_DIRS_MAX];
	struct dirs *dirs = l->broker->dirs;
	struct condition condition;

	if (l->state != CTL_REGISTERED)
		return;
	in.id = l->broker->conf->node_id;
	in.broker_epoch = l->broker_epoch;
	in.metadata_offset = l->sent_applied = ctllink_applied(l);
	in.has_interval_ms = true;
	in.interval_ms = l->broker->conf->heartbeat_ms;
	in.has_wall_ms = true;
	in.wall_ms = env_machine_wall_ms(l->env);
	in.has_want_shutdown = true;
	in.want_shutdown = l->want_shutdown;
	in.offline_log_dirs = offline;
	for (int i = 0; i < dirs->n; i++)
		if (atomic_load(&dirs->v[i].offline) && !dirs->v[i].is_unusable)
			offline[in.n_offline_log_dirs++] = uuid_bytes(&dirs->v[i].id);
	condition_fill(&condition, l->broker, &l->beat_arena);
	peer_watch_report(l->peer_watch, &l->beat_arena, condition.message.findings);
	in.condition = &condition.message;
	request.body_case = WEIR__REQUEST__BODY_HEARTBEAT;
	request.heartbeat = &in;
	if (rpc_push(l->rpc, &request.base))
		log_warn("controller", "a heartbeat could not be sent",
			 F_I64("broker_epoch", l->broker_epoch));
	arena_reset(&l->beat_arena);
}

/* At once and not at the next interval: admin requests wait for it (links_applied). */
static void applied(struct ctl_line *ctl)
{
	struct ctllink *l = CONTAINER_OF(ctl, struct ctllink, ctl);

	ctllink_meta_applied(l);
	if (ctllink_applied(l) != l->sent_applied)
		beat(l);
}

static void warn_of_default(const char *option, int32_t own, int32_t of_controller)
{
	if (own > 0 && own != of_controller)
		log_warn("conf",
			 "this broker's value applies only to auto-created topics: for all others, "
			 "set the option in the controllers' files",
			 F_Z("option", option), F_I64("broker", own),
			 F_I64("controller", of_controller));
}

/* As in Kafka (KIP-1211), CreateTopics takes the controller's defaults, which surprises people.
 * The controller's replication factor -1 means three, if there are that many brokers. */
static void take_topic_defaults(struct broker *b, int32_t partitions, int32_t replicas)
{
	if (atomic_exchange(&b->default_partitions, partitions) != partitions)
		warn_of_default("num.partitions", b->conf->num_partitions, partitions);
	if (atomic_exchange(&b->default_replication_factor, replicas) != replicas)
		warn_of_default("default.replication.factor", b->conf->default_replication_factor,
				replicas < 0 ? 3 : replicas);
}

/* A controller that does not know our epoch has forgotten or replaced us: register again. */
static void heartbeat_answer(struct ctllink *l, const Weir__HeartbeatAnswer *a)
{
	if (a->has_code &&
	    (a->code == KERR_STALE_BROKER_EPOCH || a->code == KERR_BROKER_ID_NOT_REGISTERED)) {
		MARK(broker_epoch_stale);
		log_warn("controller", "the broker epoch is stale: registering again",
			 F_I64("broker_epoch", l->broker_epoch));
		if (l->state == CTL_REGISTERED)
			send_register(l);
		return;
	}
	if (!a->has_code) {
		agreement_log_suspension(l->broker);
		agreement_renew_lease(l->broker, &l->broker->agreement.of_controller,
				      isolation_get_lease_ms(l->isolation));
		agreement_take_time(l->broker, a->time);
	}
	if (a->has_default_partitions)
		take_topic_defaults(l->broker, a->default_partitions,
				    a->default_replication_factor);
	if (a->is_fenced != l->is_fenced)
		log_info("controller", a->is_fenced ? "fenced" : "unfenced",
			 F_I64("broker_epoch", l->broker_epoch));
	l->is_fenced = a->is_fenced;
	if (a->should_shut_down && l->want_shutdown)
		on_shutdown_timer(l);
}

/* ---- controlled shutdown --------------------------------------------------------------------- */

/* done runs when the controller says that nothing is led here any more, or after the timeout. */
void ctllink_shutdown(struct ctllink *l, void (*done)(void *arg), void *arg)
{
	l->shutdown_done = done;
	l->shutdown_arg = arg;
	l->want_shutdown = true;
	timer_after_ms(l->env, &l->shutdown,
		       l->state == CTL_REGISTERED ? l->broker->conf->shutdown_timeout_ms : 0);
	beat(l);
}

static void on_shutdown_timer(void *arg)
{
	struct ctllink *l = arg;
	void (*done)(void *) = l->shutdown_done;

	timer_clear(l->env, &l->shutdown);
	l->shutdown_done = NULL;
	if (done)
		done(l->shutdown_arg);
}
