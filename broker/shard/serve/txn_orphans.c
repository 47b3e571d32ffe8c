/* txn_orphans.c - see txn_orphans.h. */
#include "broker/shard/serve/txn_orphans.h"

#include "broker/core/txn/lost_marker.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/serve/internal_append.h"
#include "broker/shard/serve/txn_verify.h"
#include "broker/shard/tasks/pass.h"
#include "common/base/log.h"
#include "common/meta/health/findings.h"
#include "common/meta/restoring.h"

static struct txn_orphans *get_orphans(const struct partition *p)
{
	return p->shard->txn_verifier ? p->shard->txn_verifier->orphans : NULL;
}

static struct txn_orphan *add_orphan(struct partition *p, const struct producer_entry *e)
{
	struct txn_orphans *orphans = get_orphans(p);
	struct txn_orphan *o = mem_alloc(sizeof(*o));
	/* Our coordinators may know the id of a mirror's source as that of another producer. */
	bool is_foreign = e->txn_first_offset < p->mirroring.copied_end &&
			  plog_end(p->log) >= p->mirroring.copied_end;

	*o = (struct txn_orphan){
		.p = p,
		.number = orphans->next_number++,
		.at = { p->topic_id, e->id, e->txn_first_offset, p->number, e->epoch },
		.outcome = is_foreign ? TXN_OUTCOME_NO_COMMIT : TXN_OUTCOME_PENDING,
		.awaited_ms = -1,
	};
	list_push_back(&orphans->all, &o->node);
	timer_after_ms(p->shard->env, &orphans->due, 0);
	return o;
}

/* A log that restarted at the remote log's end knows none of these producers until it has their
 * markers, so the next leader completes the work.  An expired producer gets a second marker, which
 * ends nothing; only a sealed log must not grow by it. */
static void add_remote_orphans(struct partition *p, const struct remote_log *remote, bool had_loss)
{
	const Weir__RemoteTxns *txns = remote->open_txns;

	for (size_t i = 0; i < txns->n_producer_ids; i++) {
		struct producer_entry unknown = { .id = txns->producer_ids[i],
						  .txn_first_offset = -1 };
		const struct producer_entry *e = producers_find(&p->producers, unknown.id);
		bool is_open = e && e->txn_first_offset >= 0 && e->txn_first_offset < remote->end;

		/* An epoch from a mirror's source could fence our producer with the same id. */
		if (remote->end > p->mirroring.copied_end)
			unknown.epoch = (int16_t)txns->epochs[i];
		if (is_open || plog_end(p->log) == remote->end ||
		    (!e && had_loss && !p->is_read_only))
			add_orphan(p, e ? e : &unknown)->outcome =
				txns->commits[i] ? TXN_OUTCOME_COMMITTED : TXN_OUTCOME_NO_COMMIT;
	}
}

/* Markers of transactions that began before this leader epoch may be missing.  A restore shows as a
 * jump of the epoch; any other such jump only costs a request. */
static int32_t find_intact_epoch(const struct image_partition *ip)
{
	return i32_max(i32_max(ip->loss_epoch, ip->unverified_epoch),
		       ip->leader_epoch - TRASH_EPOCH_GAP + 1);
}

/* A replacement outweighs the loss epochs that it resets.  A deleted topic may yet be restored. */
static int64_t count_coordinator_losses(struct txn_orphans *orphans, const struct image *im)
{
	const struct image_topic *t = image_topic_named(im, STR("__transaction_state"));
	int64_t sum;

	if (!t)
		return orphans->coordinator_losses;
	orphans->n_replacements +=
		!uuid_is_zero(orphans->log_id) && !uuid_eq(orphans->log_id, t->id);
	orphans->log_id = t->id;
	sum = (int64_t)orphans->n_replacements << 32;
	for (int32_t i = 0; i < t->n_partitions; i++)
		sum += image_partition(t, i)->loss_epoch;
	return sum;
}

static bool missed_coordinator_loss(const struct partition *p)
{
	return get_orphans(p) &&
	       p->checked_coordinator_losses != get_orphans(p)->coordinator_losses;
}

/* A mirror and the restore of a backup bring their own markers. */
static bool may_have_orphans(const struct partition *p, const struct image_topic *t)
{
	return t && get_orphans(p) && (!p->is_read_only || copy_state_is_sealed(p)) &&
	       !restore_is_running(image_topic_config(t, STR(RESTORE_CONFIG)));
}

void txn_orphans_find(struct partition *p)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);
	int32_t intact_epoch = t ? find_intact_epoch(image_partition(t, p->number)) : 0;
	const struct remote_log *remote = partition_get_remote(p);
	bool has_remote_txns = t && remote && remote->open_txns;

	txn_orphans_forget(p, KERR_NONE);
	if (t && missed_coordinator_loss(p))
		intact_epoch = INT32_MAX;
	if ((intact_epoch == 0 && !has_remote_txns) || !may_have_orphans(p, t))
		return;
	if (partition_know_producers(p)) {
		add_orphan(p, &(struct producer_entry){ .id = -1, .txn_first_offset = -1 });
		return;
	}
	if (has_remote_txns)
		add_remote_orphans(p, remote, find_intact_epoch(image_partition(t, p->number)) > 0);
	if (producers_first_open(&p->producers) < 0)
		p->checked_coordinator_losses = get_orphans(p)->coordinator_losses;
	if (intact_epoch == 0 || producers_first_open(&p->producers) < 0)
		return;
	MAP_FOR (slot, &p->producers.by_id) {
		const struct producer_entry *e = slot->value;

		if (e->txn_first_offset >= 0 &&
		    epoch_cache_at(&p->epochs, e->txn_first_offset) < intact_epoch &&
		    !txn_orphans_block(p, e->id))
			add_orphan(p, e);
	}
}

/* Whether a transaction that was open at watched_ms is still open.  Ages are by this leader's own
 * clock: the producers choose the timestamps of their records. */
static bool has_watched_txn(const struct partition *p)
{
	int64_t first_open = partition_is_leader(p) ? producers_first_open(&p->producers) : -1;

	return first_open >= 0 && first_open < p->watched_end &&
	       may_have_orphans(p, image_topic_by_id(p->shard->image, p->topic_id));
}

int64_t txn_orphans_measure_blocked_ms(const struct partition *p)
{
	int64_t open_ms = has_watched_txn(p) ? env_mono_ms(p->shard->env) - p->watched_ms : -1;
	int64_t timeout_ms = p->shard->broker->conf->txn_timeout_max_ms;

	return findings_is_txn_long(open_ms, timeout_ms) ? open_ms : -1;
}

void txn_orphans_find_overdue(struct partition *p)
{
	int64_t now_ms;

	if (producers_first_open(&p->producers) < 0 || !partition_is_leader(p))
		return;
	now_ms = env_mono_ms(p->shard->env);
	if (!has_watched_txn(p)) {
		p->watched_end = plog_end(p->log);
		p->watched_ms = p->overdue_checked_ms = now_ms;
	}
	if (txn_orphans_measure_blocked_ms(p) >= 0)
		suspects_add(p);
	if (now_ms - p->overdue_checked_ms < p->shard->broker->conf->txn_timeout_max_ms ||
	    partition_know_producers(p))
		return;
	p->overdue_checked_ms = now_ms;
	MAP_FOR (slot, &p->producers.by_id) {
		const struct producer_entry *e = slot->value;

		if (e->txn_first_offset >= 0 && e->txn_first_offset < p->watched_end &&
		    !txn_orphans_block(p, e->id))
			add_orphan(p, e);
	}
}

static void find_if_leader(struct partition *p, void *arg)
{
	(void)arg;
	if (p->state == PARTITION_OPEN && partition_is_leader(p))
		txn_orphans_find(p);
}

void txn_orphans_note_image(struct shard *s)
{
	struct txn_orphans *orphans = s->txn_verifier ? s->txn_verifier->orphans : NULL;
	int64_t losses = orphans ? count_coordinator_losses(orphans, s->image) : 0;

	if (!orphans || losses == orphans->coordinator_losses)
		return;
	orphans->coordinator_losses = losses;
	pass_all(s, find_if_leader, NULL);
}

void txn_orphans_forget(struct partition *p, enum kerr e)
{
	struct txn_orphans *orphans = get_orphans(p);

	(void)e;
	p->watched_end = 0;
	if (!orphans)
		return;
	LIST_FOR (o, &orphans->all, struct txn_orphan, node)
		if (o->p == p) {
			list_remove(&o->node);
			mem_free(o);
		}
}

bool txn_orphans_block(const struct partition *p, int64_t producer_id)
{
	struct txn_orphans *orphans = get_orphans(p);

	if (!orphans)
		return false;
	LIST_FOR (o, &orphans->all, struct txn_orphan, node)
		if (o->p == p && (o->at.producer_id == producer_id || o->at.producer_id < 0))
			return true;
	return false;
}

/* The marker repeats the epochs that the partition knows, so it fences nothing. */
static bool write_marker(const struct txn_orphan *o, const struct producer_entry *e)
{
	struct marker marker = { o->outcome == TXN_OUTCOME_COMMITTED,
				 e ? e->coordinator_epoch : LOST_MARKER_EPOCH };
	struct partition *p = o->p;

	if ((p->coord && !p->shard->coord_hooks->admits(p)) ||
	    partition_append_marker(p, &marker, o->at.producer_id, e ? e->epoch : o->at.epoch))
		return false;
	if (marker.is_commit)
		log_info("txn", "wrote the missing marker of a committed transaction",
			 F_Z("partition", p->dir_name), F_I64("producer_id", o->at.producer_id),
			 F_I64("first_offset", o->at.offset));
	else
		log_warn(
			"txn",
			"aborted a transaction whose marker is missing, because no commit of it is "
			"known",
			F_Z("partition", p->dir_name), F_I64("producer_id", o->at.producer_id),
			F_I64("first_offset", o->at.offset));
	return true;
}

/* False: it is still an orphan. */
static bool settle_orphan(const struct txn_orphan *o)
{
	struct partition *p = o->p;
	const struct producer_entry *e;

	if (partition_fail_if_lost(p) || partition_refusal(p) != KERR_NONE ||
	    partition_know_producers(p))
		return false;
	if (o->at.producer_id < 0) {
		txn_orphans_find(p);
		return true;
	}
	e = producers_find(&p->producers, o->at.producer_id);
	if ((e ? e->txn_first_offset : -1) != o->at.offset || o->outcome == TXN_OUTCOME_OPEN)
		return true;
	return o->outcome != TXN_OUTCOME_PENDING && write_marker(o, e);
}

/* One at a time, because a partition that fails removes its orphans from the list. */
static bool settle_first_decided(struct txn_orphans *orphans, struct partition *p)
{
	LIST_FOR (o, &orphans->all, struct txn_orphan, node) {
		if (o->p != p || o->outcome == TXN_OUTCOME_PENDING)
			continue;
		list_remove(&o->node);
		if (!settle_orphan(o) && partition_is_leader(p)) {
			list_push_back(&orphans->all, &o->node);
			return false;
		}
		mem_free(o);
		return true;
	}
	return false;
}

void txn_orphans_resume(struct partition *p)
{
	struct txn_orphans *orphans = get_orphans(p);

	while (orphans && settle_first_decided(orphans, p))
		;
}

/* The list is rotated, because a partition that fails removes its orphans from it. */
void txn_orphans_settle(struct txn_orphans *orphans)
{
	struct txn_orphan *o;
	int64_t n = 0;

	LIST_FOR (each, &orphans->all, struct txn_orphan, node)
		n++;
	for (; n > 0 && (o = LIST_FIRST(&orphans->all, struct txn_orphan, node)); n--) {
		list_remove(&o->node);
		if (settle_orphan(o) || !partition_is_leader(o->p))
			mem_free(o);
		else
			list_push_back(&orphans->all, &o->node);
	}
}
