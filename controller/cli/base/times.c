/* times.c - see times.h. */
#include "controller/cli/base/times.h"
#include "common/base/duration.h"
#include "common/base/text.h"

#include <time.h>

#define DIGITS "0123456789"

/* Multiplies the digits after a decimal point by the unit.  False: no whole milliseconds. */
static bool scale_decimals(struct str digits, int64_t unit_ms, int64_t *out_ms)
{
	*out_ms = 0;
	for (size_t i = digits.n; i > 0; i--) {
		*out_ms += (digits.at[i - 1] - '0') * unit_ms;
		if (*out_ms % 10 != 0)
			return false;
		*out_ms /= 10;
	}
	return true;
}

/* `bare_unit` is the unit of a number without one. */
static bool read_amount(const char *text, const char *bare_unit, int64_t *out_ms)
{
	static const struct {
		const char *name;
		int64_t ms;
	} units[] = { { "ms", 1 },      { "s", 1000 },     { "m", 60000 },    { "min", 60000 },
		      { "h", 3600000 }, { "d", 86400000 }, { "w", 604800000 } };
	struct str whole = { text, strspn(text, DIGITS) }, decimals = { 0 };
	const char *unit = text + whole.n;
	int64_t n, part_ms;

	if (*unit == '.') {
		decimals = (struct str){ unit + 1, strspn(unit + 1, DIGITS) };
		if (decimals.n == 0)
			return false;
		unit += 1 + decimals.n;
	}
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		if (strcmp(*unit ? unit : bare_unit, units[i].name) != 0 || parse_i64(whole, &n) ||
		    !scale_decimals(decimals, units[i].ms, &part_ms))
			continue;
		*out_ms = i64_min(n, (INT64_MAX - part_ms) / units[i].ms) * units[i].ms + part_ms;
		return true;
	}
	return false;
}

bool time_read_amount(const char *text, int64_t *out_ms)
{
	return read_amount(text, "", out_ms);
}

bool time_read_amount_or_seconds(const char *text, int64_t *out_ms)
{
	return read_amount(text, "s", out_ms);
}

bool time_read_flag(struct cli *cli, const char *name, int64_t *ms)
{
	const char *text = cli_flag(cli, name);

	return !text || time_read(text, ms) ||
	       cli_fail(cli, CLI_USAGE,
			"--%s %s: give a time such as 2026-03-01T03:12 (UTC), "
			"or an age such as 2h",
			name, text) == CLI_OK;
}

bool cli_age(struct cli *cli, const char *name, int64_t fallback_ms, int64_t *out_ms)
{
	const char *text = cli_flag(cli, name);

	*out_ms = fallback_ms;
	if (!text || !*text || time_read_amount_or_seconds(text, out_ms))
		return true;
	cli_fail(cli, CLI_USAGE, "--%s %s: write 30s, 500ms, 2m, 3h, 1d or a number of seconds",
		 name, text);
	return false;
}

static bool read_ago(const char *text, int64_t *out_ms)
{
	int64_t ms, now_ms = time_now_ms();

	if (!time_read_amount(text, &ms) || ms > now_ms)
		return false;
	*out_ms = now_ms - ms;
	return true;
}

/* Nothing, "Z", "+01", "+0100" or "-05:30"; subtracts the offset from *ms. */
static bool read_zone(const char *text, int64_t *ms)
{
	static const char *const forms[] = { "%H:%M", "%H%M", "%H" };

	if (*text != '+' && *text != '-')
		return !*text || strcmp(text, "Z") == 0;
	for (size_t i = 0; i < ARRAY_LEN(forms) && strspn(text + 1, DIGITS) % 2 == 0; i++) {
		struct tm tm = { 0 };
		const char *end = strptime(text + 1, forms[i], &tm);

		if (end && !*end) {
			*ms -= (*text == '+' ? 1 : -1) * (tm.tm_hour * 60ll + tm.tm_min) * 60000;
			return true;
		}
	}
	return false;
}

/* What may follow a second: a fraction such as ".123", and a zone. */
static bool read_fraction(const char *text, int64_t *ms)
{
	int64_t unit = 100;

	*ms = 0;
	if (*text == '.') {
		if (!text[1] || !strchr(DIGITS, text[1]))
			return false;
		for (text++; *text >= '0' && *text <= '9'; text++, unit /= 10)
			*ms += (*text - '0') * unit;
	}
	return read_zone(text, ms);
}

static bool read_any(const char *text, int64_t *out_ms)
{
	static const char *const forms[] = { "%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M:%S",
					     "%Y-%m-%dT%H:%M", "%Y-%m-%d" };
	int64_t ms;

	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		struct tm tm = { 0 };
		const char *end = strptime(text, forms[i], &tm);
		int day = tm.tm_mday;

		/* 2026-03-01-05 is a typing error, not a date with a zone. */
		if (!end || (!strchr(forms[i], 'H') && *end == '-') || !read_fraction(end, &ms))
			continue;
		*out_ms = (int64_t)timegm(&tm) * 1000 + ms;
		return tm.tm_mday == day; /* timegm makes March of the 31st of February */
	}
	if (duration_parse(str_of(text), &ms)) {
		*out_ms = time_now_ms() - ms;
		return true;
	}
	return read_ago(text, out_ms);
}

bool time_looks_like_seconds(int64_t n)
{
	return n >= INT64_C(1000000000) && n <= INT64_C(9999999999);
}

bool time_read_ms(const char *text, int64_t *out_ms)
{
	return !parse_i64(str_of(text), out_ms) && *out_ms >= 0 &&
	       !(*text != '0' && time_looks_like_seconds(*out_ms));
}

/* In Kafka's protocol times below zero are words: -1 is "latest". */
bool time_read(const char *text, int64_t *out_ms)
{
	if (*text == '@')
		return time_read_ms(text + 1, out_ms);
	if (!read_any(strcmp(text, "now") == 0 ? "0s" : text, out_ms))
		return false;
	*out_ms = i64_max(*out_ms, 0);
	return true;
}

int64_t time_now_ms(void)
{
	struct timespec ts;

	ASSERT(clock_gettime(CLOCK_REALTIME, &ts) == 0);
	return ts.tv_sec * 1000 + ts.tv_nsec / 1000000;
}
