/* clock_faults.c - see fault.h. */
#include "controller/cli/chaos/fault.h"

const struct fault_type clock_faults[] = { { 0 } };
