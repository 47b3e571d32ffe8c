/* move_swap.c - the future log takes the place of the present one, while that is held.
 *
 * The future directory gets the partition's name, then the present one is retired.  A crash between
 * the two renames, or a present directory that fails then, leaves the partition in both: the next
 * start chooses one (second_copy.h). */
#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/format/epoch_file.h"
#include "broker/log/format/order_file.h"
#include "broker/log/log.h"
#include "broker/log/format/partition_meta.h"
#include "broker/shard/dirs/dir_assignments.h"
#include "broker/log/read_check.h"
#include "broker/log/start_marker.h"
#include "broker/shard/dirs/second_copy.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/damage_hint.h"
#include "broker/shard/tasks/move_priv.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/replication/lost_start.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/checkpoints.h"
#include "broker/shard/partition/epoch_list.h"
#include "broker/shard/partition/persist.h"
#include "common/base/log.h"

/* The partition's state, copied for the jobs. */
struct move_swap {
	struct dirs *dirs;
	int from;
	const char *name; /* the partition's */
	struct uuid unique;
	int64_t start;
	int32_t done_order;
	struct producers_copy *producers;
	bool has_lost_start, is_loss_certain;
	bool has_target_failed, has_source_failed;
	bool is_original_left; /* there was no space to rename it */
	char retired[LOGDIR_NAME_MAX];
	char damage_hint[DAMAGE_HINT_BYTES_MAX];
	int32_t n_epochs;
	struct epoch_entry epochs[];
};

/* ---- in a job of the target ------------------------------------------------------------------ */

static enum err complete_copy(struct future_log *f, const struct move_swap *s)
{
	enum err e = future_log_flush(f);

	if (!e && s->start > plog_start(f->log))
		e = plog_advance_start(f->log, s->start);
	if (!e && s->start > 0) /* the checkpoint over there does not have it yet */
		e = start_marker_put(f->env, f->path, s->start);
	if (!e)
		e = epoch_file_write(f->env, f->path, s->epochs, s->n_epochs);
	if (!e && s->done_order > 0)
		e = order_file_write(f->env, f->path, s->done_order);
	if (!e)
		e = damage_hint_write(f->env, f->path, s->damage_hint);
	if (!e && s->has_lost_start)
		e = lost_start_write(f->env, f->path, s->is_loss_certain);
	if (!e)
		e = producers_copy_write(f->env, s->producers);
	return e ? e : partition_meta_place(f->env, f->path, f->topic_id, dirs_placement(s->dirs));
}

static enum err rename_copy(struct move *m, const char *to)
{
	struct env *env = m->future.env;
	enum err e = env->files->rename(env, m->future.path, to);

	if (e == ERR_NOSPACE)
		return e; /* nothing has changed */
	if (!e &&
	    plog_is_shortage(e = env->files->sync_dir(env, m->renames->dirs->v[m->dir].path)) &&
	    env->files->rename(env, to, m->future.path) == ERR_OK)
		return e;
	m->renames->has_target_failed = e != ERR_OK;
	if (e)
		dirs_fail(m->renames->dirs, m->dir);
	else
		plog_moved(m->future.log, to);
	return e;
}

/* Another topic of this name may lie there: one that is on its way out, or the next one, which
 * another shard has heard of first. */
static enum err publish_copy(struct move *m)
{
	struct future_log *f = &m->future;
	const struct move_swap *s = m->renames;
	char to[PARTITION_PATH_MAX];
	struct uuid id;
	enum err e = second_copy_vacate(f->env, s->dirs, m->dir, s->name);

	snprintf(to, sizeof(to), "%s/%s", s->dirs->v[m->dir].path, s->name);
	if (!e && !partition_meta_read(f->env, to, &id) && !uuid_eq(id, f->topic_id))
		e = ERR_LOCKED;
	if (!e)
		e = complete_copy(f, s);
	return e ? e : rename_copy(m, to);
}

/* ---- in a job of the source ------------------------------------------------------------------ */

static enum err retire_original(struct move *m)
{
	struct move_swap *s = m->renames;

	return logdir_retire(m->future.env, s->dirs->v[s->from].path, s->name, s->unique,
			     LOGDIR_DELETE, s->retired);
}

/* The failed target may have the name all the same, so the original must be placed last. */
static enum err keep_original(struct move *m)
{
	const struct move_swap *s = m->renames;
	char path[PARTITION_PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", s->dirs->v[s->from].path, s->name);
	return partition_meta_place(m->future.env, path, m->future.topic_id,
				    dirs_placement(s->dirs));
}

/* ---- on the shard ---------------------------------------------------------------------------- */

static void end_source_job(struct move *m, enum err e)
{
	m->renames->is_original_left = m->is_published && e == ERR_NOSPACE;
	m->renames->has_source_failed = e != ERR_OK && !m->renames->is_original_left;
	log_change_release(&m->swap, m->is_published ? ERR_OK : ERR_IO);
}

static void end_publish(struct move *m, enum err e)
{
	m->is_published = e == ERR_OK;
	if (e && !m->renames->has_target_failed)
		log_change_release(&m->swap, e);
	else
		move_submit_job(m, m->renames->from, JOB_URGENT,
				e ? keep_original : retire_original, end_source_job);
}

static struct move_swap *copy_state(const struct move *m)
{
	const struct partition *p = m->p;
	struct epoch_list epochs = epoch_list_get(p);
	struct move_swap *s = mem_alloc(sizeof(*s) + sizeof(s->epochs[0]) * (size_t)epochs.n);

	s->dirs = p->shard->broker->dirs;
	s->from = p->dir;
	s->name = p->dir_name;
	s->unique = prng_uuid(&p->shard->env->prng);
	s->start = plog_start(p->log);
	s->done_order = p->copy.done_order;
	s->has_lost_start = p->reconcile.has_lost_start;
	s->is_loss_certain = p->reconcile.is_loss_certain;
	s->producers = producers_copy(p, m->end);
	producers_copy_add_aborts(s->producers, p, m->future.log);
	snprintf(s->producers->dir, sizeof(s->producers->dir), "%s/%s", s->dirs->v[m->dir].path,
		 m->name);
	damage_hint_format(p, s->damage_hint);
	s->n_epochs = epochs.n;
	for (int32_t i = 0; i < s->n_epochs; i++)
		s->epochs[i] = epochs.v[i];
	return s;
}

void move_swap_rename(struct move *m)
{
	if (m->p->doubts_producers) {
		log_change_release(&m->swap, ERR_PENDING);
	} else if (removal_has_original(m->p, m->dir) ||
		   !dirs_name_take(m->shard->broker->dirs, m->p->dir_name)) {
		log_change_release(&m->swap, ERR_LOCKED);
	} else {
		m->renames = copy_state(m);
		move_submit_job(m, m->dir, JOB_URGENT, publish_copy, end_publish);
	}
}

/* The config, the log start and the state of the partition may have changed during the jobs. */
static void adopt_copy(struct move *m, const struct move_swap *s)
{
	struct partition *p = m->p;
	struct plog_config config = partition_log_config(p);
	enum err e = plog_advance_start(m->future.log, plog_start(p->log));

	ASSERT(!e && m->end == plog_end(p->log));
	plog_drop(p->log);
	p->log = m->future.log;
	m->future.log = NULL;
	p->dir = m->dir;
	plog_set_config(p->log, &config);
	plog_distrust_all(p->log); /* the copy has not verified them */
	plog_share_files(p->log, &p->shard->files, p);
	p->lacks_producers = false;
	aborts_saved(p, m->end);
	/* A checkpoint in flight has its row in the old directory. */
	p->durable_start.checkpointing = i64_min(p->durable_start.checkpointing, s->start);
	if (p->state != PARTITION_OPEN)
		dirs_unsettle(s->dirs, p->dir);
	atomic_fetch_sub(&s->dirs->v[s->from].n_partitions, 1);
	atomic_fetch_add(&s->dirs->v[p->dir].n_partitions, 1);
	log_info("move", "done", F_Z("partition", p->dir_name),
		 F_Z("from", s->dirs->v[s->from].path), F_Z("to", s->dirs->v[p->dir].path),
		 F_I64("log_end", m->end));
	if (p->shard->is_stopping)
		return; /* the next start does the rest */
	dir_assignments_schedule(p->shard);
	if (s->is_original_left)
		removal_of_original(p, s->from);
	else if (!s->has_source_failed)
		removal_of_retired(p, s->from, s->retired);
}

void move_swap_finish(struct move *m)
{
	struct partition *p = m->p;
	struct move_swap *s = m->renames;

	if (s) {
		if (m->is_published)
			adopt_copy(m, s);
		if (s->has_source_failed) /* only now, or the replica would fail with it */
			dirs_fail(s->dirs, s->from);
		dirs_name_give(s->dirs, s->name);
		producers_copy_free(s->producers);
		mem_free(s);
	}
	m->renames = NULL;
	p->is_swapping = false;
	if (p->state == PARTITION_OPEN && !p->is_dropped)
		persist_epochs(p);
	if (p->durable_start.offset < plog_start(p->log))
		checkpoints_hurry(p->shard->broker);
}
