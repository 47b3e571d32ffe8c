/* source_options_fuzz.c - arbitrary bytes as a mirror's options: those that are accepted mean the
 * same after they are packed again. */
#include "common/meta/config/source_options.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct source_options first, second;
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	if (!source_options_parse((struct str){ (const char *)bytes, n }, &mem, &first)) {
		struct str packed = source_options_pack(&first, &mem);

		ASSERT(!first.has_sasl || first.user.n > 0);
		ASSERT(first.mechanism != SASL_GSSAPI || first.keytab.n > 0);
		ASSERT(!source_options_parse(packed, &mem, &second));
		ASSERT(str_eq(packed, source_options_pack(&second, &mem)));
		ASSERT(first.skips_host_check == second.skips_host_check);
	}
	arena_fini(&mem);
	return 0;
}
