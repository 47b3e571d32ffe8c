/* clocks.h - the active controller compares the wall clocks of all nodes.
 *
 * Brokers send theirs in heartbeats, controllers in raft's messages.  This controller's clock is
 * one vote among them (common/meta/health/clocks.h).  Every registered broker and every voter
 * counts, up or not, so that two nodes on one wrong machine are no majority while the others start.
 * Only a node that is heard and sends no clock, one of an older release, is left out. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/arena.h"
#include "common/meta/health/clocks.h"
#include "controller/core/raft/raft_msg.h"

struct node;

struct peer_clock { /* zeroed: never heard */
	int32_t id;
	bool is_heard;
	int64_t heard_ms;             /* monotonic */
	struct clock_reading reading; /* not known: the node sends no clock */
};
struct node_clocks {
	struct peer_clock controllers[2 * RAFT_VOTERS_MAX]; /* observers, too */
	struct clock_majority majority;
	int64_t compared_ms; /* monotonic */
	struct clock_majority confirmed; /* the last one that was */
	int64_t awaited_until_ms;        /* monotonic; 0: nothing has waited for it */
};

void clocks_note_controller(void *node, const Weir__RaftMessage *);
void clocks_note_broker(struct node *, struct peer_clock *, const Weir__Heartbeat *);
/* Fills the message for the response to a heartbeat. */
void clocks_tell_time(struct node *, Weir__ClusterTime *);
/* The time that a majority last confirmed.  Without one, the later of the median and its own. */
int64_t clocks_estimate_time(struct node *);
/* True while no time was confirmed, for at most a session timeout from the first call. */
bool clocks_await_majority(struct node *);
Weir__ClusterClocks *clocks_describe(struct node *, struct arena *); /* NULL on a standby */
void clocks_forget(struct node *); /* this controller is no longer active */
