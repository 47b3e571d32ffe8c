/* open.h - makes the store that a URL names. */
#pragma once
#include "common/env/store.h"
#include "common/env/store_conf.h"

/* Checks and copies the options, and sends nothing. */
must_check enum err store_open(const struct store_conf *, struct store **out, struct text *why);
