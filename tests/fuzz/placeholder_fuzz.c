/* placeholder_fuzz.c - any bytes as a value with placeholders, and as an environment variable. */
#include "common/base/conf/placeholder.h"
#include "common/env/kafka_variables.h"

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n)
{
	struct str text = { (const char *)at, size_min(n, 1 << 20) };
	char *environment[2] = { NULL };
	struct kafka_variable *v;
	struct placeholder p;
	struct arena mem;

	if (placeholder_find(text, &p)) {
		ASSERT(p.text.at >= text.at && p.text.at + p.text.n <= text.at + text.n);
		ASSERT(p.provider.n + p.path.n + p.key.n + 4 <= p.text.n);
		ASSERT(!placeholder_is_in((struct str){ text.at, (size_t)(p.text.at - text.at) }));
	}
	arena_init(&mem, (size_t)64 << 20);
	environment[0] = arena_must(&mem, text.n + 1);
	if (text.n > 0)
		memcpy(environment[0], text.at, text.n);
	if (kafka_variables_list(&mem, environment, &v))
		ASSERT(v->key.n <= n && !memchr(v->value.at, 0, v->value.n));
	arena_fini(&mem);
	return 0;
}
