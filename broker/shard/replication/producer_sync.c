/* producer_sync.c - the follower: a piece is what a snapshot of those producers has in it. */
#include "broker/shard/replication/producer_sync.h"

#include "broker/log/holes.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/partition/producer_rows.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/base/mark.h"
#include "kafka/fetch.h"

static void enter_epoch(struct partition *);
static void keep(struct partition *, const struct fetch_response_producers *);
static void merge(struct partition *);

/* A log that begins at 0 and never lost a record between tells of everybody. */
static bool tells_all(const struct partition *p)
{
	return plog_start(p->log) == 0 && !plog_was_compacted(p->log);
}

int64_t producer_sync_from(struct partition *p)
{
	enter_epoch(p);
	if (p->reconcile.has_lost_start)
		return PRODUCERS_LATER; /* it must not join the ISR with this log */
	if (p->sync.is_done || tells_all(p))
		return PRODUCERS_KNOWN;
	return p->sync.piece ? PRODUCERS_LATER : p->sync.next_id;
}

/* Whoever is deleted from then on is known. */
void producer_sync_take(struct partition *p, const struct fetch_response_producers *r)
{
	struct producer_sync *s = &p->sync;

	enter_epoch(p);
	s->is_done |= tells_all(p);
	if (s->is_done)
		return;
	if (r)
		copy_state_adopt_last_epoch(p, r->last_epoch, r->end_offset);
	if (r && !s->piece)
		keep(p, r);
	if (s->piece && s->piece_end <= plog_end(p->log))
		merge(p);
}

/* What an earlier leader told may be of records that the new one does not have. */
static void enter_epoch(struct partition *p)
{
	if (p->sync.epoch == p->replica.leader_epoch)
		return;
	producer_sync_free(p);
	p->sync.epoch = p->replica.leader_epoch;
	p->sync.next_id = 0;
}

static void keep(struct partition *p, const struct fetch_response_producers *r)
{
	struct producer_sync *s = &p->sync;
	struct producer_row *v;
	int32_t n;

	if (producer_file_decode((const uint8_t *)r->snapshot.at, r->snapshot.n, &v, &n)) {
		log_warn("follow", "the producer state from the leader is invalid",
			 F_Z("partition", p->dir_name), F_I64("leader", p->replica.leader));
		s->is_done = true; /* it would say so again, and we are to join */
		return;
	}
	s->piece = mem_alloc(sizeof(*s->piece));
	producers_init(s->piece, p->producers.by_id.seed);
	producer_rows_load(s->piece, v, n);
	mem_free(v);
	s->piece_end = r->end_offset;
	s->next_id = r->next_id;
}

/* Batches behind piece_end, or in both, are no matter: see producers_merge. */
static void merge(struct partition *p)
{
	struct producer_sync *s = &p->sync;

	if (partition_know_producers(p))
		return; /* out of descriptors: with the next answer */
	MARK(producers_from_the_leader);
	producers_merge(&p->producers, s->piece);
	producer_sync_free(p);
	s->is_done = s->next_id < 0;
	if (s->is_done && producers_count(&p->producers) > 0)
		persist_producers(p, plog_end(p->log));
}
