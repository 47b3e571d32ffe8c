/* committer.h - a group that commits offsets for a topic that is deleted and recreated under it. */
#pragma once
#include "tests/sim/workload/client.h"

struct client *committer_new(struct cluster *, const char *name, int topic);
