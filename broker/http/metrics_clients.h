/* metrics_clients.h - the metrics that clients have pushed, in Prometheus' text format. */
#pragma once
#include "broker/api/telemetry/telemetry.h"
#include "common/wire/writer.h"

/* Writes nothing if there is no subscription. */
void metrics_write_clients(struct writer *, const struct telemetry_report *);
