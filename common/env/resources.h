/* resources.h - the CPUs and the memory that this process may use. */
#pragma once
#include "common/base/base.h"

struct resources {
	int32_t cpus;         /* by affinity and CPU quota, rounded up; at least 1 */
	int64_t memory_bytes; /* INT64_MAX: no limit */
};

struct resources resources_get(void);
/* Lowers the values to the limits of the process's control groups, version 1 or 2, and of their
 * parents.  `root` stands before every path: "" except in tests. */
void resources_apply_cgroups(struct resources *, const char *root);
