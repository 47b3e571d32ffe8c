/* descriptors.h - counts the open file descriptors of this process.
 *
 * Neither function opens a descriptor, so both work when none is left.  Both are cheap enough for
 * an event loop, unlike a listing of /proc/self/fd. */
#pragma once
#include <stdint.h>

/* Exact from Linux 6.2 on; before that, or without /proc, the estimate. */
int64_t descriptors_count_open(void);
/* Probes each number below 128, and fewer of the higher ones: about 700 out of a million. */
int64_t descriptors_estimate_open(void);
