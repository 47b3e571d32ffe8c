/* copy_state.c - see copy_state.h. */
#include "broker/shard/partition/copy_state.h"

#include <stdio.h>

#include "broker/log/format/order_file.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/checkpoints.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/partition_write.h"
#include "broker/shard/partition/persist.h"
#include "common/base/log.h"
#include "common/meta/mirrors.h"

/* A log that already reaches past the new end was replayed without knowing it. */
static void adopt_copied_end(struct partition *p)
{
	p->producers.copied_end = p->mirroring.copied_end;
	p->producers.is_past_copy = false;
	if (p->mirroring.copied_end > 0 && plog_end(p->log) > p->mirroring.copied_end) {
		producers_clear(&p->producers);
		p->doubts_producers = true;
	}
	if (partition_know_producers(p))
		log_warn("partition", "the producer state will be rebuilt before its next use",
			 F_Z("partition", p->dir_name));
}

void copy_state_adopt(struct partition *p, const struct image_topic *t)
{
	const struct image_partition *ip = image_partition(t, p->number);

	if (ip->leader_epoch > p->replica.leader_epoch) {
		/* An own epoch that wrote nothing would hide the source's next one. */
		if (ip->mirroring.is_copy && !p->mirroring.is_copy) {
			epoch_cache_truncate_end(&p->epochs, plog_end(p->log));
			persist_epochs(p);
		}
		p->mirroring = ip->mirroring;
		p->copy.skipped_to = 0;
		p->copy.window = (struct copy_window){ 0 };
	}
	if (p->producers.copied_end != p->mirroring.copied_end)
		adopt_copied_end(p);
	p->copy.topic_state = t->mirror ? t->mirror->state : 0;
	p->is_read_only = p->mirroring.is_copy || mirror_topic_is_read_only(t);
}

void copy_state_notify(struct partition *p)
{
	struct mirror_hooks *hooks = p->shard->mirror_hooks;

	if (hooks && p->copy.topic_state && partition_is_leader(p))
		hooks->lead(hooks, p);
	else if (hooks && p->mirror)
		hooks->leave(p);
}

bool copy_state_has_order(const struct partition *p)
{
	return p->mirroring.order_epoch > p->copy.done_order;
}

/* Every epoch in the log was below the order's when it was given, so a higher one proves that the
 * order was carried out even if the file is lost.  An unreadable file was written for some order:
 * if that was an earlier one, the leader or the source will tell where this log diverges. */
static enum err read_done_order(struct partition *p, const char *dir)
{
	enum err e = order_file_read(p->shard->env, dir, &p->copy.done_order);
	int32_t last_epoch = epoch_cache_at(&p->epochs, plog_end(p->log) - 1);

	if (e == ERR_CORRUPT || (!e && last_epoch >= p->mirroring.order_epoch))
		p->copy.done_order = p->mirroring.order_epoch;
	return e == ERR_CORRUPT ? ERR_OK : e;
}

/* A checkpoint that is ahead of the log would make the next start report lost records. */
static enum err truncate_as_ordered(struct partition *p)
{
	struct reconcile *r = &p->reconcile;
	bool was_in_gap;
	enum err e = discard_ordered_end(p, p->mirroring.truncate_offset, &was_in_gap);

	if (!e && was_in_gap)
		e = partition_write_empty_batch(p, p->mirroring.truncate_offset - 1);
	r->checkpointed_high_watermark = i64_min(r->checkpointed_high_watermark, plog_end(p->log));
	r->tombstones_removed_to = i64_min(r->tombstones_removed_to, plog_end(p->log));
	checkpoints_hurry(p->shard->broker);
	return e;
}

static void postpone_order(struct partition *p, enum err e)
{
	if (p->copy.logged_order != p->mirroring.order_epoch)
		log_error("partition",
			  "the replica waits until it can move records to the trash, as its mirror "
			  "has ordered: free disk space, or give the records up with "
			  "log.trash.retention.ms=0",
			  F_Z("partition", p->dir_name), F_Z("error", err_text(e)),
			  F_I64("from", p->mirroring.truncate_offset));
	p->copy.logged_order = p->mirroring.order_epoch;
}

/* Nothing is appended before the file is written, so after a crash the order is safely repeated. */
void copy_state_carry_out_order(struct partition *p)
{
	char dir[PARTITION_PATH_MAX];
	enum err e;

	if (partition_fail_if_lost(p) || persist_is_busy(p))
		return;
	partition_path(p, dir);
	e = read_done_order(p, dir);
	if (!e && !copy_state_has_order(p))
		return;
	if (!e && !(e = truncate_as_ordered(p)))
		e = order_file_write(p->shard->env, dir, p->mirroring.order_epoch);
	if (!e)
		p->copy.done_order = p->mirroring.order_epoch;
	else if (plog_is_shortage(e) && !plog_failed(p->log))
		postpone_order(p, e);
	else
		partition_fail(p, e);
}

/* Restored from the trash it is an ordinary topic, whose producers may have the source's ids. */
void copy_state_note_dropped(struct partition *p)
{
	if (!p->trash || !p->mirroring.was_copy || p->state != PARTITION_OPEN ||
	    plog_end(p->log) == 0)
		return;
	if (p->is_read_only && !copy_state_is_sealed(p)) {
		p->producers.copied_end = plog_end(p->log);
		p->producers.is_past_copy = false;
	}
	if (!partition_know_producers(p))
		persist_producers(p, plog_end(p->log));
}

bool copy_state_is_sealed(const struct partition *p)
{
	return p->copy.topic_state == WEIR__MIRROR_TOPIC_STATE__MIRROR_SEALED &&
	       !p->mirroring.is_copy;
}

void copy_state_explain(const struct partition *p, char *out, size_t cap)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);

	if (t && mirror_topic_is_read_only(t))
		mirror_explain_read_only(t, out, cap);
	else
		snprintf(out, cap, "the partition is a read-only copy of another cluster's");
}
