/* agreement.h - whether the other nodes confirm this broker's clock and settings.
 *
 * The controller responds to each heartbeat with the cluster's time.  The broker keeps it as an
 * offset to its monotonic clock: a jump of its wall clock shows at once, and the time stays known
 * while no controller is up.  While the wall clock is far from that time, env_wall_ms gives the
 * cluster's time on every shard, and nothing is removed by time.
 *
 * The settings are those of common/meta/config/retention_conf.h.  They do not count while the
 * broker may have missed a change: the controller completes one without waiting for a fenced
 * broker.  Only a controller can rule that out.  Without one, contact with other brokers is enough
 * for a log that must not keep growing. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/health/clocks.h"
#include "common/meta/config/retention_conf.h"

struct broker;
struct partition;
struct shard;

enum time_source { /* a weaker source never replaces a stronger one */
	TIME_UNKNOWN,
	TIME_OF_MEDIAN,    /* of too few nodes: good for timestamps, but no evidence */
	TIME_OF_OWN_CLOCK, /* the controller is of an older release and compares no clocks */
	TIME_OF_MAJORITY,
};
/* Monotonic times.  A lease also ends for a process that was paused, before any of its timers
 * runs. */
struct settings_lease {
	_Atomic int64_t from_ms, until_ms;
};
struct agreement { /* shard 0 writes it */
	struct clock_reading time;
	_Atomic int source; /* enum time_source */
	bool is_far;        /* as the log said last */
	_Atomic int64_t metadata_end; /* the controller's, at the last registration */
	struct settings_lease of_controller, of_cluster;
	bool is_suspended; /* as the log said last */
};

/* On shard 0, with the response to a heartbeat; NULL: the controller compares no clocks. */
void agreement_take_time(struct broker *, const Weir__ClusterTime *);
bool agreement_confirms_clock(const struct broker *, int shard);
/* On shard 0. */
void agreement_note_registration(struct broker *, int64_t metadata_end);
/* The controller, or any part of the cluster, was heard. */
void agreement_renew_lease(struct broker *, struct settings_lease *, int64_t lease_ms);
/* Logs when the settings cease to count, and when they count again. */
void agreement_log_suspension(struct broker *);
/* On any shard: by the controller's lease. */
bool agreement_confirms_settings(const struct shard *);
/* What this broker's options file says. */
struct retention_conf agreement_own_retention(const struct broker *);
/* EVIDENCE_AGREED_CLOCK and EVIDENCE_AGREED_CONFIG (discard_rule.h), as far as they hold. */
unsigned agreement_evidence(const struct partition *);
