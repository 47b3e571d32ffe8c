/* process.h - metrics of the process itself, and of its loops: how late and how busy they are. */
#pragma once
#include "common/base/metric.h"
#include "common/env/env.h"
#include "common/wire/writer.h"

/* A timer of one actor that notes how late it comes; any thread may read what it found. */
struct loop_watch {
	struct env *env;
	struct timer timer;
	int64_t due_us, sampled_us, cpu_us;
	struct metric_times lag;
	struct metric busy_ppm; /* of the last seconds */
};
/* On that actor, or while its loop does not run. */
void loop_watch_start(struct loop_watch *, struct env *);
void loop_watch_stop(struct loop_watch *);
void loop_watch_metrics(struct writer *, const struct loop_watch *, int n);

void process_metrics(struct writer *, struct env *, int64_t started_ms);
