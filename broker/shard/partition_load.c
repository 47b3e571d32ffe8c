/* partition_load.c - see partition_open_priv.h.  Epochs and producers are the job's until it is
 * back. */
#include <stdatomic.h>

#include "broker/log/holes.h"
#include "broker/log/log.h"
#include "broker/log/format/logdir.h"
#include "broker/log/format/partition_meta.h"
#include "broker/log/journal/journal_replay.h"
#include "broker/shard/dirs/second_copy.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition_open_priv.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/replication/lost_start.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/trash/trash.h"
#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_stage.h"
#include "common/base/log.h"
#include "common/base/mark.h"

static enum err load(struct open_job *, struct plog_names *);
static enum err learn_epochs_again(struct open_job *);
static void note_epoch(void *arg, const struct batch *);
static enum err claim(struct open_job *);
static enum err make_directory(struct open_job *, bool has_no_metadata);
static enum err adopt_staged(struct open_job *);
static void note_claimed(const struct open_job *);
static enum err is_nobodys(const struct open_job *, bool *);
static bool is_missing(struct env *, const char *path);
static void ignore(void *arg, const struct file_name *);
static void distrust(struct open_job *);

/* The replay that a full disk has put off changes the sizes of segments. */
static enum err read_names(struct open_job *j, struct plog_names *names)
{
	const struct dir *dir = &j->p->shard->broker->dirs->v[j->p->dir];
	struct env *env = j->job.home;
	enum err e = plog_names_read(env, j->path, names);

	if (e || !dir->has_old_journal || !names->has_journal_id)
		return e;
	plog_names_free(names);
	e = journal_replay_log(env, dir->path, j->p->dir_name, &j->has_journal_gap);
	return e ? e : plog_names_read(env, j->path, names);
}

void partition_load(struct job *job)
{
	struct open_job *j = CONTAINER_OF(job, struct open_job, job);
	struct dirs *dirs = j->p->shard->broker->dirs;
	struct plog_names names;

	if (!dirs_check(dirs, j->p->dir)) {
		j->err = ERR_IO;
		return;
	}
	if (!dirs_name_take(dirs, j->p->dir_name)) {
		j->err = ERR_LOCKED;
		return;
	}
	j->has_begun = true;
	if (!(j->err = second_copy_vacate(job->home, dirs, j->p->dir, j->p->dir_name)))
		j->err = claim(j);
	dirs_name_give(dirs, j->p->dir_name);
	if (j->err)
		return;
	if (j->options.is_new) {
		j->snapshot = j->next = -1;
		j->err = plog_open(job->home, &j->options, &j->log, &j->recovery);
		return;
	}
	j->err = read_names(j, &names);
	j->options.names = j->err ? NULL : &names; /* plog_open makes a directory that is gone */
	if (!j->err || j->err == ERR_NOT_FOUND)
		j->err = load(j, &names);
	j->options.names = NULL;
	plog_names_free(&names);
	mem_free(j->aborts.verified.v);
	j->aborts = (struct loaded_aborts){ 0 };
}

static int32_t find_saved_epoch(void *arg, int64_t offset)
{
	const struct open_job *j = arg;

	return epoch_cache_at(&j->p->epochs, offset);
}

static enum err complete_producers(struct open_job *j)
{
	struct partition *p = j->p;
	enum err e;

	/* Records are missing behind the snapshot, or before it: see partition_rebuild.c. */
	if ((j->has_gap && !plog_has_holes(j->log)) ||
	    (j->next >= 0 && j->next != plog_end(j->log))) {
		producers_clear(&p->producers);
		p->doubts_producers = true;
	}
	/* A kill has interrupted a truncation, or a power loss has taken the log's end. */
	p->doubts_producers |= j->aborts.last_marker >= plog_end(j->log);
	aborts_cut(p, plog_end(j->log));
	e = partition_rebuild_now(p, j->log);
	return plog_is_shortage(e) ? ERR_OK : e; /* retried before the first append */
}

/* An empty log gets no epochs, because a full disk may have left their file outdated.  But a copy
 * must still show its source the last one.  An outdated one can only make it stop as diverged. */
static void fit_epochs(struct open_job *j)
{
	struct epoch_cache *epochs = &j->p->epochs;
	int64_t start = plog_start(j->log), end = plog_end(j->log);
	bool is_file_current = epochs->n == 1 && epochs->v[0].start_offset == end &&
			       epochs->version == j->epochs_loaded;
	int32_t last = is_file_current ? epochs->v[0].epoch : epoch_cache_at(epochs, end - 1);

	epoch_cache_truncate_end(epochs, start < end ? end : 0);
	epoch_cache_truncate_start(epochs, start);
	if (!j->is_mirrored || start < end || end == 0 || last == EPOCH_NONE)
		return;
	j->p->copy.emptied = (struct epoch_entry){ last, end };
	if (is_file_current) {
		j->epochs_loaded = epochs->version;
		epochs->changed_from = INT64_MAX;
	}
}

/* Epochs and producers are loaded first, so that the replay behind the snapshot completes them. */
static enum err load(struct open_job *j, struct plog_names *names)
{
	struct env *env = j->job.home;
	bool is_void = false;
	enum err e;

	if ((e = former_retention_load(j->p, j->path)))
		return e;
	if (names->has_damage_hint && (e = scrubbing_load_hints(j->p, j->path)))
		return e;
	if (names->is_lowered && (e = plog_point_is_void(env, j->path, &is_void)))
		return e;
	if (is_void)
		distrust(j);
	if (names->has_epochs && (e = persist_load_epochs(env, j->p, j->path)))
		return e;
	j->epochs_loaded = j->p->epochs.version;
	j->options.find_saved_epoch = find_saved_epoch;
	j->options.may_be_mixed = j->has_other_replicas && j->found &&
				  !atomic_load(&j->found->taken) &&
				  j->p->shard->broker->dirs->v[j->p->dir].is_copy;
	if ((e = persist_load_producers(env, &j->p->producers, j->path, names, INT64_MAX,
					&j->snapshot)))
		return e;
	/* A reader who is told of an abort whose marker is gone skips committed records. */
	if ((e = plog_settle_exchanges(env, j->path, names)))
		return e;
	if ((e = lost_start_detect(j, names)))
		return e;
	if ((e = aborts_load(env, j->p, j->path, names, j->snapshot, &j->aborts)))
		return e;
	/* A repair would fetch the segment's markers, but not their rows, and readers would get
	 * aborted records.  A scan ends the log at the gap, and the rest is replicated again. */
	if (j->has_other_replicas && j->aborts.lost_segment < j->options.recovery_point) {
		j->options.clean = false;
		j->options.recovery_point = j->aborts.lost_segment;
	}
	j->next = j->snapshot;
	/* What was not known to be flushed is scanned anyway, so epochs are learnt from there, too:
	 * the file may lack the last ones. */
	j->options.replay_from = i64_max(0, j->snapshot);
	if (j->p->epochs.n == 0)
		j->options.replay_from = 0; /* the file is damaged, or gone */
	if (!j->options.clean)
		j->options.replay_from = i64_min(j->options.replay_from, j->options.recovery_point);
	if ((e = plog_open(env, &j->options, &j->log, &j->recovery)) || (e = learn_epochs_again(j)))
		return e;
	scrubbing_note_emptied(j->p, j->log);
	if (j->has_journal_gap && j->recovery.corrupt_offset < 0)
		j->recovery.corrupt_offset = plog_end(j->log);
	fit_epochs(j);
	j->producers_err = complete_producers(j);
	if (!j->producers_err && j->aborts.is_damaged)
		j->producers_err = aborts_restore(env, j->p, j->log, j->path, &j->aborts);
	return ERR_OK;
}

/* The file knows at once when the log's start moves up, the checkpoint within a minute: after a
 * kill records may be back whose epochs are not, and a leader would tell its followers that an
 * epoch of before ends where the file begins. */
static enum err learn_epochs_again(struct open_job *j)
{
	struct epoch_cache *c = &j->p->epochs;

	if (c->n == 0 || c->v[0].start_offset <= plog_start(j->log))
		return ERR_OK;
	MARK(epochs_begin_above_the_log);
	epoch_cache_truncate_end(c, 0);
	return plog_replay(j->log, plog_start(j->log), note_epoch, c);
}

static void note_epoch(void *arg, const struct batch *b)
{
	epoch_cache_assign(arg, b->leader_epoch, b->base_offset);
}

static bool is_damaged_id(struct uuid found, struct uuid wanted)
{
	char text[UUID_TEXT];

	uuid_text(found, text);
	return !uuid_eq(found, wanted) && small_file_resembles_id(str_of(text), wanted);
}

/* The directory is ours when it says so, or says nothing (a kill while it was made).  One of an
 * earlier topic of this name, left from before our start, is put aside, not deleted. */
static enum err claim(struct open_job *j)
{
	struct env *env = j->job.home;
	struct dirs *dirs = j->p->shard->broker->dirs;
	const char *root = dirs->v[j->p->dir].path;
	char aside[LOGDIR_NAME_MAX];
	struct uuid id;
	enum err e = partition_meta_read(env, j->path, &id), asked = ERR_OK;
	bool is_so = false;

	/* Taken for another topic's, the log would be put aside, and an empty one might lead. */
	if (!e && is_damaged_id(id, j->p->topic_id)) {
		log_warn(
			"partition",
			"the topic id in partition.metadata is damaged and is rewritten: check the "
			"disk",
			F_Z("partition", j->p->dir_name));
		id = j->p->topic_id;
		if ((e = partition_meta_write(env, j->path, id)))
			return e;
	}
	if (!e && uuid_eq(id, j->p->topic_id)) {
		note_claimed(j);
		return ERR_OK;
	}
	/* A deleted topic of this name is still being let go by its own shard: wait for that. */
	if (!e && (!j->found || atomic_load(&j->found->taken) || j->found->is_claimed))
		return ERR_EXISTS;
	if (e == ERR_NOT_FOUND || e == ERR_CORRUPT)
		asked = is_nobodys(j, &is_so);
	if (asked)
		return asked;
	if (is_so) {
		MARK(partition_of_nobody);
		id = j->stray_id;
		e = ERR_OK;
	}
	is_so = e == ERR_NOT_FOUND && j->found && !atomic_load(&j->found->taken) &&
		is_missing(env, j->path);
	distrust(j);
	j->left = is_so ? LEFT_TAKEN : LEFT_NOTHING;
	if (!e) {
		e = logdir_set_aside(env, root, j->p->dir_name, id, aside);
		if (e == ERR_NOT_FOUND) /* put aside meanwhile, see shard_image.c */
			return ERR_EXISTS;
		if (e)
			return e;
		atomic_store(&dirs->v[j->p->dir].has_strays, true);
		log_warn("partition",
			 "the directory of an earlier topic with the same name was put aside",
			 F_Z("partition", j->p->dir_name), F_Z("as", aside));
	} else if (e == ERR_CORRUPT) {
		log_warn("partition",
			 "partition.metadata is unreadable: the broker rewrites it and scans the "
			 "log",
			 F_Z("partition", j->p->dir_name));
	} else if (e != ERR_NOT_FOUND) {
		return e;
	}
	note_claimed(j);
	if (j->is_staged && (asked = adopt_staged(j)) != ERR_NOT_FOUND)
		return asked;
	return make_directory(j, e == ERR_NOT_FOUND);
}

/* ERR_NOT_FOUND: nothing is staged.  The log is then opened as after a crash. */
static enum err adopt_staged(struct open_job *j)
{
	struct env *env = j->job.home;
	struct broker *b = j->p->shard->broker;
	const char *root = b->dirs->v[j->p->dir].path;
	char aside[LOGDIR_NAME_MAX];
	Weir__TrashEntry *staged;
	enum err e = trash_stage_read(env, root, j->p->topic_id, j->p->number, &staged);

	if (e)
		return e;
	j->left = LEFT_NOTHING;
	j->options.recovery_point = staged->recovery_point;
	j->options.start_offset = j->staged_start = staged->start;
	j->staged_high_watermark = staged->high_watermark;
	if (!is_missing(env, j->path))
		e = logdir_set_aside(env, root, j->p->dir_name, j->stray_id, aside);
	trash_begin_change(b->trash);
	if (!e)
		e = trash_stage_adopt(env, root, staged, j->path, j->is_namesake);
	trash_end_change(b->trash);
	trash_manifest_free(staged);
	return e;
}

static enum err make_directory(struct open_job *j, bool has_no_metadata)
{
	struct env *env = j->job.home;
	struct dirs *dirs = j->p->shard->broker->dirs;
	const char *root = dirs->v[j->p->dir].path;
	/* One that is there may have records, and have lost the file that says whose they are. */
	bool has_none = has_no_metadata && is_missing(env, j->path);
	enum err e;

	if ((e = env->files->mkdir(env, j->path)) != ERR_OK)
		return e;
	if (dirs_any_offline(dirs)) {
		if ((e = env->files->sync_dir(env, root)) || (e = plog_void_point(env, j->path)))
			return e;
		return partition_meta_place(env, j->path, j->p->topic_id, dirs_placement(dirs));
	}
	/* Nothing here can be missed before its first flush, which syncs these names. */
	j->options.is_new = has_none && !j->is_namesake && !j->was_tried;
	j->was_tried = true;
	if (!j->is_namesake)
		return partition_meta_put(env, j->path, j->p->topic_id);
	if ((e = env->files->sync_dir(env, root)) || (e = plog_void_point(env, j->path)))
		return e;
	return partition_meta_write(env, j->path, j->p->topic_id);
}

/* What lies there from now on is no leftover for anybody to put aside. */
static void note_claimed(const struct open_job *j)
{
	if (j->found)
		j->found->is_claimed = true;
}

static bool is_missing(struct env *env, const char *path)
{
	return env->files->list(env, path, ignore, NULL) == ERR_NOT_FOUND;
}

static void ignore(void *arg, const struct file_name *name)
{
	(void)arg;
	(void)name;
}

/* The power went before whose it is was durable: the records, if there are any, may be those of an
 * earlier topic of this name, and none of them was ever flushed. */
static enum err is_nobodys(const struct open_job *j, bool *is_so)
{
	*is_so = false;
	if (!j->options.is_unsure || j->options.recovery_point > 0)
		return ERR_OK;
	return plog_has_records(j->job.home, j->path, is_so);
}

/* The checkpoints and the clean marker do not speak of this log. */
static void distrust(struct open_job *j)
{
	j->options.clean = false;
	j->options.recovery_point = 0;
	j->options.start_offset = j->staged_start;
	if (j->left == LEFT_OURS)
		j->left = LEFT_NOTHING;
}

void partition_load_batch(void *arg, const struct batch *b)
{
	struct open_job *j = arg;

	/* The file may know epochs that a truncation took away, and offsets that others filled. */
	if (!j->options.clean && !j->is_learning)
		epoch_cache_truncate_end(&j->p->epochs, b->base_offset);
	j->is_learning = true;
	epoch_cache_assign(&j->p->epochs, b->leader_epoch, b->base_offset);
	if (b->base_offset < j->snapshot)
		return;
	j->has_gap |= j->next >= 0 && b->base_offset > j->next;
	j->next = batch_last_offset(b) + 1;
	partition_note(j->p, b, env_wall_ms(j->job.home));
}
