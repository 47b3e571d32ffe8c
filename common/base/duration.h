/* duration.h - durations in the form of ISO 8601, as Kafka's tools and configs take them. */
#pragma once
#include "common/base/base.h"

/* Parses "PT1H30M", "P2D" or "PT0.5S" into milliseconds.  Letters count in any case. */
must_check bool duration_parse(struct str text, int64_t *out_ms);
