/* client_setup_fuzz.c - arbitrary responses to a client's first requests: the setup ends, and a
 * failure has a reason.  A byte chooses the mechanism; each response follows its length byte. */
#include "common/client/setup.h"
#include "common/wire/header.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct setup_conf conf = { .software = "fuzz",
				   .subject = "user alice",
				   .origin = "a file" };
	struct setup_session session = { 0 };
	struct setup setup;
	char sentence[512];
	struct prng prng;
	struct text why;

	prng_seed(&prng, 1);
	text_init(&why, sentence, sizeof(sentence));
	if (n > 0 && bytes[0] % 4 != SASL_BEARER)
		conf.login = (struct setup_login){ (enum sasl_mechanism)(bytes[0] % 4),
						   STR("alice"), STR("secret"), false };
	setup_begin(&setup, conf, &session, &prng, SETUP_VERSIONS | SETUP_SASL | SETUP_METADATA);
	for (size_t at = 1, steps = 0; at < n && setup.request; steps++) {
		size_t length = size_min(bytes[at], n - at - 1);
		struct reader r;

		ASSERT(steps < 6 && api_decodable(setup.key, setup.version));
		reader_init(&r, bytes + at + 1, length);
		if (setup_take_response(&setup, &r, 1, &why)) {
			ASSERT(why.n > 0 && !strchr(sentence, '\n'));
			break;
		}
		at += 1 + length;
	}
	setup_fini(&setup);
	return 0;
}
