/* json_value_test.c - numbers and times keep every bit on their way through JSON. */
#include "common/schema/json_value.h"

#include <math.h>

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define STRING(z) (&(struct json_value){ .kind = JSON_TEXT, .text = str_of(z) })

TEST(integers_are_exact)
{
	static const char *const not_unsigned[] = { "18446744073709551616", "-1", "1.5", "1e-400",
						    "1e999999999",          "",   "1." };
	uint64_t u;
	int64_t i;

	EXPECT(json_get_u64(STRING("18446744073709551615"), &u) && u == UINT64_MAX);
	EXPECT(json_get_i64(STRING("-9.223372036854775808E18"), &i) && i == INT64_MIN);
	EXPECT(!json_get_i64(STRING("9223372036854775808"), &i));
	for (size_t k = 0; k < ARRAY_LEN(not_unsigned); k++)
		EXPECT(!json_get_u64(STRING(not_unsigned[k]), &u));
}

TEST(floating_point_reads_back)
{
	struct prng random;

	prng_seed(&random, 1);
	for (int i = 0; i < 20000 && !test_failed(); i++) {
		uint64_t bits = prng_u64(&random);
		double wide = (double)(bits >> (i % 64)) / 1000, wide_back;
		float narrow = (float)wide, narrow_back;
		char memory[40];
		struct text t;

		if (i % 3 == 0) {
			memcpy(&wide, &bits, sizeof(wide));
			memcpy(&narrow, &bits, sizeof(narrow));
		}
		text_init(&t, memory, sizeof(memory));
		json_put_double(&t, wide);
		EXPECT(!isfinite(wide) ||
		       (json_get_double(STRING(memory), &wide_back) && wide_back == wide));
		text_init(&t, memory, sizeof(memory));
		json_put_float(&t, narrow);
		EXPECT(!isfinite(narrow) ||
		       (json_get_float(STRING(memory), &narrow_back) && narrow_back == narrow));
	}
}

TEST(the_longest_decimal_reads_back)
{
	char nines[DECIMAL_DIGITS_MAX + 2] = "-", memory[DECIMAL_DIGITS_MAX + 4];
	struct json_decimal d;
	struct text t;

	memset(nines + 1, '9', DECIMAL_DIGITS_MAX);
	text_init(&t, memory, sizeof(memory));
	EXPECT(!json_get_decimal(STRING(nines), 1, &d));
	EXPECT(json_get_decimal(STRING(nines), 0, &d));
	EXPECT(json_put_decimal(&t, (struct str){ (char *)d.bytes, sizeof(d.bytes) }, 0));
	EXPECT_STR(((struct str){ memory + 1, t.n - 2 }), nines);
}

TEST(malformed_times_are_refused)
{
	static const char *const malformed[] = {
		"2026-01-01T00:00:00",       "2026-00-01T00:00:00Z",
		"2026-01-00T00:00:00Z",      "2026-01-01T24:00:00Z",
		"2026-01-01T00:00:00.Z",     "2026-01-01T00:00:00.0000000001Z",
		"0001-01-01T00:00:00+00:01",
	};
	struct json_time v;

	EXPECT(json_get_time(STRING("2000-02-29 00:00:00.5-01:00"), TIME_FORM_UTC, &v));
	EXPECT(v.seconds == 951786000 && v.nanos == 500000000);
	for (size_t i = 0; i < ARRAY_LEN(malformed); i++)
		EXPECT(!json_get_time(STRING(malformed[i]), TIME_FORM_UTC, &v));
}
