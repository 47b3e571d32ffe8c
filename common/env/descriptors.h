/* descriptors.h - counts the open file descriptors of this process.
 *
 * The functions also work when no descriptor is left.  They are cheap enough for an event loop,
 * unlike a listing of /proc/self/fd. */
#pragma once
#include <stdint.h>

/* Exact from Linux 6.2 on; before that, or without /proc, the estimate. */
int64_t descriptors_count_open(void);
/* Probes each number below 128, and fewer of the higher ones, up to the bound: about 260 out of
 * 1,024, or 700 out of a million. */
int64_t descriptors_estimate_open(void);
/* The size of the kernel's descriptor table, which grows on demand, or else the limit. */
int64_t descriptors_get_bound(void);
