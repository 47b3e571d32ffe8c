/* lost_peers.h - tracks brokers whose connection just broke and that the controller has not fenced
 * yet.
 *
 * When a leader is killed its clients ask another broker for Metadata within a millisecond, while
 * the controller gives the dead one a short grace to come back.  An answer with the old leader
 * costs them dearly: librdkafka believes it and looks again after up to a second.  Followers see
 * the close as early as clients do, so answers can wait for the controller's word (metadata.c).
 *
 * It ends with that word (the image has the broker fenced, or registered anew), with a new
 * connection to it, or by itself.  Each shard keeps its own list; who notices tells the others. */
#pragma once
#include "common/base/base.h"

#define LOST_PEERS_MAX 8
/* The controller's grace and a slow fsync; less than the second named above. */
#define LOST_PEERS_MS 500

struct shard;
struct lost_peers {
	struct lost_peers_broker {
		int32_t broker;
		int64_t epoch;    /* of the broker that was lost */
		int64_t until_ms; /* monotonic; past: the place is free */
	} v[LOST_PEERS_MAX];
};

void lost_peers_add(struct shard *, int32_t broker);  /* its connection closed */
void lost_peers_remove(struct shard *, int32_t broker); /* it took a connection again */
bool lost_peers_any(const struct shard *);             /* somebody is lost at this moment */
