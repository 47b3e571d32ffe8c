/* disk_faults.c - see fault.h. */
#include "controller/cli/chaos/fault.h"

const struct fault_type disk_faults[] = { { 0 } };
