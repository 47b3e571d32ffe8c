/* seen_position.c - see seen_position.h. */
#include "broker/link/seen_position.h"

#include <stdatomic.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/base/shard.h"
#include "common/base/crc32c.h"
#include "common/base/log.h"

#define SYNC_AFTER_MS 200
#define RETRY_MS 10000

static void on_timer(void *arg);

static int64_t hash_cluster(const char *cluster_id)
{
	return crc32c(0, cluster_id, strlen(cluster_id));
}

/* The highest position counts: some directory may be new, or restored from a copy. */
void seen_open(struct seen *s, struct broker *b)
{
	const struct dirs *dirs = b->dirs;

	*s = (struct seen){ .broker = b, .env = b->shards[0]->env };
	timer_init(&s->timer, on_timer, s);
	for (int i = 0; i < dirs->n; i++) {
		struct position_file f;
		enum err e = atomic_load(&dirs->v[i].offline)
				     ? ERR_NOT_FOUND
				     : position_file_read(s->env, dirs->v[i].path, &f);

		if (e && e != ERR_NOT_FOUND)
			log_warn("controller",
				 "the saved metadata position is unreadable, ignoring it",
				 F_Z("dir", dirs->v[i].path), F_Z("error", err_text(e)));
		if (e || f.cluster != hash_cluster(dirs->cluster_id) ||
		    f.offset <= s->position.offset)
			continue;
		s->position = (struct history_position){ f.offset, f.epoch, f.term_id,
							 f.highest_epoch, f.next_producer_id };
		s->is_exact = f.broker_epoch >= 0 && f.broker_epoch == dirs_previous_epoch(dirs);
	}
	b->seen_at_start = s->position;
}

static void write_files(struct seen *s)
{
	const struct history_position *p = &s->position;
	struct dirs *dirs = s->broker->dirs;
	struct position_file f = { hash_cluster(s->broker->cluster_id),
				   s->broker_epoch,
				   p->offset,
				   p->epoch,
				   p->term_id,
				   p->highest_epoch,
				   p->next_producer_id };

	s->must_retry = false;
	for (int i = 0; i < dirs->n; i++)
		if (s->files[i] ? !atomic_load(&dirs->v[i].offline) : dirs_check(dirs, i))
			s->must_retry |= position_file_write(s->env, dirs->v[i].path, &s->files[i],
							     &f) != ERR_OK;
}

void seen_save(struct seen *s, int64_t broker_epoch)
{
	s->broker_epoch = s->is_exact ? broker_epoch : -1;
	write_files(s);
	if (!s->timer.set && !s->is_stopped)
		timer_after_ms(s->env, &s->timer, SYNC_AFTER_MS);
}

/* The logs and checkpoints find out for themselves whether a disk has failed. */
static void sync_files(struct job *job)
{
	struct seen *s = CONTAINER_OF(job, struct seen, job);
	struct dirs *dirs = s->broker->dirs;

	for (int i = 0; i < dirs->n; i++) {
		struct file *f = s->syncing[i];

		if (f && !atomic_load(&dirs->v[i].offline) && f->ops->sync(f) == ERR_OK &&
		    !s->is_name_synced[i] && dirs_check(dirs, i))
			s->is_name_synced[i] =
				s->env->files->sync_dir(s->env, dirs->v[i].path) == ERR_OK;
	}
}

static void on_synced(struct job *job)
{
	struct seen *s = CONTAINER_OF(job, struct seen, job);

	s->is_syncing = false;
	if (s->must_retry && !s->timer.set && !s->is_stopped)
		timer_after_ms(s->env, &s->timer, RETRY_MS);
}

static void on_timer(void *arg)
{
	struct seen *s = arg;

	if (s->is_syncing) {
		timer_after_ms(s->env, &s->timer, SYNC_AFTER_MS);
		return;
	}
	if (s->must_retry)
		write_files(s);
	memcpy(s->syncing, s->files, sizeof(s->syncing));
	s->is_syncing = true;
	s->job = (struct job){ .work = sync_files, .done = on_synced };
	env_submit(s->env, &s->job);
}

void seen_stop(struct seen *s)
{
	s->is_stopped = true;
	timer_clear(s->env, &s->timer);
}

/* Before the clean-shutdown marker, which makes the position count as exact after a power loss. */
void seen_close(struct seen *s)
{
	seen_stop(s);
	memcpy(s->syncing, s->files, sizeof(s->syncing));
	sync_files(&s->job);
	for (int i = 0; i < BROKER_DIRS_MAX; i++)
		file_put(s->files[i]);
}
