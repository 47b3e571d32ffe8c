/* watchdog.c - see watchdog.h.
 *
 *   on_tick -> check_disk -> run_probe (a job) -> finish_probe
 *           -> ping_shards -> on_ping (each shard): raises `stalled`
 *           -> send_report -> the controller -> on_push -> apply_verdict */
#include "broker/link/watchdog.h"

#include <stdatomic.h>

#include "broker/core/disk/disk_gauge.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "cluster/rpc.pb-c.h"
#include "common/base/log.h"
#include "common/env/secret_watch.h"
#include "common/rpc/rpc.h"

#define TICK_MS 250
#define REJECTING_TICK_MS 50 /* new connections wait so long while shard 0 is blocked */
#define LATE_MAX_MS 100      /* the rest of a tick's delay is a pause of the process */
#define ROUTINE_MS 1000      /* between reports and pings while nothing is suspect */
#define BLOCKED_MS 500
#define LOGGED_WAIT_MS 2000
#define PENDING_MAX (64 << 10)

struct watched_dir {
	struct watchdog *watchdog;
	struct dir *dir;
	struct disk_gauge gauge;
	struct job probe;
	int64_t probe_us; /* the time of its submission, then its latency */
	enum err probe_result;
	bool is_stalled, is_hang_logged;
};
struct watched_shard {
	struct nudge ping;
	struct shard *shard;
	int64_t pinged_ms;
	uint32_t stalled_dirs; /* the shard's: those whose partitions it has notified */
};
struct watchdog {
	struct broker *broker;
	struct env *env;
	struct secret secret;
	struct secret_watch *secret_watch;
	struct rpc_self self;
	struct peer_addr controller;
	int64_t broker_epoch;
	struct rpc *rpc; /* NULL: the next report dials */
	bool is_up, is_rejecting, is_block_logged;
	Weir__DiskVerdict verdict;
	struct timer tick;
	int64_t now_ms, tick_ms, reported_ms, redial_ms;
	int64_t late_us; /* of the last tick */
	int n_dirs;
	struct watched_dir dirs[BROKER_DIRS_MAX]; /* in the order of the registration */
	struct watched_shard shards[BROKER_SHARDS_MAX];
};
struct redirection {
	struct mail mail;
	struct watchdog *watchdog;
	struct peer_addr controller; /* port 0: none */
	int64_t broker_epoch;
};

/* ---- shards ---------------------------------------------------------------------------------- */

static void on_ping(struct nudge *ping)
{
	struct watched_shard *s = CONTAINER_OF(ping, struct watched_shard, ping);
	const struct dirs *dirs = s->shard->broker->dirs;
	uint32_t stalled = 0, added;

	for (int i = 0; i < dirs->n; i++)
		stalled |= (uint32_t)dirs_is_stalled(dirs, i) << i;
	added = stalled & ~s->stalled_dirs;
	s->stalled_dirs = stalled;
	if (!added || s->shard->is_stopping)
		return;
	MAP_FOR (slot, &s->shard->partitions) {
		struct partition *p = slot->value;

		if (p->state == PARTITION_OPEN && (added >> p->dir & 1))
			PARTITION_NOTIFY(stalled, p);
	}
}

static void ping_shards(struct watchdog *w)
{
	for (struct watched_shard *s = w->shards; s < w->shards + w->broker->n_shards; s++) {
		if (atomic_load(&s->ping.is_sent))
			continue;
		s->pinged_ms = w->now_ms;
		nudge_send(s->shard->env, &s->ping);
	}
}

static int64_t find_blocked_ms(struct watchdog *w)
{
	int64_t longest_ms = 0;

	for (struct watched_shard *s = w->shards; s < w->shards + w->broker->n_shards; s++)
		if (atomic_load(&s->ping.is_sent))
			longest_ms = i64_max(longest_ms, w->now_ms - s->pinged_ms);
	return longest_ms;
}

/* ---- disks ----------------------------------------------------------------------------------- */

/* The lock file is always open, and nothing reads its content. */
static void run_probe(struct job *j)
{
	struct watched_dir *d = CONTAINER_OF(j, struct watched_dir, probe);

	d->probe_result = d->dir->lock->ops->probe(d->dir->lock);
	d->probe_us = env_mono_us(j->home) - d->probe_us;
}

/* Pauses of the process do not count.  Nor do the probe's two waits for a CPU, which are estimated
 * from this thread's own. */
static void finish_probe(struct job *j)
{
	struct watched_dir *d = CONTAINER_OF(j, struct watched_dir, probe);
	const struct watchdog *w = d->watchdog;
	int64_t awake_us = (w->now_ms - d->gauge.began_ms + TICK_MS) * 1000;
	int64_t latency_us = i64_min(d->probe_us, awake_us);

	if (w->late_us >= 1000)
		latency_us = i64_max(latency_us - 2 * w->late_us, 0);
	disk_gauge_end_probe(&d->gauge, latency_us, d->probe_result == ERR_OK);
}

/* True: the disk has kept a probe waiting since an earlier tick. */
static bool check_disk(struct watchdog *w, struct watched_dir *d)
{
	struct disk_activity a;

	if (atomic_load(&d->dir->offline))
		return false;
	w->env->files->observe(w->env, d->probe.disk, w->now_ms, &a);
	disk_gauge_note_activity(&d->gauge, w->now_ms, a.oldest_ms, a.bytes, a.n_syncs);
	if (!disk_gauge_begin_probe(&d->gauge, w->verdict.wants_probes || find_blocked_ms(w) > 0))
		return d->gauge.is_probing;
	d->probe_us = env_mono_us(w->env);
	env_submit(w->env, &d->probe);
	return false;
}

/* ---- the controller -------------------------------------------------------------------------- */

static void apply_verdict(struct watchdog *w)
{
	bool has_changed = false;

	for (int i = 0; i < w->n_dirs; i++) {
		bool is_stalled;

		if (!disk_gauge_confirms_hang(&w->dirs[i].gauge))
			w->verdict.stalled_dirs &= ~(1U << i);
		is_stalled = w->verdict.stalled_dirs >> i & 1;
		if (is_stalled == w->dirs[i].is_stalled)
			continue;
		w->dirs[i].is_stalled = is_stalled;
		atomic_store(&w->dirs[i].dir->is_stalled, is_stalled);
		has_changed = true;
	}
	if (find_blocked_ms(w) < BLOCKED_MS)
		w->verdict.rejects_clients = false;
	if (w->verdict.rejects_clients || w->is_rejecting)
		w->env->peers->reject_all(w->env, w->broker, w->verdict.rejects_clients);
	w->is_rejecting = w->verdict.rejects_clients;
	if (has_changed)
		ping_shards(w);
}

static void on_push(void *arg, struct rpc *rpc, const ProtobufCMessage *m)
{
	const Weir__Response *r = CONTAINER_OF(m, const Weir__Response, base);
	struct watchdog *w = arg;

	(void)rpc;
	if (r->body_case != WEIR__RESPONSE__BODY_DISK_VERDICT)
		return;
	w->verdict = *r->disk_verdict;
	apply_verdict(w);
}

static void on_up(void *arg, struct rpc *rpc)
{
	(void)rpc;
	((struct watchdog *)arg)->is_up = true;
}

static void forget_connection(struct watchdog *w)
{
	w->rpc = NULL;
	w->is_up = false;
	w->verdict.wants_probes = false;
}

static void on_down(void *arg, struct rpc *rpc, enum err why)
{
	struct watchdog *w = arg;

	(void)rpc;
	forget_connection(w);
	w->redial_ms = w->now_ms + (why == ERR_DENIED ? rpc_denied_ms(&w->env->prng, 3) : TICK_MS);
}

static void dial_controller(struct watchdog *w)
{
	static const struct rpc_events events = { .up = on_up, .down = on_down, .push = on_push };

	w->rpc = rpc_dial(w->env, &w->controller, &weir__response__descriptor, &events, w);
	rpc_prove(w->rpc, &w->self);
}

static uint32_t clamp_number(int64_t n)
{
	return (uint32_t)i64_min(i64_max(n, 0), UINT32_MAX);
}

static void fill_reading(const struct watched_dir *d, Weir__DiskReading *m)
{
	const struct disk_gauge *g = &d->gauge;

	weir__disk_reading__init(m);
	m->path = (char *)(uintptr_t)d->dir->path;
	m->is_offline = atomic_load(&d->dir->offline);
	m->has_is_full = m->is_full = atomic_load(&d->dir->is_full);
	m->median_us = clamp_number(disk_gauge_get_median_us(g));
	m->last_us = clamp_number(g->latency_us[0]);
	m->has_last_age_ms = g->has_succeeded;
	m->last_age_ms = clamp_number(g->now_ms - g->last_began_ms);
	m->hung_ms = clamp_number(disk_gauge_get_hung_ms(g));
	m->oldest_ms = clamp_number(i64_max(g->oldest_ms, m->hung_ms));
	m->kib_per_second = clamp_number(g->bytes_per_second / 1024);
}

static void send_report(struct watchdog *w)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__DiskReport report = WEIR__DISK_REPORT__INIT;
	Weir__DiskReading readings[BROKER_DIRS_MAX], *list[BROKER_DIRS_MAX];

	if (!w->rpc && w->now_ms >= w->redial_ms)
		dial_controller(w);
	if (!w->is_up || rpc_pending(w->rpc) > PENDING_MAX)
		return;
	for (int i = 0; i < w->n_dirs; i++) {
		list[i] = &readings[i];
		fill_reading(&w->dirs[i], list[i]);
	}
	report.id = w->self.id;
	report.broker_epoch = w->broker_epoch;
	report.dirs = list;
	report.n_dirs = (size_t)w->n_dirs;
	report.blocked_ms = clamp_number(find_blocked_ms(w));
	request.body_case = WEIR__REQUEST__BODY_DISK_REPORT;
	request.disk_report = &report;
	(void)rpc_push(w->rpc, &request.base);
}

/* ---- the actor ------------------------------------------------------------------------------- */

static void log_stalls(struct watchdog *w)
{
	int64_t blocked_ms = find_blocked_ms(w);
	bool is_blocked = blocked_ms >= LOGGED_WAIT_MS;

	for (struct watched_dir *d = w->dirs; d < w->dirs + w->n_dirs; d++) {
		int64_t hung_ms = disk_gauge_get_hung_ms(&d->gauge);
		bool is_hung = hung_ms >= LOGGED_WAIT_MS;

		if (is_hung && !d->is_hang_logged)
			log_warn("files", "the disk does not respond: check the device",
				 F_Z("dir", d->dir->path), F_I64("waited_ms", hung_ms));
		else if (!is_hung && d->is_hang_logged)
			log_info("files", "the disk responds again", F_Z("dir", d->dir->path));
		d->is_hang_logged = is_hung;
	}
	if (is_blocked && !w->is_block_logged)
		log_warn("broker", "a shard is blocked", F_I64("waited_ms", blocked_ms));
	else if (!is_blocked && w->is_block_logged)
		log_info("broker", "all shards run again");
	w->is_block_logged = is_blocked;
}

static void on_tick(void *arg)
{
	struct watchdog *w = arg;
	bool is_urgent = w->verdict.wants_probes;

	w->late_us = env_mono_us(w->env) - w->tick.at_us;
	w->now_ms += w->tick_ms + i64_min(w->late_us / 1000, LATE_MAX_MS);
	for (int i = 0; i < w->n_dirs; i++)
		is_urgent |= check_disk(w, &w->dirs[i]);
	apply_verdict(w);
	if (w->now_ms - w->reported_ms >= (is_urgent ? TICK_MS : ROUTINE_MS)) {
		w->reported_ms = w->now_ms;
		send_report(w);
		ping_shards(w);
	}
	log_stalls(w);
	w->tick_ms = w->is_rejecting ? REJECTING_TICK_MS : TICK_MS;
	timer_after_ms(w->env, &w->tick, w->tick_ms);
}

static void stop_watching(struct watchdog *w)
{
	timer_clear(w->env, &w->tick);
	rpc_close(w->rpc);
	forget_connection(w);
}

static void take_redirection(struct mail *mail)
{
	struct redirection *r = CONTAINER_OF(mail, struct redirection, mail);
	struct watchdog *w = r->watchdog;

	stop_watching(w);
	w->controller = r->controller;
	w->broker_epoch = r->broker_epoch;
	mem_free(r);
	if (w->controller.port == 0)
		return;
	dial_controller(w);
	w->tick_ms = 0;
	timer_after_ms(w->env, &w->tick, 0);
}

void watchdog_set_controller(struct watchdog *w, const struct peer_addr *controller,
			     int64_t broker_epoch)
{
	struct redirection *r;

	if (!w)
		return;
	r = mem_alloc(sizeof(*r));
	r->mail.fn = take_redirection;
	r->watchdog = w;
	r->broker_epoch = broker_epoch;
	if (controller)
		r->controller = *controller;
	env_post(w->env, &r->mail);
}

struct watchdog *watchdog_new(struct broker *b, struct env *env)
{
	struct watchdog *w;

	if (!env)
		return NULL;
	w = mem_alloc(sizeof(*w));
	w->broker = b;
	w->env = env;
	env->to_controllers = b->shards[0]->env->to_controllers;
	w->secret = b->shards[0]->secret;
	w->secret_watch = secret_watch_start(env, &w->secret);
	w->self = (struct rpc_self){ &w->secret, b->conf->node_id, false };
	timer_init(&w->tick, on_tick, w);
	for (int i = 0; i < b->dirs->n; i++)
		if (!b->dirs->v[i].is_unusable)
			w->dirs[w->n_dirs++] = (struct watched_dir){
				.watchdog = w,
				.dir = &b->dirs->v[i],
				.probe = { .disk = dirs_get_disk(i),
					   .priority = JOB_PROBE,
					   .work = run_probe,
					   .done = finish_probe },
			};
	for (int i = 0; i < b->n_shards; i++) {
		w->shards[i].shard = b->shards[i];
		nudge_init(&w->shards[i].ping, on_ping);
	}
	return w;
}

void watchdog_free(struct watchdog *w)
{
	if (!w)
		return;
	stop_watching(w);
	secret_watch_free(w->secret_watch);
	mem_free(w);
}
