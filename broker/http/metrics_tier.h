/* metrics_tier.h - the metrics of tiered storage: a few series for the broker, none for a topic. */
#pragma once
#include "broker/shard/tier/store_monitor.h"
#include "common/wire/writer.h"

void metrics_write_tier(struct writer *, const struct store_metrics *);
