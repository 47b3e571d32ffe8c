/* json_time.c - dates and times as in RFC 3339; see json_value.h. */
#include "common/schema/json_value.h"

#include <time.h>

#define SECONDS_MIN INT64_C(-62135596800) /* 0001-01-01T00:00:00Z */
#define SECONDS_MAX INT64_C(253402300799) /* 9999-12-31T23:59:59Z */

/* `before` is a separator, or 0. */
static void put_field(struct text *t, char before, int width, int value)
{
	char digits[9];

	if (before)
		json_put_char(t, before);
	for (int i = width; i-- > 0; value /= 10)
		digits[i] = (char)('0' + value % 10);
	text_str(t, (struct str){ digits, (size_t)width });
}

bool json_put_time(struct text *t, enum json_time_form form, struct json_time v)
{
	time_t seconds = v.seconds;
	int places = 9;
	struct tm tm;

	if (seconds < SECONDS_MIN || seconds > SECONDS_MAX || v.nanos < 0 || v.nanos > 999999999 ||
	    (form == TIME_FORM_CLOCK && (seconds < 0 || seconds >= 86400)))
		return false;
	gmtime_r(&seconds, &tm);
	json_put_char(t, '"');
	if (form != TIME_FORM_CLOCK) {
		put_field(t, 0, 4, tm.tm_year + 1900);
		put_field(t, '-', 2, tm.tm_mon + 1);
		put_field(t, '-', 2, tm.tm_mday);
	}
	if (form != TIME_FORM_DATE) {
		put_field(t, form == TIME_FORM_CLOCK ? 0 : 'T', 2, tm.tm_hour);
		put_field(t, ':', 2, tm.tm_min);
		put_field(t, ':', 2, tm.tm_sec);
		for (; places && v.nanos % 1000 == 0; places -= 3)
			v.nanos /= 1000;
		if (places)
			put_field(t, '.', places, v.nanos);
	}
	text_str(t, form == TIME_FORM_UTC ? STR("Z\"") : STR("\""));
	return true;
}

static bool take_one_of(struct str *s, const char *characters)
{
	return s->n && s->at[0] && strchr(characters, s->at[0]) &&
	       str_skip_prefix(s, (struct str){ s->at, 1 });
}

static bool take_field(struct str *s, int width, int max, int *out)
{
	for (*out = 0; width > 0; width--) {
		if (!take_one_of(s, "0123456789"))
			return false;
		*out = *out * 10 + s->at[-1] - '0';
	}
	return *out <= max;
}

static bool take_date(struct str *s, struct json_time *v)
{
	int year, month, day;
	struct tm tm;

	if (!take_field(s, 4, 9999, &year) || !take_one_of(s, "-") ||
	    !take_field(s, 2, 12, &month) || !take_one_of(s, "-") || !take_field(s, 2, 31, &day))
		return false;
	tm = (struct tm){ .tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day };
	v->seconds = timegm(&tm);
	return tm.tm_mon == month - 1; /* timegm moves February 30 into March */
}

static bool take_hours_and_minutes(struct str *s, int64_t sign, struct json_time *v)
{
	int hours, minutes;

	if (!take_field(s, 2, 23, &hours) || !take_one_of(s, ":") ||
	    !take_field(s, 2, 59, &minutes))
		return false;
	v->seconds += sign * (hours * 3600 + minutes * 60);
	return true;
}

static bool take_clock(struct str *s, struct json_time *v)
{
	int seconds, digit;

	if (!take_hours_and_minutes(s, 1, v) || !take_one_of(s, ":") ||
	    !take_field(s, 2, 59, &seconds))
		return false;
	v->seconds += seconds;
	if (take_one_of(s, "."))
		for (int unit = 100000000; unit && take_field(s, 1, 9, &digit); unit /= 10)
			v->nanos += digit * unit;
	return s->at[-1] != '.';
}

static bool take_zone(struct str *s, struct json_time *v)
{
	return take_one_of(s, "Zz") ||
	       (take_one_of(s, "+-") && take_hours_and_minutes(s, s->at[-1] == '+' ? -1 : 1, v));
}

bool json_get_time(const struct json_value *v, enum json_time_form form, struct json_time *out)
{
	bool has_date = form != TIME_FORM_CLOCK, has_clock = form != TIME_FORM_DATE;
	struct str s = v->text;

	*out = (struct json_time){ 0 };
	if ((has_date && !take_date(&s, out)) ||
	    (has_date && has_clock && !take_one_of(&s, "Tt ")) ||
	    (has_clock && !take_clock(&s, out)) || (form == TIME_FORM_UTC && !take_zone(&s, out)))
		return false;
	return s.n == 0 && out->seconds >= SECONDS_MIN && out->seconds <= SECONDS_MAX;
}
