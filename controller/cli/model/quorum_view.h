/* quorum_view.h - the controllers as their leader sees them. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/base/cli.h"

#define QUORUM_ATTEMPTS 5 /* to check the voters while the quorum changes */

/* An exit code; not CLI_OK: a sentence was printed. */
must_check int quorum_load(struct cli *, const Weir__Quorum **);
/* The same, but a member is up only if it has responded to the leader since this call. */
must_check int quorum_load_fresh(struct cli *, const Weir__Quorum **);
/* Otherwise no member counts as up. */
bool quorum_is_from_leader(const Weir__Quorum *);
/* Prints that the members' states are unknown, and returns the exit code. */
int quorum_fail_without_leader(struct cli *, const Weir__Quorum *);
/* Whether the member has responded to the leader lately. */
must_check bool quorum_is_up(const Weir__Quorum *, const Weir__QuorumMember *);
int32_t quorum_alive(const Weir__Quorum *);
int32_t quorum_voters(const Weir__Quorum *);
/* How many records the voter furthest behind lacks; -1: unknown. */
int64_t quorum_lag(const Weir__Quorum *);
/* Waits until the voters that the active controller's state counts as up have responded to it
 * again.  False: one is silent, or that controller no longer leads; nothing was printed. */
must_check bool quorum_confirm_voters(struct cli *, const Weir__ControllerState *);
/* Prints that all attempts to check the voters were overtaken, and returns the exit code. */
int quorum_fail_unsettled(struct cli *);
/* Waits for an election after that epoch, which controller `id` must win; -1: any. */
must_check int quorum_await_leader(struct cli *, int32_t id, int64_t after_epoch, int64_t wait_ms);
