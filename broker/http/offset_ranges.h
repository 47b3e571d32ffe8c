/* offset_ranges.h - parses the ranges of a search, such as "0:10-30,2:5-9".  Pure. */
#pragma once
#include "common/base/base.h"

#define OFFSET_RANGES_MAX 64
struct offset_range {
	int32_t partition;
	int64_t from, to; /* `to` is not included */
};
/* Returns their number, or 0 if one is malformed, a partition is repeated or there are too many. */
int offset_ranges_parse(struct str, struct offset_range out[OFFSET_RANGES_MAX]);
