/* deliveries_check.h - asserts the invariants of a share partition's record states. */
#pragma once
#include "broker/core/share/deliveries.h"

void deliveries_check(const struct deliveries *);
