/* seen_position.c - see seen_position.h. */
#include "broker/link/seen_position.h"

#include <stdatomic.h>

#include "broker/log/format/logdir.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/meta/replica_dirs.h"

#define SYNC_AFTER_MS 200
#define RETRY_MS 10000

static void on_timer(void *arg);
static void start_write(struct seen_dir *);

/* The highest position counts: some directory may be new, or restored from a copy. */
void seen_open(struct seen *s, struct broker *b, void (*on_progress)(struct seen *))
{
	const struct dirs *dirs = b->dirs;

	*s = (struct seen){ .broker = b, .env = b->shards[0]->env, .on_progress = on_progress };
	s->wanted.broker_epoch = -1;
	for (int i = 0; i < dirs->n; i++) {
		s->dirs[i] = (struct seen_dir){ .seen = s, .dir = i, .written = s->wanted };
		s->dirs[i].withholds_id = dirs->v[i].is_new && dirs->v[i].has_replicas;
		timer_init(&s->dirs[i].timer, on_timer, &s->dirs[i]);
	}
	for (int i = 0; i < dirs->n; i++) {
		struct position_file f;
		enum err e = atomic_load(&dirs->v[i].offline)
				     ? ERR_NOT_FOUND
				     : position_file_read(s->env, dirs->v[i].path, &f);

		if (e && e != ERR_NOT_FOUND)
			log_warn("controller",
				 "the saved metadata position is unreadable, ignoring it",
				 F_Z("dir", dirs->v[i].path), F_Z("error", err_text(e)));
		if (e || f.cluster != position_file_hash_cluster(dirs->cluster_id))
			continue;
		if (f.offset == 0) {
			s->was_adopted = true;
			s->kafka_epoch = i64_max(s->kafka_epoch, f.epoch);
		}
		if (f.offset <= s->position.offset)
			continue;
		s->position = (struct history_position){ f.offset, f.epoch, f.term_id,
							 f.highest_epoch, f.next_producer_id };
		s->is_exact = f.broker_epoch >= 0 && f.broker_epoch == dirs_previous_epoch(dirs);
	}
	b->seen_at_start = s->position;
}

static bool is_offline(const struct seen_dir *d)
{
	return atomic_load(&d->seen->broker->dirs->v[d->dir].offline);
}

static void schedule_timer(struct seen_dir *d, int64_t ms)
{
	struct env *env = d->seen->env;

	if (!d->seen->is_stopped &&
	    (!d->timer.set || d->timer.at_us > env_mono_us(env) + ms * 1000))
		timer_after_ms(env, &d->timer, ms);
}

static void write_state(struct job *job)
{
	struct seen_dir *d = CONTAINER_OF(job, struct seen_dir, write_job);
	const struct broker *b = d->seen->broker;

	d->has_failed = d->writes_id && !dirs_record_identity(b->dirs, d->dir, b->conf->node_id);
	if (d->writing.broker_epoch != d->written.broker_epoch)
		dirs_record_epoch(b->dirs, d->dir, d->writing.broker_epoch);
	if (d->writing.file.offset > 0 &&
	    (d->opened ? !is_offline(d) : dirs_check(b->dirs, d->dir)))
		d->has_failed |= position_file_write(job->home, b->dirs->v[d->dir].path, &d->opened,
						     &d->writing.file) != ERR_OK;
}

/* Without a recorded id, the next start would take the directory for a replaced disk, and the
 * partitions that the broker has led meanwhile would wait for an operator. */
static bool is_anonymous(const struct seen *s)
{
	for (const struct seen_dir *d = s->dirs; d < s->dirs + s->broker->dirs->n; d++)
		if (!d->is_blank)
			return false;
	return true;
}

static void note_identity(struct seen_dir *d)
{
	const struct dir *dir = &d->seen->broker->dirs->v[d->dir];
	bool was_anonymous = is_anonymous(d->seen);

	d->is_blank = d->has_failed && !dir->is_recorded && !dir->has_replicas;
	if (!was_anonymous && is_anonymous(d->seen))
		log_error("dirs",
			  "no log directory has room for meta.properties: the new broker stays "
			  "fenced until one has free space",
			  F_Z("path", dir->path));
}

static void finish_write(struct job *job)
{
	struct seen_dir *d = CONTAINER_OF(job, struct seen_dir, write_job);
	struct seen *s = d->seen;

	note_identity(d);
	d->is_writing = false;
	d->written = d->writing;
	d->must_retry = d->has_failed;
	d->is_dirty = true;
	if (!d->file) /* once, because the sync job reads it */
		d->file = d->opened;
	atomic_store(&s->broker->dirs->v[d->dir].seen_offset, d->written.file.offset);
	schedule_timer(d, SYNC_AFTER_MS);
	if (d->written.version != s->wanted.version)
		start_write(d);
	if (!s->is_stopped)
		s->on_progress(s);
}

/* Metadata waits for this write, so it must not queue behind thousands of syncs or openings. */
static void start_write(struct seen_dir *d)
{
	if (d->is_writing || is_offline(d))
		return;
	d->is_writing = true;
	d->writing = d->seen->wanted;
	d->writes_id = !d->withholds_id;
	d->write_job = (struct job){ .work = write_state,
				     .done = finish_write,
				     .disk = dirs_get_disk(d->dir),
				     .priority = JOB_READ };
	env_submit(d->seen->env, &d->write_job);
	schedule_timer(d, SYNC_AFTER_MS);
}

static void start_writes(struct seen *s)
{
	s->wanted.version++;
	for (int i = 0; i < s->broker->dirs->n; i++)
		start_write(&s->dirs[i]);
}

void seen_register(struct seen *s, int64_t broker_epoch)
{
	atomic_store(&s->broker->dirs->broker_epoch, broker_epoch);
	s->wanted.broker_epoch = broker_epoch;
	start_writes(s);
}

static bool has_unassigned_replica(const struct broker *b, int dir, const struct image *im)
{
	STRMAP_FOR (slot, &b->dirs->found) {
		const struct dirs_row *row = slot->value;
		const struct image_partition *ip;
		const struct image_topic *t;
		struct str topic;
		int32_t number;

		if (row->dir == dir && logdir_parse(row->name, &topic, &number) &&
		    (t = image_topic_named(im, topic)) && (ip = image_partition(t, number)) &&
		    dirs_found(b->dirs, row->name, t->id) == row &&
		    replica_dirs_is_missing(im, ip, b->conf->node_id))
			return true;
	}
	return false;
}

void seen_release_ids(struct seen *s, const struct image *im)
{
	for (struct seen_dir *d = s->dirs; d < s->dirs + s->broker->dirs->n; d++)
		if (d->withholds_id)
			d->withholds_id = has_unassigned_replica(s->broker, d->dir, im);
}

void seen_save(struct seen *s)
{
	const struct history_position *p = &s->position;

	s->wanted.file = (struct position_file){ position_file_hash_cluster(s->broker->cluster_id),
						 s->is_exact ? s->wanted.broker_epoch : -1,
						 p->offset,
						 p->epoch,
						 p->term_id,
						 p->highest_epoch,
						 p->next_producer_id };
	start_writes(s);
}

static bool is_awaited(const struct seen_dir *d)
{
	return d->is_writing && !is_offline(d) && !dirs_is_stalled(d->seen->broker->dirs, d->dir);
}

bool seen_is_registered(const struct seen *s)
{
	for (const struct seen_dir *d = s->dirs; d < s->dirs + s->broker->dirs->n; d++)
		if (d->written.broker_epoch != s->wanted.broker_epoch && is_awaited(d))
			return false;
	return !is_anonymous(s);
}

bool seen_is_saved(const struct seen *s)
{
	bool is_any_awaited = false;

	for (const struct seen_dir *d = s->dirs; d < s->dirs + s->broker->dirs->n; d++) {
		if (d->written.version == s->wanted.version && !d->must_retry && !is_offline(d))
			return true;
		is_any_awaited |= is_awaited(d);
	}
	return !is_any_awaited;
}

bool seen_is_adopted(const struct seen *s)
{
	return s->was_adopted && s->position.offset == 0;
}

/* The logs and checkpoints find out for themselves whether a disk has failed. */
static void sync_file(struct job *job)
{
	struct seen_dir *d = CONTAINER_OF(job, struct seen_dir, sync_job);
	struct dirs *dirs = d->seen->broker->dirs;
	struct env *env = d->seen->env;

	if (!is_offline(d) && d->file->ops->sync(d->file) == ERR_OK && !d->is_name_synced &&
	    dirs_check(dirs, d->dir))
		d->is_name_synced = env->files->sync_dir(env, dirs->v[d->dir].path) == ERR_OK;
}

static void finish_sync(struct job *job)
{
	struct seen_dir *d = CONTAINER_OF(job, struct seen_dir, sync_job);

	d->is_syncing = false;
	if (d->is_dirty)
		schedule_timer(d, SYNC_AFTER_MS);
}

static void start_sync(struct seen_dir *d)
{
	d->is_dirty = false;
	if (!d->file)
		return;
	d->is_syncing = true;
	d->sync_job = (struct job){ .work = sync_file,
				    .done = finish_sync,
				    .disk = dirs_get_disk(d->dir) };
	env_submit(d->seen->env, &d->sync_job);
}

static void on_timer(void *arg)
{
	struct seen_dir *d = arg;

	if (d->is_dirty && !d->is_syncing)
		start_sync(d);
	else if (d->must_retry)
		start_write(d);
	if (d->is_writing || d->must_retry)
		schedule_timer(d, d->is_writing ? SYNC_AFTER_MS : RETRY_MS);
	d->seen->on_progress(d->seen); /* the directory may have stalled */
}

void seen_stop(struct seen *s)
{
	s->is_stopped = true;
	for (int i = 0; i < s->broker->dirs->n; i++)
		timer_clear(s->env, &s->dirs[i].timer);
}

/* Before the clean-shutdown marker, which makes the position count as exact after a power loss. */
void seen_close(struct seen *s)
{
	seen_stop(s);
	for (struct seen_dir *d = s->dirs; d < s->dirs + s->broker->dirs->n; d++) {
		if (d->file)
			sync_file(&d->sync_job);
		file_put(d->file);
	}
}
