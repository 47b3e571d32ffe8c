#include "common/base/duration.h"

#include "common/base/text.h"

static const struct unit {
	char letter;
	bool is_time; /* it stands after the T */
	int64_t ms;
} units[] = { { 'w', false, 7 * 86400000LL },
	      { 'd', false, 86400000 },
	      { 'h', true, 3600000 },
	      { 'm', true, 60000 },
	      { 's', true, 1000 } };

static bool skip_letter(struct str *text, char lower_case)
{
	if (text->n == 0 || (text->at[0] | 0x20) != lower_case)
		return false;
	*text = (struct str){ text->at + 1, text->n - 1 };
	return true;
}

/* Takes one part, such as "30M", if it has this unit.  Only seconds have a fraction. */
static bool take_part(struct str *text, const struct unit *unit, int64_t *sum_ms)
{
	struct str digits = { text->at, 0 }, rest;
	double n;

	while (digits.n < text->n && ((text->at[digits.n] >= '0' && text->at[digits.n] <= '9') ||
				      (text->at[digits.n] == '.' && unit->letter == 's')))
		digits.n++;
	rest = (struct str){ text->at + digits.n, text->n - digits.n };
	if (digits.n == 0 || !skip_letter(&rest, unit->letter) || parse_f64(digits, &n) || n > 1e9)
		return false;
	*sum_ms += (int64_t)(n * (double)unit->ms);
	*text = rest;
	return true;
}

static bool take_parts(struct str *text, bool is_time, int64_t *sum_ms)
{
	bool has_part = false;

	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (units[i].is_time == is_time)
			has_part |= take_part(text, &units[i], sum_ms);
	return has_part;
}

bool duration_parse(struct str text, int64_t *out_ms)
{
	bool is_complete;

	*out_ms = 0;
	if (!skip_letter(&text, 'p'))
		return false;
	is_complete = take_parts(&text, false, out_ms);
	if (skip_letter(&text, 't'))
		is_complete = take_parts(&text, true, out_ms);
	return is_complete && text.n == 0;
}
