/* network_faults.c - see fault.h. */
#include "controller/cli/chaos/fault.h"

const struct fault_type network_faults[] = { { 0 } };
