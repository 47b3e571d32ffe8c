/* ports.h - loopback ports that no other test uses; tests/e2e/lib/ports.py explains the blocks. */
#pragma once
#include "common/base/base.h"

/* Returns a free port of this process's block, a different one on each call. */
int32_t test_take_port(void);
