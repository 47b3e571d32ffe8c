/* unplug.h - a broker starts without one of its log directories, and later with it again. */
#pragma once
#include "tests/sim/faults/strike.h"

/* Both take effect at the broker's next start. */
void unplug_dir(struct cluster *, int broker, int dir);
void unplug_return_dirs(struct cluster *, int broker);

/* FAULT_UNPLUG: directory n / 2, after a controlled shutdown if n is odd, else after a kill. */
bool unplug_strike(struct strike *);
void unplug_heal(struct cluster *);
