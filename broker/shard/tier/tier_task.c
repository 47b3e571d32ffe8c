/* tier_task.c - creates, runs and ends the tasks; see task_priv.h. */
#include "broker/shard/tier/tier_task.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/tier/task_priv.h"
#include "broker/shard/trash/trash.h"
#include "common/base/log.h"

#define STEPS_PER_TURN 64
#define TICK_MS_MAX 1000
#define CROWDED_INTERVAL_MS 10000

static struct tier_task *find_task(const struct shard *s, struct uuid topic_id, int32_t partition)
{
	return map_find(&s->tier_tasks->by_partition, partition_key(topic_id, partition));
}

static void release_slots(struct tier_task *t)
{
	task_cancel_upload(t);
	task_drop_removal(t);
	if (!t->request)
		task_release_slot(t, WORK_REQUEST);
}

static void end_task(struct tier_task *t)
{
	if (!t || t->has_ended)
		return;
	release_slots(t);
	map_remove(&t->shard->tier_tasks->by_partition, partition_key(t->topic_id, t->partition));
	if (t->p)
		t->p->tier_task = NULL;
	t->p = NULL;
	t->has_ended = true;
	task_schedule(t);
}

static struct tier_task *add_task(struct shard *s, struct uuid topic_id, int32_t partition)
{
	struct tier_task *t = mem_alloc(sizeof(*t));

	end_task(find_task(s, topic_id, partition));
	t->shard = s;
	t->topic_id = topic_id;
	t->partition = partition;
	for (int kind = 0; kind < WORK_KINDS; kind++) {
		list_init(&t->slots[kind].node);
		t->slots[kind].task = t;
	}
	list_init(&t->in_ready);
	list_push_back(&s->tier_tasks->all, &t->in_all);
	map_put(&s->tier_tasks->by_partition, partition_key(topic_id, partition), t);
	return t;
}

static void free_task(struct tier_task *t)
{
	t->is_uploading = t->is_removing = false;
	task_free_request(t);
	release_slots(t);
	list_remove(&t->in_all);
	list_remove(&t->in_ready);
	mem_free(t);
}

/* ---- leaders --------------------------------------------------------------------------------- */

static bool needs_task(const struct partition *p)
{
	return tier_is_enabled(p->topic, &p->conf) ||
	       remote_log_find(p->shard->image, p->topic_id, p->number);
}

void tier_task_refresh(struct partition *p)
{
	struct shard *s = p->shard;

	if (!s->tier_tasks || s->is_stopping || p->is_dropped || !partition_is_leader(p))
		return;
	if (!p->tier_task && needs_task(p)) {
		p->tier_task = add_task(s, p->topic_id, p->number);
		p->tier_task->p = p;
	}
	if (p->tier_task)
		task_schedule(p->tier_task);
}

/* Others may have led since the last image, so only a waiting trim outlasts the epoch. */
void tier_task_lead(struct partition *p)
{
	int64_t trim_to = p->tier_task ? p->tier_task->state.trim_to : 0;

	end_task(p->tier_task);
	tier_task_refresh(p);
	if (p->tier_task && trim_to <= p->replica.high_watermark)
		p->tier_task->state.trim_to = trim_to;
}

void tier_task_leave(struct partition *p, enum kerr e)
{
	(void)e;
	end_task(p->tier_task);
}

void tier_task_note_truncation(struct partition *p, int64_t offset)
{
	struct tier_task *t = p->tier_task;

	if (!t)
		return;
	task_cancel_upload(t);
	t->state.flush_to = i64_min(t->state.flush_to, offset);
	if (offset < t->state.trim_to)
		t->state.trim_to = 0;
	task_schedule(t);
}

bool tier_task_raise_start(struct partition *p, int64_t offset, struct discard d)
{
	tier_task_refresh(p);
	if (p->tier_task && discard_decide(d.reason, d.evidence) != DISCARD_REFUSE)
		p->tier_task->state.trim_to = i64_max(p->tier_task->state.trim_to, offset);
	return partition_get_remote(p) != NULL;
}

/* ---- deleted topics -------------------------------------------------------------------------- */

/* Two brokers may think so for a moment; the version fences them. */
static bool is_caretaker(const struct shard *s, const struct remote_log *r)
{
	const struct tier_tasks *all = s->tier_tasks;

	return r && r->deleted_ms != 0 && all->rank >= 0 &&
	       broker_shard(s->broker, r->topic_id, r->partition) == s &&
	       partition_key(r->topic_id, r->partition) % (uint64_t)all->n_active ==
		       (uint64_t)all->rank;
}

/* Returns whether the rank has changed. */
static bool update_rank(struct tier_tasks *all)
{
	const struct image *im = all->shard->image;
	int32_t rank = all->rank, n_active = all->n_active;

	all->rank = -1;
	all->n_active = 0;
	for (int32_t i = 0; i < im->n_brokers; i++) {
		if (!image_broker_active(im, im->brokers[i]->id))
			continue;
		if (im->brokers[i]->id == all->shard->broker->conf->node_id)
			all->rank = all->n_active;
		all->n_active++;
	}
	return rank != all->rank || n_active != all->n_active;
}

void tier_tasks_note_row(struct shard *s, const struct remote_log *r)
{
	struct tier_task *t;

	if (!s->tier_tasks)
		return;
	t = find_task(s, r->topic_id, r->partition);
	if (!t && is_caretaker(s, r))
		t = add_task(s, r->topic_id, r->partition);
	if (t)
		task_schedule(t);
}

/* A broker's first image also counts as a break if it merely has no saved position. */
static bool has_history_broken(const struct image *was, const struct image *im)
{
	return was ? im->n_breaks != was->n_breaks
		   : im->n_breaks > 0 && im->history.recovered.offset > 0;
}

void tier_tasks_note_image(struct shard *s, const struct image *was)
{
	const struct meta_rows *rows = s->image->remote_logs;

	if (!s->tier_tasks)
		return;
	if (has_history_broken(was, s->image) && rows) {
		s->tier_tasks->break_ms = i64_max(env_mono_ms(s->env), 1);
		if (s->id == 0)
			log_warn("tier", "the metadata may lack changes, so no object is deleted "
					 "for log.trash.retention.ms; check the topics and run "
					 "weir tier verify");
	}
	if (update_rank(s->tier_tasks))
		for (int32_t i = 0; i < meta_rows_n(rows); i++)
			tier_tasks_note_row(s, meta_rows_at(rows, i));
}

/* ---- running --------------------------------------------------------------------------------- */

static bool is_needed(const struct tier_task *t)
{
	const struct shard *s = t->shard;

	return t->p ? needs_task(t->p)
		    : is_caretaker(s, remote_log_find(s->image, t->topic_id, t->partition));
}

static void step_task(struct tier_task *t)
{
	struct tier_facts f;

	if (t->has_ended) {
		if (!t->is_uploading && !t->is_removing && !t->request)
			free_task(t);
	} else if (!is_needed(t)) {
		end_task(t);
	} else if (task_collect_facts(t, &f)) {
		tier_note_facts(&t->state, &f);
		task_step_upload(t, &f);
		task_step_deletion(t, &f);
		task_step_request(t, &f);
	} else {
		release_slots(t);
	}
}

static void run_tasks(void *arg)
{
	struct tier_tasks *all = arg;

	task_grant_slots(all);
	for (int i = 0; i < STEPS_PER_TURN && !list_empty(&all->ready); i++) {
		struct tier_task *t = CONTAINER_OF(all->ready.next, struct tier_task, in_ready);

		list_remove(&t->in_ready);
		step_task(t);
		task_grant_slots(all);
	}
	if (!list_empty(&all->ready))
		timer_after_ms(all->shard->env, &all->run_timer, 1);
}

/* With thousands of tasks the interval grows to a millisecond for each. */
static void on_tick(void *arg)
{
	struct tier_tasks *all = arg;
	const struct shard *s = all->shard;
	const struct broker_conf *conf = s->broker->conf;
	int64_t now_ms = env_mono_ms(s->env);
	bool is_tail_due = now_ms >= all->next_tail_ms;

	if (is_tail_due)
		all->next_tail_ms = now_ms + conf->retention_check_ms;
	LIST_FOR (t, &all->all, struct tier_task, in_all) {
		if (t->p && (is_tail_due || trash_is_urgent(s->broker, t->p->dir)))
			t->state.is_tail_due = true;
		task_schedule(t);
	}
	task_probe_store(all);
	timer_after_ms(s->env, &all->tick_timer,
		       i64_max(conf->tier.task_interval_ms,
			       i64_min(all->by_partition.n, CROWDED_INTERVAL_MS)));
}

void tier_tasks_start(struct shard *s)
{
	struct tier_tasks *all;

	if (!s->broker->object_store)
		return;
	all = s->tier_tasks = mem_alloc(sizeof(*all));
	all->shard = s;
	all->rank = -1;
	all->tick_ms = i64_min(s->broker->conf->tier.task_interval_ms, TICK_MS_MAX);
	map_init(&all->by_partition, s->partitions.seed);
	list_init(&all->all);
	list_init(&all->ready);
	for (int kind = 0; kind < WORK_KINDS; kind++)
		list_init(&all->queues[kind]);
	timer_init(&all->tick_timer, on_tick, all);
	timer_init(&all->run_timer, run_tasks, all);
	timer_init(&all->throttle_timer, run_tasks, all);
	timer_after_ms(s->env, &all->tick_timer, all->tick_ms);
}

void tier_tasks_stop(struct shard *s)
{
	struct tier_tasks *all = s->tier_tasks;

	if (!all)
		return;
	LIST_FOR (t, &all->all, struct tier_task, in_all)
		end_task(t);
	timer_clear(s->env, &all->tick_timer);
	timer_clear(s->env, &all->run_timer);
	timer_clear(s->env, &all->throttle_timer);
}

void tier_tasks_free(struct shard *s)
{
	if (!s->tier_tasks)
		return;
	LIST_FOR (t, &s->tier_tasks->all, struct tier_task, in_all)
		free_task(t);
	map_fini(&s->tier_tasks->by_partition);
	mem_free(s->tier_tasks);
}
