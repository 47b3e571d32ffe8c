/* partition_listeners.c - the table of the modules that listen to partitions (listener.h). */
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/checkpoints.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/partition_open.h"
#include "broker/shard/replication/follow.h"
#include "broker/shard/replication/lost_start.h"
#include "broker/shard/replication/reconcile.h"
#include "broker/shard/replication/replica_report.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/serve/delayed_produce.h"
#include "broker/shard/serve/delete_records.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/serve/txn_orphans.h"
#include "broker/shard/serve/txn_verify.h"
#include "broker/shard/tasks/compacting.h"
#include "broker/shard/tasks/move.h"
#include "broker/shard/tasks/retention.h"
#include "broker/shard/tier/tier_task.h"
#include "broker/shard/tier/local_log.h"
#include "broker/shard/trash/trash_put.h"

static void end_move(struct partition *p, enum kerr e)
{
	(void)e;
	move_end(p);
}

static void forget_damage_past_end(struct partition *p)
{
	scrubbing_note(p, plog_end(p->log), INT64_MAX, NULL, 0);
}

static void stop_following(struct partition *p, enum kerr e)
{
	(void)e;
	follow_stop(p);
}

static void report_offline(struct partition *p, enum kerr e)
{
	(void)e;
	replica_report_lost(p, REPLICA_REPORT_OFFLINE);
}

static void start_coordinator(struct partition *p)
{
	if (p->shard->coord_hooks)
		p->shard->coord_hooks->lead(p->shard->coord_hooks, p);
}

static void stop_coordinator(struct partition *p, enum kerr e)
{
	(void)e;
	if (p->coord)
		p->shard->coord_hooks->leave(p);
	ASSERT(!p->coord);
}

static void stop_mirroring(struct partition *p, enum kerr e)
{
	(void)e;
	if (p->mirror)
		p->shard->mirror_hooks->leave(p);
	ASSERT(!p->mirror);
}

static void reelect_sharing(struct partition *p)
{
	if (p->share)
		p->shard->share_hooks->reelected(p);
}

static void move_sharing(struct partition *p)
{
	if (p->share)
		p->shard->share_hooks->moved(p);
}

static void stop_sharing(struct partition *p, enum kerr e)
{
	if (p->share)
		p->shard->share_hooks->leave(p, e);
	ASSERT(!p->share);
}

/* The leader of a mirror's copy may restart its log at another offset. */
static void truncate_sharing(struct partition *p, int64_t offset)
{
	(void)offset;
	stop_sharing(p, KERR_NOT_LEADER_OR_FOLLOWER);
}

/* With no replica to take over, a retry would only append the records twice.  A coordinator's
 * writes fail when it loses the leadership. */
static void fail_stalled_produces(struct partition *p)
{
	if (!p->coord && replica_isr_count(&p->replica) > 1)
		delayed_produce_fail(p, KERR_NOT_LEADER_OR_FOLLOWER);
}

static void forget_tail(struct partition *p)
{
	p->tail = TAIL_NONE;
	stream_forget_partition(p);
}

static void end_tail(struct partition *p, enum kerr e)
{
	(void)e;
	forget_tail(p);
}

static void truncate_tail(struct partition *p, int64_t offset)
{
	(void)offset;
	forget_tail(p);
}

/* A woken fetch finds its error itself. */
static void wake_fetches(struct partition *p, enum kerr e)
{
	(void)e;
	read_wake(p, READ_LOST);
}

static void resume_reads(struct partition *p)
{
	move_sharing(p);
	read_wake(p, READ_MOVED);
}

static void complete_fetches(struct partition *p, enum kerr e)
{
	wake_fetches(p, e);
	read_ready(p->shard);
}

/* The metadata may still name it as the leader. */
static void suspect_former_leader(struct partition *p, enum kerr e)
{
	(void)e;
	p->suspect.outage = (struct outage){ 0 };
	suspects_add(p);
}

/* An open remote log keeps compaction off (topic_conf_of). */
static void refresh_compaction(struct partition *p)
{
	if (!partition_get_remote(p) || p->conf.is_compacted)
		partition_refresh_conf(p, image_topic_by_id(p->shard->image, p->topic_id));
}

/* The coordinator stops before the produces fail, because its own writes are among them. */
const struct partition_listener partition_listeners[] = {
	{ .truncated = move_truncated,
	  .failed = end_move,
	  .dropped = move_end,
	  .freed = move_close },
	{ .becoming_leader = forget_tail,
	  .lost_leadership = end_tail,
	  .truncated = truncate_tail,
	  .range_changed = stream_pause_partition, /* only a fetch carries the log start */
	  .failed = end_tail,
	  .closed = end_tail },
	{ .change_ended = txn_orphans_resume }, /* while the append queue knows of a shortage */
	{ .change_ended = append_queue_resume },
	{ .changing = flushing_write_buffer,
	  .change_ended = flushing_note_change,
	  .stalled = flushing_note_stall,
	  .failed = flushing_note_closed,
	  .closed = flushing_note_closed,
	  .dropped = flushing_note_dropped,
	  .freed = flushing_forget },
	{ .truncated = compacting_note_truncation,
	  .move_ending = compacting_note_move_end,
	  .freed = compact_run_free },
	{ .change_ended = partition_resume_adoption },
	{ .range_changed = checkpoints_note_range },
	{ .freed = trash_put_end_run },
	{ .range_changed = forget_damage_past_end,
	  .change_ended = scrubbing_resume,
	  .freed = scrubbing_free },
	{ .becoming_leader = follow_stop,
	  .flushed = follow_flushed,
	  .start_saved = follow_report_start,
	  .stalled = follow_pause,
	  .failed = stop_following,
	  .closed = stop_following },
	{ .failed = report_offline, .freed = replica_report_free },
	{ .becoming_leader = reconcile_limit_removed_tombstones, .freed = reconcile_free },
	{ .became_leader = lost_start_forget },
	{ .start_saved = retention_resume_purge },
	{ .dropped = copy_state_note_dropped },
	{ .freed = partition_open_free },
	{ .became_leader = txn_orphans_find,
	  .lost_leadership = txn_orphans_forget,
	  .failed = txn_orphans_forget,
	  .closed = txn_orphans_forget },
	{ .became_leader = start_coordinator,
	  .lost_leadership = stop_coordinator,
	  .failed = stop_coordinator,
	  .closed = stop_coordinator },
	{ .lost_leadership = stop_mirroring, .failed = stop_mirroring, .closed = stop_mirroring },
	{ .became_leader = reelect_sharing,
	  .lost_leadership = stop_sharing,
	  .truncated = truncate_sharing,
	  .range_changed = move_sharing,
	  .failed = stop_sharing,
	  .closed = stop_sharing },
	{ .lost_leadership = delayed_produce_fail,
	  .stalled = fail_stalled_produces,
	  .failed = delayed_produce_fail,
	  .closed = delayed_produce_fail },
	{ .lost_leadership = txn_verify_close, .closed = txn_verify_close },
	{ .lost_leadership = append_queue_fail,
	  .stalled = append_queue_note_stall,
	  .failed = append_queue_close,
	  .closed = append_queue_close },
	{ .remote_changed = refresh_compaction },
	{ .remote_changed = local_log_follow_start },
	{ .lost_leadership = delete_records_fail,
	  .remote_changed = delete_records_resume,
	  .peers_changed = delete_records_check,
	  .start_saved = delete_records_check,
	  .failed = delete_records_fail,
	  .closed = delete_records_fail },
	{ .became_leader = tier_task_lead,
	  .lost_leadership = tier_task_leave,
	  .truncated = tier_task_note_truncation,
	  .remote_changed = tier_task_refresh,
	  .failed = tier_task_leave,
	  .closed = tier_task_leave },
	{ .change_ended = resume_reads },
	{ .lost_leadership = cold_read_interrupt,
	  .changing = cold_read_note_changing,
	  .change_ended = cold_read_wake,
	  .stalled = cold_read_wake,
	  .failed = cold_read_interrupt,
	  .closed = cold_read_interrupt,
	  .freed = cold_read_forget },
	{ .lost_leadership = wake_fetches, .failed = wake_fetches, .closed = complete_fetches },
	{ .became_leader = suspects_add,
	  .lost_leadership = suspect_former_leader,
	  .failed = suspect_former_leader,
	  .freed = suspects_remove },
};
const size_t partition_n_listeners = sizeof(partition_listeners) / sizeof(*partition_listeners);
