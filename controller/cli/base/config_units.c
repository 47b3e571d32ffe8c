/* config_units.c - see config_units.h. */
#include "controller/cli/base/config_units.h"

#include "common/base/text.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"

#include <stdckdint.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#define DIGITS "0123456789"

enum config_unit config_unit_of(struct str key)
{
	if (str_has_suffix(key, STR(".ms")))
		return CONFIG_DURATION;
	if (str_has_suffix(key, STR(".throttled.rate")) ||
	    str_has_suffix(key, STR(".bytes.per.second")))
		return CONFIG_RATE;
	if (str_has_suffix(key, STR(".bytes")) || str_has_suffix(key, STR(".bytes.min")) ||
	    str_has_suffix(key, STR(".buffer.size")))
		return CONFIG_SIZE;
	return CONFIG_NO_UNIT;
}

/* Returns 0 for an unknown unit.  "G" is one: tools disagree on whether it is GB or GiB. */
static int64_t find_unit_bytes(struct str unit)
{
	static const struct {
		const char *name;
		int64_t bytes;
	} units[] = { { "", 1 },
		      { "B", 1 },
		      { "kB", 1000 },
		      { "MB", 1000000 },
		      { "GB", 1000000000 },
		      { "TB", INT64_C(1000000000000) },
		      { "KiB", 1 << 10 },
		      { "MiB", 1 << 20 },
		      { "GiB", 1 << 30 },
		      { "TiB", INT64_C(1) << 40 } };

	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (unit.n == strlen(units[i].name) &&
		    strncasecmp(unit.at, units[i].name, unit.n) == 0)
			return units[i].bytes;
	return 0;
}

/* A rate may end in "/s".  Any letter case is accepted but that of "Mb/s", which means bits. */
static bool parse_bytes(const char *text, bool is_rate, int64_t *out)
{
	struct str number = { text, strspn(text, DIGITS ".") };
	struct str unit = str_of(text + number.n + strspn(text + number.n, " "));
	int64_t bytes;
	double value;

	if (is_rate && unit.n >= 2 && strcasecmp(unit.at + unit.n - 2, "/s") == 0)
		unit.n -= 2;
	if (is_rate && unit.n >= 2 && isupper((unsigned char)unit.at[0]) &&
	    unit.at[unit.n - 1] == 'b')
		return false;
	if (!(bytes = find_unit_bytes(unit)))
		return false;
	if (!parse_i64(number, out))
		return !ckd_mul(out, *out, bytes);
	if (bytes == 1 || parse_f64(number, &value))
		return false;
	value = value * (double)bytes + 0.5;
	*out = value < 0x1p63 ? (int64_t)value : 0;
	return *out > 0;
}

bool cli_rate(const char *text, int64_t *out)
{
	return parse_bytes(text, true, out) && *out > 0 && *out < INT64_MAX;
}

bool config_unit_parse(enum config_unit unit, const char *text, int64_t *out)
{
	if (!isdigit((unsigned char)*text))
		return false;
	switch (unit) {
	case CONFIG_DURATION: return time_read_amount(text, out);
	case CONFIG_SIZE: return parse_bytes(text, false, out);
	case CONFIG_RATE: return parse_bytes(text, false, out) || cli_rate(text, out);
	case CONFIG_NO_UNIT: break;
	}
	return false;
}

const char *config_plain_value(struct cli *cli, struct str key, const char *value)
{
	static const char *const known[] = {
		[CONFIG_DURATION] = "ms, s, min, h, d or w, as in 7d",
		[CONFIG_SIZE] = "B, kB, MB, GB, TB, KiB, MiB, GiB or TiB, as in 10GB",
		[CONFIG_RATE] = "B/s, kB/s, MB/s or GB/s, as in 50MB/s",
	};
	enum config_unit unit = config_unit_of(key);
	size_t digits = strspn(value, DIGITS);
	int64_t n;
	double number;

	if (unit == CONFIG_NO_UNIT || digits == 0 || !parse_f64(str_trim(str_of(value)), &number))
		return value;
	if (config_unit_parse(unit, value, &n))
		return arena_printf(&cli->mem, "%" PRId64, n).at;
	fprintf(stderr, "note: %s takes a whole number, which may end in %s\n",
		text_of_user_str(cli, key), known[unit]);
	return value;
}
