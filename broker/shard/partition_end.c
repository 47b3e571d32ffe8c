/* partition_end.c - the end of a partition: dropped by metadata, or closed with the process.
 *
 *   partition_drop -> partition_forget, once no job holds it -> removal_of_dropped
 *                  one that is assigned again before its directory is renamed waits for that */
#include <stdatomic.h>

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/trash/trash_put.h"
#include "broker/shard/partition/listener.h"
#include "common/base/log.h"

void partition_free(struct partition *p)
{
	ASSERT(list_empty(&p->waits) && list_empty(&p->watches) && list_empty(&p->deletes) &&
	       !p->follow.at);
	PARTITION_NOTIFY(freed, p);
	list_remove(&p->hw_lagging);
	list_remove(&p->throttled);
	list_remove(&p->opening);
	trash_put_free(p->trash);
	mem_free(p->isr); /* the process ends before its answer */
	if (p->log)
		plog_drop(p->log);
	producers_fini(&p->producers);
	aborted_fini(&p->aborted);
	producer_sync_free(p);
	epoch_cache_fini(&p->epochs);
	replica_fini(&p->replica);
	mem_free(p->dir_name);
	mem_free(p);
}

void partition_drop(struct partition *p, enum kerr e)
{
	struct shard *s = p->shard;
	uint64_t key = partition_key(p->topic_id, p->number);

	if (p->is_dropped)
		return;
	p->is_dropped = true;
	atomic_store(&s->broker->dropped_ms, i64_max(env_mono_ms(s->env), 1));
	atomic_fetch_add(&s->broker->n_changes, 1);
	map_remove(&s->partitions, key);
	p->is_leaving = p->dir >= 0 && !map_find(&s->leaving, key);
	if (p->is_leaving)
		map_put(&s->leaving, key, p);
	partition_let_go(p, e);
	PARTITION_NOTIFY(dropped, p);
	if (p->n_jobs == 0)
		partition_forget(p);
}

void partition_forget(struct partition *p)
{
	struct shard *s = p->shard;

	list_remove(&p->opening);
	if (p->dir >= 0) {
		atomic_fetch_sub(&s->broker->dirs->v[p->dir].n_partitions, 1);
		removal_of_dropped(p);
	}
	partition_free(p);
}

/* Failing here only means that the next start scans: no marker is written for this directory. */
void partition_close(struct partition *p, bool is_synced)
{
	enum err e = ERR_OK, closed;
	int64_t end;

	if (p->state != PARTITION_OPEN)
		return;
	if (plog_ran_out(p->log) ||
	    (!plog_is_there(p->log) && dirs_check(p->shard->broker->dirs, p->dir))) {
		dirs_unsettle(p->shard->broker->dirs, p->dir);
		return;
	}
	if (!is_synced) {
		former_retention_persist_now(p);
		e = persist_epochs_now(p);
		if (!e && plog_end(p->log) > 0)
			e = persist_producers_now(p);
	}
	p->recovery_point = plog_recovery_point(p->log);
	end = plog_end(p->log);
	/* For the last checkpoint: retention may have ended after the shard began to stop. */
	p->replica.log_start = i64_max(p->replica.log_start, plog_segment_base(p->log, 0));
	p->has_lowered_point = plog_leave_lowered(p->log);
	closed = is_synced ? plog_close_synced(p->log) : plog_close(p->log);
	p->log = NULL;
	if (!closed)
		p->recovery_point = end;
	if (!closed && !e)
		return;
	log_error("partition", "the partition's log was not closed cleanly",
		  F_Z("partition", p->dir_name), F_Z("error", err_text(closed ? closed : e)));
	if ((!closed || plog_is_shortage(closed)) && (!e || plog_is_shortage(e))) {
		dirs_unsettle(p->shard->broker->dirs, p->dir); /* it keeps its checkpoint rows */
	} else {
		p->state = PARTITION_OFFLINE;
		dirs_fail(p->shard->broker->dirs, p->dir);
	}
}

/* Nobody may wait here any longer: parked reads are answered before this returns. */
void partition_let_go(struct partition *p, enum kerr e)
{
	PARTITION_NOTIFY(closed, p, e);
	list_remove(&p->hw_lagging);
	list_remove(&p->throttled);
}
