#include "controller/core/ctl_cuts.h"

#include "common/meta/deleted_cuts.h"
#include "common/meta/remote_log.h"

static Weir__LogCuts *copy_cuts(struct ctl_result *r, const struct log_cuts *cuts)
{
	struct log_cuts *copy = arena_must(r->arena, sizeof(*copy));
	Weir__LogCuts *m = arena_must(r->arena, sizeof(*m));

	*copy = *cuts;
	*m = log_cuts_make_message(copy);
	return m;
}

static void add_to_last_change(struct ctl_result *r, struct log_cuts cuts, int32_t epoch,
			       int64_t offset)
{
	const Weir__MetadataRecord *last = r->records[r->n_records - 1];

	ASSERT(last->body_case == WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE);
	log_cuts_add(&cuts, epoch, offset, r->cmd->wall_ms);
	last->partition_change->cuts = copy_cuts(r, &cuts);
}

/* A leader that missed an earlier cut still has the old records behind it, so its log differs from
 * there on.  The epochs of a mirror's records are the source's, and do not tell. */
void record_election_cut(struct ctl_result *r, const struct image_partition *was,
			 const Weir__AlterPartitionItem *item)
{
	int64_t offset = item->epoch_start;

	if (!item->has_epoch_start)
		return;
	if (was->loss_epoch > was->unverified_epoch && item->epoch_before >= 0 &&
	    !was->mirroring.is_copy && offset > was->mirroring.copied_end)
		offset = log_cuts_lower(&was->cuts, item->epoch_before, offset);
	add_to_last_change(r, was->cuts, was->leader_epoch, offset);
}

/* The leader has committed nothing in place of those records, so positions in them hold again.
 * While the partition recovers there is no cut yet, and the replica will report its own. */
void revise_election_cut(struct ctl_result *r, const struct image_partition *was,
			 const Weir__ReportDivergence *m)
{
	struct log_cuts cuts = was->cuts;

	if (was->is_recovering || cuts.n == 0 ||
	    was->unverified_epoch <= i32_max(was->loss_epoch, was->mirroring.order_epoch) ||
	    log_cuts_get_epoch(&cuts) < was->unverified_epoch ||
	    cuts.offsets[cuts.n - 1] < m->offset)
		return;
	cuts.n--;
	add_to_last_change(r, cuts, was->leader_epoch + 1,
			   i64_max(m->replica_end, m->replica_log_end));
}

/* A disk that was rolled back without a trace has had no unclean election. */
void record_conflict_cut(struct ctl_result *r, const struct image_partition *was, int64_t offset)
{
	add_to_last_change(r, was->cuts, was->leader_epoch, offset);
}

void record_mirror_cut(struct ctl_result *r, const struct image_partition *was,
		       const struct image_mirroring *to)
{
	if (to && to->order_epoch > was->mirroring.order_epoch)
		add_to_last_change(r, was->cuts, to->order_epoch, to->truncate_offset);
}

/* A broker that is away may still have committed records that this restore, or an earlier cut, has
 * given up.  It must move them to the trash, and not take over with them. */
static bool gives_up_records(const Weir__PartitionRecord *p, const struct deleted_cuts *former)
{
	return former && p->n_isr < p->n_replicas &&
	       (former->cuts.n > 0 || !image_ids_has(&former->complete, p->leader));
}

/* The leader restarts at the remote log's end if its own log is shorter. */
static int64_t get_remote_end(const struct remote_log *remote)
{
	return remote && remote->is_open ? remote->end : 0;
}

static int32_t get_remote_epoch(const struct remote_log *remote)
{
	if (!remote || remote->n_segments == 0)
		return 0;
	return i32_min(remote_log_get_segment(remote, remote->n_segments - 1).last_epoch,
		       INT32_MAX - 1);
}

void record_restore_cuts(struct ctl_result *r, const Weir__CreateTopic *m, struct uuid topic_id,
			 int32_t n_partitions)
{
	const struct meta_rows *deleted = r->ctl->image->deleted_cuts;
	const struct deleted_cuts **former;

	if (!m->restored && m->n_restored_ends == 0)
		return;
	former = arena_must(r->arena, sizeof(struct deleted_cuts *) * (size_t)n_partitions);
	for (int32_t i = 0; m->restored && i < meta_rows_n(deleted); i++) {
		const struct deleted_cuts *d = meta_rows_at(deleted, i);

		if (uuid_eq(d->topic_id, topic_id) && d->partition < n_partitions)
			former[d->partition] = d;
	}
	for (int32_t i = 0; i < n_partitions; i++) {
		Weir__PartitionRecord *p = r->records[r->n_records - n_partitions + i]->partition;
		struct log_cuts cuts = former[i] ? former[i]->cuts : (struct log_cuts){ .n = 0 };
		int32_t used = former[i] ? i32_min(former[i]->leader_epoch, INT32_MAX - 1) : 0;
		const struct remote_log *remote = remote_log_find(r->ctl->image, topic_id, i);

		used = i32_max(used, get_remote_epoch(remote));
		/* The replica that it is restored from may have missed the last epochs. */
		p->leader_epoch = p->partition_epoch = i32_max(p->leader_epoch, used + 1);
		p->has_loss_epoch = gives_up_records(p, former[i]);
		p->loss_epoch = p->has_loss_epoch ? p->leader_epoch : 0;
		if (m->n_restored_ends > 0)
			log_cuts_add(&cuts, p->leader_epoch,
				     i64_max(m->restored_ends[i], get_remote_end(remote)),
				     r->cmd->wall_ms);
		p->cuts = cuts.n > 0 ? copy_cuts(r, &cuts) : NULL;
	}
}
