/* json_decimal.c - converts decimals between two's complement and text; see json_value.h. */
#include "common/schema/json_value.h"

#define GROUP_DIGITS 16 /* digits per long division; a remainder and a byte fit in 64 bits */
#define GROUP_BASE UINT64_C(10000000000000000)

static void negate_bytes(uint8_t *bytes, size_t n)
{
	for (unsigned carry = 1; n-- > 0; carry >>= 8) {
		carry += (uint8_t)~bytes[n];
		bytes[n] = (uint8_t)carry;
	}
}

/* Returns the remainder. */
static uint64_t divide_bytes(uint8_t *bytes, size_t n)
{
	uint64_t rest = 0;

	for (size_t i = 0; i < n; i++) {
		rest = rest << 8 | bytes[i];
		bytes[i] = (uint8_t)(rest / GROUP_BASE);
		rest %= GROUP_BASE;
	}
	return rest;
}

bool json_put_decimal(struct text *t, struct str bytes, int scale)
{
	uint8_t magnitude[DECIMAL_BYTES_MAX];
	char digits[DECIMAL_BYTES_MAX * 3]; /* the lowest first */
	bool is_negative = bytes.n && (bytes.at[0] & 0x80);
	int n = 0;

	if (bytes.n > sizeof(magnitude))
		return false;
	if (bytes.n)
		memcpy(magnitude, bytes.at, bytes.n);
	if (is_negative)
		negate_bytes(magnitude, bytes.n);
	for (size_t first = 0; first < bytes.n; first++)
		if (magnitude[first]) {
			uint64_t group = divide_bytes(magnitude + first, bytes.n - first);

			for (int i = 0; i < GROUP_DIGITS; i++, group /= 10)
				digits[n++] = (char)('0' + group % 10);
		}
	while (n && digits[n - 1] == '0')
		n--;
	if (n > DECIMAL_DIGITS_MAX)
		return false;
	text_str(t, is_negative ? STR("\"-") : STR("\""));
	for (int i = i32_max(n - 1, scale); i >= 0; i--) {
		json_put_char(t, i < n ? digits[i] : '0');
		if (i && i == scale)
			json_put_char(t, '.');
	}
	json_put_char(t, '"');
	return true;
}

static bool append_digit(struct json_decimal *d, unsigned digit)
{
	uint8_t *last = d->bytes + sizeof(d->bytes) - 1;

	if ((d->precision || digit) && ++d->precision > DECIMAL_DIGITS_MAX)
		return false;
	for (size_t i = 0, carry = digit; i < d->n || carry; i++, carry >>= 8) {
		carry += (size_t)10 * *(last - i);
		*(last - i) = (uint8_t)carry;
		d->n = size_max(d->n, i + 1);
	}
	return true;
}

/* Reads digits with an optional point, and multiplies them by 10^shift. */
static bool read_magnitude(struct str s, int64_t shift, struct json_decimal *d)
{
	const char *point = memchr(s.at, '.', s.n);
	int64_t whole_left = (point ? point - s.at : (int64_t)s.n) + shift;

	if (s.n == 0 || point == s.at || point == s.at + s.n - 1)
		return false;
	for (const char *c = s.at; c < s.at + s.n; c++) {
		unsigned digit = (unsigned)(*c - '0');

		if (c == point)
			continue;
		if (digit > 9 || (whole_left-- > 0 ? !append_digit(d, digit) : digit != 0))
			return false;
	}
	for (; whole_left > 0 && d->precision; whole_left--)
		if (!append_digit(d, 0))
			return false;
	return true;
}

bool json_get_decimal(const struct json_value *v, int scale, struct json_decimal *d)
{
	struct str rest = v->text, digits;
	bool is_negative = str_skip_prefix(&rest, STR("-"));
	int32_t exponent = 0;

	*d = (struct json_decimal){ .n = 1 };
	if (!str_cut(&rest, str_contains(rest, STR("E")) ? 'E' : 'e', &digits) ||
	    (!str_null(rest) && parse_i32(rest, &exponent)) ||
	    !read_magnitude(digits, (int64_t)exponent + scale, d))
		return false;
	if (is_negative)
		negate_bytes(d->bytes, sizeof(d->bytes));
	if ((d->bytes[sizeof(d->bytes) - d->n] ^ d->bytes[0]) & 0x80)
		d->n++; /* for the sign bit */
	return true;
}
