/* stage_batch.c - see stage_batch.h. */
#include "broker/shard/trash/stage_batch.h"

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/trash/trash_space.h"
#include "common/base/uuid_pb.h"

void stage_batch_init(struct stage_batch *b, const struct broker *broker, int dir,
		      struct arena *mem, size_t tasks_max)
{
	*b = (struct stage_batch){ .broker = broker,
				   .dir = dir,
				   .tasks = arena_must(mem, sizeof(*b->tasks) * (tasks_max + 1)) };
}

static bool has_partition(const struct stage_batch *b, int32_t partition)
{
	for (size_t i = 0; i < b->n_tasks; i++)
		if (b->tasks[i].sources->entry->partition == partition)
			return true;
	return false;
}

/* An interrupted restore may have left an older replica under the name that this one needs.  In
 * another log directory it could be adopted instead of this one. */
static enum err free_name(struct trash_index *x, const struct stage_task *t,
			  const struct trash_row *source, struct prng *prng)
{
	char name[LOGDIR_NAME_MAX];
	struct trash_row *row;

	trash_stage_format_name(t->topic_id, t->sources->entry->partition, name);
	row = strmap_find(&x->rows, str_of(name));
	return row && row != source ? trash_index_set_aside(x, row, prng_uuid(prng)) : ERR_OK;
}

enum err stage_batch_add(struct stage_batch *b, struct trash_index *x, const Weir__TrashStage *m,
			 const struct trash_source *v, struct prng *prng)
{
	struct stage_task task = { .request = m, .sources = v };
	size_t last = m->n_directories - 1;
	const struct trash_row *source;
	int64_t bytes = 0;
	enum err e;

	if (!uuid_of(&m->topic_id, &task.topic_id) || has_partition(b, v->entry->partition))
		return ERR_INVALID;
	if (v[last].root != x->root)
		return free_name(x, &task, NULL, prng);
	if (!(source = strmap_find(&x->rows, str_of(m->directories[last]))))
		return ERR_NOT_FOUND;
	for (size_t i = 0; i <= last; i++)
		bytes += trash_stage_copies(v[i].entry) ? v[i].entry->bytes : 0;
	b->copied_bytes += bytes;
	if (bytes > 0 && trash_is_short(b->broker, b->dir, b->copied_bytes))
		return ERR_NOSPACE;
	if ((e = free_name(x, &task, source, prng)))
		return e;
	task.unique = prng_uuid(prng);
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

void stage_batch_submit(struct stage_batch *b, struct env *env, void (*done)(struct stage_batch *))
{
	ASSERT(b->n_tasks > 0);
	b->done = done;
	b->n_running = (int)i64_min((int64_t)b->n_tasks, STAGE_BATCH_JOBS);
	for (int i = 0; i < b->n_running; i++) {
		struct stage_worker *w = &b->workers[i];

		w->batch = b;
		w->job = (struct job){ .work = run_tasks,
				       .done = end_worker,
				       .disk = dirs_get_disk(b->dir) };
		env_submit(env, &w->job);
	}
}
