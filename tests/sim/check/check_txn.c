/* check_txn.c - transactions in the logs: what is open and what has ended, as all that is committed
 * tells it, held against what each replica lets readers of committed data have. */
#include "common/wire/marker.h"
#include "tests/sim/check/check.h"
#include "tests/sim/check/txns.h"

static int32_t find_open(const struct truth *truth, int64_t producer_id)
{
	for (int32_t i = 0; i < truth->n_txns; i++)
		if (truth->txns[i].producer_id == producer_id && truth->txns[i].marker < 0)
			return i;
	return -1;
}

static int32_t open_txn(struct truth *truth, const struct batch *b, uint64_t value)
{
	if (truth->n_txns == truth->cap_txns) {
		truth->cap_txns = 2 * truth->cap_txns + 64;
		truth->txns = mem_grow(truth->txns, sizeof(*truth->txns) * (size_t)truth->cap_txns);
	}
	truth->txns[truth->n_txns] = (struct past_txn){
		.producer_id = b->producer_id, .first = b->base_offset, .marker = -1, .value = value
	};
	return truth->n_txns++;
}

int32_t check_txn_batch(const struct spot *s, const struct batch *b, uint64_t first_value)
{
	struct truth *truth = s->truth;
	struct marker m;
	int32_t i;

	if (!(b->attributes & BATCH_TRANSACTIONAL))
		return -1;
	i = find_open(truth, b->producer_id);
	if (!(b->attributes & BATCH_CONTROL))
		return i >= 0 ? i : open_txn(truth, b, first_value);
	if (!marker_read(b, &m))
		spot_broken(s, 12, "the marker at %lld is none", (long long)b->base_offset);
	if (i >= 0) {
		truth->txns[i].marker = b->base_offset;
		truth->txns[i].is_committed = m.is_commit;
		/* A commit whose marker was lost is aborted if its coordinator has forgotten it. */
		if (m.is_commit || !truth->is_unclean)
			sim_txn_marked(s->c, truth->txns[i].value, m.is_commit);
	}
	return i;
}

/* Where readers of committed data must stop: before the first transaction that is open, or has its
 * marker at `end` or behind it. */
static int64_t first_unstable(const struct spot *s, int64_t end)
{
	int64_t first = s->p->replica.high_watermark;

	for (int32_t i = 0; i < s->truth->n_txns; i++) {
		const struct past_txn *t = &s->truth->txns[i];

		if (t->first < first && (t->marker < 0 || t->marker >= end))
			first = t->first;
	}
	return i64_min(i64_max(first, s->p->replica.log_start), s->p->replica.high_watermark);
}

/* 47: a new leader whose high watermark lags may know from its snapshot that a transaction has
 * ended, and not where. */
void check_stable(const struct spot *s)
{
	const struct replica *r = &s->p->replica;
	int64_t said = partition_last_stable(s->p);
	int64_t least = first_unstable(s, r->high_watermark), most = first_unstable(s, r->log_end);

	if (s->truth->lacks_txns || s->p->doubts_producers || r->role != REPLICA_LEADER ||
	    (s->truth->is_unclean && r->leader_epoch != s->truth->newest_epoch))
		return;
	if (s->truth->is_unclean && s->truth->n < r->log_end) /* later markers are not known yet */
		most = r->high_watermark;
	if (said < least || said > most)
		spot_broken(s, 47,
			    "readers of committed data get what is below %lld, %lld is stable; the "
			    "high watermark is %lld",
			    (long long)said, (long long)(said < least ? least : most),
			    (long long)r->high_watermark);
}
