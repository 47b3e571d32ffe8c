/* removal.c - see removal.h.
 *
 *   queue_rename -> rename_work (job) -> file.delete.delay.ms -> remove_work (job)
 *                                     -> the trash, if it has a manifest */
#include "broker/shard/dirs/removal.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/format/logdir.h"
#include "broker/log/format/meta_properties.h"
#include "broker/log/format/partition_meta.h"
#include "broker/shard/dirs/checkpoints.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/trash/trash.h"
#include "broker/shard/trash/trash_put.h"
#include "common/base/log.h"

#define SHORT_AGAIN_MS 1000
#define CHECKPOINT_POLL_MS 20
#define CHECKPOINT_WAIT_MS 5000 /* a lack of descriptors may keep a round from completing */

struct removal {
	struct list node;   /* on shard->deletions */
	struct list queued; /* in a rename_batch */
	struct timer timer;
	struct job job;
	struct shard *shard;
	const char *root;
	int dir;               /* the same */
	struct uuid topic_id;  /* zero: whatever topic the directory belongs to */
	struct uuid spared_id; /* not zero: only if it names another topic than this */
	struct uuid unique;
	uint64_t key; /* in shard->leaving; 0: not there */
	struct dirs_row *found;
	char name[LOGDIR_NAME_MAX + 32], retired[LOGDIR_NAME_MAX];
	enum logdir_fate fate;
	struct trash_draft *draft; /* NULL: it does not go to the trash */
	bool has_manifest;
	bool is_outdated; /* `name` is that of a -stray */
	bool is_delayed;  /* the timer runs for file.delete.delay.ms */
	bool is_retired;  /* it has a name of its own */
	bool is_renamed;  /* or that was tried */
	bool is_put_off;  /* no descriptor or no space: the same again after a pause */
	bool lacks_name;  /* dirs_name_take: the same, after a shorter one */
	int64_t delay_ms;
	int64_t retired_ms; /* when the partition's name became free */
	int64_t bytes;      /* its part of dir->deleted_bytes */
};
struct rename_batch { /* of one shard in one log directory */
	struct job job;
	struct shard *shard;
	int dir;
	struct list waiting;
	struct list running; /* the job's */
};
static struct removal *removal_new(struct shard *, int dir, struct uuid topic_id);
static void count_log(struct removal *, const struct partition *);
static void take_draft(struct removal *, struct trash_draft *);
static void start_delay(struct removal *);
static void queue_rename(struct removal *);
static void start_renames(struct rename_batch *);
static void rename_work(struct job *);
static void rename_done(struct job *);
static void rename_one(struct env *, struct removal *);
static void renamed(struct removal *);
static void remove_work(struct job *);
static void remove_done(struct job *);
static void delay_over(void *arg);

/* The name is free for a new topic only when the rename is done; see claim in partition_load.c.
 * So is this partition when it is reassigned to us again: shard->leaving. */
void removal_of_dropped(struct partition *p)
{
	struct removal *r = removal_new(p->shard, p->dir, p->topic_id);

	r->key = p->is_leaving ? partition_key(p->topic_id, p->number) : 0;
	r->fate = p->verdict == DISCARD_REFUSE ? LOGDIR_STRAY : LOGDIR_DELETE;
	r->delay_ms = p->conf.file_delete_delay_ms;
	snprintf(r->name, sizeof(r->name), "%s", p->dir_name);
	count_log(r, p);
	take_draft(r, p->trash);
	p->trash = NULL;
	queue_rename(r);
}

void removal_of_future(struct shard *s, int dir, const char *name)
{
	struct removal *r = removal_new(s, dir, (struct uuid){ { 0 } });

	snprintf(r->name, sizeof(r->name), "%s", name);
	queue_rename(r);
}

void removal_of_retired(struct partition *p, int dir, const char *retired)
{
	struct removal *r = removal_new(p->shard, dir, p->topic_id);

	snprintf(r->retired, sizeof(r->retired), "%s", retired);
	r->is_retired = true;
	r->retired_ms = env_mono_ms(p->shard->env);
	r->delay_ms = p->conf.file_delete_delay_ms;
	count_log(r, p);
	start_delay(r);
}

/* In shard->leaving, beside the partition's own key. */
static uint64_t make_original_key(const struct partition *p, int dir)
{
	return partition_key(p->topic_id, p->number) + 1 + (uint64_t)dir;
}

void removal_of_original(struct partition *p, int dir)
{
	struct removal *r = removal_new(p->shard, dir, p->topic_id);

	r->key = make_original_key(p, dir);
	r->delay_ms = p->conf.file_delete_delay_ms;
	snprintf(r->name, sizeof(r->name), "%s", p->dir_name);
	map_put(&p->shard->leaving, r->key, r);
	count_log(r, p);
	queue_rename(r);
}

bool removal_has_original(const struct partition *p, int dir)
{
	return map_find(&p->shard->leaving, make_original_key(p, dir)) != NULL;
}

void removal_of_found(struct shard *s, struct dirs_row *row, struct uuid topic_id,
		      int32_t partition, struct trash_draft *draft)
{
	struct removal *r = removal_new(s, row->dir, topic_id);

	r->found = row;
	r->key = partition_key(topic_id, partition);
	r->delay_ms = s->broker->conf->topic.file_delete_delay_ms;
	snprintf(r->name, sizeof(r->name), "%.*s", (int)row->name.n, row->name.at);
	map_put(&s->leaving, r->key, r);
	take_draft(r, draft);
	queue_rename(r);
}

void removal_of_outdated(struct shard *s, const struct dirs_row *row, struct trash_draft *draft)
{
	struct removal *r = removal_new(s, row->dir, (struct uuid){ { 0 } });

	r->is_outdated = true;
	snprintf(r->name, sizeof(r->name), "%s", row->text);
	take_draft(r, draft);
	queue_rename(r);
}

void removal_put_aside(struct shard *s, struct dirs_row *row, struct uuid spared_id)
{
	struct removal *r;

	if (atomic_exchange(&row->taken, true))
		return;
	r = removal_new(s, row->dir, (struct uuid){ { 0 } });
	r->fate = LOGDIR_STRAY;
	r->spared_id = spared_id;
	r->found = row;
	snprintf(r->name, sizeof(r->name), "%.*s", (int)row->name.n, row->name.at);
	queue_rename(r);
}

static struct removal *removal_new(struct shard *s, int dir, struct uuid topic_id)
{
	struct removal *r = mem_alloc(sizeof(*r));

	r->shard = s;
	r->root = s->broker->dirs->v[dir].path;
	r->dir = dir;
	r->topic_id = topic_id;
	r->unique = prng_uuid(&s->env->prng);
	list_push_back(&s->deletions, &r->node);
	list_init(&r->queued);
	timer_init(&r->timer, delay_over, r);
	/* Thousands come at once, and take seconds: flushes must not wait behind them. */
	r->job = (struct job){ .work = remove_work,
			       .done = remove_done,
			       .disk = dirs_get_disk(dir),
			       .priority = JOB_BACKGROUND };
	return r;
}

static void count_log(struct removal *r, const struct partition *p)
{
	r->bytes = p->log ? plog_bytes(p->log) : 0;
	atomic_fetch_add(&r->shard->broker->dirs->v[r->dir].deleted_bytes, r->bytes);
}

static void removal_free(struct removal *r)
{
	atomic_fetch_sub(&r->shard->broker->dirs->v[r->dir].deleted_bytes, r->bytes);
	list_remove(&r->node);
	trash_put_free(r->draft);
	mem_free(r);
}

static void take_draft(struct removal *r, struct trash_draft *draft)
{
	r->draft = draft;
	if (draft)
		r->unique = draft->unique;
}

static void start_delay(struct removal *r)
{
	r->is_delayed = true;
	timer_after_ms(r->shard->env, &r->timer,
		       trash_is_urgent(r->shard->broker, r->dir) ? 0 : r->delay_ms);
}

void removal_hurry(struct shard *s)
{
	LIST_FOR (r, &s->deletions, struct removal, node)
		if (r->is_delayed && trash_is_urgent(s->broker, r->dir)) {
			timer_clear(s->env, &r->timer);
			start_delay(r);
		}
}

static struct rename_batch *get_batch(struct shard *s, int dir)
{
	struct rename_batch *b;

	if (!s->renames)
		s->renames = mem_alloc(sizeof(*b) * (size_t)s->broker->dirs->n);
	b = &s->renames[dir];
	if (!b->shard) {
		b->shard = s;
		b->dir = dir;
		list_init(&b->waiting);
		list_init(&b->running);
	}
	return b;
}

static void queue_rename(struct removal *r)
{
	struct rename_batch *b = get_batch(r->shard, r->dir);

	list_push_back(&b->waiting, &r->queued);
	if (list_empty(&b->running))
		start_renames(b);
}

/* Together, and their directory synced once: a topic may have thousands. */
static void start_renames(struct rename_batch *b)
{
	LIST_FOR (r, &b->waiting, struct removal, queued) {
		list_remove(&r->queued);
		list_push_back(&b->running, &r->queued);
	}
	b->job = (struct job){ .work = rename_work,
			       .done = rename_done,
			       .disk = dirs_get_disk(b->dir) };
	env_submit(b->shard->env, &b->job);
}

static void rename_work(struct job *job)
{
	struct rename_batch *b = CONTAINER_OF(job, struct rename_batch, job);
	struct dirs *dirs = b->shard->broker->dirs;
	bool has_renamed = false;

	LIST_FOR (r, &b->running, struct removal, queued) {
		if ((r->lacks_name = !dirs_name_take(dirs, r->name)))
			continue;
		rename_one(job->home, r);
		dirs_name_give(dirs, r->name);
		has_renamed |= r->is_retired;
	}
	/* A replica that is created elsewhere must know that this one may still be there.  Without
	 * a descriptor the names are right all the same, until the power fails. */
	if (has_renamed && job->home->files->sync_dir(job->home, dirs->v[b->dir].path) == ERR_IO)
		dirs_fail(dirs, b->dir);
}

/* A node's own directory may lie here and be named like a partition, as "controller-101" is. */
static bool is_a_nodes(struct env *env, const char *path)
{
	struct meta_properties whose;

	return meta_properties_read(env, path, &whose) != ERR_NOT_FOUND;
}

/* A full disk has kept a new replica from writing its partition.metadata. */
static bool is_unfinished(struct env *env, const char *path)
{
	bool has_records;

	return !is_a_nodes(env, path) && !plog_has_records(env, path, &has_records) && !has_records;
}

static void trash_outdated(struct env *env, struct removal *r, const char *path)
{
	char to[PARTITION_PATH_MAX];

	snprintf(to, sizeof(to), "%s/%s", r->root, r->draft->entry->directory);
	/* A start would remove a -delete directory whose manifest a power loss has taken. */
	r->has_manifest = r->is_retired = dirs_check(r->shard->broker->dirs, r->dir) &&
					  !trash_put_write(env, r->draft, path) &&
					  !small_file_sync(env, path, LOGDIR_MANIFEST) &&
					  !env->files->rename(env, path, to);
}

static void rename_one(struct env *env, struct removal *r)
{
	char path[PARTITION_PATH_MAX];
	struct uuid id;
	enum err e = ERR_OK;

	r->is_put_off = false;
	snprintf(path, sizeof(path), "%s/%s", r->root, r->name);
	if (r->is_outdated) {
		trash_outdated(env, r, path);
		return;
	}
	if (r->fate == LOGDIR_STRAY && r->found && (r->found->is_claimed || is_a_nodes(env, path)))
		return;
	if (!uuid_is_zero(r->topic_id)) {
		e = partition_meta_read(env, path, &id);
		/* Never a directory that a later topic of this name has made since. */
		if (!e && !uuid_eq(id, r->topic_id))
			return;
		if (e == ERR_NOT_FOUND && r->fate == LOGDIR_DELETE && is_unfinished(env, path))
			e = ERR_OK;
	}
	if (!uuid_is_zero(r->spared_id)) {
		e = partition_meta_read(env, path, &id);
		if (!e && uuid_eq(id, r->spared_id))
			return;
	}
	if (!e && r->draft) {
		enum err written = trash_put_write(env, r->draft, path);

		r->has_manifest = written == ERR_OK;
		if (written) /* with a torn one, a start would keep what the removal has left */
			(void)!small_file_remove(env, path, LOGDIR_MANIFEST);
		e = written == ERR_NOFILES ? written : ERR_OK;
	}
	if (!e)
		e = logdir_rename(env, r->root, r->name, r->unique, r->fate, r->retired);
	r->is_retired = e == ERR_OK;
	r->is_put_off = e == ERR_NOFILES || e == ERR_NOSPACE;
	if (r->fate != LOGDIR_STRAY && (e == ERR_IO || !dirs_check(r->shard->broker->dirs, r->dir)))
		dirs_fail(r->shard->broker->dirs, r->dir);
}

static void rename_done(struct job *job)
{
	struct rename_batch *b = CONTAINER_OF(job, struct rename_batch, job);

	LIST_FOR (r, &b->running, struct removal, queued) {
		list_remove(&r->queued);
		renamed(r);
	}
	if (!list_empty(&b->waiting))
		start_renames(b);
}

static void renamed(struct removal *r)
{
	struct shard *s = r->shard;

	if (r->lacks_name) {
		timer_after_ms(s->env, &r->timer, DIRS_NAME_AGAIN_MS);
		return;
	}
	if (r->is_put_off) {
		timer_after_ms(s->env, &r->timer, SHORT_AGAIN_MS);
		return;
	}
	if (r->key)
		map_remove(&s->leaving, r->key);
	if (r->fate == LOGDIR_STRAY) {
		atomic_store(&s->broker->dirs->v[r->dir].has_strays, true);
		if (r->is_retired)
			log_warn("partition",
				 "the directory belongs to no current topic and was renamed: "
				 "remove it if you do not need it",
				 F_Z("partition", r->name), F_Z("as", r->retired));
		removal_free(r);
		return;
	}
	if (r->found && r->is_retired)
		atomic_store(&r->found->taken, true); /* nothing is left there to be recovered */
	r->retired_ms = env_mono_ms(s->env);
	if (r->has_manifest && r->is_retired) {
		checkpoints_hurry(s->broker); /* a purge may follow at once */
		removal_free(r);
		return;
	}
	trash_put_free(r->draft);
	r->draft = NULL;
	r->is_renamed = true;
	start_delay(r);
}

/* After a crash, a checkpoint that lists a partition without a directory looks like lost data.
 * A full disk needs the space first. */
static bool waits_for_checkpoint(const struct removal *r)
{
	struct broker *b = r->shard->broker;

	return r->is_retired && atomic_load(&b->dirs->v[r->dir].checkpointed_ms) <= r->retired_ms &&
	       env_mono_ms(r->shard->env) - r->retired_ms < CHECKPOINT_WAIT_MS &&
	       !dirs_is_full(b->dirs, r->dir);
}

static void delay_over(void *arg)
{
	struct removal *r = arg;

	r->is_delayed = false;
	if (waits_for_checkpoint(r)) {
		checkpoints_hurry(r->shard->broker);
		timer_after_ms(r->shard->env, &r->timer, CHECKPOINT_POLL_MS);
	} else if (r->is_renamed || r->is_retired) {
		env_submit(r->shard->env, &r->job);
	} else {
		queue_rename(r);
	}
}

static void remove_work(struct job *job)
{
	struct removal *r = CONTAINER_OF(job, struct removal, job);

	enum err e = r->is_retired ? logdir_remove(job->home, r->root, r->retired) : ERR_OK;

	r->is_put_off = plog_is_shortage(e);
	if (e && !r->is_put_off)
		log_warn("retention", "a deleted partition's directory cannot be removed",
			 F_Z("dir", r->root), F_Z("name", r->retired));
}

static void remove_done(struct job *job)
{
	struct removal *r = CONTAINER_OF(job, struct removal, job);

	if (r->is_put_off) {
		timer_after_ms(r->shard->env, &r->timer, SHORT_AGAIN_MS);
		return;
	}
	removal_free(r);
}

/* Renamed directories are left to the next start. */
void removal_forget(struct shard *s)
{
	while (!list_empty(&s->deletions)) {
		struct removal *r = CONTAINER_OF(s->deletions.next, struct removal, node);
		timer_clear(s->env, &r->timer);
		removal_free(r);
	}
	mem_free(s->renames);
}
