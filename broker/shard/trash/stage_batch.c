/* stage_batch.c - see stage_batch.h. */
#include "broker/shard/trash/stage_batch.h"

#include "common/base/uuid_pb.h"

void stage_batch_init(struct stage_batch *b, struct arena *mem, size_t tasks_max)
{
	*b = (struct stage_batch){ .tasks = arena_must(mem, sizeof(*b->tasks) * (tasks_max + 1)) };
}

static bool has_partition(const struct stage_batch *b, int32_t partition)
{
	for (size_t i = 0; i < b->n_tasks; i++)
		if (b->tasks[i].sources->entry->partition == partition)
			return true;
	return false;
}

enum err stage_batch_add(struct stage_batch *b, const Weir__TrashStage *m,
			 const struct trash_source *sources, struct uuid unique)
{
	struct stage_task task = { .request = m, .sources = sources, .unique = unique };

	if (!uuid_of(&m->topic_id, &task.topic_id) || has_partition(b, sources->entry->partition))
		return ERR_INVALID;
	b->tasks[b->n_tasks++] = task;
	return ERR_OK;
}

static void run_tasks(struct job *job)
{
	struct stage_batch *b = CONTAINER_OF(job, struct stage_worker, job)->batch;
	size_t i;

	while (!atomic_load(&b->has_failed) && (i = atomic_fetch_add(&b->next, 1)) < b->n_tasks) {
		struct stage_task *t = &b->tasks[i];

		t->err = trash_stage(job->home, t->sources, t->request->n_directories, t->topic_id,
				     t->unique, t->name);
		t->is_staged = !t->err;
		if (t->err)
			atomic_store(&b->has_failed, true);
	}
}

static void end_worker(struct job *job)
{
	struct stage_batch *b = CONTAINER_OF(job, struct stage_worker, job)->batch;

	if (--b->n_running == 0)
		b->done(b);
}

void stage_batch_submit(struct stage_batch *b, struct env *env, int disk,
			void (*done)(struct stage_batch *))
{
	ASSERT(b->n_tasks > 0);
	b->done = done;
	b->n_running = (int)i64_min((int64_t)b->n_tasks, STAGE_BATCH_JOBS);
	for (int i = 0; i < b->n_running; i++) {
		struct stage_worker *w = &b->workers[i];

		w->batch = b;
		w->job = (struct job){ .work = run_tasks, .done = end_worker, .disk = disk };
		env_submit(env, &w->job);
	}
}
