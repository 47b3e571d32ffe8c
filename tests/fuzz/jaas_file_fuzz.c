/* jaas_file_fuzz.c - any bytes as a JAAS file: a module that is found can be read. */
#include "common/base/utf8_text.h"
#include "common/crypto/jaas.h"

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n)
{
	struct str module, file;
	char *text = utf8_text_decode((struct str){ (const char *)at, n }, &file.n);
	char sentence[256];
	struct text why;
	struct arena a;
	struct jaas j;

	file.at = text;
	text_init(&why, sentence, sizeof(sentence));
	arena_init(&a, JAAS_ARENA_BYTES);
	if (!jaas_find_module("f", file, STR("IN"), SASL_PLAIN, &module, &why))
		ASSERT(why.n > 0);
	else if (!str_null(module))
		ASSERT(!jaas_read(&a, module, &j));
	arena_fini(&a);
	mem_free(text);
	return 0;
}
