/* source_setup_fuzz.c - arbitrary responses to a mirror's first requests: the setup ends, and a
 * failure has a reason.  A byte chooses the mechanism; each response follows its length byte. */
#include "broker/mirror/source_setup.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct source_options options = { .has_sasl = n > 0 && bytes[0] % 4 != SASL_BEARER,
					  .mechanism = (enum sasl_mechanism)(n ? bytes[0] % 4 : 0),
					  .user = STR("alice"),
					  .password = STR("secret") };
	struct source_setup setup;
	char sentence[512];
	struct prng prng;
	struct text why;

	prng_seed(&prng, 1);
	text_init(&why, sentence, sizeof(sentence));
	source_setup_begin(&setup, &options, &prng);
	for (size_t at = 1, steps = 0; at < n && setup.request; steps++) {
		size_t length = size_min(bytes[at], n - at - 1);
		struct reader r;

		ASSERT(steps < 6);
		reader_init(&r, bytes + at + 1, length);
		if (source_setup_step(&setup, &r, &why)) {
			ASSERT(why.n > 0 && !strchr(sentence, '\n'));
			break;
		}
		at += 1 + length;
	}
	source_setup_fini(&setup);
	return 0;
}
