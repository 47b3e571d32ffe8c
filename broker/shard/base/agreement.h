/* agreement.h - whether the other nodes confirm this broker's clock and settings.
 *
 * The controller responds to each heartbeat with the cluster's time.  The broker keeps it as an
 * offset to its monotonic clock: a jump of its wall clock shows at once, and retention goes on
 * while no controller is up.  While the wall clock is far from that time, env_wall_ms gives the
 * cluster's time on every shard, and nothing is removed by time.
 *
 * The settings are those of common/meta/config/retention_conf.h.  They do not count while the broker
 * may have missed a change: the controller completes one without waiting for a fenced broker. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/health/clocks.h"
#include "common/meta/config/retention_conf.h"

struct broker;
struct partition;

enum time_source { /* a weaker source never replaces a stronger one */
	TIME_UNKNOWN,
	TIME_OF_MEDIAN,    /* of too few nodes: good for timestamps, but no evidence */
	TIME_OF_OWN_CLOCK, /* the controller is of an older release and compares no clocks */
	TIME_OF_MAJORITY,
};
struct agreement { /* shard 0 writes it */
	struct clock_reading time;
	_Atomic int source; /* enum time_source */
	bool is_far;        /* as the log said last */
	_Atomic int64_t metadata_end;     /* the controller's, at the last registration */
	_Atomic int64_t from_ms, until_ms; /* monotonic: the settings count in between */
};

/* On shard 0, with the response to a heartbeat; NULL: the controller compares no clocks. */
void agreement_take_time(struct broker *, const Weir__ClusterTime *);
bool agreement_confirms_clock(const struct broker *, int shard);
/* On shard 0. */
void agreement_note_registration(struct broker *, int64_t metadata_end);
/* The cluster was heard, and the settings count for lease_ms.  A lease also ends for a process that
 * was paused, before any of its timers runs. */
void agreement_note_contact(struct broker *, int64_t lease_ms);
/* What this broker's options file says. */
struct retention_conf agreement_own_retention(const struct broker *);
/* EVIDENCE_AGREED_CLOCK and EVIDENCE_AGREED_CONFIG (discard_rule.h), as far as they hold. */
unsigned agreement_evidence(const struct partition *);
