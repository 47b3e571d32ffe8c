/* json_value.c - documents, strings, numbers and bytes; see json_value.h. */
#include "common/schema/json_value.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/endian.h"
#include "common/crypto/crypto.h"
#include "common/schema/codec.h"

enum err json_parse_document(struct arena *mem, struct str text, const struct json_value **out,
			     struct text *why)
{
	struct json_value *root;
	size_t at;
	enum err e = json_read_strict(mem, text, SCHEMA_DEPTH_MAX + 1, &root, &at);

	if (e == ERR_LIMIT)
		text_printf(why, "the JSON needs more than %zu bytes of memory", mem->max_bytes);
	else if (e == ERR_UNSUPPORTED)
		text_printf(why, "the JSON is nested deeper than %d levels", SCHEMA_DEPTH_MAX);
	else if (e)
		text_printf(why, "invalid JSON at byte %zu%s", at + 1,
			    str_is_utf8(text) ? "" : " (the text is not UTF-8)");
	*out = root;
	return e ? ERR_INVALID : ERR_OK;
}

const char *json_describe_kind(const struct json_value *v)
{
	static const char *const names[] = {
		[JSON_NULL] = "null",        [JSON_BOOL] = "a boolean", [JSON_INT] = "a number",
		[JSON_REAL] = "a number",    [JSON_TEXT] = "a string",  [JSON_LIST] = "an array",
		[JSON_OBJECT] = "an object",
	};

	return names[v->kind];
}

/* ---- strings and bytes --------------------------------------------------------------------- */

void json_put_string(struct text *t, struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if (s.at[i] < ' ' || s.at[i] > '~' || s.at[i] == '"' || s.at[i] == '\\') {
			text_json(t, s);
			return;
		}
	json_put_char(t, '"');
	text_str(t, s);
	json_put_char(t, '"');
}

void json_put_base64(struct text *t, struct str bytes)
{
	const size_t chunk = 1500; /* a multiple of 3, so only the last one is padded */
	struct arena mem;

	arena_init(&mem, 2 * chunk);
	json_put_char(t, '"');
	for (size_t i = 0; i < bytes.n && !t->cut; i += chunk) {
		struct str part = { bytes.at + i, size_min(chunk, bytes.n - i) };

		text_str(t, base64_of(&mem, part));
		arena_reset(&mem);
	}
	json_put_char(t, '"');
	arena_fini(&mem);
}

bool json_get_base64(struct arena *mem, const struct json_value *v, struct str *bytes)
{
	return v->kind == JSON_TEXT && base64_read(mem, v->text, bytes);
}

/* ---- integers ------------------------------------------------------------------------------ */

/* Writes v / 10^places, for up to 20 places. */
static void put_fixed_point(struct text *t, bool is_negative, uint64_t v, int places)
{
	char digits[24], *end = digits + sizeof(digits), *at = end;

	for (int i = 0; v || i <= places; i++, v /= 10) {
		if (i && i == places)
			*--at = '.';
		*--at = (char)('0' + v % 10);
	}
	if (is_negative)
		*--at = '-';
	text_str(t, (struct str){ at, (size_t)(end - at) });
}

void json_put_u64(struct text *t, uint64_t v)
{
	put_fixed_point(t, false, v, 0);
}

void json_put_i64(struct text *t, int64_t v)
{
	put_fixed_point(t, v < 0, v < 0 ? 0 - (uint64_t)v : (uint64_t)v, 0);
}

static bool get_integer(const struct json_value *v, bool is_signed, uint64_t *out)
{
	struct json_decimal d;
	const uint8_t *low = d.bytes + sizeof(d.bytes) - 8;

	if (!json_get_decimal(v, 0, &d))
		return false;
	*out = load_be64(low);
	return is_signed ? d.n <= 8 : d.n <= 9 && low[-1] == 0;
}

bool json_get_i64(const struct json_value *v, int64_t *out)
{
	return parse_i64(v->text, out) == ERR_OK || get_integer(v, true, (uint64_t *)out);
}

bool json_get_u64(const struct json_value *v, uint64_t *out)
{
	return get_integer(v, false, out);
}

/* ---- floating point ------------------------------------------------------------------------ */

/* Most values in records have few digits.  If they and the power of ten are exact, then their
 * quotient is what a reader gets, and printf is not needed. */
static bool put_short_real(struct text *t, double v, bool is_float)
{
	double magnitude = fabs(v), limit = is_float ? 1e6 : 1e15, power = 10;

	for (int places = 1; places <= 9 && magnitude * power < limit; places++) {
		double digits = rint(magnitude * power), back = digits / power;

		if ((is_float ? (float)back : back) == magnitude) {
			put_fixed_point(t, signbit(v), (uint64_t)digits, places);
			return true;
		}
		power *= 10;
	}
	return false;
}

static double parse_real(const char *text, char **end, bool is_float)
{
	return is_float ? strtof(text, end) : strtod(text, end);
}

static void put_real(struct text *t, double v, bool is_float)
{
	char text[32];

	if (!isfinite(v)) {
		json_put_string(t, str_of(isnan(v) ? "NaN" : v > 0 ? "Infinity" : "-Infinity"));
		return;
	}
	if (put_short_real(t, v, is_float))
		return;
	for (int digits = is_float ? FLT_DIG : DBL_DIG; digits <= DBL_DECIMAL_DIG; digits++) {
		snprintf(text, sizeof(text), "%.*g", digits, v);
		if (digits == DBL_DECIMAL_DIG || parse_real(text, NULL, is_float) == v)
			break;
	}
	text_str(t, str_of(text));
	if (!strpbrk(text, ".e"))
		text_str(t, STR(".0"));
}

void json_put_double(struct text *t, double v)
{
	put_real(t, v, false);
}

void json_put_float(struct text *t, float v)
{
	put_real(t, v, true);
}

static bool get_real(const struct json_value *v, bool is_float, double *out)
{
	struct str s = v->text;
	bool is_word =
		str_eq(s, STR("NaN")) || str_eq(s, STR("Infinity")) || str_eq(s, STR("-Infinity"));
	char *end;

	if (s.n == 0 || (!is_word && strspn(s.at, "+-.eE0123456789") != s.n))
		return false;
	*out = parse_real(s.at, &end, is_float);
	return is_word || (end == s.at + s.n && isfinite(*out));
}

bool json_get_double(const struct json_value *v, double *out)
{
	return get_real(v, false, out);
}

bool json_get_float(const struct json_value *v, float *out)
{
	double wide;

	if (!get_real(v, true, &wide))
		return false;
	*out = (float)wide;
	return true;
}
