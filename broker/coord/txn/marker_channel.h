/* marker_channel.h - markers on their way to other brokers: those for one broker wait while a request to
 * it is under way, and travel together in the next (WriteTxnMarkers). */
#pragma once
#include "broker/coord/txn/connections.h"
#include "common/wire/marker.h"

struct mailbag_item { /* the asker's, until done */
	struct str topic;
	int32_t partition;
	int64_t producer_id;
	int16_t producer_epoch, version;
	struct marker marker;
	/* KERR_NETWORK_EXCEPTION: it may be written or not. */
	void (*done)(struct mailbag_item *, enum kerr);
	/* the bag's */
	struct list node;
};
struct mailbags;
struct mailbags *mailbags_new(struct env *, struct lines *);
/* After the lines: what is in them is told NOT_COORDINATOR. */
void mailbags_free(struct mailbags *);
void mailbag_put(struct mailbags *, int32_t broker, struct mailbag_item *);
