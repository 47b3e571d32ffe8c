/* words.c - see words.h. */
#include "common/base/words.h"

#include <inttypes.h>

#include "common/base/text.h"

const char *words_of_bytes(struct arena *mem, int64_t bytes)
{
	static const char *const unit[] = { "B", "kB", "MB", "GB", "TB", "PB" };
	double v = (double)bytes;
	size_t u = 0;

	while (v >= 999.5 && u + 1 < ARRAY_LEN(unit)) {
		v /= 1000;
		u++;
	}
	return arena_printf(mem, u == 0 || v >= 99.95 ? "%.0f %s" : "%.1f %s", v, unit[u]).at;
}

const char *words_of_duration(struct arena *mem, int64_t ms)
{
	int64_t s = ms / 1000;

	if (ms < 1000)
		return arena_printf(mem, "%dms", (int)ms).at;
	if (s < 10)
		return arena_printf(mem, "%d.%ds", (int)s, (int)(ms % 1000 / 100)).at;
	if (s < 60)
		return arena_printf(mem, "%ds", (int)s).at;
	if (s < 3600)
		return arena_printf(mem, "%dm%02ds", (int)(s / 60), (int)(s % 60)).at;
	if (s < 86400)
		return arena_printf(mem, "%dh%02dm", (int)(s / 3600), (int)(s / 60 % 60)).at;
	return arena_printf(mem, "%" PRId64 "d%02dh", s / 86400, (int)(s / 3600 % 24)).at;
}

const char *words_shown(struct arena *mem, const char *text)
{
	size_t cap = 6 * strlen(text) + 1;
	struct text t;

	text_init(&t, arena_must(mem, cap), cap);
	text_shown(&t, str_of(text));
	return t.at;
}
