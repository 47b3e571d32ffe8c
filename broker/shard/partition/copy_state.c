/* copy_state.c - see copy_state.h. */
#include "broker/shard/partition/copy_state.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/format/order_file.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/checkpoints.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/epoch_list.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/partition_write.h"
#include "broker/shard/partition/persist.h"
#include "common/base/log.h"
#include "common/meta/mirrors.h"

struct order {
	struct discard_cut cut;
	struct env *env;
	int32_t epoch, last_epoch; /* the order's; that of the log's last batch */
	int32_t done_epoch;
	bool was_due, delays_applied;
	uint8_t empty_batch[BATCH_HEADER_BYTES];
	char dir[PARTITION_PATH_MAX];
};

struct deferred_drop {
	struct mail mail;
	struct partition *p;
};

/* A log that already reaches past the new end was replayed without knowing it. */
static void adopt_copied_end(struct partition *p)
{
	p->producers.copied_end = p->mirroring.copied_end;
	p->producers.is_past_copy = false;
	if (p->mirroring.copied_end > 0 && plog_end(p->log) > p->mirroring.copied_end) {
		producers_clear(&p->producers);
		p->doubts_producers = true;
	}
	(void)!partition_know_producers(p); /* a failed rebuild is retried before the next use */
}

static bool has_lost_source(Weir__MirrorTopicState state)
{
	return state == WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER ||
	       state == WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILED_OVER ||
	       state == WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED;
}

/* The source may have raised its retention after the last contact, and the copy may now have the
 * only records.  A replica that starts in one of the lasting states has seen no change. */
static void adopt_topic_state(struct partition *p, Weir__MirrorTopicState state)
{
	Weir__MirrorTopicState was = p->copy.topic_state;

	if (state != was && has_lost_source(state) &&
	    (was || state == WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER))
		former_retention_lift_limits(p);
	p->copy.topic_state = state;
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
	adopt_topic_state(p, t->mirror ? t->mirror->state : 0);
	p->is_read_only = p->mirroring.is_copy || mirror_topic_is_read_only(t);
}

void copy_state_notify(struct partition *p)
{
	struct mirror_hooks *hooks = p->shard->mirror_hooks;

	if (hooks && p->copy.topic_state && partition_is_leader(p) &&
	    !p->discarding.is_adoption_due)
		hooks->lead(hooks, p);
	else if (hooks && p->mirror)
		hooks->leave(p);
}

void copy_state_adopt_last_epoch(struct partition *p, int32_t epoch, int64_t end)
{
	if (epoch < 0 || p->state != PARTITION_OPEN || p->is_dropped || !p->mirroring.is_copy ||
	    plog_start(p->log) != end || plog_end(p->log) != end ||
	    epoch_list_get_last(p) != EPOCH_NONE)
		return;
	p->copy.emptied = (struct epoch_entry){ epoch, end };
	p->epochs.version++;
	persist_epochs(p);
}

bool copy_state_has_order(const struct partition *p)
{
	return p->mirroring.order_epoch > p->copy.done_order;
}

/* Repeating an order would remove records that were copied since, and skipping one would keep
 * diverged records.  The checksum tells which case it is.  Without one nothing is removed: the
 * leader or the source will tell where this log diverges. */
static enum err infer_done_order(const struct order *o, int32_t *done_epoch)
{
	enum err e = order_file_compare(o->env, o->dir, o->epoch);

	if (e && e != ERR_CORRUPT && e != ERR_NOT_FOUND)
		return e;
	log_warn("partition", "mirror-order is damaged: check the disk", F_Z("dir", o->dir));
	*done_epoch = e == ERR_CORRUPT ? 0 : o->epoch;
	return ERR_OK;
}

/* Every epoch in the log was below the order's when it was given, so a higher one proves that the
 * order was carried out even if the file is lost. */
static enum err read_done_order(struct order *o)
{
	int32_t done_epoch = o->done_epoch;
	enum err e = order_file_read(o->env, o->dir, &done_epoch);

	if (e == ERR_CORRUPT)
		e = infer_done_order(o, &done_epoch);
	/* The attempt that wrote the file may have failed before its name was durable. */
	if (!e && done_epoch >= o->epoch && o->last_epoch < o->epoch)
		e = o->env->files->sync_dir(o->env, o->dir);
	if (!e)
		o->done_epoch = done_epoch;
	if (!e && o->last_epoch >= o->epoch)
		o->done_epoch = o->epoch;
	return e;
}

static void prepare_order(struct discard_cut *c)
{
	struct order *o = CONTAINER_OF(c, struct order, cut);
	const struct partition *p = c->change.p;

	partition_path(p, o->dir);
	o->last_epoch = epoch_cache_at(&p->epochs, plog_end(p->log) - 1);
	if (c->offset <= 0)
		return;
	partition_make_empty_batch(o->empty_batch);
	batch_stamp(o->empty_batch, o->empty_batch, c->offset - 1,
		    epoch_cache_at(&p->epochs, c->offset - 2));
	(void)batch_view(&c->batch, o->empty_batch, sizeof(o->empty_batch));
}

/* Nothing is appended before the file is written, so after a crash the order is safely repeated. */
static enum err run_order(struct discard_cut *c, struct plog *log)
{
	struct order *o = CONTAINER_OF(c, struct order, cut);
	enum err e = read_done_order(o);

	if (e || o->done_epoch >= o->epoch)
		return e;
	o->was_due = true;
	if (!(e = discard_run_cut(c, log)) && !(e = order_file_write(o->env, o->dir, o->epoch)))
		o->done_epoch = o->epoch;
	return e;
}

/* A checkpoint that is ahead of the log would make the next start report lost records. */
static void lower_checkpoints(struct partition *p)
{
	struct reconcile *r = &p->reconcile;

	r->checkpointed_high_watermark = i64_min(r->checkpointed_high_watermark, plog_end(p->log));
	r->tombstones_removed_to = i64_min(r->tombstones_removed_to, plog_end(p->log));
	checkpoints_hurry(p->shard->broker);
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

static void end_order(struct discard_cut *c, enum err e)
{
	struct order *o = CONTAINER_OF(c, struct order, cut);
	struct partition *p = c->change.p;
	bool has_failed = e && e != ERR_CLOSED && e != ERR_PENDING;

	p->copy.done_order = i32_max(p->copy.done_order, o->done_epoch);
	p->discarding.is_adoption_due |= !e;
	if (o->was_due)
		lower_checkpoints(p);
	if (has_failed && plog_is_shortage(e) && !plog_failed(p->log))
		postpone_order(p, e);
	else if (has_failed)
		partition_fail(p, e);
	if (o->delays_applied) {
		list_remove(&p->opening);
		shard_note_applied(p->shard);
	}
	mem_free(o);
}

void copy_state_carry_out_order(struct partition *p)
{
	struct shard *s = p->shard;
	struct order *o = mem_alloc(sizeof(*o));

	o->cut = (struct discard_cut){ .kind = CUT_ORDERED,
				       .offset = p->mirroring.truncate_offset,
				       .why = { DISCARD_MIRROR_ORDER, EVIDENCE_OPERATOR_ORDER },
				       .prepare = prepare_order,
				       .work = run_order,
				       .done = end_order };
	o->env = s->env;
	o->epoch = p->mirroring.order_epoch;
	/* The operator's command returns when the brokers have applied its metadata. */
	o->delays_applied = list_empty(&p->opening);
	if (o->delays_applied) {
		p->opening_before = i64_max(s->image_before, atomic_load(&s->applied));
		list_push_back(&s->openings, &p->opening);
	}
	discard_submit_cut(p, &o->cut);
}

/* Restored from the trash it is an ordinary topic, whose producers may have the source's ids. */
static void save_dropped_producers(struct mail *mail)
{
	struct deferred_drop *d = CONTAINER_OF(mail, struct deferred_drop, mail);
	struct partition *p = d->p;

	if (log_change_defer(p, mail))
		return;
	mem_free(d);
	if (plog_end(p->log) == 0)
		return;
	if (p->is_read_only && !copy_state_is_sealed(p)) {
		p->producers.copied_end = plog_end(p->log);
		p->producers.is_past_copy = false;
	}
	if (!partition_know_producers(p))
		persist_producers(p, plog_end(p->log));
}

void copy_state_note_dropped(struct partition *p)
{
	struct deferred_drop *d;

	if (!p->trash || !p->mirroring.was_copy || p->state != PARTITION_OPEN)
		return;
	d = mem_alloc(sizeof(*d));
	*d = (struct deferred_drop){ .mail.fn = save_dropped_producers, .p = p };
	save_dropped_producers(&d->mail);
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
