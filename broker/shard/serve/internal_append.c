/* internal_append.c - one batch of the broker's own: stamped, appended, replicated like any
 * other. */
#include "broker/shard/serve/internal_append.h"

#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/space.h"

enum err partition_append_internal(struct partition *p, uint8_t *at, size_t n, int64_t *end)
{
	struct plog_batch b = { .header = at, .body = at + BATCH_HEADER_BYTES };
	enum err e;

	ASSERT(partition_is_leader(p) && n > BATCH_HEADER_BYTES);
	batch_stamp(at, at, p->replica.log_end, p->replica.leader_epoch);
	if (batch_view(&b.view, at, (int64_t)n) != BATCH_OK || n > INTERNAL_BATCH_BYTES_MAX)
		return ERR_LIMIT;
	if (!space_admits_append(p)) {
		suspects_note_refusal(p, OUTAGE_NO_SPACE);
		return ERR_NOSPACE;
	}
	if ((e = partition_know_producers(p)) || (e = append_queue_write(p, &b, 1))) {
		if (!partition_note_full(p, e))
			partition_fail(p, e);
		else if (e != ERR_PENDING)
			suspects_note_refusal(p,
					      e == ERR_NOFILES ? OUTAGE_NO_FILES : OUTAGE_NO_SPACE);
		return e;
	}
	*end = plog_end(p->log);
	counts_add(&p->shard->counts, p->counts, COUNT_BYTES_IN, b.view.size);
	counts_add(&p->shard->counts, p->counts, COUNT_RECORDS_IN, b.view.n_records);
	partition_note(p, &b.view, env_wall_ms(p->shard->env));
	partition_step(p, &(struct replica_event){ .kind = REPLICA_EV_APPENDED,
						   .now_ms = env_mono_ms(p->shard->env),
						   .appended = { plog_end(p->log), -1, -1 } });
	read_wake(p, READ_APPENDED);
	persist_epochs(p);
	flushing_due(p);
	return ERR_OK;
}

enum err partition_append_marker(struct partition *p, const struct marker *m, int64_t producer_id,
				 int16_t producer_epoch)
{
	uint8_t at[MARKER_BYTES_MAX];
	size_t n = marker_write(at, m, producer_id, producer_epoch, env_wall_ms(p->shard->env));
	int64_t end = 0;
	enum err e = partition_append_internal(p, at, n, &end);

	if (!e && p->coord)
		p->shard->coord_hooks->marked(p, producer_id, m->is_commit, end);
	return e;
}
