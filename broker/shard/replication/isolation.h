/* isolation.h - detects that this broker is cut off from its cluster.
 *
 * The controller replaces such a leader but cannot tell it, so clients that still reach it would
 * wait for their timeouts and get its stale metadata.  An isolated broker closes their connections
 * instead (broker/client/client.c), and they recover as they do from a crash.
 *
 * The loss of the controller alone is not isolation.  While no controller is heard, any of these
 * keeps the broker serving:
 *
 *   - a follower fetches from it;
 *   - another broker responds to DescribeCluster and reveals no fencing that this one missed;
 *   - all probed brokers refuse or close the connection: the network works, and they are down;
 *   - its metadata has no other unfenced broker.  One may have returned since, but its list of
 *     fenced brokers could also be older than this broker's.
 *
 * Writes are safe whatever the verdict: acks=all needs the followers in any case.  Each contact
 * also renews a lease for retention and compaction (agreement.h), so the checks run even with
 * broker.isolation.enable=false.
 * Everything here runs on shard 0. */
#pragma once
#include "broker/shard/base/shard.h"

struct isolation;
struct isolation *isolation_new(struct shard *zero);
void isolation_free(struct isolation *);
/* No controller is heard: starts the checks, unless they are running. */
void isolation_start_checks(struct isolation *);
/* A controller was heard, or the broker stops: ends the checks and the isolation. */
void isolation_stop_checks(struct isolation *);
/* Gives the probes so much more time, because connecting is slow on this network. */
void isolation_set_allowance(struct isolation *, int64_t ms);
/* How long after its last contact a broker counts as cut off. */
int64_t isolation_get_lease_ms(const struct isolation *);
