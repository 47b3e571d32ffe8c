/* raft_timing.h - fits Raft's timeouts to the network.  Safety never depends on them. */
#pragma once
#include "controller/core/raft/raft.h"

/* Applies to the deadlines that are set from now on. */
void raft_set_election_timeout(struct raft *, int64_t min_ms, int64_t max_ms);
/* Before a step: it begins no election within the next heartbeat interval. */
void raft_postpone_election(struct raft *, int64_t now_ms);
/* A peer with a stalled disk is no successor, and does not count when the voters change. */
void raft_set_stalled(struct raft *, int32_t peer, bool is_stalled);
