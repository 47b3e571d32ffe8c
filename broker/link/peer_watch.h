/* peer_watch.h - the health check "peers": can this broker connect and authenticate to the others
 * at their advertised addresses, and does the expected broker respond there?
 *
 * It keeps one connection to each active broker, and sends ApiVersions with that broker's id and
 * the cluster's id, which any other broker rejects (KIP-1242).  Unlike peer_check.c, it has no
 * effect on fencing.  Everything here runs on shard 0. */
#pragma once
#include "broker/shard/base/shard.h"
#include "common/meta/health/findings.h"

struct peer_watch *peer_watch_new(struct shard *zero);
void peer_watch_stop(struct peer_watch *);
void peer_watch_free(struct peer_watch *);
/* At every heartbeat interval.  allowance_ms is the extra time that a slow network needs. */
void peer_watch_send_probes(struct peer_watch *, int64_t allowance_ms);
void peer_watch_report(const struct peer_watch *, struct arena *, Weir__NodeFindings *);
