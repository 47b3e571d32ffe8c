/* health_sampler.h - records what `weir cluster health` says throughout a run.
 *
 * A child process runs the command itself, as an operator would, so the samples go on while the
 * runner waits for a hook, and the program may be that of another release. */
#pragma once
#include "controller/cli/chaos/run_state.h"

void health_sampler_start(struct chaos_run *); /* records a problem if it cannot */
void health_sampler_stop(struct chaos_run *);  /* waits for the sample in progress */
