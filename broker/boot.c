/* boot.c - the order in which a broker comes up and goes down.
 *
 *   up     options, directories (locked, scanned), shards, checkpoints, listeners, controller link
 *   down   leaders move away (controlled shutdown), listeners close, every shard lets go of its
 *          clients, loops end, logs close, checkpoints, and last the clean marker
 *
 * Listening comes before the link: once registered, others will connect. */
#include "broker/boot.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/api/api.h"
#include "broker/api/weir/client_watch.h"
#include "broker/api/envelope.h"
#include "broker/api/telemetry/telemetry.h"
#include "broker/api/share/sessions.h"
#include "broker/boot_authn.h"
#include "broker/boot_tls.h"
#include "broker/client/client.h"
#include "broker/client/quota/buckets.h"
#include "broker/client/client_limits.h"
#include "broker/coord/coord.h"
#include "broker/http/decoder.h"
#include "broker/http/server.h"
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/balance/disk_choices.h"
#include "broker/shard/balance/load_reporter.h"
#include "broker/shard/close_logs.h"
#include "broker/shard/dirs/checkpoints.h"
#include "broker/shard/tasks/compacting.h"
#include "broker/coord/share/state_client.h"
#include "broker/shard/tasks/dead_letter_faults.h"
#include "broker/share/dead_letters.h"
#include "broker/link/link.h"
#include "broker/link/watchdog.h"
#include "broker/shard/tier/store_monitor.h"
#include "broker/mirror/bandwidth.h"
#include "broker/mirror/fetchers.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/disk_forecast.h"
#include "broker/shard/dirs/space.h"
#include "broker/shard/replication/follow.h"
#include "broker/shard/trash/trash.h"
#include "broker/share/leaders.h"
#include "common/base/log.h"
#include "common/env/store.h"
#include "common/env/tls.h"

static enum err listen_all(struct boot *, char *why, size_t cap);
static void stop_shards(void *arg);
static void nobody_waits(void *arg);
static void stop_shard(struct call *);
static void drained(void *call);
static void shard_stopped(struct call *);
static void close_shards(struct boot *, bool is_clean);

/* ---- options --------------------------------------------------------------------------------- */

void boot_init(struct boot *b)
{
	*b = (struct boot){ 0 };
	b->n_rows = broker_conf_rows(b->rows);
	b->store = conf_new(b->rows, b->n_rows, &b->conf);
	conf_ask(b->store, broker_conf_judge);
}

enum err boot_conf_finish(struct boot *b, char *why, size_t cap)
{
	return broker_conf_finish(&b->conf, b->store, b->rows, b->n_rows, why, cap);
}

/* ---- start ----------------------------------------------------------------------------------- */

/* A file for Apache Kafka enables tiered storage without a URL, and must still start. */
static enum err open_object_store(struct boot *p, char *why, size_t cap)
{
	const struct tier_conf *tier = &p->conf.tier;
	bool has_url = tier->store.url.n > 0;
	struct text t;

	if (tier->is_enabled != has_url)
		log_warn("conf", "option ignored",
			 F_Z("why",
			     "tiered storage is off: it needs both "
			     "remote.log.storage.system.enable=true and remote.storage.url"));
	if (!tier->is_enabled || !has_url)
		return ERR_OK;
	text_init(&t, why, cap);
	text_printf(&t, "cannot use remote.storage.url: ");
	return p->open_store(&tier->store, &p->broker.object_store, &t);
}

/* The incarnation is drawn here: it is what tells this process from an earlier one with the same
 * id. */
enum err boot_check(struct boot *p, struct env *const *env, int n_envs, char *why, size_t cap)
{
	struct broker *b = &p->broker;
	enum err e;

	ASSERT(n_envs > 0 && n_envs <= BROKER_SHARDS_MAX);
	memcpy(p->env, env, sizeof(*env) * (size_t)n_envs);
	b->conf = &p->conf;
	b->store = p->store;
	b->rows = p->rows;
	b->n_rows = p->n_rows;
	b->n_shards = n_envs;
	b->incarnation = prng_uuid(&env[0]->prng);
	e = secret_open(env[0], p->conf.secret_file, p->conf.secret_required, &p->secret, why, cap);
	if (e || (e = boot_tls_open(p, why, cap)) || (e = open_object_store(p, why, cap)) ||
	    (e = decoder_open(env[0], &p->conf.registry, p->create_http_client, &p->decoder, why,
			      cap)))
		return e;
	return boot_authn_open(p, why, cap);
}

static void on_space_change(struct shard *s)
{
	follow_report_space(s);
	if (s == s->broker->shards[0])
		compacting_note_space(s->broker->compacting);
}

enum err boot_start(struct boot *p, struct env *const *env, int n_envs, char *why, size_t cap)
{
	struct broker *b = &p->broker;
	uint64_t seed;
	enum err e;

	if ((e = boot_check(p, env, n_envs, why, cap)) ||
	    (e = dirs_open(env[0], &p->conf, &b->dirs, why, cap)))
		return e;
	memcpy(&seed, b->incarnation.b, sizeof(seed));
	b->dead_letter_faults = dead_letter_faults_new();
	b->limits = client_limits_new(b->conf, seed);
	b->buckets = buckets_new(seed);
	b->share_sessions = share_sessions_new(b->conf->share_sessions_max, seed);
	b->mirror_limits = mirror_limits_new();
	if (b->dirs->has_namesakes) /* until the checkpoints are written anew */
		atomic_store(&b->dropped_ms, i64_max(env_mono_ms(env[0]), 1));
	for (int i = 0; i < n_envs; i++) {
		b->shards[i] = shard_new(b, env[i], i);
		b->shards[i]->secret = p->secret;
		api_shard_start(b->shards[i]);
		share_state_client_start(b->shards[i]);
		dead_letters_start(b->shards[i]);
		p->coords[i] = coords_new(b->shards[i], coord_kinds);
		mirror_fetchers_start(b->shards[i]);
		share_leaders_start(b->shards[i]);
		shard_start(b->shards[i]);
	}
	p->watchdog = watchdog_new(b, p->watchdog_env);
	p->link = ctllink_new(b->shards[0], p->watchdog);
	b->ctl->on_envelope = envelope_handle;
	p->checkpoints = checkpoints_new(b);
	p->space = space_new(b, on_space_change);
	b->trash = trash_new(b);
	b->disk_forecast = disk_forecast_new(b);
	b->compacting = compacting_new(b);
	b->telemetry = telemetry_new(b);
	b->copy_pacing = copy_pacing_new(b);
	b->disk_choices = disk_choices_new(b);
	b->load_reporter = load_reporter_new(b);
	/* Before there are jobs, for which nobody would wait. */
	if ((e = listen_all(p, why, cap)) ||
	    (e = http_server_start(b, p->decoder, &p->site, why, cap)))
		return e;
	dirs_set_serving(b->dirs, true);
	checkpoints_start(p->checkpoints);
	space_start(p->space);
	trash_start(b->trash);
	disk_forecast_start(b->disk_forecast);
	store_monitor_start(b);
	compacting_start(b->compacting);
	copy_pacing_start(b->copy_pacing);
	load_reporter_start(b->load_reporter);
	p->client_watch = client_watch_start(b);
	boot_authn_start(p);
	ctllink_start(p->link);
	log_info("broker", "started", F_I64("node_id", p->conf.node_id),
		 F_I64("shards", b->n_shards), F_Z("host", p->conf.listener[0].advertised.host),
		 F_I64("port", p->conf.listener[0].advertised.port));
	return ERR_OK;
}

/* Port 0 is for tests: the port that was bound is then the one that is advertised. */
static enum err listen_all(struct boot *p, char *why, size_t cap)
{
	struct env *env = p->env[0];

	for (int32_t i = 0; i < p->conf.n_listeners; i++) {
		struct broker_listener *l = &p->conf.listener[i];
		int32_t port = 0;
		enum err e = env->peers->listen(env, &l->bind, clients_accept, &p->broker,
						&p->listeners[i], &port);
		if (e) {
			snprintf(why, cap, "cannot listen on %s:%d: %s", l->bind.host, l->bind.port,
				 listen_text(e));
			return e;
		}
		if (p->broker.tls[i])
			env->peers->tls->listen(p->listeners[i], p->broker.tls[i]);
		/* Alone it cannot tell brokers from clients, and keeps both out of the reserve. */
		if (p->conf.n_listeners > 1 && i == p->conf.inter_broker &&
		    env->peers->listen_for_peers)
			env->peers->listen_for_peers(p->listeners[i]);
		l->bind.port = port;
		if (l->advertised.port == 0)
			l->advertised.port = port;
	}
	return ERR_OK;
}

/* ---- stopping: leaders move away, every shard lets go, logs close and are marked clean ------- */

void boot_stop(struct boot *p, void (*stopped)(void *arg), void *arg)
{
	p->stopped = stopped;
	p->arg = arg;
	ctllink_shutdown(p->link, stop_shards, p);
}

/* Shard 0 last, since it answers for the others; stopping twice is harmless. */
static void stop_shards(void *arg)
{
	struct boot *p = arg;
	struct broker *b = &p->broker;

	if (p->is_stopping)
		return;
	p->is_stopping = true;
	for (int32_t i = 0; i < p->conf.n_listeners; i++)
		b->shards[0]->env->peers->unlisten(p->listeners[i]);
	http_server_stop(p->site);
	decoder_stop(p->decoder);
	store_monitor_stop(b);
	if (b->object_store)
		b->object_store->cancel(b->object_store);
	client_watch_stop(p->client_watch);
	telemetry_stop(b->telemetry);
	boot_authn_stop(p);
	ctllink_stop(p->link);
	p->n_stopping = b->n_shards;
	for (int i = b->n_shards - 1; i >= 0; i--) {
		p->stops[i] = (struct call){ .from = b->shards[0],
					     .to = b->shards[i],
					     .work = stop_shard,
					     .done = shard_stopped };
		call_send(&p->stops[i]);
	}
}

void boot_stop_now(struct boot *p)
{
	p->stopped = nobody_waits;
	stop_shards(p);
}

static void nobody_waits(void *arg)
{
	(void)arg;
}

static void stop_shard(struct call *c)
{
	clients_drain(c->to->clients, drained, c);
}

static void drained(void *call)
{
	struct call *c = call;

	shard_stop(c->to);
	api_shard_stop(c->to);
	share_state_client_stop(c->to);
	call_return(c);
}

static void shard_stopped(struct call *c)
{
	struct boot *p = CONTAINER_OF(c, struct boot, stops[c->to->id]);

	if (--p->n_stopping == 0)
		p->stopped(p->arg);
}

void boot_free(struct boot *p, bool is_clean)
{
	http_server_free(p->site);
	decoder_free(p->decoder);
	client_watch_stop(p->client_watch);
	if (p->checkpoints)
		close_shards(p, is_clean);
	client_watch_free(p->client_watch);
	dead_letter_faults_free(p->broker.dead_letter_faults);
	client_limits_free(p->broker.limits);
	buckets_free(p->broker.buckets);
	share_sessions_free(p->broker.share_sessions);
	mirror_limits_free(p->broker.mirror_limits);
	store_monitor_free(&p->broker);
	if (p->broker.object_store)
		p->broker.object_store->destroy(p->broker.object_store);
	boot_tls_close(p);
	boot_authn_close(p);
	if (p->broker.dirs)
		dirs_free(p->broker.dirs);
	conf_free(p->store);
}

/* Only a stop that ran its course closes the logs as clean; otherwise the next start scans. */
static void close_shards(struct boot *p, bool is_clean)
{
	struct broker *b = &p->broker;
	int64_t epoch = ctllink_broker_epoch(p->link);

	dirs_set_serving(b->dirs, false);
	checkpoints_stop(p->checkpoints);
	space_stop(p->space);
	trash_stop(b->trash);
	disk_forecast_stop(b->disk_forecast);
	store_monitor_stop(b);
	compacting_stop(b->compacting);
	telemetry_stop(b->telemetry);
	copy_pacing_stop(b->copy_pacing);
	load_reporter_stop(b->load_reporter);
	ctllink_free(p->link);
	watchdog_free(p->watchdog);
	for (int i = 0; i < b->n_shards; i++) {
		shard_stop(b->shards[i]);
		api_shard_stop(b->shards[i]);
		share_state_client_stop(b->shards[i]);
		api_shard_free(b->shards[i]);
		coords_free(p->coords[i]);
		mirror_fetchers_free(b->shards[i]);
		share_leaders_free(b->shards[i]);
	}
	if (is_clean) {
		broker_close_logs(b);
		checkpoints_finish(p->checkpoints);
		dirs_mark_clean(b->shards[0]->env, b->dirs, epoch);
	}
	checkpoints_free(p->checkpoints);
	space_free(p->space);
	disk_forecast_free(b->disk_forecast);
	compacting_free(b->compacting);
	copy_pacing_free(b->copy_pacing);
	disk_choices_free(b->disk_choices);
	load_reporter_free(b->load_reporter);
	telemetry_free(b->telemetry);
	for (int i = 0; i < b->n_shards; i++) {
		share_state_client_free(b->shards[i]);
		dead_letters_free(b->shards[i]);
		shard_free(b->shards[i]);
	}
	trash_free(b->trash);
	log_info("broker", "stopped", F_I64("broker_epoch", epoch), F_I64("clean", is_clean));
}
