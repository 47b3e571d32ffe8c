/* pump.c - starts, drives and stops a shard: its timers, the work at the end of a turn, and the
 * arrival of images.  shard_image.c applies an image.
 *
 *   hw_timer     some ms after a high watermark moved: parked followers hear of it
 *   throttle_timer  when followers that catch up may be given more
 *   lag_timer    every replica.lag.time.max.ms / 2: who has fallen out of sync?
 *   care_timer   every second (maintenance.c) */
#include "broker/shard/base/shard.h"

#include <stdatomic.h>

#include "broker/shard/dirs/dir_assignments.h"
#include "broker/shard/tasks/file_checks.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/tasks/maintenance.h"
#include "broker/shard/tasks/compacting.h"
#include "broker/shard/base/ctl.h"
#include "broker/shard/tasks/move.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tasks/pass.h"
#include "broker/shard/replication/contact.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/serve/txn_orphans.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/tasks/service_check.h"
#include "broker/shard/shard_image.h"
#include "broker/shard/tier/tier_task.h"
#include "broker/shard/tier/remote_cache.h"
#include "common/wire/validate.h"

#define INFLATED_BYTES_MAX ((size_t)256 << 20) /* one batch, decompressed for its check */
#define TAIL_CACHE_BYTES (UINT64_C(1) << 20)

struct image_mail {
	struct mail mail;
	struct shard *to;
	struct image *image;
};

static void look_at_ready(struct nudge *);
static void image_arrives(struct mail *);
static void look_at_applied(struct nudge *);
static void on_hw_timer(void *arg);
static void on_throttle_timer(void *arg);
static void on_lag_timer(void *arg);

struct shard *shard_new(struct broker *b, struct env *env, int id)
{
	struct shard *s = mem_alloc(sizeof(*s));

	s->broker = b;
	s->env = env;
	s->id = id;
	map_init(&s->partitions, prng_u64(&env->prng));
	map_init(&s->follows, prng_u64(&env->prng));
	map_init(&s->leaving, prng_u64(&env->prng));
	refused_init(&s->refused, s->partitions.seed);
	metric_table_init(&s->counts.topics, TOPIC_COUNTS, s->partitions.seed);
	list_init(&s->openings);
	list_init(&s->ready);
	read_notice_init(s);
	stream_init_shard(s);
	tail_cache_init(&s->tail, TAIL_CACHE_BYTES);
	list_init(&s->hw_lagging);
	list_init(&s->throttled);
	scrubbing_init(s);
	list_init(&s->deletions);
	for (int i = 0; i < BROKER_DIRS_MAX; i++)
		list_init(&s->change_turns[i].waiting);
	timer_init(&s->hw_timer, on_hw_timer, s);
	timer_init(&s->throttle_timer, on_throttle_timer, s);
	timer_init(&s->lag_timer, on_lag_timer, s);
	maintenance_init(s);
	service_check_init(s);
	cold_read_init(s);
	remote_cache_init(s);
	flushing_init(s);
	append_queue_init_shard(s);
	s->dynamic = b->conf->dynamic;
	if (id == 0)
		atomic_store(&b->free_bytes_min, s->dynamic.free_bytes_min);
	s->forget = partition_forget;
	s->validator = validator_new(INFLATED_BYTES_MAX);
	nudge_init(&s->look_at_ready, look_at_ready);
	nudge_init(&s->look_at_applied, look_at_applied);
	atomic_init(&s->applied, 0);
	return s;
}

void shard_start(struct shard *s)
{
	timer_after_ms(s->env, &s->lag_timer, s->broker->conf->lag_max_ms / 2 + 1);
	contact_start_watch(s);
	maintenance_start(s);
	tier_tasks_start(s);
}

void shard_stop(struct shard *s)
{
	s->is_stopping = true;
	scrub_run_stop(s);
	service_check_stop(s);
	timer_clear(s->env, &s->hw_timer);
	timer_clear(s->env, &s->throttle_timer);
	timer_clear(s->env, &s->lag_timer);
	timer_clear(s->env, &s->contact_timer);
	timer_clear(s->env, &s->care_timer);
	MAP_FOR (slot, &s->partitions) {
		move_stop(slot->value);
		compact_run_stop(slot->value);
		partition_let_go(slot->value, KERR_NOT_LEADER_OR_FOLLOWER);
	}
	stream_stop_shard(s);
	tier_tasks_stop(s);
	remote_cache_stop(s);
	if (s->mirror_hooks)
		s->mirror_hooks->stop(s->mirror_hooks);
	if (s->share_hooks)
		s->share_hooks->stop(s->share_hooks);
}

void shard_free(struct shard *s)
{
	scrub_run_free(s);
	file_checks_free(s);
	MAP_FOR (slot, &s->partitions)
		partition_free(slot->value);
	service_check_free(s);
	cold_read_free(s);
	remote_cache_free(s);
	removal_forget(s);
	tier_tasks_free(s);
	dir_assignments_free(s);
	map_fini(&s->partitions);
	map_fini(&s->follows);
	map_fini(&s->leaving);
	refused_fini(&s->refused);
	tail_cache_fini(&s->tail);
	metric_table_fini(&s->counts.topics);
	image_put(s->image);
	validator_free(s->validator);
	mem_free(s);
}

/* ---- end of turn --------------------------------------------------------------------------- */

static void look_at_ready(struct nudge *n)
{
	read_ready(CONTAINER_OF(n, struct shard, look_at_ready));
}

/* ---- images --------------------------------------------------------------------------------- */

/* A reference per shard: the last one to drop an old image frees it, on whichever thread. */
void shard_publish(struct shard *s, struct image *im)
{
	struct image_mail *m = mem_alloc(sizeof(*m));

	m->mail.fn = image_arrives;
	m->to = s;
	m->image = im;
	env_post(s->env, &m->mail);
}

static void image_arrives(struct mail *mail)
{
	struct image_mail *m = CONTAINER_OF(mail, struct image_mail, mail);

	if (m->to->is_stopping) {
		image_put(m->image);
	} else {
		shard_adopt_image(m->to, m->image);
		txn_orphans_note_image(m->to);
		service_check_note_image(m->to);
	}
	mem_free(m);
}

static void look_at_applied(struct nudge *n)
{
	struct shard *s = CONTAINER_OF(n, struct shard, look_at_applied);

	s->broker->ctl->applied(s->broker->ctl);
}

/* ---- timers ---------------------------------------------------------------------------------- */

static void on_hw_timer(void *arg)
{
	struct shard *s = arg;

	while (!list_empty(&s->hw_lagging)) {
		struct partition *p =
			CONTAINER_OF(s->hw_lagging.next, struct partition, hw_lagging);
		list_remove(&p->hw_lagging);
		read_wake(p, READ_NEWS);
	}
}

/* Who still finds no room comes back to the list. */
static void on_throttle_timer(void *arg)
{
	struct shard *s = arg;

	while (!list_empty(&s->throttled)) {
		struct partition *p = CONTAINER_OF(s->throttled.next, struct partition, throttled);
		list_remove(&p->throttled);
		read_wake(p, READ_MOVED);
	}
}

static void tick(struct partition *p, void *arg)
{
	struct replica_event ev = { .kind = REPLICA_EV_TICK, .now_ms = env_mono_ms(p->shard->env) };

	(void)arg;
	if (partition_is_leader(p))
		partition_step(p, &ev);
}

static void on_lag_timer(void *arg)
{
	struct shard *s = arg;
	bool is_more = pass_some(&s->lag_pass, s, tick, NULL);

	timer_after_ms(s->env, &s->lag_timer, is_more ? 1 : s->broker->conf->lag_max_ms / 2 + 1);
}
