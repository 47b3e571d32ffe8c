/* version.h - the version of all programs of this tree; they are released together.
 * The package and the manual pages read it from here.  Files under deploy/ that cannot do so repeat
 * it, and tests/packages/version.py checks them. */
#pragma once
#include "common/base/base.h"
#define WEIR_VERSION "0.4.0"
