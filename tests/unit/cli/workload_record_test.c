/* workload_record_test.c - a record of the chaos workload survives intact, or is found corrupt. */
#include "common/base/prng.h"
#include "controller/cli/chaos/workload/workload_record.h"
#include "tests/lib/test.h"

#include <inttypes.h>
#include <stdio.h>

TEST(every_change_of_a_record_is_detected)
{
	struct prng prng;

	prng_seed(&prng, 1);
	for (int i = 0; i < 40; i++) {
		struct workload_record sent = { .value = (int64_t)(prng_u64(&prng) >> (1 + i)),
						.key = i % 2 ? INT64_MAX >> i : 0,
						.topic = INT32_MAX >> (i % 32) };
		struct workload_record read;
		char at[WORKLOAD_RECORD_MAX], digits[24];
		uint64_t nonce = prng_u64(&prng);
		struct str bytes = workload_record_format(&sent, nonce, at), key;

		snprintf(digits, sizeof(digits), "%" PRId64, sent.key);
		key = str_of(sent.key ? digits : NULL);
		EXPECT(workload_record_parse(key, bytes, nonce, &read));
		EXPECT(read.value == sent.value && read.key == sent.key &&
		       read.topic == sent.topic);
		EXPECT(!workload_record_parse(key, bytes, nonce + 1, &read));
		EXPECT(!workload_record_parse(STR("7"), bytes, nonce, &read));
		EXPECT(!workload_record_parse(STR("0"), bytes, nonce, &read));
		EXPECT(!workload_record_parse(STR(""), bytes, nonce, &read));
		EXPECT(!workload_record_parse(key, str_of(NULL), nonce, &read));
		for (size_t bit = 0; bit < 8 * bytes.n; bit++) {
			char intact = at[bit / 8];

			at[bit / 8] = (char)(intact ^ (1 << bit % 8));
			EXPECT(!workload_record_parse(key, bytes, nonce, &read));
			at[bit / 8] = intact;
			EXPECT(!workload_record_parse(key, (struct str){ at, bit / 8 }, nonce,
						      &read));
		}
	}
}
