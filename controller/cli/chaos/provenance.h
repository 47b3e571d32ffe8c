/* provenance.h - what a reader of a report needs to repeat the run. */
#pragma once
#include "controller/cli/chaos/run_state.h"

/* Records this program's version, the machine, and the command that repeats the run. */
void provenance_record(struct chaos_run *);
