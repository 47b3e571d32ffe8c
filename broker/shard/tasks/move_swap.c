/* move_swap.c - the future log takes the place of the present one, within one turn of the shard.
 *
 * The future directory gets the partition's name, then the present one is retired.  A crash between
 * the two renames, or a present directory that fails then, leaves the partition in both: the next
 * start chooses one (second_copy.h). */
#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/format/epoch_file.h"
#include "broker/log/holes.h"
#include "broker/log/log.h"
#include "broker/log/format/partition_meta.h"
#include "broker/shard/dirs/dir_assignments.h"
#include "broker/log/start_marker.h"
#include "broker/shard/dirs/second_copy.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/tasks/move_priv.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"

static enum err rename_if_free(struct move *, char retired[LOGDIR_NAME_MAX]);
static enum err rename_both(struct move *, const char *to, char retired[LOGDIR_NAME_MAX]);
static void stay(struct partition *);
static enum err write_epochs(struct move *);

/* Nothing is appended meanwhile, as this is one turn of the shard: it waits for the device as a
 * truncation does. */
enum err move_swap(struct move *m)
{
	struct partition *p = m->p;
	struct dirs *dirs = p->shard->broker->dirs;
	char retired[LOGDIR_NAME_MAX] = "";
	int from = p->dir;
	enum err e = ERR_OK;

	ASSERT(p->n_jobs == 0 && plog_end(m->log) == plog_end(p->log));
	/* What was acknowledged as being on a disk must be on this one, too. */
	if (p->conf.flush_ack == TOPIC_ACK_SYNCED && (e = plog_flush_now(m->log)))
		return e;
	if (plog_start(p->log) > plog_start(m->log))
		e = plog_advance_start(m->log, plog_start(p->log));
	if (!e && plog_start(p->log) > 0) /* the checkpoint over there does not have it yet */
		e = start_marker_put(p->shard->env, m->path, plog_start(p->log));
	if (e || (e = write_epochs(m)) || (e = copy_state_write_beside(p, m->path)) ||
	    (e = move_write_beside(m)) ||
	    (e = partition_meta_place(p->shard->env, m->path, p->topic_id, dirs_placement(dirs))) ||
	    (e = rename_if_free(m, retired)))
		return e;
	plog_drop(p->log);
	p->log = m->log;
	m->log = NULL;
	plog_share_files(p->log, &p->shard->files, p);
	p->dir = m->dir;
	dir_assignments_schedule(p->shard);
	p->lacks_producers = false;
	aborts_saved(p, plog_end(p->log));
	atomic_fetch_sub(&dirs->v[from].n_partitions, 1);
	atomic_fetch_add(&dirs->v[p->dir].n_partitions, 1);
	log_info("move", "done", F_Z("partition", p->dir_name), F_Z("from", dirs->v[from].path),
		 F_Z("to", dirs->v[p->dir].path), F_I64("log_end", plog_end(p->log)));
	if (retired[0])
		removal_of_retired(p, from, retired);
	flushing_tell(p);
	PARTITION_NOTIFY(flushed, p); /* whatever waited for the old one's flush */
	return ERR_OK;
}

/* Another topic of this name may lie there: one that is on its way out, or the next one, which
 * another shard has heard of first. */
static enum err rename_if_free(struct move *m, char retired[LOGDIR_NAME_MAX])
{
	struct partition *p = m->p;
	struct dirs *dirs = p->shard->broker->dirs;
	char to[PARTITION_PATH_MAX];
	struct uuid id;
	enum err e;

	if (!dirs_name_take(dirs, p->dir_name))
		return ERR_LOCKED;
	snprintf(to, sizeof(to), "%s/%s", dirs->v[m->dir].path, p->dir_name);
	if (!(e = second_copy_vacate(p->shard->env, dirs, m->dir, p->dir_name))) {
		e = partition_meta_read(p->shard->env, to, &id);
		e = !e && !uuid_eq(id, p->topic_id) ? ERR_LOCKED : rename_both(m, to, retired);
	}
	dirs_name_give(dirs, p->dir_name);
	return e;
}

/* The new name first: a crash may leave the partition twice, never not at all.  A failure of the
 * second is the old directory's, and the replica is no longer in it. */
static enum err rename_both(struct move *m, const char *to, char retired[LOGDIR_NAME_MAX])
{
	struct partition *p = m->p;
	struct env *env = p->shard->env;
	struct dirs *dirs = p->shard->broker->dirs;
	enum err e = env->files->rename(env, m->path, to);

	if (e == ERR_NOSPACE)
		return e; /* nothing has changed */
	if (!e && plog_is_shortage(e = env->files->sync_dir(env, dirs->v[m->dir].path)) &&
	    env->files->rename(env, to, m->path) == ERR_OK)
		return e;
	if (e) {
		dirs_fail(dirs, m->dir);
		stay(p);
		return e;
	}
	plog_moved(m->log, to);
	e = logdir_retire(env, dirs->v[p->dir].path, p->dir_name, prng_uuid(&env->prng),
			  LOGDIR_DELETE, retired);
	if (e) {
		retired[0] = '\0';
		dirs_fail(dirs, p->dir);
	}
	return ERR_OK;
}

/* The name may be there all the same: the present copy is the one that was placed last. */
static void stay(struct partition *p)
{
	struct dirs *dirs = p->shard->broker->dirs;
	char path[PARTITION_PATH_MAX];

	partition_path(p, path);
	if (partition_meta_place(p->shard->env, path, p->topic_id, dirs_placement(dirs)))
		dirs_fail(dirs, p->dir);
}

static enum err write_epochs(struct move *m)
{
	const struct epoch_cache *c = &m->p->epochs;
	struct epoch_row *v = mem_alloc(sizeof(*v) * (size_t)(c->n + 1));
	enum err e;

	for (int32_t i = 0; i < c->n; i++)
		v[i] = (struct epoch_row){ c->v[i].epoch, c->v[i].start_offset };
	e = epoch_file_write(m->p->shard->env, m->path, v, c->n);
	mem_free(v);
	return e;
}

/* Producers and aborted transactions as of the log's end: of an older state the copy has the
 * batches that follow it. */
enum err move_write_beside(struct move *m)
{
	enum err e = plog_was_compacted(m->p->log) ? plog_expect_holes(m->log) : ERR_OK;

	if (!e && m->producers != plog_end(m->p->log))
		e = persist_producers_beside(m->p, m->log, m->path);
	if (!e)
		m->producers = plog_end(m->p->log);
	return e;
}
