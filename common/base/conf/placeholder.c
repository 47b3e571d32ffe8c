#include "common/base/conf/placeholder.h"

#include "common/base/text.h"

bool placeholder_find(struct str value, struct placeholder *out)
{
	while (value.n > 0) {
		const char *end = value.at + value.n;
		const char *open = memmem(value.at, value.n, "${", 2);
		const char *close = open ? memchr(open, '}', (size_t)(end - open)) : NULL;
		struct str rest;

		if (!close)
			return false;
		rest = (struct str){ open + 2, (size_t)(close - open) - 2 };
		if (memchr(rest.at, ':', rest.n)) {
			*out = (struct placeholder){ .text = { open, rest.n + 3 },
						     .path = STR("") };
			(void)str_cut(&rest, ':', &out->provider);
			if (memchr(rest.at, ':', rest.n))
				(void)str_cut(&rest, ':', &out->path);
			out->key = rest;
			return true;
		}
		value = (struct str){ close, (size_t)(end - close) };
	}
	return false;
}

bool placeholder_is_in(struct str value)
{
	struct placeholder unused;

	return placeholder_find(value, &unused);
}
