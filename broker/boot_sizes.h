/* boot_sizes.h - defaults that follow the CPUs and the memory of the process. */
#pragma once
#include "broker/boot.h"
#include "common/env/resources.h"
#include "common/net/loop.h"

/* Sets the number of shards and the size of their buffer pools, and lowers the defaults of buffer
 * options to fit the memory limit.  Call it before boot_conf_finish. */
void boot_choose_sizes(struct boot *, struct resources, struct loops_options *);
