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

struct rebuild {
	struct partition *p;
	int64_t next; /* everything below is in the state; -1: nothing was loaded */
};

static enum err rebuild_producers(struct partition *);
static enum err rebuild(struct partition *);
static void note(void *arg, const struct batch *);

enum err partition_know_producers(struct partition *p)
{
	enum err e = p->doubts_producers ? rebuild_producers(p) : ERR_OK;

	p->doubts_producers &= e != ERR_OK;
	if (p->producers.copied_end > 0)
		producers_reach(&p->producers, plog_end(p->log));
	return e;
}

static enum err rebuild_producers(struct partition *p)
{
	struct producers before = p->producers;
	enum err e;

	producers_init(&p->producers, before.by_id.seed);
	p->producers.copied_end = before.copied_end;
	if ((e = rebuild(p))) {
		producers_fini(&p->producers);
		p->producers = before;
		return e;
	}
	producers_cut(&before, plog_end(p->log));
	producers_merge(&p->producers, &before);
	producers_fini(&before);
	producer_sync_again(p);
	return ERR_OK;
}

/* Snapshots above the new end speak of records that are gone: dropped before anything is loaded.
 * Records that were deleted from the front are replayed as long as they lie there.  Where some are
 * missing behind the snapshot nothing is known of any producer: what is known of before would be
 * old, and a producer that goes on would be refused for ever.  What compaction took away is another
 * matter: the last sequence of each stays. */
static enum err rebuild(struct partition *p)
{
	struct rebuild r = { p, -1 };
	char dir[PARTITION_PATH_MAX];
	struct plog_names names = { 0 };
	enum err e;

	partition_path(p, dir);
	if (!(e = producer_file_drop_above(p->shard->env, dir, plog_end(p->log))))
		e = plog_names_read(p->shard->env, dir, &names);
	if (!e || e == ERR_NOT_FOUND)
		e = persist_load_producers(p->shard->env, p, dir, &names, plog_end(p->log),
					   &r.next);
	plog_names_free(&names);
	if (e || (e = plog_replay(p->log, i64_max(r.next, 0), note, &r)))
		return e;
	if (r.next >= 0 && r.next < plog_end(p->log))
		producers_clear(&p->producers);
	return ERR_OK;
}

static void note(void *arg, const struct batch *b)
{
	struct rebuild *r = arg;

	if (b->base_offset < r->next)
		return;
	if (r->next >= 0 && b->base_offset > r->next && !plog_has_holes(r->p->log))
		producers_clear(&r->p->producers);
	partition_note(r->p, b, env_wall_ms(r->p->shard->env));
	r->next = batch_last_offset(b) + 1;
}

void partition_note(struct partition *p, const struct batch *b, int64_t now_ms)
{
	struct producer_append by = producer_append_of(b, b->base_offset, now_ms);
	struct marker m;

	producers_reach(&p->producers, b->base_offset);
	if (by.id < 0)
		return;
	if (marker_read(b, &m)) {
		by.is_abort = !m.is_commit;
		by.coordinator_epoch = m.coordinator_epoch;
	}
	partition_noted(p, &by);
}

void partition_noted(struct partition *p, const struct producer_append *by)
{
	aborts_note(p, by);
	producers_note(&p->producers, by);
}
