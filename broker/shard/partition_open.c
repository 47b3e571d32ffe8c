/* partition_open.c - the birth of a partition.
 *
 *   partition_open_start -> open_tick -> partition_load (job)
 *     -> open_done -> open_end -> opened -> partition_opened: takes up its role
 *                  -> open_tick again, when there is room or the name is free
 *
 * `applied` (shard_note_applied) waits for openings: the controller counts a topic as created on
 * this broker only when its logs can be written.  It does not wait for a full or stalled disk. */
#include "broker/shard/partition_open.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/core/partition/replica_copies.h"
#include "broker/log/holes.h"
#include "broker/log/log.h"
#include "broker/log/format/logdir.h"
#include "broker/shard/balance/disk_choices.h"
#include "broker/shard/dirs/checkpoints.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/partition_open_priv.h"
#include "broker/shard/replication/replica_report.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/trash/trash.h"
#include "common/base/log.h"
#include "common/meta/replica_dirs.h"

/* A topic deleted and created again under its name, or a replica moved away and back: the old
 * directory is renamed within some ms. */
#define CLAIM_AGAIN_MS 10
#define CLAIM_AGAIN_MS_MAX 100
/* So long a namesake waits for the checkpoints to forget the one that was dropped. */
#define FORGOTTEN_MS_MAX 2000
#define STALL_WAIT_MS 3000 /* for a name that a job on another, stalled disk may hold */
#define ROOM_AGAIN_MS 1000
#define OPEN_BYTES_MIN (256 << 10) /* of the reserve: enough to retry an opening */

static struct partition *partition_new(struct shard *, const struct image_topic *, int32_t number);
static void open_done(struct job *);
static void open_tick(void *arg);
static void open_end(struct open_job *);
static void start_serving(struct partition *);
static void look_again(struct open_job *, enum open_state, int64_t after_ms);
static struct dirs_row *found_for(const struct partition *);
static struct open_job *open_job_new(struct partition *, struct dirs_row *found);
static void opened(struct open_job *);
static bool is_damage_unexpected(const struct open_job *);
static bool is_unvouched(const struct open_job *, enum replica_report_of *);
static bool had_records(const struct partition *);
static bool lacks_dirs(const struct shard *);

static void delay_applied(struct partition *p)
{
	if (!list_empty(&p->opening))
		return;
	p->opening_before = p->shard->image_before;
	list_push_back(&p->shard->openings, &p->opening);
}

/* A directory found at start is used where it lies; a new one goes to the
 * log directory that the balancer chose, or else to the emptiest. */
static void open_log(struct partition *p, const struct image_topic *t)
{
	struct shard *s = p->shard;
	int32_t number = p->number;
	struct dirs *dirs = s->broker->dirs;
	struct dirs_row *found = found_for(p);
	int staged_dir = trash_find_staged(s, t->id, number);
	struct open_job *j;

	if (found && staged_dir >= 0 && found->dir != staged_dir)
		found = NULL;
	delay_applied(p);
	p->dir = found ? found->dir : staged_dir >= 0 ? staged_dir : disk_choices_place_replica(p);
	if (p->dir < 0 || atomic_load(&dirs->v[p->dir].offline)) {
		log_error("partition", "no log directory is usable for the partition",
			  F_Z("partition", p->dir_name));
		p->state = PARTITION_OFFLINE;
		replica_report_lost(p, REPLICA_REPORT_OFFLINE);
		return;
	}
	atomic_fetch_add(&dirs->v[p->dir].n_partitions, 1);
	partition_resolve_conf(p, t);
	j = open_job_new(p, found);
	j->is_staged = staged_dir >= 0;
	j->has_other_replicas = image_partition(t, number)->replicas.n > 1;
	j->is_mirrored = image_partition(t, number)->mirroring.is_copy;
	j->remote_end = partition_get_remote(p) ? partition_get_remote(p)->end : 0;
	j->options.leader_epoch = image_partition(t, number)->leader_epoch;
	p->n_jobs++;
	open_tick(j);
}

/* At the start.  The assignment may be absent or out of date, so any replica that is not found may
 * be in a directory that is gone.  A copy in another directory than the assigned one is outdated,
 * unless an operator has put it there: then no earlier process has known it in that place. */
static bool is_in_missing_dir(const struct partition *p, const struct image_partition *ip)
{
	const struct dirs_row *found = found_for(p);
	struct shard *s = p->shard;
	bool is_recorded = replica_dirs_is_missing(s->image, ip, p->replica.self);
	const struct dir *dir;

	if (!found)
		return (is_recorded || lacks_dirs(s)) &&
		       trash_find_staged(s, p->topic_id, p->number) < 0;
	if (!is_recorded || uuid_eq(replica_dirs_get(ip, p->replica.self), REPLICA_DIR_LOST))
		return false;
	dir = &s->broker->dirs->v[found->dir];
	return !dir->is_new && (!dir->was_clean || found->is_checkpointed);
}

static void report_damaged_dir_id(const struct partition *p, const struct image_partition *ip)
{
	const struct dirs_row *found = found_for(p);
	const struct dir *dir = found ? &p->shard->broker->dirs->v[found->dir] : NULL;
	struct uuid assigned = replica_dirs_get(ip, p->replica.self);
	char have[UUID_TEXT], wanted[UUID_TEXT];

	if (!dir || uuid_eq(dir->id, assigned))
		return;
	uuid_text(dir->id, have);
	uuid_text(assigned, wanted);
	if (str_resembles(str_of(have), str_of(wanted)))
		log_error("partition",
			  "meta.properties is damaged: if partitions stay offline, set this "
			  "directory.id in it and restart the broker",
			  F_Z("path", dir->path), F_Z("directory_id", wanted));
}

void partition_open_start(struct shard *s, const struct image_topic *t, int32_t number)
{
	struct partition *p = partition_new(s, t, number);
	const struct image_partition *ip = image_partition(t, number);

	suspects_add(p);
	if (s->image_before > 0 || !is_in_missing_dir(p, ip)) {
		open_log(p, t);
		return;
	}
	log_warn("partition",
		 "the replica's log directory is gone, so records may be missing: it is offline "
		 "until the directory is back or the partition has a leader",
		 F_Z("partition", p->dir_name));
	report_damaged_dir_id(p, ip);
	p->state = PARTITION_OFFLINE;
	p->is_missing = true;
	if (s->broker->dirs->has_unusable)
		delay_applied(p);
	if (!replica_dirs_is_missing(s->image, ip, p->replica.self)) {
		delay_applied(p);
		replica_report_lost(p, REPLICA_REPORT_MISSING);
	}
	partition_open_missing(p, t);
}

void partition_open_missing(struct partition *p, const struct image_topic *t)
{
	const struct image_partition *ip = image_partition(t, p->number);

	/* As with a disk that fails later: its replicas must neither fill the other disks unasked,
	 * nor win an unclean election with an empty log. */
	if (p->shard->broker->dirs->has_unusable) {
		replica_report_lost(p, REPLICA_REPORT_OFFLINE);
		return;
	}
	if (!replica_copies_may_rebuild(p->shard->image, ip, p->replica.self)) {
		if (ip->leader == p->replica.self) /* elected by an older controller */
			replica_report_lost(p, REPLICA_REPORT_DAMAGED);
		return;
	}
	p->state = PARTITION_OPENING;
	open_log(p, t);
}

/* One that was moved away from a failed directory and called back may lie in another. */
static struct dirs_row *found_for(const struct partition *p)
{
	struct dirs *dirs = p->shard->broker->dirs;
	struct dirs_row *row = dirs_found(dirs, str_of(p->dir_name), p->topic_id);

	if (row && atomic_load(&row->taken) && atomic_load(&dirs->v[row->dir].offline))
		return NULL;
	return row;
}

static struct open_job *open_job_new(struct partition *p, struct dirs_row *found)
{
	struct shard *s = p->shard;
	struct dirs *dirs = s->broker->dirs;
	char path[PARTITION_PATH_MAX];
	struct open_job *j;

	partition_path(p, path);
	if (s->n_open_jobs++ == 0)
		arena_init(&s->open_jobs, SIZE_MAX);
	j = arena_must(&s->open_jobs, sizeof(*j) + strlen(path) + 1);
	memcpy(j->path, path, strlen(path) + 1);
	j->p = p;
	j->found = found;
	j->recovery.corrupt_offset = -1;
	j->options = (struct plog_options){ .dir = j->path,
					    .config = partition_log_config(p),
					    .replay = partition_load_batch,
					    .arg = j };
	j->options.is_crowded = s->partitions.n > (uint32_t)s->files.n_limit / 2;
	if (found) {
		j->options.clean = dirs->v[p->dir].was_clean && !atomic_load(&found->taken);
		j->options.is_unsure = dirs_are_unsure(dirs);
		/* The controller may vouch although a kill has left different epochs. */
		j->options.is_vouched = dirs_previous_epoch(dirs) >= 0;
		j->options.recovery_point = found->recovery_point;
		j->options.start_offset = found->log_start;
		j->stray_id = prng_uuid(&s->env->prng);
	}
	j->is_of_before = s->image_before == 0;
	j->image_offset = s->image->offset;
	j->since_ms = env_mono_ms(s->env);
	j->pause_ms = CLAIM_AGAIN_MS;
	j->job = (struct job){ .work = partition_load, .done = open_done, .lane = LANE_OPEN };
	timer_init(&j->again, open_tick, j);
	p->open_job = j;
	return j;
}

/* Jobs lie together and go together: between partitions they would leave holes that are too small
 * to give back, a tenth of what an idle partition takes. */
static void open_job_free(struct partition *p)
{
	p->open_job = NULL;
	if (--p->shard->n_open_jobs == 0)
		arena_fini(&p->shard->open_jobs);
}

/* The other log directories count too, because the replica may move there. */
static bool was_dropped_lately(const struct partition *p)
{
	const struct broker *b = p->shard->broker;
	int64_t dropped_ms = atomic_load(&b->dropped_ms);

	for (int i = 0; dropped_ms != 0 && i < b->dirs->n; i++)
		if (dropped_ms >= atomic_load(&b->dirs->v[i].checkpointed_ms) &&
		    (i == p->dir || !dirs_is_stalled(b->dirs, i)))
			return true;
	return false;
}

/* As found at the start.  What was open since is forgotten by them after its drop. */
static bool is_in_checkpoints(const struct open_job *j)
{
	return j->found && !atomic_load(&j->found->was_open);
}

/* Our own directory of before is still on its way out.  Or the checkpoints may still speak of
 * another log of this name: written anew once, they do not for all that come now, while each log
 * alone would need five syncs to say so. */
static bool must_wait(struct open_job *j)
{
	const struct partition *p = j->p;
	struct shard *s = p->shard;
	const struct dir *dir = &s->broker->dirs->v[p->dir];

	/* A start takes a replica that the saved metadata position lacks for a removed one. */
	if (atomic_load(&dir->seen_offset) < j->image_offset && !atomic_load(&dir->offline))
		return true;
	if (map_find(&s->leaving, partition_key(p->topic_id, p->number)) ||
	    removal_has_original(p, p->dir))
		return true;
	if (is_in_checkpoints(j) || !was_dropped_lately(p) ||
	    env_mono_ms(s->env) - j->since_ms > FORGOTTEN_MS_MAX)
		return false;
	checkpoints_hurry(s->broker);
	return true;
}

static struct partition *partition_new(struct shard *s, const struct image_topic *t, int32_t number)
{
	struct partition *p = mem_alloc(sizeof(*p));
	uint64_t key = partition_key(t->id, number);
	size_t cap = t->name.n + 13; /* "-2147483647" */

	p->shard = s;
	p->topic_id = t->id;
	p->number = number;
	p->counts = metric_row_take(&s->counts.topics, t->name);
	p->dir_name = mem_alloc(cap);
	p->topic = (struct str){ p->dir_name, t->name.n };
	p->dir = -1;
	snprintf(p->dir_name, cap, "%.*s-%d", (int)t->name.n, t->name.at, number);
	replica_init(&p->replica, s->broker->conf->node_id, s->broker->conf->lag_max_ms);
	epoch_cache_init(&p->epochs);
	producers_init(&p->producers, prng_u64(&s->env->prng));
	p->producers.copied_end = image_partition(t, number)->mirroring.copied_end;
	list_init(&p->to_journal);
	list_init(&p->in_journal);
	list_init(&p->changes);
	append_queue_init(p);
	list_init(&p->saves);
	list_init(&p->waits);
	list_init(&p->watches);
	list_init(&p->cold_loads);
	list_init(&p->disk_waiters);
	list_init(&p->in_refused_reads);
	list_init(&p->deletes);
	list_init(&p->gates);
	list_init(&p->hw_lagging);
	list_init(&p->throttled);
	list_init(&p->opening);
	list_init(&p->scrubbed.node);
	list_init(&p->follow.node);
	list_init(&p->follow.change);
	ASSERT(!map_find(&s->partitions, key));
	map_put(&s->partitions, key, p);
	return p;
}

/* ---- the steps, on the shard ----------------------------------------------------------------- */

static bool is_usable(const struct dirs *dirs, int dir)
{
	return dir >= 0 && !atomic_load(&dirs->v[dir].offline) && !dirs_is_stalled(dirs, dir);
}

/* A new replica's log directory turned out to be gone or stalled before anything was made in it.
 * True: another job has replaced this one. */
static bool place_elsewhere(struct open_job *j)
{
	struct partition *p = j->p;
	struct dirs *dirs = p->shard->broker->dirs;
	int dir = dirs_place(dirs);
	struct open_job *next;

	if (j->found || j->is_staged || j->has_begun || is_usable(dirs, p->dir) ||
	    !is_usable(dirs, dir))
		return false;
	atomic_fetch_sub(&dirs->v[p->dir].n_partitions, 1);
	atomic_fetch_add(&dirs->v[dir].n_partitions, 1);
	p->dir = dir;
	next = open_job_new(p, NULL);
	next->is_of_before = j->is_of_before;
	next->options.leader_epoch = j->options.leader_epoch;
	p->shard->n_open_jobs--;
	look_again(next, OPEN_WAITS, 0);
	return true;
}

/* `applied` has not waited for this log, so the replica may have been elected meanwhile.  It must
 * not lead before the controller knows that records are missing. */
static void report_late_damage(struct open_job *j, enum replica_report_of of)
{
	struct partition *p = j->p;

	j->log = NULL;
	p->state = PARTITION_OPENING;
	dirs_unsettle(p->shard->broker->dirs, p->dir); /* a stop would not close the log */
	delay_applied(p);
	p->opening_before = p->shard->image->offset;
	replica_report_lost(p, of);
	look_again(j, OPEN_REPORTS, CLAIM_AGAIN_MS);
}

static void await_report(struct open_job *j)
{
	struct partition *p = j->p;

	if (!p->is_dropped && !list_empty(&p->opening)) {
		look_again(j, OPEN_REPORTS, CLAIM_AGAIN_MS_MAX);
		return;
	}
	if (p->state == PARTITION_OPENING)
		p->state = PARTITION_OPEN;
	start_serving(p);
}

/* Begins it, or puts it off.  What was never begun ends here; what a full disk broke off is ended
 * by the job, which knows what lies there. */
static void open_tick(void *arg)
{
	struct open_job *j = arg;
	struct partition *p = j->p;
	bool ends = p->is_dropped || p->shard->is_stopping;

	if (!ends && place_elsewhere(j))
		return;
	if (j->state == OPEN_REPORTS) {
		await_report(j);
	} else if (ends && j->state == OPEN_WAITS) {
		j->err = ERR_EXISTS;
		open_end(j);
	} else if (!ends && must_wait(j)) {
		look_again(j, j->state, j->pause_ms);
		j->pause_ms = i64_min(2 * j->pause_ms, CLAIM_AGAIN_MS_MAX);
	} else if (!ends && j->err == ERR_NOSPACE &&
		   atomic_load(&p->shard->broker->dirs->v[p->dir].free_bytes) < OPEN_BYTES_MIN) {
		look_again(j, OPEN_LACKS, ROOM_AGAIN_MS);
	} else {
		j->state = OPEN_WORKS;
		j->is_namesake = is_in_checkpoints(j) || was_dropped_lately(p);
		partition_submit(p, &j->job);
	}
}

static void look_again(struct open_job *j, enum open_state state, int64_t after_ms)
{
	struct partition *p = j->p;
	struct shard *s = p->shard;

	j->state = state;
	timer_after_ms(s->env, &j->again, after_ms);
	if (!p->report && env_mono_ms(s->env) - j->since_ms > STALL_WAIT_MS &&
	    dirs_is_any_stalled(s->broker->dirs)) {
		list_remove(&p->opening);
		shard_note_applied(s);
	}
}

static void open_done(struct job *job)
{
	struct open_job *j = CONTAINER_OF(job, struct open_job, job);
	struct partition *p = j->p;
	bool ends = p->is_dropped || p->shard->is_stopping;

	if (!ends && place_elsewhere(j))
		return;
	if (j->err == ERR_LOCKED) {
		look_again(j, OPEN_WORKS, DIRS_NAME_AGAIN_MS);
	} else if (j->err == ERR_EXISTS && !ends) {
		look_again(j, OPEN_WAITS, CLAIM_AGAIN_MS);
	} else if (partition_note_full(p, j->err) && !ends) {
		look_again(j, OPEN_LACKS, ROOM_AGAIN_MS);
		/* Known damage is reported now: the broker is unfenced before there is space. */
		if (is_damage_unexpected(j))
			replica_report_lost(p, REPLICA_REPORT_SHORT);
		else
			list_remove(&p->opening);
		shard_note_applied(p->shard);
	} else {
		open_end(j);
	}
}

/* It is open, or offline for good. */
static void open_end(struct open_job *j)
{
	struct partition *p = j->p;
	struct shard *s = p->shard;
	enum replica_report_of of;

	p->log = j->log;
	if (is_in_checkpoints(j) && j->err != ERR_EXISTS)
		p->durable_start.offset = j->options.start_offset;
	/* The directory may still be an earlier topic's, and the next topic would wait for ever. */
	if (j->found && j->err && p->is_dropped)
		removal_put_aside(s, j->found, p->topic_id);
	/* If a stop came first, the log keeps its checkpoints, and may still need its recovery. */
	if (j->found && (j->err != ERR_EXISTS || p->is_dropped))
		atomic_store(&j->found->taken, true);
	if (!j->err)
		opened(j);
	if (j->err == ERR_EXISTS) {
		p->state = PARTITION_OFFLINE; /* it never was there */
	} else if (j->err) {
		p->state = PARTITION_OFFLINE;
		if (plog_is_shortage(j->err) || j->recovery.ran_out ||
		    (p->log && plog_ran_out(p->log)))
			dirs_unsettle(s->broker->dirs, p->dir);
		else
			dirs_fail(s->broker->dirs, p->dir);
		log_error("partition", "the partition's log cannot be opened",
			  F_Z("partition", p->dir_name), F_Z("error", err_text(j->err)));
	}
	if (!is_unvouched(j, &of) || p->is_dropped || s->is_stopping) {
		list_remove(&p->opening);
	} else if (p->state == PARTITION_OPEN && list_empty(&p->opening) && !p->report) {
		report_late_damage(j, of);
		return;
	} else {
		replica_report_lost(p, of);
	}
	start_serving(p);
}

static void start_serving(struct partition *p)
{
	struct shard *s = p->shard;

	open_job_free(p);
	if (!p->is_dropped && p->state == PARTITION_OPEN) {
		persist_epochs(p); /* what the scan taught: after a clean end nothing is scanned */
		partition_opened(p);
	}
	partition_job_back(p);
	shard_note_applied(s);
}

/* The last leader, known to have lost its end: the process that said so may have died before it
 * came to scan this log.  To call what it left damage would leave nobody to lead. */
static bool is_last_resort(const struct partition *p)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);
	const struct image_partition *ip = t ? image_partition(t, p->number) : NULL;
	int32_t self = p->replica.self;

	return ip && image_ids_has(&ip->last_known_elr, self) && !image_ids_has(&ip->elr, self) &&
	       !image_ids_has(&ip->isr, self);
}

/* A directory that lost the end of its logs with the power said so when the broker registered: what
 * a scan cuts there is no news, unless it was synced. */
static bool is_damage_unexpected(const struct open_job *j)
{
	const struct dir *dir = &j->p->shard->broker->dirs->v[j->p->dir];
	int64_t offset = j->recovery.corrupt_offset;

	return offset >= 0 && ((dir->previous_epoch >= 0 && !is_last_resort(j->p)) ||
			       offset < j->options.recovery_point);
}

/* In a directory that is whole nothing may be missing.  Damage that an earlier start quarantined
 * is reported again, in case that report was lost. */
static bool is_unvouched(const struct open_job *j, enum replica_report_of *of)
{
	const struct dir *dir = &j->p->shard->broker->dirs->v[j->p->dir];
	const struct plog_recovery *r = &j->recovery;
	bool is_whole = dir->previous_epoch >= 0;

	*of = REPLICA_REPORT_OFFLINE;
	if (j->p->state != PARTITION_OPEN)
		return j->err != ERR_EXISTS;
	*of = REPLICA_REPORT_DAMAGED;
	if (j->p->reconcile.is_loss_certain && j->has_other_replicas)
		return true;
	*of = r->bytes_quarantined > 0 ? REPLICA_REPORT_DAMAGED : REPLICA_REPORT_SHORT;
	if (r->corrupt_offset >= 0)
		return is_damage_unexpected(j);
	/* Its directory was taken away.  One that was never made had nothing. */
	if (!j->found || j->left == LEFT_TAKEN) {
		*of = REPLICA_REPORT_DAMAGED;
		return j->is_of_before && is_whole && (j->left == LEFT_TAKEN || had_records(j->p));
	}
	return is_whole && j->found && j->left == LEFT_OURS &&
	       (j->found->high_watermark > plog_end(j->log) ||
		(j->options.clean && r->bytes_cut > 0));
}

static bool had_records(const struct partition *p)
{
	return dirs_had(p->shard->broker->dirs, str_of(p->dir_name));
}

/* An earlier process of this broker had a directory that this one does not have. */
static bool lacks_dirs(const struct shard *s)
{
	const struct image_broker *self = image_broker(s->image, s->broker->conf->node_id);

	return self && self->lacks_dirs;
}

/* After a crash the checkpoints may be older than the last compaction, or not apply to this log:
 * tombstones may be gone up to its active segment.  A log that may have lost its end has seen no
 * tombstone behind it. */
static void load_reconcile(const struct open_job *j)
{
	static const struct dirs_row none;
	struct partition *p = j->p;
	const struct dirs_row *saved = j->found && j->left == LEFT_OURS ? j->found : &none;
	bool is_current = j->options.is_vouched && !j->options.is_unsure;
	int64_t removed_to =
		i64_max(saved->tombstones_removed_to, j->options.clean ? 0 : p->compacted_to);

	if ((!j->options.clean || saved == &none) && plog_has_holes(p->log))
		removed_to = i64_max(removed_to, plog_segment_base(p->log, plog_end(p->log)));
	if (is_current)
		p->reconcile.checkpointed_high_watermark = saved->high_watermark;
	if (!is_current || saved->high_watermark > plog_end(p->log))
		removed_to = i64_min(removed_to, plog_end(p->log));
	p->reconcile.tombstones_removed_to = p->reconcile.expired_to = removed_to;
	/* A power failure may bring back the log that was replaced.  A log that has restarted at 0
	 * disowns its rows for a while, but another topic's would not match the loss epoch. */
	if (is_current && j->found)
		p->reconcile.passed_loss_epoch = (int32_t)j->found->passed_loss_epoch;
}

/* The high watermark of the checkpoint, clamped to what the log has; damage is
 * told, see salvage.c. */
static void opened(struct open_job *j)
{
	struct partition *p = j->p;
	int64_t hw = j->found && j->left == LEFT_OURS ? j->found->high_watermark : 0;

	/* After a power cut the bytes above the recovery point may be older ones that a
	 * truncation had removed: committed is only what the leader says again. */
	if (!j->options.clean)
		hw = i64_min(hw, j->options.recovery_point);
	hw = i64_max(hw, j->staged_high_watermark);

	p->epochs_saved = j->epochs_loaded;
	plog_share_files(p->log, &p->shard->files, p);
	replica_load(&p->replica, plog_start(p->log), hw, plog_end(p->log));
	checkpoints_note_range(p);
	p->state = PARTITION_OPEN;
	if (j->found)
		atomic_store(&j->found->was_open, true);
	p->compacted_to = j->found && j->left == LEFT_OURS
				  ? i64_min(j->found->compacted_to, plog_end(p->log))
				  : 0;
	p->doubts_compacted_to = !j->options.clean;
	load_reconcile(j);
	if (plog_start(p->log) > 0) /* a start resets the trash's timers */
		discard_note_trim(p);
	if ((j->err = j->producers_err))
		return;
	if (j->recovery.bytes_scanned > 0 || j->recovery.bytes_cut > 0)
		log_info("partition", "recovered", F_Z("partition", p->dir_name),
			 F_I64("segments_scanned", j->recovery.segments_scanned),
			 F_I64("bytes_scanned", j->recovery.bytes_scanned),
			 F_I64("bytes_cut", j->recovery.bytes_cut),
			 F_I64("log_end", plog_end(p->log)));
	if (j->recovery.corrupt_offset >= 0)
		log_error("partition",
			  "the log is damaged in the middle and was truncated before the damage",
			  F_Z("partition", p->dir_name),
			  F_I64("offset", j->recovery.corrupt_offset),
			  F_I64("bytes_quarantined", j->recovery.bytes_quarantined));
}

void partition_open_free(struct partition *p)
{
	struct open_job *j = p->open_job;

	if (!j)
		return;
	timer_clear(p->shard->env, &j->again);
	if (j->log)
		plog_drop(j->log);
	open_job_free(p);
}
