/* dir_journal.c - see dir_journal.h. */
#include "broker/shard/dirs/dir_journal.h"

#include <stdatomic.h>

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "common/base/log.h"

#define CREATE_AGAIN_MS 60000
#define ROUNDS_MAX 16 /* of one job; then other jobs get their turn */
#define AVERAGE_ROUNDS 16
#define BUSY_WRITES 6 /* per round, on average */

struct dir_journal {
	int dir;
	_Atomic(struct journal *) journal;
	_Atomic int64_t create_at_ms;            /* not before */
	_Atomic(struct journal_batch *) waiting; /* a stack */
	_Atomic bool is_busy;                    /* its setter owns the fields below */
	struct job job;
	struct shard *shard;   /* that has submitted the job */
	enum err err;          /* of the creation */
	int64_t recent_writes; /* a moving average per round, times AVERAGE_ROUNDS */
};

static void sync_batches(struct job *);
static void finish_job(struct job *);

struct dir_journal *dir_journal_new(int dir)
{
	struct dir_journal *d = mem_alloc(sizeof(*d));

	d->dir = dir;
	return d;
}

void dir_journal_free(struct dir_journal *d)
{
	if (d)
		journal_free(atomic_load(&d->journal));
	mem_free(d);
}

static void start_job(struct dir_journal *d, struct shard *s, void (*work)(struct job *))
{
	if (atomic_exchange(&d->is_busy, true))
		return;
	d->shard = s;
	d->job = (struct job){ .disk = dirs_get_disk(d->dir), .work = work, .done = finish_job };
	env_submit(s->env, &d->job);
}

/* A batch that came while the job was ending has started none. */
static void finish_job(struct job *job)
{
	struct dir_journal *d = CONTAINER_OF(job, struct dir_journal, job);
	struct shard *s = d->shard;

	if (d->err)
		atomic_store(&d->create_at_ms, env_mono_ms(s->env) + CREATE_AGAIN_MS);
	d->err = ERR_OK;
	atomic_store(&d->is_busy, false);
	if (atomic_load(&d->waiting))
		start_job(d, s, sync_batches);
}

/* ---- creation -------------------------------------------------------------------------------- */

/* It must not make the directory full (space.h). */
static void create_file(struct job *job)
{
	struct dir_journal *d = CONTAINER_OF(job, struct dir_journal, job);
	struct broker *b = d->shard->broker;
	const char *root = b->dirs->v[d->dir].path;
	int64_t bytes = b->conf->journal_bytes, left, total;
	struct journal *journal = NULL;

	if (atomic_load(&d->journal) || !dirs_check(b->dirs, d->dir))
		return;
	d->err = job->home->files->space(job->home, root, &left, &total);
	if (!d->err && left - bytes < 2 * atomic_load(&b->free_bytes_min))
		d->err = ERR_NOSPACE;
	if (!d->err)
		d->err = journal_create(job->home, root, bytes, &journal);
	if (d->err)
		log_warn("dirs",
			 "the journal cannot be created: flush.ack=fsync syncs each segment "
			 "instead, which is slower",
			 F_Z("dir", root), F_Z("why", err_text(d->err)));
	else
		log_info("dirs", "journal created", F_Z("dir", root), F_I64("bytes", bytes));
	atomic_store(&d->journal, journal);
}

struct journal *dir_journal_open(struct shard *s, int dir)
{
	const struct dir *v = &s->broker->dirs->v[dir];
	struct journal *journal = atomic_load(&v->journal->journal);

	if (!journal && s->broker->conf->journal_bytes >= BROKER_JOURNAL_BYTES_MIN &&
	    !v->has_old_journal && !atomic_load(&v->has_clean_marker) &&
	    env_mono_ms(s->env) >= atomic_load(&v->journal->create_at_ms))
		start_job(v->journal, s, create_file);
	return journal;
}

/* ---- writing --------------------------------------------------------------------------------- */

void dir_journal_append(struct shard *s, int dir, struct journal_batch *batch)
{
	struct broker *b = s->broker;
	struct journal *journal = atomic_load(&b->dirs->v[dir].journal->journal);
	int64_t lap = journal_lap(journal);

	journal_append(journal, batch->first);
	for (int i = 0; journal_lap(journal) != lap && i < b->n_shards; i++)
		nudge_send(b->shards[i]->env, &b->shards[i]->journaling.sweep);
}

void dir_journal_submit(struct shard *s, int dir, struct journal_batch *batch)
{
	struct dir_journal *d = s->broker->dirs->v[dir].journal;

	batch->shard = s;
	batch->next = atomic_load(&d->waiting);
	while (!atomic_compare_exchange_weak(&d->waiting, &batch->next, batch))
		;
	start_job(d, s, sync_batches);
}

static void sync_round(struct dir_journal *d, struct journal_batch *batches)
{
	struct broker *b = d->shard->broker;
	struct journal *journal = atomic_load(&d->journal);
	enum err e;

	for (struct journal_batch *batch = batches; batch->next; batch = batch->next)
		batch->last->next = batch->next->first;
	d->recent_writes -= d->recent_writes / AVERAGE_ROUNDS;
	for (const struct journal_write *w = batches->first; w; w = w->next)
		d->recent_writes++;
	if ((e = journal_sync(journal, batches->first)))
		dirs_fail(b->dirs, d->dir);
	for (struct journal_batch *batch = batches, *next; batch; batch = next) {
		next = batch->next;
		batch->last->next = NULL;
		batch->err = e;
		env_post(batch->shard->env, &batch->mail);
	}
}

/* When many partitions write, fewer and larger syncs save more time than the wait costs.  There is
 * no wait with few partitions, or on a disk whose sync takes longer than the interval. */
static void sync_batches(struct job *job)
{
	struct dir_journal *d = CONTAINER_OF(job, struct dir_journal, job);
	struct journal_batch *batches;

	for (int i = 0; i < ROUNDS_MAX && (batches = atomic_exchange(&d->waiting, NULL)); i++) {
		int64_t next_us =
			env_mono_us(job->home) + d->shard->broker->conf->journal_interval_us;

		sync_round(d, batches);
		if (d->recent_writes >= (int64_t)BUSY_WRITES * AVERAGE_ROUNDS)
			env_sleep_until(job->home, next_us);
	}
}
