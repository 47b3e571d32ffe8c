/* maintenance.c - see maintenance.h.  Retention looks after the first half minute and then every
 * log.retention.check.interval.ms. */
#include "broker/shard/tasks/maintenance.h"

#include <stdatomic.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/partition/log_upkeep.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tasks/pass.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/tasks/retention.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/tasks/service_check.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/serve/txn_orphans.h"
#include "broker/shard/tasks/file_checks.h"
#include "broker/shard/tier/local_log.h"
#include "broker/shard/tier/local_retention.h"
#include "common/base/log.h"

#define CARE_MS 1000
#define CHANGES_MIN 1000
#define SHRINK_MS 10000
#define FREED_BYTES_MIN (1 << 20)
#define FEW 256 /* partitions */
#define ASLEEP_MS 10000
#define RETENTION_FIRST_MS 30000
#define FILES_SHARD_MAX (1 << 20)
#define SCARCE_PERCENT 80 /* of the descriptors; health warns from 90 on */

static void on_care_timer(void *arg);
static void look_after(struct partition *, bool retain);
static void care_for_memory(struct shard *);
static void trim_work(struct job *);
static void trim_done(struct job *);
static void give_up(struct broker *);

/* Half of the descriptors that files and clients share. */
static int32_t files_max(const struct shard *s)
{
	const struct peers_ops *peers = s->env->peers;
	int64_t max = peers->get_descriptor_limit ? peers->get_descriptor_limit() : 0;

	return (int32_t)i64_min(max / 2 / i32_max(1, s->broker->n_shards), FILES_SHARD_MAX);
}

static bool are_descriptors_scarce(const struct shard *s)
{
	const struct peers_ops *peers = s->env->peers;

	return s->files.n > 0 && peers->count_descriptors &&
	       peers->count_descriptors() * 100 >= peers->get_descriptor_limit() * SCARCE_PERCENT;
}

void maintenance_init(struct shard *s)
{
	open_files_init(&s->files, files_max(s), log_upkeep_close_files, flushing_before_close);
	timer_init(&s->care_timer, on_care_timer, s);
}

void maintenance_start(struct shard *s)
{
	const struct broker_conf *c = s->broker->conf;
	int64_t now_ms = env_mono_ms(s->env);

	timer_after_ms(s->env, &s->care_timer, CARE_MS);
	s->next_retention_ms = now_ms + i64_min(RETENTION_FIRST_MS, c->retention_check_ms);
	s->next_producers_ms = now_ms + c->producer_check_ms;
}

/* Is it due?  Then the next one is, an interval later. */
static bool take_turn(int64_t *at_ms, int64_t now_ms, int64_t interval_ms)
{
	if (now_ms < *at_ms)
		return false;
	*at_ms = now_ms + interval_ms;
	return true;
}

static void care(struct partition *p, void *arg)
{
	const struct shard *s = p->shard;

	(void)arg;
	if (p->is_swapping)
		return;
	if (p->state == PARTITION_OPEN &&
	    (copy_state_has_order(p) || p->discarding.awaits_restart) && !p->discarding.is_cutting)
		partition_assign(p->shard, image_topic_by_id(s->image, p->topic_id), p->number);
	local_log_follow_start(p);
	if (p->state != PARTITION_OPEN)
		return;
	if (s->care_forgets && discard_is_allowed(p, DISCARD_EXPIRED))
		producers_expire(&p->producers, env_wall_ms(s->env),
				 s->retention.v[RETENTION_PRODUCER_MS]);
	txn_orphans_find_overdue(p);
	look_after(p, s->care_retains || local_retention_is_restoring(p));
	if (p->state == PARTITION_OPEN)
		scrubbing_care(p);
}

/* False: they are too many for one go.  Listed first, as a flush changes who has files. */
static bool care_for_awake(struct shard *s)
{
	struct partition *v[FEW];
	int n = 0;

	LIST_FOR (u, &s->files.users, struct files_user, node) {
		if (n == FEW)
			return false;
		v[n++] = plog_owner(u);
	}
	for (int i = 0; i < n; i++)
		if (!v[i]->is_dropped)
			care(v[i], NULL);
	return true;
}

/* True: it is for all.  A mere look at thousands that sleep would be half of an idle broker's work,
 * and what has no file open has nothing to be flushed. */
static bool begin_turn(struct shard *s)
{
	const struct broker_conf *conf = s->broker->conf;
	int64_t now_ms = env_mono_ms(s->env);

	s->care_retains = take_turn(&s->next_retention_ms, now_ms, conf->retention_check_ms);
	s->care_forgets = take_turn(&s->next_producers_ms, now_ms, conf->producer_check_ms);
	open_files_tick(&s->files, files_max(s), are_descriptors_scarce(s));
	tail_cache_expire(&s->tail); /* so that it cannot hide a damaged file for long */
	if (s->partitions.n > FEW && !s->care_retains && !s->care_forgets &&
	    !dirs_any_offline(s->broker->dirs) && !take_turn(&s->next_care_ms, now_ms, ASLEEP_MS) &&
	    care_for_awake(s))
		return false;
	s->care_turn++;
	return true;
}

static void on_care_timer(void *arg)
{
	struct shard *s = arg;

	if (s->care_pass.slot == 0)
		service_check_run(s);
	if ((s->care_pass.slot > 0 || begin_turn(s)) && pass_some(&s->care_pass, s, care, NULL)) {
		timer_after_ms(s->env, &s->care_timer, 1);
		return;
	}
	file_checks_submit(s);
	scrubbing_begin(s);
	removal_hurry(s);
	if (!list_empty(&s->openings)) /* their disk may have stalled */
		shard_note_applied(s);
	timer_after_ms(s->env, &s->care_timer, CARE_MS);
	if (take_turn(&s->next_shrink_ms, env_mono_ms(s->env), SHRINK_MS))
		atomic_fetch_add(&s->broker->freed_bytes, (int64_t)bufpool_shrink(s->env->bufs));
	if (s->id != 0)
		return;
	care_for_memory(s);
	if (dirs_place(s->broker->dirs) < 0)
		give_up(s->broker);
}

static void care_for_memory(struct shard *s)
{
	struct memory_care *m = &s->memory;
	int64_t n = atomic_load(&s->broker->n_changes), was = m->n_seen;
	bool has_settled = n == was && n - m->n_trimmed >= CHANGES_MIN;

	m->n_seen = n;
	if (m->is_busy || (!has_settled && atomic_load(&s->broker->freed_bytes) < FREED_BYTES_MIN))
		return;
	atomic_store(&s->broker->freed_bytes, 0);
	m->n_trimmed = n;
	m->is_busy = true;
	m->job = (struct job){ .work = trim_work, .done = trim_done };
	env_submit(s->env, &m->job);
}

static void trim_work(struct job *job)
{
	(void)job;
	mem_trim();
}

static void trim_done(struct job *job)
{
	CONTAINER_OF(job, struct memory_care, job)->is_busy = false;
}

/* A broker without a directory is nothing: whoever started it must see that. */
static void give_up(struct broker *b)
{
	void (*failed)(void *) = b->failed;

	b->failed = NULL;
	if (!failed)
		return;
	log_error("broker", "every log directory has failed: this broker ends");
	failed(b->failed_arg);
}

static void look_after(struct partition *p, bool retain)
{
	if (atomic_load(&p->shard->broker->dirs->v[p->dir].offline)) {
		partition_fail(p, ERR_IO); /* a neighbour in its directory met the failure */
		return;
	}
	file_checks_add(p);
	if (!plog_sleeps(p->log))
		flushing_due(p);
	retention_look(p, retain);
}
