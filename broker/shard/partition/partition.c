/* partition.c - lookups, settings and failure handling that all parts of a partition use. */
#include "broker/shard/partition/partition.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/append.h"
#include "broker/log/presence.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/remote_range.h"
#include "common/base/log.h"
#include "common/base/mark.h"
#include "common/base/prefetch.h"

/* The key is a hash, so number and id are compared. */
struct partition *partition_find(const struct shard *s, struct uuid topic_id, int32_t number)
{
	struct partition *p = map_find(&s->partitions, partition_key(topic_id, number));

	return p && p->number == number && uuid_eq(p->topic_id, topic_id) ? p : NULL;
}

/* With small batches to many partitions, each append finds its partition outside the processor's
 * cache.  Loading it at once is faster than one miss after the other. */
struct partition *partition_find_for_append(const struct shard *s, struct uuid topic_id,
					    int32_t number)
{
	struct partition *p = partition_find(s, topic_id, number);

	if (!p)
		return NULL;
	mem_prefetch(p, offsetof(struct partition, reconcile));
	if (p->log)
		plog_prefetch(p->log);
	return p;
}

bool partition_is_in_sync(const struct partition *p, int32_t id)
{
	return (p->replica.isr & replica_mask_of(&p->replica, &id, 1)) != 0;
}

/* A replica that produces wait for is never slowed down. */
bool partition_throttles(const struct partition *p, int32_t follower)
{
	bool is_named =
		follower == p->replica.self
			? p->is_slow
			: (p->slow && (p->slow & replica_mask_of(&p->replica, &follower, 1)));

	return is_named && !replica_is_awaited(&p->replica, follower, env_mono_ms(p->shard->env));
}

void partition_resolve_conf(struct partition *p, const struct image_topic *t)
{
	const struct broker_conf *c = p->shard->broker->conf;
	struct shard_topic_conf *last = &p->shard->topic_conf;

	/* Thousands of partitions of one topic ask one after the other. */
	if (last->image_offset != p->shard->image->offset || !uuid_eq(last->topic_id, t->id)) {
		topic_conf_of(&c->topic, p->shard->image, c->node_id, t, &last->conf);
		last->image_offset = p->shard->image->offset;
		last->topic_id = t->id;
	}
	p->conf = last->conf;
}

struct plog_config partition_log_config(const struct partition *p)
{
	const struct topic_conf *c = &p->conf;

	return (struct plog_config){
		.segment_bytes = c->segment_bytes,
		/* The last segment is not compacted: it must not last longer than a record may
		 * wait. */
		.segment_ms = c->is_compacted ? i64_min(c->segment_ms, c->max_compaction_lag_ms)
					      : c->segment_ms,
		.segment_jitter_ms = c->segment_jitter_ms,
		.segment_index_bytes = c->segment_index_bytes,
		.index_interval_bytes = c->index_interval_bytes,
		.flush_messages = c->flush_messages,
		.flush_ms = c->flush_ms,
		/* Without `delete` only what lies below the log's start goes. */
		.retention_ms = c->is_deleted ? c->retention_ms : -1,
		.retention_bytes = c->is_deleted ? c->retention_bytes : -1,
		.file_delete_delay_ms = c->file_delete_delay_ms,
		.spare_bytes = 2 * p->shard->dynamic.free_bytes_min, /* "room again", space.h */
		.buffer_bytes = c->flush_ack == TOPIC_ACK_SYNCED
					? p->shard->broker->conf->journal_buffer_bytes
					: 0,
		.preallocate = c->preallocate,
		.flushes_always = c->flush_ack == TOPIC_ACK_SYNCED,
		.compacted = c->is_compacted,
	};
}

bool partition_note_full(struct partition *p, enum err e)
{
	if (e == ERR_NOFILES || e == ERR_PENDING)
		return true;
	if (e != ERR_NOSPACE)
		return false;
	dirs_fill(p->shard->broker->dirs, p->dir);
	return true;
}

bool partition_is_leader(const struct partition *p)
{
	return p->state == PARTITION_OPEN && p->replica.role == REPLICA_LEADER;
}

enum kerr partition_refusal(const struct partition *p)
{
	if (p->state == PARTITION_OFFLINE)
		return KERR_KAFKA_STORAGE_ERROR;
	return partition_is_leader(p) ? KERR_NONE : KERR_NOT_LEADER_OR_FOLLOWER;
}

int64_t partition_last_stable(const struct partition *p)
{
	int64_t hw = p->replica.high_watermark;
	int64_t first = unstable_first(&p->producers.unstable, hw);

	/* Its first records may have been deleted meanwhile. */
	return first < 0 ? hw : i64_min(i64_max(first, p->replica.log_start), hw);
}

int64_t partition_get_clean_end(const struct partition *p)
{
	return p->doubts_compacted_to ? 0 : p->compacted_to;
}

struct epoch_entry partition_find_epoch_end(const struct partition *p, int32_t epoch)
{
	return p->mirroring.is_copy ? epoch_cache_end_in_copy(&p->epochs, epoch, p->replica.log_end)
				    : epoch_cache_end_of(&p->epochs, epoch, p->replica.log_end);
}

void partition_path(const struct partition *p, char out[PARTITION_PATH_MAX])
{
	snprintf(out, PARTITION_PATH_MAX, "%s/%s", p->shard->broker->dirs->v[p->dir].path,
		 p->dir_name);
}

void partition_submit(struct partition *p, struct job *j)
{
	j->disk = dirs_get_disk(p->dir);
	env_submit(p->shard->env, j);
}

/* The last job that comes back lets a dropped partition go. */
void partition_job_back(struct partition *p)
{
	struct shard *s = p->shard;

	ASSERT(p->n_jobs > 0);
	if (--p->n_jobs > 0 || !p->is_dropped)
		return;
	s->forget(p);
	shard_note_applied(s); /* it may have been the one that was waited for */
}

struct diagnosis {
	struct job job;
	struct dirs *dirs;
	int dir;
	struct log_presence *presence;
};

/* Files that were taken away say nothing about the device. */
static void run_diagnosis(struct job *job)
{
	struct diagnosis *d = CONTAINER_OF(job, struct diagnosis, job);

	if (dirs_check(d->dirs, d->dir) && log_presence_check(job->home, d->presence))
		dirs_fail(d->dirs, d->dir);
}

static void free_diagnosis(struct job *job)
{
	struct diagnosis *d = CONTAINER_OF(job, struct diagnosis, job);

	mem_free(d->presence);
	mem_free(d);
}

static void diagnose_directory(struct partition *p)
{
	struct dirs *dirs = p->shard->broker->dirs;
	struct diagnosis *d;

	if (p->dir < 0 || atomic_load(&dirs->v[p->dir].offline))
		return;
	if (!p->log) {
		dirs_fail(dirs, p->dir);
		return;
	}
	d = mem_alloc(sizeof(*d));
	*d = (struct diagnosis){ .job = { .work = run_diagnosis, .done = free_diagnosis },
				 .dirs = dirs,
				 .dir = p->dir,
				 .presence = log_presence_new(p->log, NULL) };
	partition_submit(p, &d->job);
}

/* The whole directory goes offline with it, if it can be its device's fault: one that failed once
 * is not trusted again (KIP-112). */
void partition_fail(struct partition *p, enum err e)
{
	if (p->state == PARTITION_OFFLINE)
		return;
	MARK(log_failed_at_work);
	log_error("partition", "the partition is offline: its log cannot be used",
		  F_Z("partition", p->dir_name), F_Z("error", err_text(e)));
	p->state = PARTITION_OFFLINE;
	dirs_unsettle(p->shard->broker->dirs, p->dir);
	if (!plog_is_shortage(e) && !(p->log && plog_ran_out(p->log)))
		diagnose_directory(p);
	PARTITION_NOTIFY(failed, p, KERR_KAFKA_STORAGE_ERROR);
}

/* Asked before each use: who notices the failure is on any thread, and holds no partitions. */
bool partition_fail_if_lost(struct partition *p)
{
	if (p->state == PARTITION_OPEN && p->dir >= 0 &&
	    atomic_load(&p->shard->broker->dirs->v[p->dir].offline))
		partition_fail(p, ERR_IO);
	return p->state == PARTITION_OFFLINE;
}

/* A log that opens on a stalled disk must not keep the broker from serving its other disks. */
static struct partition *find_awaited_opening(struct shard *s)
{
	LIST_FOR (p, &s->openings, struct partition, opening) {
		if ((p->report && !p->is_dropped) || !dirs_is_stalled(s->broker->dirs, p->dir))
			return p;
		list_remove(&p->opening);
	}
	return NULL;
}

/* What is applied excludes every image that a log still being opened belongs to. */
void shard_note_applied(struct shard *s)
{
	struct partition *p = find_awaited_opening(s);
	int64_t now = p ? p->opening_before : s->image->offset;

	if (now == atomic_load(&s->applied))
		return;
	atomic_store(&s->applied, now);
	nudge_send(s->broker->shards[0]->env, &s->look_at_applied);
}

int32_t partition_find_laggard(const struct partition *p, int64_t now_ms)
{
	return p->is_stepping ? p->laggard : replica_find_laggard(&p->replica, now_ms);
}
