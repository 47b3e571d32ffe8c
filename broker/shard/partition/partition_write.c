/* partition_write.c - see partition_write.h. */
#include "broker/shard/partition/partition_write.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/space.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/serve/read.h"

/* The order is that of a produce: log, epochs, producers. */
enum err partition_write_batches(struct partition *p, const struct plog_batch *v, int n)
{
	int64_t end = plog_end(p->log), now_ms = env_wall_ms(p->shard->env);
	enum err e;

	if ((e = partition_know_producers(p)) || (e = append_queue_write(p, v, n)))
		return e;
	/* Where an epoch began may be deleted, and a hole follow: a replica that has an older epoch
	 * there must not be told to keep it.  Only a mirrored log may begin with a hole. */
	if (p->epochs.n == 0 && (end > 0 || p->mirroring.was_copy))
		epoch_cache_assign(&p->epochs, v[0].view.leader_epoch,
				   i64_min(end, v[0].view.base_offset));
	for (int i = 0; i < n; i++) {
		epoch_cache_assign(&p->epochs, v[i].view.leader_epoch, v[i].view.base_offset);
		partition_note(p, &v[i].view, now_ms);
		space_note_append(p, v[i].view.size);
	}
	persist_epochs(p);
	flushing_due(p);
	return ERR_OK;
}

enum err partition_write_new(struct partition *p, const struct plog_batch *v, int n)
{
	enum err e;

	if (!space_admits_append(p))
		return ERR_NOSPACE;
	if ((e = partition_write_batches(p, v, n)))
		return e;
	for (int i = 0; i < n; i++) {
		counts_add(&p->shard->counts, p->counts, COUNT_BYTES_IN, v[i].view.size);
		counts_add(&p->shard->counts, p->counts, COUNT_RECORDS_IN, v[i].view.n_records);
	}
	partition_step(p, &(struct replica_event){ .kind = REPLICA_EV_APPENDED,
						   .now_ms = env_mono_ms(p->shard->env),
						   .appended = { plog_end(p->log), -1, -1 } });
	read_wake(p, READ_APPENDED);
	return ERR_OK;
}

enum err partition_write_own_batch(struct partition *p, uint8_t *at, size_t n, int64_t offset)
{
	struct plog_batch b = { .header = at, .body = at + BATCH_HEADER_BYTES };

	batch_stamp(at, at, offset, epoch_cache_latest(&p->epochs));
	if (batch_view(&b.view, at, (int64_t)n) != BATCH_OK)
		return ERR_INVALID;
	return partition_write_new(p, &b, 1);
}

void partition_make_empty_batch(uint8_t at[BATCH_HEADER_BYTES])
{
	struct batch empty = { .magic = 2,
			       .base_timestamp_ms = -1,
			       .max_timestamp_ms = -1,
			       .producer_id = -1,
			       .producer_epoch = -1,
			       .base_sequence = -1 };

	memset(at, 0, BATCH_HEADER_BYTES);
	batch_seal(at, &empty, at, 0);
}

enum err partition_write_empty_batch(struct partition *p, int64_t offset)
{
	uint8_t at[BATCH_HEADER_BYTES];

	partition_make_empty_batch(at);
	return partition_write_own_batch(p, at, sizeof(at), offset);
}
