/* dirs_open.c - the log directories at start: lock, identity, clean marker, checkpoints, what is
 * there.
 *
 * The order is Kafka's and matters: the marker is taken away before anything else is trusted, so
 * that a crash while logs are being opened cannot look like a clean stop. */
#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/adopt.h"
#include "broker/log/format/checked_file.h"
#include "broker/log/format/checkpoint.h"
#include "broker/log/format/clean_marker.h"
#include "broker/log/format/logdir.h"
#include "broker/log/format/meta_properties.h"
#include "broker/log/format/run_marker.h"
#include "broker/log/journal/journal_replay.h"
#include "broker/shard/dirs/dir_journal.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/dirs/second_copy.h"
#include "common/base/log.h"

struct finding {
	struct dirs *dirs;
	int dir;
	enum err err;          /* the first */
	struct strmap deleted; /* name -> struct dirs_row: this broker has renamed it to -delete */
};
static enum err open_one(struct env *, const struct broker_conf *, struct dirs *, int at, char *why,
			 size_t cap);
static enum err take_markers(struct env *, struct dirs *, int at);
static enum err read_identity(struct env *, const struct broker_conf *, struct dirs *, struct dir *,
			      char *why, size_t cap);
static enum err find_all(struct finding *);
static enum err read_offsets(struct finding *, const char *name, size_t field);
static void found_one(void *arg, const char *name);
static struct dirs_row *row_new(int dir, const char *name);
static void keep_first(struct strmap *, struct dirs_row *);
static void found_again(struct finding *, struct dirs_row *first, const char *name);
static enum err learn_topic_id(const struct dirs *, struct dirs_row *);

/* An added disk has lost nothing, so it takes the epoch of the others.  If it replaces one, the
 * controller sees that an id is gone. */
static enum err adopt_empty_dirs(struct dirs *d)
{
	int64_t epoch = INT64_MAX;
	enum err e = ERR_OK;

	for (struct dir *v = d->v; v < d->v + d->n; v++)
		if (!v->is_unusable && (!v->is_new || v->has_replicas))
			epoch = i64_min(epoch, v->previous_epoch);
	for (struct dir *v = d->v; !e && epoch != INT64_MAX && v < d->v + d->n; v++) {
		if (v->is_unusable || !v->is_new || v->has_replicas)
			continue;
		v->previous_epoch = epoch;
		if ((e = run_marker_write(d->env, v->path, epoch)) == ERR_NOSPACE)
			e = ERR_OK;
	}
	return e;
}

/* A start would rename Kafka's partitions to -stray, or take the gaps of compaction for damage.
 * Only one directory has the metadata log, so all are checked before any is changed. */
static enum err refuse_kafka_dirs(struct env *env, const struct broker_conf *c, char *why,
				  size_t cap)
{
	char path[SMALL_PATH_MAX];

	for (int i = 0; i < c->n_dirs; i++) {
		snprintf(path, sizeof(path), "%.*s", (int)c->dir[i].n, c->dir[i].at);
		if (!adopt_is_needed(env, path))
			continue;
		snprintf(why, cap,
			 "log.dirs: %s has Apache Kafka's data: migrate it first with weir storage "
			 "adopt, or use empty directories",
			 path);
		return ERR_INVALID;
	}
	return ERR_OK;
}

/* A directory that cannot be written is offline, and the broker starts if it has another one.  One
 * that is locked, or belongs to another node or cluster, is refused. */
enum err dirs_open(struct env *env, const struct broker_conf *c, struct dirs **out, char *why,
		   size_t cap)
{
	struct dirs *d = mem_alloc(sizeof(*d));
	enum err e = refuse_kafka_dirs(env, c, why, cap);

	d->env = env;
	strmap_init(&d->found, prng_u64(&env->prng));
	strmap_init(&d->futures, prng_u64(&env->prng));
	strmap_init(&d->checkpointed, prng_u64(&env->prng));
	*out = d;
	if (!run_marker_works(env))
		log_warn("dirs", "the kernel's boot id is hidden, so this broker must treat a kill "
				 "as a power failure; let it read /proc/sys/kernel/random/boot_id "
				 "(in a systemd unit ProcSubset=all)");
	for (int i = 0; !e && i < c->n_dirs; i++) {
		char *path = mem_alloc(c->dir[i].n + 1);
		memcpy(path, c->dir[i].at, c->dir[i].n);
		d->v[i].path = path;
		d->v[i].previous_epoch = -1;
		d->v[i].journal = dir_journal_new(i);
		d->n = i + 1;
		e = open_one(env, c, d, i, why, cap);
	}
	if (!e && dirs_place(d) < 0)
		return ERR_IO;
	return e ? e : adopt_empty_dirs(d);
}

/* A broker starts on any full disk. */
static enum err recover_journal(struct env *env, struct dir *dir)
{
	const char *damage;
	enum err e = journal_recover(env, dir->path);

	dir->has_journal_gap = e == ERR_CORRUPT;
	if (e != ERR_NOSPACE)
		return dir->has_journal_gap ? ERR_OK : e;
	dir->has_old_journal = true;
	dir->has_journal_gap = journal_check(env, dir->path, &damage) == ERR_CORRUPT;
	log_warn("dirs",
		 "the disk is too full to replay the journal: partitions that need it open when "
		 "there is space, and flush.ack=fsync is slower until the next start",
		 F_Z("path", dir->path));
	return ERR_OK;
}

static enum err open_one(struct env *env, const struct broker_conf *c, struct dirs *d, int at,
			 char *why, size_t cap)
{
	struct dir *dir = &d->v[at];
	struct finding finding = { .dirs = d, .dir = at };
	enum err e;

	snprintf(why, cap, "log.dirs: %s cannot be used: see the line above", dir->path);
	if ((e = logdir_lock(env, dir->path, &dir->lock)) == ERR_LOCKED)
		snprintf(why, cap, "log.dirs: %s is in use by another broker", dir->path);
	dir->found_as = file_id(env, dir->path);
	if (e || (e = read_identity(env, c, d, dir, why, cap)) || (e = recover_journal(env, dir)) ||
	    (e = take_markers(env, d, at))) {
		if (e != ERR_IO || c->n_dirs == 1)
			return e;
		log_error("dirs",
			  "a log directory cannot be used and is offline: repair it or remove it "
			  "from log.dirs, then restart the broker",
			  F_Z("path", dir->path));
		dir->is_unusable = d->has_unusable = true;
		atomic_store(&dir->offline, true);
		return ERR_OK;
	}
	strmap_init(&finding.deleted, d->found.seed);
	e = find_all(&finding);
	STRMAP_FOR (slot, &finding.deleted)
		mem_free(slot->value);
	strmap_fini(&finding.deleted);
	return e;
}

static bool is_copied_checkpoint(const struct dir *dir, const char *name)
{
	return atomic_load(&dir->has_copied_checkpoints) &&
	       (strcmp(name, CHECKPOINT_RECOVERY_POINT) == 0 ||
		(dir->has_copied_starts && strcmp(name, CHECKPOINT_LOG_START) == 0));
}

static enum err find_all(struct finding *f)
{
	static const struct {
		const char *name;
		size_t field;
	} kept[] = {
		{ CHECKPOINT_RECOVERY_POINT, offsetof(struct dirs_row, recovery_point) },
		{ CHECKPOINT_HIGH_WATERMARK, offsetof(struct dirs_row, high_watermark) },
		{ CHECKPOINT_LOG_START, offsetof(struct dirs_row, log_start) },
		{ CHECKPOINT_COMPACTED, offsetof(struct dirs_row, compacted_to) },
		{ CHECKPOINT_TOMBSTONES, offsetof(struct dirs_row, tombstones_removed_to) },
		{ CHECKPOINT_LOSS_EPOCH, offsetof(struct dirs_row, passed_loss_epoch) },
	};
	enum err e = logdir_scan(f->dirs->env, f->dirs->v[f->dir].path, found_one, f);

	e = e ? e : f->err;
	for (size_t i = 0; !e && i < ARRAY_LEN(kept); i++)
		if (!is_copied_checkpoint(&f->dirs->v[f->dir], kept[i].name))
			e = read_offsets(f, kept[i].name, kept[i].field);
	return e;
}

/* Its files are from different moments, so the recovery points prove nothing: all is scanned. */
static void distrust_copy(struct dir *dir)
{
	dir->is_copy = true;
	atomic_store(&dir->has_copied_checkpoints, true);
	/* It was written over a stopped broker's files.  The log start of a deleted topic would
	 * remove records of a newer topic with the same name. */
	dir->has_copied_starts = dir->was_clean;
	log_warn("dirs",
		 "this directory has files copied from a backup or another broker: its replicas "
		 "must catch up before they may lead",
		 F_Z("path", dir->path));
}

/* A copy may have been written over newer segments, so its logs are scanned even after a clean
 * shutdown. */
static enum err read_markers(struct env *env, struct dir *dir)
{
	struct run_marker run;
	int64_t epoch;
	enum err e;

	if ((e = run_marker_read(env, dir->path, &run)) ||
	    (e = clean_marker_read(env, dir->path, &dir->was_clean, &epoch)))
		return e;
	atomic_store(&dir->has_clean_marker, dir->was_clean);
	dir->previous_epoch = !dir->was_clean ? run.broker_epoch : run.was_running ? -1 : epoch;
	if (dir->has_journal_gap) /* even a mere crash may have taken buffered records */
		dir->previous_epoch = -1;
	if (run.was_running && (dir->was_clean || run.is_copy))
		distrust_copy(dir);
	dir->had_old_release = run.is_old;
	dir->was_clean &= !run.was_running && !run.is_copy;
	return ERR_OK;
}

/* Only the markers show that checkpoints are a copy's, so they change last.  The clean-shutdown
 * marker's epoch is written into the run marker at once: a process that never comes to register
 * must not look like a loss. */
static enum err take_markers(struct env *env, struct dirs *d, int at)
{
	struct dir *dir = &d->v[at];
	enum err e = read_markers(env, dir);

	if (!e && !(e = dirs_remove_copied_checkpoints(d, at)))
		e = dirs_remove_clean_marker(d, at);
	if (e == ERR_NOSPACE)
		atomic_store(&dir->is_full, true);
	else if (e)
		return e;
	if (!atomic_load(&dir->has_copied_checkpoints))
		e = run_marker_write(env, dir->path, dir->previous_epoch);
	return e == ERR_NOSPACE ? ERR_OK : e;
}

/* A directory of another node or cluster must never be written to. */
static enum err read_identity(struct env *env, const struct broker_conf *c, struct dirs *d,
			      struct dir *dir, char *why, size_t cap)
{
	struct meta_properties m;
	enum err e = meta_properties_read(env, dir->path, &m);

	if (e == ERR_NOT_FOUND) {
		dir->id = prng_uuid(&env->prng);
		dir->is_new = true;
		return ERR_OK;
	}
	if (e) {
		snprintf(why, cap, "log.dirs: %s/meta.properties cannot be read: %s%s", dir->path,
			 err_text(e),
			 e == ERR_CORRUPT ? "; if this is the broker's own directory, remove the "
					    "file, and it is written again"
					  : "");
		return e;
	}
	if (m.node_id != c->node_id) {
		snprintf(why, cap,
			 "log.dirs: %s belongs to node %d, not to node.id=%d: correct node.id, "
			 "log.dirs or the directory's meta.properties",
			 dir->path, m.node_id, c->node_id);
		return ERR_INVALID;
	}
	if (d->cluster_id[0] && m.cluster_id[0] && strcmp(d->cluster_id, m.cluster_id) != 0) {
		snprintf(why, cap, "log.dirs: %s belongs to cluster %s, another one to %s",
			 dir->path, m.cluster_id, d->cluster_id);
		return ERR_INVALID;
	}
	snprintf(d->cluster_id, sizeof(d->cluster_id), "%s", m.cluster_id);
	dir->is_recorded = !uuid_is_zero(m.directory_id);
	dir->is_new = !dir->is_recorded;
	dir->id = dir->is_recorded ? m.directory_id : prng_uuid(&env->prng);
	return ERR_OK;
}

static void found_one(void *arg, const char *name)
{
	struct finding *f = arg;
	struct strmap *to = &f->dirs->found;
	struct dirs_row *was, *row;

	if (logdir_is_stray(name)) {
		atomic_store(&f->dirs->v[f->dir].has_strays, true);
		return;
	}
	row = row_new(f->dir, name);
	if (logdir_deleted_parse(str_of(row->text), &row->name)) {
		keep_first(&f->deleted, row);
		return;
	}
	if (logdir_future_parse(str_of(row->text), &row->name))
		to = &f->dirs->futures;
	was = strmap_find(to, row->name);
	f->dirs->v[f->dir].has_replicas = true;
	if (was && to == &f->dirs->futures && !strmap_find(to, str_of(row->text))) {
		strmap_put(to, str_of(row->text), row); /* no move resumes it: see remove_futures */
		return;
	}
	keep_first(to, row);
	if (was && to == &f->dirs->found)
		found_again(f, was, name);
}

static void keep_first(struct strmap *to, struct dirs_row *row)
{
	if (strmap_find(to, row->name))
		mem_free(row);
	else
		strmap_put(to, row->name, row);
}

/* Another copy of one that is known, or the directory of another topic that had this name. */
static void found_again(struct finding *f, struct dirs_row *first, const char *name)
{
	struct dirs *d = f->dirs;
	char key[LOGDIR_NAME_MAX + 16];
	struct dirs_row *row, *same = first;
	enum err e;

	snprintf(key, sizeof(key), "%s/%d", name, f->dir);
	row = row_new(f->dir, key);
	row->name.n = strlen(name);
	if ((e = learn_topic_id(d, first)) || (e = learn_topic_id(d, row))) {
		f->err = f->err ? f->err : e;
		mem_free(row);
		return;
	}
	while (same && (uuid_is_zero(row->topic_id) || !uuid_eq(same->topic_id, row->topic_id)))
		same = same->namesake;
	if (same) {
		f->err = f->err ? f->err : second_copy_resolve(d, same, f->dir, name);
		mem_free(row);
		return;
	}
	row->namesake = first->namesake;
	first->namesake = row;
	strmap_put(&d->found, str_of(row->text), row);
}

static enum err learn_topic_id(const struct dirs *d, struct dirs_row *row)
{
	char path[SMALL_PATH_MAX];
	struct uuid id;
	enum err e;

	snprintf(path, sizeof(path), "%s/%.*s", d->v[row->dir].path, (int)row->name.n,
		 row->name.at);
	if (!(e = partition_meta_read(d->env, path, &id)))
		row->topic_id = id;
	return e == ERR_NOT_FOUND || e == ERR_CORRUPT ? ERR_OK : e;
}

static struct dirs_row *row_new(int dir, const char *name)
{
	size_t n = strlen(name);
	struct dirs_row *row = mem_alloc(sizeof(*row) + n + 1);

	memcpy(row->text, name, n);
	row->name = (struct str){ row->text, n };
	row->dir = dir;
	atomic_init(&row->taken, false);
	return row;
}

/* It had records and is gone.  But after a kill the checkpoints may be older than a deletion, and
 * the name another topic's by now. */
static void note_missing(struct finding *f, const char *name)
{
	if (f->dirs->v[f->dir].was_clean || !strmap_find(&f->deleted, str_of(name)))
		keep_first(&f->dirs->checkpointed, row_new(f->dir, name));
}

/* Without the checkpoint the logs are opened as after a crash.  Only a leader knows the log starts
 * now, so these replicas fetch before they may lead: trimmed records would return. */
static enum err distrust_checkpoint(struct env *env, struct dir *dir, const char *name)
{
	enum err e;

	log_warn("dirs", "a checkpoint is damaged and is ignored: check the disk",
		 F_Z("path", dir->path), F_Z("file", name));
	dir->was_clean = false;
	if (strcmp(name, CHECKPOINT_LOG_START) != 0)
		return ERR_OK;
	dir->previous_epoch = -1;
	e = run_marker_write(env, dir->path, -1);
	return e == ERR_NOSPACE ? ERR_OK : e;
}

/* An unreadable checkpoint counts as empty: more to scan, a high watermark to learn again. */
static enum err read_offsets(struct finding *f, const char *name, size_t field)
{
	struct dirs *d = f->dirs;
	struct checkpoint cp;
	enum err e = checkpoint_read(d->env, d->v[f->dir].path, name, &cp);
	char dir_name[LOGDIR_NAME_MAX];

	if (e)
		return e == ERR_CORRUPT ? distrust_checkpoint(d->env, &d->v[f->dir], name) : e;
	/* An old release may stop cleanly without having replaced the file that we left. */
	if (cp.text && strcmp(name, CHECKPOINT_LOG_START) == 0 && !d->v[f->dir].had_old_release)
		d->v[f->dir].has_checked_starts =
			!checked_file_compare(d->env, d->v[f->dir].path, name, str_of(cp.text));
	for (int32_t i = 0; i < cp.n; i++) {
		snprintf(dir_name, sizeof(dir_name), "%.*s-%d", (int)cp.v[i].topic.n,
			 cp.v[i].topic.at, cp.v[i].partition);
		struct dirs_row *row = strmap_find(&d->found, str_of(dir_name));
		d->has_namesakes |= !row;
		if (!row && field == offsetof(struct dirs_row, high_watermark) &&
		    cp.v[i].offset > 0)
			note_missing(f, dir_name);
		while (row && row->dir != f->dir)
			row = row->namesake;
		if (!row)
			continue;
		row->is_checkpointed = true;
		*(int64_t *)(void *)((char *)row + field) = i64_max(0, cp.v[i].offset);
	}
	checkpoint_fini(&cp);
	return ERR_OK;
}
