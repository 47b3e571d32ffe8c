/* telemetry.h - the metrics that clients push to this broker (KIP-714).  Shard 0 owns them. */
#pragma once
#include "broker/core/telemetry/registry.h"
#include "broker/shard/base/shard.h"

/* A copy of the state, which any thread may read. */
struct telemetry_report {
	struct weir_client_metrics_response metrics;
	int32_t n_series;
	int64_t accepted_pushes, rejected_pushes, dropped[TELEMETRY_DROPS];
};

struct telemetry *telemetry_new(struct broker *); /* after the shards */
void telemetry_stop(struct telemetry *);          /* on shard 0; twice is fine */
void telemetry_free(struct telemetry *);
/* On shard 0.  A NULL filter passes every series. */
void telemetry_copy_report(struct telemetry *, const struct weir_client_metrics_request *filter,
			   struct arena *, struct telemetry_report *out);
