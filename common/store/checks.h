/* checks.h - the checks that every kind of store makes. */
#pragma once
#include "common/env/store.h"

/* Accepts names joined by '/', none of them empty, "." or "..".  It may be empty, or end in '/'. */
must_check enum err store_check_key(const char *key, struct text *why);
/* For a put that found its key in use.  ERR_OK: the object equals the body.  ERR_EXISTS: not. */
must_check enum err store_compare_object(struct store *, const char *key, const struct store_body *,
					 struct text *why);
