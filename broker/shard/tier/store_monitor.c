/* store_monitor.c - see store_monitor.h. */
#include "broker/shard/tier/store_monitor.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tier/store_faults.h"
#include "broker/shard/tier/store_id.h"
#include "broker/shard/tier/tier_survey.h"
#include "common/base/log.h"
#include "common/base/words.h"
#include "common/meta/remote_log.h"

#define PERIOD_TICKS 10 /* of remote.log.manager.task.interval.ms */
#define PERIOD_MS_MIN 200
#define PERIOD_MS_MAX 10000
#define EARLY_MS 100 /* between attempts while the metadata or a new store's id is awaited */
#define EARLY_PROBES 100
#define SILENT_MS 30000
#define READ_FAULT_MS 10000
#define FORECAST_S_MAX (INT64_C(365) * 86400)

enum store_state { UNCHECKED, USABLE, FAILING, FOREIGN };

struct probe {
	struct job job;
	struct store *store;
	char cluster_id[CLUSTER_ID_TEXT], why[STORE_WHY_BYTES];
	uint64_t new_id; /* written if the store has none; 0: never */
	uint64_t id;     /* 0 without an error: the object is no id */
	enum err error;
};
struct store_monitor {
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer;
	struct probe probe;
	struct tier_survey *survey;
	enum store_state state;
	char problem[STORE_WHY_BYTES + 256];
	int64_t period_ms, probed_ms, n_probes;
	bool is_stopping;
	/* The rest is shared by the shards. */
	_Atomic uint64_t id;
	_Atomic int64_t reads_fail_until_ms; /* monotonic */
	_Atomic int64_t operations[STORE_USES], errors[STORE_USES], bytes[STORE_USES];
	struct store_faults faults;
};

uint64_t store_monitor_get_id(const struct broker *b)
{
	return b->store_monitor ? atomic_load(&b->store_monitor->id) : 0;
}

void store_monitor_note_result(struct shard *s, const struct store_result *r)
{
	struct store_monitor *m = s->broker->store_monitor;

	if (!m || s->is_stopping)
		return;
	atomic_fetch_add(&m->operations[r->use], 1);
	atomic_fetch_add(r->error ? &m->errors[r->use] : &m->bytes[r->use],
			 r->error ? 1 : r->bytes);
	if (r->error && r->use == STORE_DOWNLOAD)
		atomic_store(&m->reads_fail_until_ms, env_mono_ms(s->env) + READ_FAULT_MS);
	if (atomic_load(&m->id) != 0) /* in another store every object is missing */
		store_faults_note(&m->faults, r, env_mono_ms(s->env));
}

static void run_probe(struct job *job)
{
	struct probe *p = CONTAINER_OF(job, struct probe, job);
	struct text why;

	text_init(&why, p->why, sizeof(p->why));
	p->error = store_id_read(p->store, p->cluster_id, &p->id, &why);
	if (p->error != ERR_NOT_FOUND || p->new_id == 0)
		return;
	text_init(&why, p->why, sizeof(p->why));
	if (!(p->error = store_id_write(p->store, p->cluster_id, p->new_id, &why)))
		p->error = store_id_read(p->store, p->cluster_id, &p->id, &why);
}

static enum store_state judge_probe(struct store_monitor *m)
{
	uint64_t expected = remote_logs_get_store_id(m->broker->shards[0]->image);
	const struct probe *p = &m->probe;
	struct text problem;

	text_init(&problem, m->problem, sizeof(m->problem));
	if (p->id != 0 && (expected == 0 || p->id == expected))
		return USABLE;
	if (p->error && p->error != ERR_NOT_FOUND) {
		text_printf(&problem, "%s", p->why[0] ? p->why : err_text(p->error));
		return FAILING;
	}
	if (p->error && expected == 0 && m->n_probes < EARLY_PROBES)
		return UNCHECKED;
	text_printf(&problem, "%s is not the cluster's store: its %s/store-id %s", p->store->url,
		    p->cluster_id,
		    p->error ? "is missing"
		    : p->id  ? "has another id"
			     : "is not 16 hex digits");
	if (expected != 0)
		text_printf(&problem, ", where the cluster's has %016llx",
			    (unsigned long long)expected);
	text_printf(&problem, "; remote.storage.url must name the same bucket or shared directory "
			      "on every broker");
	return FOREIGN;
}

/* A failure says nothing about which store it is, so the id stays. */
static void on_probed(struct job *job)
{
	struct store_monitor *m = CONTAINER_OF(job, struct store_monitor, probe.job);
	enum store_state was = m->state;

	if (m->is_stopping)
		return;
	m->n_probes++;
	m->probed_ms = env_mono_ms(m->env);
	m->state = judge_probe(m);
	if (m->state != FAILING)
		atomic_store(&m->id, m->state == USABLE ? m->probe.id : 0);
	if (m->state != was && m->state == USABLE)
		log_info("tier", "the object store is usable", F_Z("url", m->probe.store->url));
	else if (m->state != was && m->state != UNCHECKED)
		log_warn("tier", "the object store cannot be used", F_Z("error", m->problem));
	timer_after_ms(m->env, &m->timer, m->state == UNCHECKED ? EARLY_MS : m->period_ms);
}

/* Only one broker does, because some stores let a second write replace the first. */
static bool may_create_id(const struct image *im, int32_t self)
{
	for (int32_t i = 0; i < im->n_brokers; i++)
		if (im->brokers[i]->has_store && image_broker_active(im, im->brokers[i]->id))
			return im->brokers[i]->id == self && !remote_logs_are_in_use(im);
	return false;
}

static void on_timer(void *arg)
{
	struct store_monitor *m = arg;
	const struct broker *b = m->broker;
	const struct image *im = b->shards[0]->image;

	if (!im) {
		m->probed_ms = env_mono_ms(m->env);
		timer_after_ms(m->env, &m->timer, EARLY_MS);
		return;
	}
	m->probe = (struct probe){
		.job = { .disk = DISK_NONE,
			 .priority = JOB_DOWNLOAD,
			 .work = run_probe,
			 .done = on_probed },
		.store = b->object_store,
		.new_id = may_create_id(im, b->conf->node_id) ? prng_u64(&m->env->prng) | 1 : 0,
	};
	memcpy(m->probe.cluster_id, b->cluster_id, sizeof(b->cluster_id));
	env_submit(m->env, &m->probe.job);
}

void store_monitor_start(struct broker *b)
{
	int64_t period_ms = (int64_t)b->conf->tier.task_interval_ms * PERIOD_TICKS;
	struct store_monitor *m;

	if (!b->object_store)
		return;
	m = b->store_monitor = mem_alloc(sizeof(*m));
	m->broker = b;
	m->env = b->shards[0]->env;
	m->period_ms = i64_min(i64_max(period_ms, PERIOD_MS_MIN), PERIOD_MS_MAX);
	m->survey = tier_survey_start(b, m->period_ms);
	timer_init(&m->timer, on_timer, m);
	on_timer(m);
}

void store_monitor_stop(struct broker *b)
{
	struct store_monitor *m = b->store_monitor;

	if (!m)
		return;
	m->is_stopping = true;
	timer_clear(m->env, &m->timer);
	tier_survey_stop(m->survey);
}

void store_monitor_free(struct broker *b)
{
	if (b->store_monitor)
		mem_free(b->store_monitor->survey);
	mem_free(b->store_monitor);
	b->store_monitor = NULL;
}

static bool is_silent(const struct store_monitor *m)
{
	return env_mono_ms(m->env) - m->probed_ms > m->period_ms + SILENT_MS;
}

static bool is_up(const struct store_monitor *m)
{
	return m->state == USABLE && !is_silent(m);
}

/* The disk forecast averages over an hour and counts on local retention, so early in an outage it
 * is far too hopeful.  INT64_MAX: the directory does not fill. */
static int64_t estimate_ms_to_full(const struct store_monitor *m, int dir)
{
	const struct dir *d = &m->broker->dirs->v[dir];
	int64_t room = atomic_load(&d->free_bytes) - atomic_load(&m->broker->free_bytes_min);
	int64_t rate = tier_survey_get_write_rate(m->survey, dir);
	int64_t forecast_ms = atomic_load(&d->full_at_ms);
	int64_t ms = forecast_ms > 0 ? forecast_ms - env_wall_ms(m->env) : INT64_MAX;

	if (rate > 0 && atomic_load(&d->total_bytes) > 0 && room / rate < FORECAST_S_MAX)
		ms = i64_min(ms, room / rate * 1000);
	return i64_max(ms, 0);
}

static const char *describe_disks(const struct store_monitor *m, struct arena *mem)
{
	int64_t ms = INT64_MAX;

	for (int dir = 0; dir < m->broker->dirs->n; dir++)
		ms = i64_min(ms, estimate_ms_to_full(m, dir));
	if (ms == INT64_MAX)
		return "; records stay on its disks, which are not forecast to fill yet";
	return arena_printf(mem,
			    "; records stay on its disks, which at this rate will be full in %s",
			    words_of_duration(mem, ms))
		.at;
}

/* An outage is a warning, because producing goes on.  Another store is critical, which stops a
 * rolling restart before the wrong option reaches the next broker. */
void store_monitor_report(const struct broker *b, struct arena *mem, Weir__NodeFindings *all)
{
	struct store_monitor *m = b->store_monitor;
	int32_t self = b->conf->node_id;
	const char *disks;

	if (!m)
		return;
	disks = describe_disks(m, mem);
	if (m->state == FAILING || m->state == FOREIGN || is_silent(m))
		findings_add(mem, all, CHECK_TIER,
			     m->state == FOREIGN && remote_logs_are_in_use(b->shards[0]->image)
				     ? GRADE_CRITICAL
				     : GRADE_WARNING,
			     "broker %d cannot use the object store (%s)%s", self,
			     m->problem[0] ? words_shown(mem, m->problem) : "it does not respond",
			     disks);
	else if (m->state == UNCHECKED)
		findings_add(mem, all, CHECK_TIER, GRADE_UNKNOWN,
			     "broker %d has not read the object store's id yet", self);
	else
		store_faults_report(&m->faults, b->shards[0], disks, mem, all);
	if (env_mono_ms(m->env) < atomic_load(&m->reads_fail_until_ms) ||
	    (!is_up(m) && tier_survey_get_totals(m->survey).segments > 0))
		findings_add(mem, all, CHECK_REMOTE_READS, GRADE_WARNING,
			     "broker %d fails to read from the object store, so readers of remote "
			     "records wait",
			     self);
	tier_survey_report(m->survey, disks, mem, all);
	findings_add(mem, all, CHECK_TIER, GRADE_OK,
		     "the object store responds, and no upload is overdue");
}

void store_monitor_get_metrics(const struct broker *b, struct store_metrics *out)
{
	struct store_monitor *m = b->store_monitor;

	if (!m)
		return;
	out->is_up = is_up(m);
	out->totals = tier_survey_get_totals(m->survey);
	for (int use = 0; use < STORE_USES; use++) {
		out->operations[use] = atomic_load(&m->operations[use]);
		out->errors[use] = atomic_load(&m->errors[use]);
		out->bytes[use] = atomic_load(&m->bytes[use]);
	}
}
