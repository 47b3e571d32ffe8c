#include "broker/core/partition/replica_selector.h"

/* A follower that is about to stop, or has no room for new records, would stall the consumer. */
static bool can_serve(const struct replica_peer *peer, int64_t offset)
{
	return peer->eligible && !peer->is_full && peer->log_start <= offset &&
	       offset <= peer->log_end;
}

static bool is_better(const struct replica_peer *a, const struct replica_peer *b)
{
	if (a->log_end != b->log_end)
		return a->log_end > b->log_end;
	if (a->caught_up_ms != b->caught_up_ms)
		return a->caught_up_ms > b->caught_up_ms;
	return a->id > b->id;
}

int32_t replica_select_follower(const struct replica *r, const int32_t *nearby, int32_t n_nearby,
				int64_t offset)
{
	const struct replica_peer *peers = replica_peers(r), *best = NULL;
	uint32_t candidates = replica_mask_of(r, nearby, n_nearby) & r->isr;

	ASSERT(r->role == REPLICA_LEADER);
	for (int32_t i = 0; i < r->n_peers; i++) {
		if (!(candidates & (1u << i)))
			continue;
		if (peers[i].id == r->self)
			return -1;
		if (can_serve(&peers[i], offset) && (!best || is_better(&peers[i], best)))
			best = &peers[i];
	}
	return best ? best->id : -1;
}
