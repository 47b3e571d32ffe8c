/* resume_wait.h - checks that the partitions of a resumed mirror copy again. */
#pragma once
#include "controller/cli/mirror/mirror_state.h"

/* Waits for a few seconds, warns of the partitions that have stopped or do not copy yet, and
 * returns their number.  The state and its reports are those from before the orders. */
int32_t resume_wait_for_copying(const struct mirror_state *before);
