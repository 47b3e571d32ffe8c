/* partition_truncate.c - see partition_truncate.h. */
#include "broker/shard/partition/partition_truncate.h"

#include "broker/log/format/producer_file.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/space.h"

struct truncation {
	struct rebuild rebuild;
	bool admits_append;
	/* The job's progress. */
	bool has_dropped_snapshots, is_restarted;
	int64_t end;        /* of the log after the cut; -1: there was none */
	struct batch batch; /* appended after it; `at` NULL: none */
	struct plog_appended appended;
};

struct truncation *truncation_begin(const struct partition *p)
{
	struct truncation *t = mem_alloc(sizeof(*t));

	rebuild_begin(&t->rebuild, p);
	t->admits_append = space_admits_append(p);
	t->end = -1;
	return t;
}

enum err partition_truncate(struct truncation *t, struct plog *log, int64_t offset)
{
	enum err e = plog_truncate(log, offset);

	if (e)
		return e;
	t->end = plog_end(log);
	t->rebuild.is_complete = false; /* a job may truncate twice */
	e = rebuild_work(&t->rebuild, log);
	return plog_is_shortage(e) ? ERR_OK : e; /* the log is cut, and with that right */
}

enum err partition_restart(struct truncation *t, struct plog *log, int64_t offset)
{
	/* A snapshot from before the gap would be taken for all that came before the log. */
	enum err e = producer_file_drop_above(t->rebuild.env, t->rebuild.dir, -1);

	if (e)
		return e;
	t->has_dropped_snapshots = true;
	if ((e = plog_restart(log, offset)))
		return e;
	t->is_restarted = true;
	t->end = offset;
	return ERR_OK;
}

enum err truncation_append(struct truncation *t, struct plog *log, const struct batch *b)
{
	struct plog_batch one = { b->at, b->at + BATCH_HEADER_BYTES, *b };
	enum err e = t->admits_append
			     ? plog_append(log, &one, 1, env_wall_ms(t->rebuild.env), &t->appended)
			     : ERR_NOSPACE;

	if (!e)
		t->batch = *b;
	return e;
}

/* The replica must hear of every change of the log's ends before anything else asks it. */
static void note_range(struct partition *p, int64_t end)
{
	partition_step(p, &(struct replica_event){
				  .kind = REPLICA_EV_TRUNCATED,
				  .now_ms = env_mono_ms(p->shard->env),
				  .truncated = { plog_start(p->log), end, p->mirroring.is_copy } });
	p->compacted_to = i64_min(p->compacted_to, end);
	PARTITION_NOTIFY(range_changed, p);
	persist_epochs(p);
}

static void note_append(struct partition *p, const struct truncation *t)
{
	if (t->appended.rolled && p->doubts_producers)
		p->lacks_producers = true;
	else if (t->appended.rolled)
		persist_producers(p, t->appended.roll_offset);
	epoch_cache_assign(&p->epochs, t->batch.leader_epoch, t->batch.base_offset);
	partition_note(p, &t->batch, env_wall_ms(p->shard->env));
	space_note_append(p, t->batch.size);
	persist_epochs(p);
	partition_step(p, &(struct replica_event){ .kind = REPLICA_EV_APPENDED,
						   .now_ms = env_mono_ms(p->shard->env),
						   .appended = { plog_end(p->log), -1, -1 } });
}

/* The epoch file still names that epoch; a new version makes persist_epochs rewrite it. */
static void forget_emptied_epoch(struct partition *p)
{
	if (p->copy.emptied.start_offset > 0)
		p->epochs.version++;
	p->copy.emptied = (struct epoch_entry){ 0 };
}

/* A dropped partition needs its epochs and producers, too: the trash describes them. */
void truncation_end(struct truncation *t, struct partition *p)
{
	int64_t gone_from = t->is_restarted ? 0 : t->end;

	p->lacks_producers |= t->has_dropped_snapshots;
	if (t->end >= 0) {
		epoch_cache_truncate_end(&p->epochs, gone_from);
		forget_emptied_epoch(p);
		aborts_cut(p, gone_from);
		p->doubts_producers = !t->is_restarted;
	}
	if (t->is_restarted) {
		producers_clear(&p->producers);
		producer_sync_again(p);
	}
	rebuild_end(&t->rebuild, p);
	if (t->end >= 0 && p->state == PARTITION_OPEN && !p->is_dropped) {
		PARTITION_NOTIFY(truncated, p, gone_from);
		note_range(p, t->end);
		if (t->batch.at)
			note_append(p, t);
	}
	mem_free(t);
}

void partition_start_moved(struct partition *p)
{
	aborts_drop_deleted(p);
	if (plog_start(p->log) == p->replica.log_start)
		return;
	epoch_cache_truncate_start(&p->epochs, plog_start(p->log));
	note_range(p, plog_end(p->log));
	read_wake(p, READ_MOVED);
}
