/* arena_merge.h - hands the results of a finished thread to its caller without a copy. */
#pragma once
#include "common/base/arena.h"

/* The allocations of `from` become the newest ones of `to`, and `from` is empty. */
void arena_merge(struct arena *to, struct arena *from);
