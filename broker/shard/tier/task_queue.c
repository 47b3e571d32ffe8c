/* task_queue.c - lets a shard's tasks take turns, first come first served.
 *
 * Every request belongs to a slot, so only a few are ever ahead of an ISR change on the link. */
#include <stdatomic.h>

#include "broker/shard/tier/store_id.h"
#include "broker/shard/tier/store_monitor.h"
#include "broker/shard/tier/task_priv.h"

#define UPLOADS_DEFAULT 10
#define CHECKPOINTS_MAX 4
#define DELETIONS_MAX 2
#define REQUESTS_MAX 8
#define PROBE_TICKS 2

static void schedule_run(struct tier_tasks *all)
{
	if (!all->shard->is_stopping && !all->run_timer.set)
		timer_after_ms(all->shard->env, &all->run_timer, 0);
}

void task_schedule(struct tier_task *t)
{
	if (list_empty(&t->in_ready))
		list_push_back(&t->shard->tier_tasks->ready, &t->in_ready);
	schedule_run(t->shard->tier_tasks);
}

static bool may_begin_segment(struct tier_tasks *all)
{
	struct env *env = all->shard->env;
	struct broker *b = all->shard->broker;
	const struct tier_conf *c = &b->conf->tier;
	int64_t wait_us = throttle_wait_us(&b->upload_throttle, c->upload_rate, env_mono_us(env));

	if (wait_us > 0) {
		timer_after_ms(env, &all->throttle_timer, wait_us / 1000 + 1);
		return false;
	}
	return all->n_held[WORK_SEGMENT] == 0 ||
	       atomic_load(&b->n_uploads) < (c->n_uploads < 0 ? UPLOADS_DEFAULT : c->n_uploads);
}

static bool has_free_slot(struct tier_tasks *all, enum task_work kind)
{
	switch ((int)kind) {
	case WORK_SEGMENT: return !all->is_store_failing && may_begin_segment(all);
	case WORK_CHECKPOINT: return !all->is_store_failing && all->n_held[kind] < CHECKPOINTS_MAX;
	case WORK_DELETION:
		return all->n_held[kind] < DELETIONS_MAX &&
		       env_mono_ms(all->shard->env) >= all->next_deletion_ms;
	default: return all->n_held[kind] < REQUESTS_MAX;
	}
}

static void set_held(struct tier_task *t, enum task_work kind, bool is_held)
{
	int32_t change = is_held - t->slots[kind].is_held;

	list_remove(&t->slots[kind].node);
	t->slots[kind].is_held = is_held;
	t->shard->tier_tasks->n_held[kind] += change;
	if (kind == WORK_SEGMENT && change != 0)
		atomic_fetch_add(&t->shard->broker->n_uploads, change);
}

bool task_take_slot(struct tier_task *t, enum task_work kind)
{
	struct task_slot *slot = &t->slots[kind];

	if (!slot->is_held && list_empty(&slot->node))
		list_push_back(&t->shard->tier_tasks->queues[kind], &slot->node);
	return slot->is_held;
}

void task_release_slot(struct tier_task *t, enum task_work kind)
{
	set_held(t, kind, false);
}

void task_grant_slots(struct tier_tasks *all)
{
	for (enum task_work kind = 0; kind < WORK_KINDS; kind++)
		LIST_FOR (slot, &all->queues[kind], struct task_slot, node) {
			if (!has_free_slot(all, kind))
				break;
			set_held(slot->task, kind, true);
			task_schedule(slot->task);
		}
}

/* Unlike another upload, writing the store's id again leaves no garbage if it fails.  So the
 * metadata does not grow during an outage. */
static void run_probe(struct job *job)
{
	struct tier_tasks *all = CONTAINER_OF(job, struct tier_tasks, probe.job);
	const struct broker *b = all->shard->broker;
	struct store_probe *probe = &all->probe;
	struct text why;

	text_init(&why, probe->why, sizeof(probe->why));
	probe->error = store_id_rewrite(b->object_store, b->cluster_id, probe->store_id, &why);
}

static void on_probed(struct job *job)
{
	struct tier_tasks *all = CONTAINER_OF(job, struct tier_tasks, probe.job);

	all->probe.is_running = false;
	all->probe.due_ms = env_mono_ms(all->shard->env) + PROBE_TICKS * all->tick_ms;
	all->is_store_failing = all->probe.error != ERR_OK;
	store_monitor_note_result(all->shard, &(struct store_result){ .use = STORE_UPLOAD,
								      .error = all->probe.error,
								      .why = all->probe.why });
	schedule_run(all);
}

void task_probe_store(struct tier_tasks *all)
{
	struct store_probe *probe = &all->probe;
	uint64_t store_id = store_monitor_get_id(all->shard->broker);

	if (!all->is_store_failing || probe->is_running ||
	    env_mono_ms(all->shard->env) < probe->due_ms || store_id == 0)
		return;
	probe->is_running = true;
	probe->store_id = store_id;
	probe->job = (struct job){ .work = run_probe, .done = on_probed, .priority = JOB_UPLOAD };
	env_submit(all->shard->env, &probe->job);
}
