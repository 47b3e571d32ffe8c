/* config_units_fuzz.c - arbitrary text as a config value: an accepted one starts with a digit and
 * is never negative. */
#include "controller/cli/base/config_units.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	char *text = mem_alloc(n + 1);
	int64_t value;

	memcpy(text, bytes, n);
	for (enum config_unit unit = CONFIG_DURATION; unit <= CONFIG_RATE; unit++)
		if (config_unit_parse(unit, text, &value))
			ASSERT(value >= 0 && text[0] >= '0' && text[0] <= '9');
	mem_free(text);
	return 0;
}
