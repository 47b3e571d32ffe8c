/* runner.h - carries out a chaos run: cluster, workload, faults, final read, verdict. */
#pragma once
#include "controller/cli/chaos/run_state.h"

/* The caller sets the first group of the run's fields.  Returns the exit code. */
must_check int runner_execute(struct chaos_run *);
