/* partition_rebuild.c - after a truncation producers must forget what was cut: their state is built
 * again from the newest snapshot below the new end and the batch headers behind it.
 *
 * What was known before the cut of batches below it stays true.  Of records that were deleted from
 * the front it may be all that there is: the snapshots that had them lie above the cut. */
#include "broker/shard/partition/partition_rebuild.h"

#include "broker/log/holes.h"
#include "broker/log/format/producer_file.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/log_change.h"

#define RETRY_MS 50

struct rebuild_change {
	struct log_change change;
	struct rebuild rebuild;
};

static void note_batch(struct producers *producers, struct aborted *aborted, const struct batch *b,
		       int64_t now_ms)
{
	struct producer_append by = producer_append_of(b, b->base_offset, now_ms);
	struct marker m;

	producers_reach(producers, b->base_offset);
	if (by.id < 0)
		return;
	if (marker_read(b, &m)) {
		by.is_abort = !m.is_commit;
		by.coordinator_epoch = m.coordinator_epoch;
	}
	aborts_note(aborted, producers, &by);
	producers_note(producers, &by);
}

void partition_note(struct partition *p, const struct batch *b, int64_t now_ms)
{
	note_batch(&p->producers, &p->aborted, b, now_ms);
}

void partition_noted(struct partition *p, const struct producer_append *by)
{
	aborts_note(&p->aborted, &p->producers, by);
	producers_note(&p->producers, by);
}

static void replay_batch(void *arg, const struct batch *b)
{
	struct rebuild *r = arg;

	if (b->base_offset < r->next)
		return;
	if (r->next >= 0 && b->base_offset > r->next && !r->has_holes)
		producers_clear(&r->producers);
	note_batch(&r->producers, &r->aborted, b, env_wall_ms(r->env));
	r->next = batch_last_offset(b) + 1;
}

void rebuild_begin(struct rebuild *r, const struct partition *p)
{
	*r = (struct rebuild){ .env = p->shard->env, .next = -1, .is_retry = p->doubts_producers };
	producers_init(&r->producers, p->producers.by_id.seed);
	r->producers.copied_end = p->producers.copied_end;
	partition_path(p, r->dir);
}

/* Other records will take the offsets that were cut, and a row left in an index would abort them.
 * Nothing is appended until a rebuild has succeeded.  A retry may only have to sync. */
static enum err truncate_files(struct rebuild *r, struct plog *log, struct plog_names *names)
{
	enum err e = producer_file_drop_above(r->env, r->dir, r->end);

	if (e || (e = plog_names_read(r->env, r->dir, names)))
		return e;
	e = txn_index_truncate(r->env, r->dir, names, plog_segment_base(log, r->end - 1), r->end);
	return !e && r->is_retry ? r->env->files->sync_dir(r->env, r->dir) : e;
}

/* Records that were deleted from the front are replayed as long as their segment exists.  After a
 * gap behind the snapshot, all producers are forgotten: their state would be outdated, and one that
 * continues would be refused for ever.  Compaction's gaps keep each producer's last sequence. */
enum err rebuild_work(struct rebuild *r, struct plog *log)
{
	struct plog_names names = { 0 };
	enum err e;

	r->end = plog_end(log);
	r->has_holes = plog_has_holes(log);
	e = truncate_files(r, log, &names);
	r->is_retry = e != ERR_OK; /* a job may truncate twice */
	if (!e || e == ERR_NOT_FOUND)
		e = persist_load_producers(r->env, &r->producers, r->dir, &names, r->end, &r->next);
	plog_names_free(&names);
	if (e || (e = plog_replay(log, i64_max(r->next, 0), replay_batch, r)))
		return e;
	if (r->next >= 0 && r->next < r->end)
		producers_clear(&r->producers);
	r->is_complete = true;
	return ERR_OK;
}

static void adopt_result(struct partition *p, struct rebuild *r)
{
	struct producers before = p->producers;

	p->producers = r->producers;
	producers_cut(&before, r->end);
	producers_merge(&p->producers, &before);
	r->producers = before;
	if (p->producers.copied_end > 0)
		producers_reach(&p->producers, r->end);
	for (int32_t i = 0; i < r->aborted.n; i++)
		aborted_add(&p->aborted, &r->aborted.v[i]);
	producer_sync_again(p);
	p->doubts_producers = false;
}

void rebuild_end(struct rebuild *r, struct partition *p)
{
	if (r->is_complete && r->producers.copied_end == p->producers.copied_end)
		adopt_result(p, r);
	producers_fini(&r->producers);
	aborted_fini(&r->aborted);
}

enum err partition_rebuild_now(struct partition *p, struct plog *log)
{
	struct rebuild r;
	enum err e = ERR_OK;

	if (p->doubts_producers) {
		rebuild_begin(&r, p);
		e = rebuild_work(&r, log);
		rebuild_end(&r, p);
	}
	if (p->producers.copied_end > 0)
		producers_reach(&p->producers, plog_end(log));
	return e;
}

/* From no snapshot: compaction may have removed the marker of a transaction that is open in one. */
enum err partition_replay_aborts(const struct partition *p, struct plog *log, struct aborted *found)
{
	struct rebuild r;
	enum err e;

	rebuild_begin(&r, p);
	r.has_holes = true; /* a gap must not end a transaction */
	e = plog_replay(log, 0, replay_batch, &r);
	producers_fini(&r.producers);
	*found = r.aborted;
	return e;
}

/* ---- a rebuild by itself --------------------------------------------------------------------- */

static bool begin_change(struct log_change *c)
{
	if (c->p->doubts_producers)
		rebuild_begin(&CONTAINER_OF(c, struct rebuild_change, change)->rebuild, c->p);
	return c->p->doubts_producers;
}

static enum err run_change(struct log_change *c, struct plog *log)
{
	return rebuild_work(&CONTAINER_OF(c, struct rebuild_change, change)->rebuild, log);
}

static void end_change(struct log_change *c, enum err e)
{
	struct rebuild_change *r = CONTAINER_OF(c, struct rebuild_change, change);
	struct partition *p = c->p;

	p->rebuilding = (struct rebuilding){ 0 };
	if (e != ERR_CLOSED)
		rebuild_end(&r->rebuild, p);
	mem_free(r);
	if (!e || e == ERR_CLOSED || p->is_dropped)
		return;
	p->rebuilding.error = e;
	p->rebuilding.retry_ms = env_mono_ms(p->shard->env) + RETRY_MS;
	if (!partition_note_full(p, e))
		partition_fail(p, e);
}

enum err partition_know_producers(struct partition *p)
{
	struct rebuild_change *r;

	if (!p->doubts_producers) {
		if (p->producers.copied_end > 0)
			producers_reach(&p->producers, plog_end(p->log));
		return ERR_OK;
	}
	if (p->rebuilding.error && env_mono_ms(p->shard->env) < p->rebuilding.retry_ms)
		return p->rebuilding.error;
	if (p->rebuilding.is_pending)
		return ERR_PENDING;
	r = mem_alloc(sizeof(*r));
	r->change =
		(struct log_change){ .begin = begin_change, .work = run_change, .end = end_change };
	p->rebuilding.is_pending = true;
	log_change_submit(p, &r->change);
	return ERR_PENDING;
}
