/* descriptors.h - counts the open file descriptors of this process, and reserves the last ones.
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

/* A log with unflushed records cannot close its files before a flush, which needs a descriptor for
 * a moment.  If descriptors that stay open took the last ones, no log could ever close.  So each
 * use leaves some to the next: it is refused a number within this distance of the limit.
 * Accepted connections leave more (listener.c). */
enum descriptor_reserve {
	RESERVE_AFTER_FILES = 6, /* FILE_KEPT */
	RESERVE_AFTER_DIALS = 2,
};
/* The kernel assigns the lowest free number, so a new descriptor tells how many are left. */
bool descriptors_is_reserved(int fd, enum descriptor_reserve);
