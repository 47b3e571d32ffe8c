/* marker_channel.h - sends transaction markers to other brokers.  The markers for one broker
 * wait while a WriteTxnMarkers request to it is in flight, and go together in the next. */
#pragma once
#include "broker/coord/connections.h"
#include "common/wire/marker.h"

struct queued_marker { /* the asker's, until done */
	struct str topic;
	int32_t partition;
	int64_t producer_id;
	int16_t producer_epoch, version;
	struct marker marker;
	/* KERR_NETWORK_EXCEPTION: it may be written or not. */
	void (*done)(struct queued_marker *, enum kerr);
	/* the bag's */
	struct list node;
};
struct marker_channels;
struct marker_channels *marker_channels_new(struct env *, struct connections *);
/* After the lines: what is in them is told NOT_COORDINATOR. */
void marker_channels_free(struct marker_channels *);
void marker_channel_put(struct marker_channels *, int32_t broker, struct queued_marker *);
