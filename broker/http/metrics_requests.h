/* metrics_requests.h - Kafka's RequestMetrics, as summaries without quantiles. */
#pragma once
#include "common/wire/writer.h"

struct broker;
void metrics_write_request_parts(struct writer *, const struct broker *);
