/* dirs.c - the log directories while the broker runs: where replicas go, what failed, and the marks
 * of a clean end. */
#include "broker/shard/dirs/dirs.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/format/checkpoint.h"
#include "broker/log/format/clean_marker.h"
#include "broker/log/format/meta_properties.h"
#include "broker/log/format/run_marker.h"
#include "broker/shard/dirs/dir_journal.h"
#include "common/base/crc32c.h"
#include "common/base/log.h"
#include "common/meta/health/findings.h"

#define EXHAUSTED_BYTES (64 << 10)

void dirs_free(struct dirs *d)
{
	for (int i = 0; i < d->n; i++) {
		dir_journal_free(d->v[i].journal);
		file_put(d->v[i].lock);
		mem_free((void *)(uintptr_t)d->v[i].path);
	}
	STRMAP_FOR (slot, &d->found)
		for (struct dirs_row *row = slot->value, *next; row; row = next) {
			next = row->outdated;
			mem_free(row);
		}
	STRMAP_FOR (slot, &d->futures)
		mem_free(slot->value);
	strmap_fini(&d->found);
	strmap_fini(&d->futures);
	STRMAP_FOR (slot, &d->checkpointed)
		mem_free(slot->value);
	strmap_fini(&d->checkpointed);
	mem_free(d);
}

bool dirs_record_identity(struct dirs *d, int dir, int32_t node_id)
{
	struct meta_properties m = { .node_id = node_id, .directory_id = d->v[dir].id };
	enum err e;

	if (d->v[dir].is_recorded || !dirs_check(d, dir))
		return true;
	snprintf(m.cluster_id, sizeof(m.cluster_id), "%s", d->cluster_id);
	e = meta_properties_write(d->env, d->v[dir].path, &m);
	if (e == ERR_NOSPACE || e == ERR_NOFILES)
		return false;
	if (e)
		dirs_fail(d, dir);
	d->v[dir].is_recorded = !e;
	return true;
}

struct dirs_row *dirs_found(const struct dirs *d, struct str name, struct uuid topic_id)
{
	struct dirs_row *best = strmap_find(&d->found, name);

	for (struct dirs_row *row = best; row; row = row->namesake) {
		if (uuid_eq(row->topic_id, topic_id))
			return row;
		if (uuid_is_zero(row->topic_id))
			best = row;
	}
	return best;
}

bool dirs_had(const struct dirs *d, struct str name)
{
	return strmap_find(&d->checkpointed, name) != NULL;
}

static _Atomic bool *name_slot(struct dirs *d, const char *name)
{
	return &d->names[crc32c(0, name, strlen(name)) % DIRS_NAMES];
}

bool dirs_name_take(struct dirs *d, const char *name)
{
	return !atomic_exchange(name_slot(d, name), true);
}

void dirs_name_give(struct dirs *d, const char *name)
{
	atomic_store(name_slot(d, name), false);
}

bool dirs_any_offline(const struct dirs *d)
{
	bool any = false;

	for (int i = 0; i < d->n; i++)
		any |= atomic_load(&d->v[i].offline);
	return any;
}

struct placement dirs_placement(struct dirs *d)
{
	return (struct placement){ atomic_load(&d->broker_epoch),
				   1 + atomic_fetch_add(&d->n_placed, 1) };
}

bool dirs_is_any_stalled(const struct dirs *d)
{
	for (int i = 0; i < d->n; i++)
		if (dirs_is_stalled(d, i))
			return true;
	return false;
}

static int64_t rate_place(const struct dirs *d, int dir)
{
	int64_t trouble = 2 * dirs_is_stalled(d, dir) + dirs_is_full(d, dir);

	return atomic_load(&d->v[dir].n_partitions) + trouble * INT32_MAX;
}

int dirs_place(const struct dirs *d)
{
	int best = -1;

	for (int i = 0; i < d->n; i++)
		if (!atomic_load(&d->v[i].offline) &&
		    (best < 0 || rate_place(d, i) < rate_place(d, best)))
			best = i;
	return best;
}

static bool is_there(const struct dirs *d, int dir)
{
	return file_is_still(d->env, d->v[dir].path, d->v[dir].found_as);
}

bool dirs_check(struct dirs *d, int dir)
{
	if (!atomic_load(&d->v[dir].offline) && !is_there(d, dir))
		dirs_fail(d, dir);
	return !atomic_load(&d->v[dir].offline);
}

static void want_all_markers_revoked(struct dirs *d)
{
	for (int i = 0; i < d->n; i++)
		if (!atomic_exchange(&d->v[i].marker_revocation.is_wanted, true))
			atomic_store(&d->v[i].marker_revocation.is_due, true);
}

/* Beside a clean-shutdown marker, a revoked run marker would look like a copy from a backup, and
 * the next start would discard the log starts. */
static enum err revoke_both_markers(struct dirs *d, int dir)
{
	enum err e = dirs_remove_clean_marker(d, dir);

	if (e)
		log_warn("dirs", "the clean-shutdown marker cannot be removed",
			 F_Z("path", d->v[dir].path), F_Z("why", err_text(e)));
	return run_marker_revoke(d->env, d->v[dir].path);
}

/* What the kernel still shows of a failed directory need not be on the device. */
static void revoke_marker(struct dirs *d, int dir)
{
	if (!is_there(d, dir))
		log_error("dirs",
			  "a log directory is gone: was it unmounted, moved or removed? The broker "
			  "does not create it again; it is offline until it is back and the broker "
			  "is restarted",
			  F_Z("path", d->v[dir].path));
	else if (revoke_both_markers(d, dir) == ERR_OK)
		return;
	log_error("dirs",
		  "the failure cannot be recorded in this log directory: the broker records it in "
		  "the other log directories, if any",
		  F_Z("path", d->v[dir].path));
	want_all_markers_revoked(d);
}

static void run_marker_revocation(struct job *job)
{
	struct dir *v = CONTAINER_OF(job, struct dir, marker_revocation.job);
	struct dirs *d = v->marker_revocation.dirs;

	revoke_marker(d, (int)(v - d->v));
}

static void finish_marker_revocation(struct job *job)
{
	struct marker_revocation *r = CONTAINER_OF(job, struct marker_revocation, job);

	r->is_busy = false;
	dirs_record_failures(r->dirs);
}

void dirs_record_failures(struct dirs *d)
{
	for (int i = 0; i < d->n; i++)
		if (d->v[i].marker_revocation.is_busy && dirs_is_stalled(d, i))
			want_all_markers_revoked(d);
	for (int i = 0; i < d->n; i++) {
		struct marker_revocation *r = &d->v[i].marker_revocation;

		if (r->is_busy || !atomic_exchange(&r->is_due, false))
			continue;
		r->is_busy = true;
		r->dirs = d;
		r->job = (struct job){ .work = run_marker_revocation,
				       .done = finish_marker_revocation,
				       .disk = dirs_get_disk(i) };
		env_submit(d->env, &r->job);
	}
}

static void on_failure(struct nudge *n)
{
	dirs_record_failures(CONTAINER_OF(n, struct dirs, failed));
}

void dirs_set_serving(struct dirs *d, bool is_serving)
{
	if (is_serving)
		nudge_init(&d->failed, on_failure);
	d->is_serving = is_serving;
}

void dirs_fail(struct dirs *d, int dir)
{
	if (atomic_exchange(&d->v[dir].offline, true))
		return;
	atomic_store(&d->v[dir].marker_revocation.is_wanted, true);
	if (d->is_serving) {
		atomic_store(&d->v[dir].marker_revocation.is_due, true);
		nudge_send(d->env, &d->failed);
	} else {
		revoke_marker(d, dir);
		for (int i = 0; i < d->n; i++)
			if (atomic_exchange(&d->v[i].marker_revocation.is_due, false))
				revoke_marker(d, i);
	}
	log_error("dirs", "a log directory failed and is offline until restart",
		  F_Z("path", d->v[dir].path));
}

enum err dirs_remove_copied_checkpoints(struct dirs *d, int dir)
{
	struct dir *v = &d->v[dir];
	enum err e;

	if (!atomic_load(&v->has_copied_checkpoints))
		return ERR_OK;
	e = small_file_remove(d->env, v->path, CHECKPOINT_RECOVERY_POINT);
	if (!e && v->has_copied_starts)
		e = small_file_remove(d->env, v->path, CHECKPOINT_LOG_START);
	if (!e && !(e = d->env->files->sync_dir(d->env, v->path)))
		atomic_store(&v->has_copied_checkpoints, false);
	return e;
}

enum err dirs_remove_clean_marker(struct dirs *d, int dir)
{
	struct dir *v = &d->v[dir];
	enum err e;

	if (atomic_load(&v->has_copied_checkpoints))
		return ERR_NOSPACE;
	if (!atomic_load(&v->has_clean_marker))
		return ERR_OK;
	if (!(e = clean_marker_remove(d->env, v->path)))
		atomic_store(&v->has_clean_marker, false);
	return e;
}

/* A failure may come in between, and must have the last word. */
static enum err write_marker(struct dirs *d, int dir, int64_t broker_epoch)
{
	struct dir *v = &d->v[dir];
	enum err e;

	if (atomic_load(&v->marker_revocation.is_wanted))
		return ERR_OK;
	if (!(e = dirs_remove_clean_marker(d, dir)))
		e = run_marker_write(d->env, v->path, broker_epoch);
	return atomic_load(&v->marker_revocation.is_wanted) ? run_marker_revoke(d->env, v->path)
							    : e;
}

void dirs_fill(struct dirs *d, int dir)
{
	if (dirs_set_full(d, dir, true))
		log_error("dirs",
			  "the log directory is full: produce requests are refused until it has "
			  "free space",
			  F_Z("path", d->v[dir].path));
}

bool dirs_is_stalled(const struct dirs *d, int dir)
{
	return dir >= 0 && atomic_load(&d->v[dir].is_stalled);
}

bool dirs_is_full(const struct dirs *d, int dir)
{
	return atomic_load(&d->v[dir].is_full);
}

/* Some file systems never hand out their last blocks. */
bool dirs_is_exhausted(const struct dirs *d, int dir)
{
	return dirs_is_full(d, dir) && atomic_load(&d->v[dir].free_bytes) < EXHAUSTED_BYTES;
}

bool dirs_is_filling(const struct dirs *d, int dir)
{
	return dir >= 0 &&
	       (dirs_is_full(d, dir) ||
		atomic_load(&d->v[dir].free_bytes) <
			atomic_load(&d->v[dir].total_bytes) / 100 * (100 - DISK_FILLING_PERCENT));
}

bool dirs_set_full(struct dirs *d, int dir, bool is_full)
{
	if (atomic_exchange(&d->v[dir].is_full, is_full) == is_full)
		return false;
	atomic_fetch_add(&d->n_space_changes, 1);
	return true;
}

void dirs_retry_markers(struct dirs *d, int dir)
{
	struct dir *v = &d->v[dir];

	if (dirs_remove_copied_checkpoints(d, dir) == ERR_IO)
		dirs_fail(d, dir);
	if (dirs_remove_clean_marker(d, dir) == ERR_OK && atomic_load(&v->lacks_run_marker) &&
	    atomic_load(&v->free_bytes) > 0 &&
	    write_marker(d, dir, atomic_load(&d->broker_epoch)) == ERR_OK)
		atomic_store(&v->lacks_run_marker, false);
}

void dirs_unsettle(struct dirs *d, int dir)
{
	if (dir >= 0)
		atomic_store(&d->v[dir].is_unsettled, true);
}

int64_t dirs_previous_epoch(const struct dirs *d)
{
	int64_t low = INT64_MAX;

	for (int i = 0; i < d->n; i++)
		if (!d->v[i].is_unusable)
			low = i64_min(low, d->v[i].previous_epoch);
	return low;
}

bool dirs_are_unsure(const struct dirs *d)
{
	int64_t low = dirs_previous_epoch(d);

	for (int i = 0; i < d->n; i++)
		if (!d->v[i].is_unusable && d->v[i].previous_epoch != low)
			return true;
	return low < 0;
}

void dirs_record_epoch(struct dirs *d, int dir, int64_t broker_epoch)
{
	enum err e = dirs_check(d, dir) ? write_marker(d, dir, broker_epoch) : ERR_OK;
	bool is_shortage = e == ERR_NOSPACE || e == ERR_NOFILES;

	atomic_store(&d->v[dir].lacks_run_marker, is_shortage);
	if (is_shortage)
		log_warn("dirs",
			 "the run marker cannot be written: after a kill, the replicas in this log "
			 "directory count as incomplete",
			 F_Z("path", d->v[dir].path), F_Z("why", err_text(e)));
	else if (e != ERR_OK)
		dirs_fail(d, dir);
}

/* A failure is noted by revoking markers, and that may have happened meanwhile. */
void dirs_renew_marker(struct dirs *d, int dir)
{
	if (dirs_any_offline(d) || run_marker_renew(d->env, d->v[dir].path) != ERR_OK)
		return;
	if (dirs_any_offline(d) && run_marker_revoke(d->env, d->v[dir].path) != ERR_OK)
		dirs_fail(d, dir);
}

/* After an unclean end only what was opened since has been recovered. */
static bool is_recovered(const struct dirs *d, int dir)
{
	STRMAP_FOR (slot, &d->found) {
		const struct dirs_row *row = slot->value;

		if (row->dir == dir && !atomic_load(&row->taken))
			return false;
	}
	return true;
}

/* False: it stays, and the next start must replay it. */
static bool remove_journal(struct env *env, struct dirs *d, int dir)
{
	enum err e;

	if (d->v[dir].has_old_journal && !is_recovered(d, dir))
		return false;
	if ((e = journal_remove(env, d->v[dir].path)) == ERR_IO)
		dirs_fail(d, dir);
	return e == ERR_OK;
}

void dirs_mark_clean(struct env *env, struct dirs *d, int64_t broker_epoch)
{
	for (int i = 0; i < d->n; i++) {
		struct dir *dir = &d->v[i];
		int64_t epoch = broker_epoch >= 0 ? broker_epoch : dir->previous_epoch;
		enum err e;

		if (!dirs_check(d, i) || atomic_load(&dir->is_unsettled) ||
		    !remove_journal(env, d, i) || !(dir->was_clean || is_recovered(d, i)))
			continue;
		if (run_marker_prepare_stop(env, dir->path, epoch) == ERR_IO) {
			dirs_fail(d, i);
			continue;
		}
		atomic_store(&dir->has_clean_marker, true); /* even a failed write may leave it */
		e = clean_marker_write(env, dir->path, epoch);
		if (e == ERR_OK)
			run_marker_stop(env, dir->path);
		if (e != ERR_OK && e != ERR_NOFILES && e != ERR_NOSPACE)
			dirs_fail(d, i);
	}
}
