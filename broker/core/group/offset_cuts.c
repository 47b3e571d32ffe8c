#include "broker/core/group/offset_cuts.h"

#include "broker/core/group/offsets_rekey.h"
#include "common/meta/mirrors.h"
#include "common/meta/restoring.h"

/* The consumer's epoch can prove that it read the record after a cut which its coordinator did not
 * know, because its metadata was late or it ran an earlier release. */
static int32_t get_valid_epoch(const struct image_partition *p, const struct offset_entry *e)
{
	return e->leader_epoch <= p->leader_epoch ? i32_max(e->cut_epoch, e->leader_epoch)
						  : e->cut_epoch;
}

const struct offset_entry *offsets_find_position(const struct offsets *o,
						 const struct image_topic *t, int32_t partition,
						 struct offset_entry *lowered)
{
	const struct offset_entry *e = offsets_of_topic(o, t, partition);
	const struct image_partition *p = e ? image_partition(t, partition) : NULL;

	if (!p || p->cuts.n == 0)
		return e;
	*lowered = *e;
	lowered->offset = mirror_lower_position(p, get_valid_epoch(p, e), e->offset);
	if (lowered->offset < e->offset)
		lowered->leader_epoch = -1; /* it was that of a lost record */
	return lowered;
}

/* Records behind a cut have at least its epoch, unless a mirror copied them.  Some clients always
 * commit the same epoch; the time limit keeps them from being held at the cut for ever. */
static bool is_dated_by_epoch(const struct image_topic *t, const struct image_partition *p,
			      const struct offset_entry *e, int64_t wall_ms)
{
	return !mirror_topic_is_read_only(t) && e->offset > p->mirroring.copied_end &&
	       wall_ms - LATE_COMMIT_MS < p->cuts.time_ms;
}

void offsets_stamp_commit(const struct offsets *o, const struct image_topic *t, int32_t partition,
			  int64_t wall_ms, struct offset_entry *e)
{
	const struct image_partition *p = image_partition(t, partition);
	const struct offset_entry *have;

	e->cut_epoch = log_cuts_get_epoch(&p->cuts);
	if (e->cut_epoch == 0)
		return;
	/* Nothing lies behind the backup's end yet: such an offset is one of a former topic. */
	if (restore_is_running(image_topic_config(t, STR(RESTORE_CONFIG)))) {
		e->cut_epoch = 0;
		e->leader_epoch = -1;
	}
	if (e->leader_epoch < 0 ||
	    log_cuts_lower(&p->cuts, e->leader_epoch, e->offset) == e->offset)
		return;
	have = offsets_of_topic(o, t, partition);
	if (have && have->offset == e->offset && have->leader_epoch == e->leader_epoch)
		e->cut_epoch = have->cut_epoch; /* an idle consumer repeats its commit */
	else if (is_dated_by_epoch(t, p, e, wall_ms))
		e->cut_epoch = have ? i32_min(have->cut_epoch, e->cut_epoch - 1) : 0;
}
