/* partition_truncate.c - truncates a log, or moves its start, and updates what depends on it. */
#include "broker/log/format/producer_file.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/base/shard.h"

/* The replica must hear of every change of the log's ends before anything else asks it. */
static void ends_moved(struct partition *p)
{
	partition_step(p,
		       &(struct replica_event){ .kind = REPLICA_EV_TRUNCATED,
						.now_ms = env_mono_ms(p->shard->env),
						.truncated = { plog_start(p->log), plog_end(p->log),
							       p->mirroring.is_copy } });
	p->compacted_to = i64_min(p->compacted_to, plog_end(p->log));
	PARTITION_NOTIFY(range_changed, p);
	persist_epochs(p);
}

/* Log, epochs, marks, producers: all four are functions of what is left. */
enum err partition_truncate(struct partition *p, int64_t offset)
{
	enum err e = plog_truncate(p->log, offset);

	if (e)
		return e;
	epoch_cache_truncate_end(&p->epochs, plog_end(p->log));
	PARTITION_NOTIFY(truncated, p, plog_end(p->log));
	ends_moved(p);
	if ((e = aborts_cut(p, plog_end(p->log))))
		return e;
	p->doubts_producers = true;
	e = partition_know_producers(p);
	return plog_is_shortage(e) ? ERR_OK : e; /* the log is cut, and with that right */
}

enum err partition_restart(struct partition *p, int64_t offset)
{
	char dir[PARTITION_PATH_MAX];
	enum err e;

	/* A snapshot from before the gap would be taken for all that came before the log. */
	partition_path(p, dir);
	if ((e = producer_file_drop_above(p->shard->env, dir, -1)))
		return e;
	p->lacks_producers = true;
	if ((e = plog_restart(p->log, offset)))
		return e;
	epoch_cache_truncate_end(&p->epochs, 0);
	producers_clear(&p->producers);
	aborted_cut(&p->aborted, 0);
	p->aborts_saved = 0;
	producer_sync_again(p);
	p->doubts_producers = false;
	PARTITION_NOTIFY(truncated, p, 0);
	ends_moved(p);
	return ERR_OK;
}

void partition_start_moved(struct partition *p)
{
	if (plog_start(p->log) == p->replica.log_start)
		return;
	epoch_cache_truncate_start(&p->epochs, plog_start(p->log));
	aborts_raise_start(p, plog_start(p->log));
	ends_moved(p);
	read_wake(p, READ_MOVED); /* followers' fetches pass over what does not stir */
	if (partition_is_leader(p) && !list_empty(&p->watches))
		shard_note_hw(p->shard, &p->hw_lagging);
}
