/* offset_ranges.c - see offset_ranges.h. */
#include "broker/http/offset_ranges.h"

#include "common/base/text.h"

static bool parse_range(struct str text, struct offset_range *r)
{
	struct str partition, from;

	return str_cut(&text, ':', &partition) && str_cut(&text, '-', &from) && !str_null(text) &&
	       !parse_i32(partition, &r->partition) && !parse_i64(from, &r->from) &&
	       !parse_i64(text, &r->to) && r->partition >= 0 && r->from <= r->to;
}

int offset_ranges_parse(struct str text, struct offset_range out[OFFSET_RANGES_MAX])
{
	struct str one;
	int n = 0;

	for (; str_cut(&text, ',', &one); n++) {
		if (n == OFFSET_RANGES_MAX || !parse_range(one, &out[n]))
			return 0;
		for (int i = 0; i < n; i++)
			if (out[i].partition == out[n].partition)
				return 0;
	}
	return n;
}
