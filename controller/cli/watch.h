/* watch.h - --watch: repeats a command, and redraws its output or prints the changes. */
#pragma once
#include "controller/cli/base/cli.h"

/* Until the reader goes or a signal ends it; an exit code. */
int watch_run(struct cli *);
