/* schema_tools.h - prints, compares and generates messages, with the fields of one version. */
#pragma once
#include "common/base/prng.h"
#include "common/base/text.h"
#include "common/wire/schema.h"

void schema_print(const struct schema *, int version, const void *, struct text *);
bool schema_equal(const struct schema *, int version, const void *, const void *);
void schema_random(const struct schema *, int version, void *out, struct prng *, struct arena *);
