/* discard.c - see discard.h. */
#include "broker/shard/discard.h"

#include "broker/shard/agreement.h"
#include "broker/shard/dirs.h"
#include "broker/shard/partition.h"
#include "broker/shard/removal.h"
#include "broker/shard/shard.h"
#include "common/base/log.h"

static enum discard_verdict decide(const struct partition *p, struct discard d)
{
	return discard_decide(d.reason, d.evidence | agreement_evidence(p));
}

static void log_discard(const struct partition *p, struct discard d, int64_t from, int64_t to)
{
	if (from < to)
		log_info("discard", "records removed", F_Z("partition", p->dir_name),
			 F_Z("reason", discard_reason_text(d.reason)), F_I64("from", from),
			 F_I64("to", to));
}

static void log_replica(struct str name, struct discard d, enum discard_verdict verdict)
{
	if (verdict == DISCARD_REFUSE)
		log_warn("discard", "replica no longer served, its directory is kept",
			 F_STR("partition", name),
			 F_Z("why", discard_missing_text(d.reason, d.evidence)));
	else
		log_info("discard", "replica removed", F_STR("partition", name),
			 F_Z("reason", discard_reason_text(d.reason)));
}

void discard_replica(struct partition *p, struct discard d, enum kerr e)
{
	enum discard_verdict verdict = decide(p, d);

	log_replica(str_of(p->dir_name), d, verdict);
	p->verdict = verdict;
	partition_drop(p, e);
}

void discard_found_replica(struct shard *s, struct dirs_row *row, struct uuid topic_id,
			   int32_t partition, struct discard d)
{
	enum discard_verdict verdict = discard_decide(d.reason, d.evidence);

	if (verdict == DISCARD_REFUSE) {
		removal_put_aside(s, row);
		return;
	}
	log_replica(row->name, d, verdict);
	removal_of_found(s, row, topic_id, partition);
}

enum err discard_log_end(struct partition *p, int64_t offset, struct discard d)
{
	int64_t end = plog_end(p->log);
	enum err e;

	if (decide(p, d) == DISCARD_REFUSE)
		return ERR_DENIED;
	e = partition_truncate(p, offset);
	log_discard(p, d, plog_end(p->log), end);
	return e;
}

enum err discard_whole_log(struct partition *p, int64_t offset, struct discard d)
{
	int64_t start = plog_start(p->log), end = plog_end(p->log);
	enum err e;

	if (decide(p, d) == DISCARD_REFUSE)
		return ERR_DENIED;
	if (!(e = partition_restart(p, offset)))
		log_discard(p, d, start, end);
	return e;
}

enum err discard_log_start(struct partition *p, int64_t offset, struct discard d)
{
	int64_t start = plog_start(p->log);
	enum err e;

	if (decide(p, d) == DISCARD_REFUSE)
		return ERR_DENIED;
	e = plog_advance_start(p->log, offset);
	log_discard(p, d, start, plog_start(p->log));
	if (!e)
		partition_start_moved(p);
	return e;
}

enum err discard_old_segments(struct partition *p, int64_t bound, int32_t *n_segments)
{
	struct plog_config usual = partition_log_config(p), allowed = usual;
	enum err e;

	if (!discard_is_allowed(p, DISCARD_RETENTION_TIME))
		allowed.retention_ms = -1;
	if (!discard_is_allowed(p, DISCARD_RETENTION_SIZE))
		allowed.retention_bytes = -1;
	plog_set_config(p->log, &allowed);
	e = plog_retain(p->log, bound, env_wall_ms(p->shard->env), n_segments);
	plog_set_config(p->log, &usual);
	return e;
}

bool discard_is_allowed(const struct partition *p, enum discard_reason reason)
{
	return decide(p, (struct discard){ reason, 0 }) != DISCARD_REFUSE;
}
