/* metrics_mirrors.h - the metrics of mirrors: a few series for each mirror, none for a topic. */
#pragma once
#include "broker/mirror/monitor.h"
#include "common/wire/writer.h"

void metrics_write_mirrors(struct writer *, const struct mirror_summaries *);
