/* prune.c - keeps the share coordinator's log short, and expires the state of deleted topics.
 *
 * Compaction would destroy updates, so the coordinator deletes the front of its log itself: all
 * that lies before the oldest snapshot still in use.  An idle share partition would hold that point
 * back, and gets a new snapshot.  A round starts at the prune interval, or as soon as the log is
 * much longer than the state: the time that a failover takes depends on that length. */
#include "broker/coord/share/states_priv.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"

#define CHECK_MS 1000
#define STEP_RANGES 200000 /* written in one step: some megabytes */
#define RECORD_RANGES 40   /* what a record counts as, besides its own ranges */
#define SHORT_PARTS 4      /* of a segment: a log of one such part is not long */

static int64_t count_log_bytes(const struct partition *p)
{
	return plog_bytes_between(p->log, p->replica.log_start, p->replica.log_end);
}

static int64_t get_short_bytes(const struct coord *c)
{
	return c->p->shard->broker->conf->share_segment_bytes / SHORT_PARTS;
}

/* A deleted topic can come back from the trash with its id, and its groups then continue. */
static bool has_expired(const struct share_entry *e, int64_t now_ms)
{
	const struct shard *s = e->at->p->shard;
	int64_t retention_ms = i64_max(s->retention.v[RETENTION_OFFSETS_MINUTES] * 60000,
				       s->dynamic.trash_retention_ms);

	return now_ms - e->topic_deleted_ms >= retention_ms;
}

/* Returns whether it wrote a record. */
static bool maintain_entry(struct share_entry *e, bool has_obsolete_records)
{
	struct coord *c = e->at;
	int64_t now_ms = env_wall_ms(c->env), deleted_ms = e->topic_deleted_ms;
	int64_t cold_ms = now_ms - c->p->shard->broker->conf->share_cold_snapshot_ms;
	bool has_clock = discard_is_allowed(c->p, DISCARD_EXPIRED);

	if (image_topic_by_id(c->p->shard->image, e->id.topic_id)) {
		deleted_ms = 0;
	} else if (has_clock && deleted_ms == 0) {
		deleted_ms = now_ms;
	} else if (has_clock && has_expired(e, now_ms)) {
		log_info("share", "the state of a deleted topic's share partition has expired",
			 F_STR("key", e->key));
		share_entry_delete(e);
		return true;
	}
	if (deleted_ms == e->topic_deleted_ms &&
	    e->snapshot_offset >= shares_of(c)->rewrite_below &&
	    !(has_obsolete_records && e->snapshot_ms <= cold_ms))
		return false;
	share_entry_write_snapshot(e, deleted_ms);
	return true;
}

/* Returns whether it wrote a record. */
static bool write_snapshots(struct coord *c, bool has_obsolete_records)
{
	int64_t left = STEP_RANGES;

	STRMAP_FOR (slot, &shares_of(c)->by_key) {
		struct share_entry *e = slot->value;

		if (left > 0 && !e->is_writing && maintain_entry(e, has_obsolete_records))
			left -= RECORD_RANGES + e->state.n_ranges + (int64_t)e->key.n / 16;
	}
	return left < STEP_RANGES;
}

/* Records in flight lie above the high watermark. */
static void prune_log(struct coord *c)
{
	int64_t needed = c->p->replica.high_watermark;
	enum err e;

	STRMAP_FOR (slot, &shares_of(c)->by_key) {
		const struct share_entry *entry = slot->value;

		if (entry->has_state)
			needed = i64_min(needed, entry->snapshot_offset);
	}
	if (needed <= c->p->replica.log_start)
		return;
	e = discard_log_start(c->p, needed,
			      (struct discard){ DISCARD_REWRITTEN, EVIDENCE_COMMITTED_COPY });
	if (e)
		log_warn("share",
			 "obsolete records of share state could not be deleted; the next round "
			 "retries",
			 F_Z("partition", c->p->dir_name), F_Z("error", err_text(e)));
}

static void check_log(void *arg)
{
	struct coord *c = arg;
	struct share_coord *all = shares_of(c);
	const struct replica *r = &c->p->replica;
	int64_t now_ms = env_mono_ms(c->env);
	bool has_obsolete_records;

	timer_after_ms(c->env, &all->prune, CHECK_MS);
	if (now_ms >= all->next_prune_ms)
		all->next_prune_ms = now_ms + c->p->shard->broker->conf->share_prune_ms;
	else if (!all->is_pruning && all->rewrite_below == 0 &&
		 count_log_bytes(c->p) <= all->bytes_max)
		return;
	prune_log(c);
	if (c->state != COORD_READY || !replica_has_enough(r))
		return;
	has_obsolete_records = r->log_end - r->log_start > all->by_key.n;
	if (all->rewrite_below > 0 ? r->log_start >= all->rewrite_below : !has_obsolete_records) {
		all->bytes_max = i64_max(get_short_bytes(c), 2 * count_log_bytes(c->p));
		all->rewrite_below = 0;
	} else if (all->rewrite_below == 0 && count_log_bytes(c->p) > all->bytes_max) {
		all->rewrite_below = r->log_end;
	}
	all->is_pruning = write_snapshots(c, has_obsolete_records);
}

void share_prune_start(struct coord *c)
{
	struct share_coord *all = shares_of(c);

	all->bytes_max = get_short_bytes(c);
	timer_init(&all->prune, check_log, c);
	timer_after_ms(c->env, &all->prune, CHECK_MS);
}
