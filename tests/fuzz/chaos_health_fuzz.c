/* chaos_health_fuzz.c - arbitrary bytes as the output of `weir cluster health -o json`. */
#include "controller/cli/chaos/check/health_sample.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct health_sample s;
	struct arena mem;
	bool is_verdict;

	arena_init(&mem, 1 << 28);
	is_verdict = health_sample_parse(&mem, (struct str){ (const char *)bytes, n }, &s);
	ASSERT(is_verdict == (s.claims[SUBJECT_CLUSTER] != HISTORY_UNKNOWN));
	for (int i = 0; i < SUBJECT_CLUSTER; i++) {
		ASSERT(is_verdict || s.claims[i] == HISTORY_UNKNOWN);
		ASSERT(s.claims[i] != HISTORY_FAILED ||
		       s.claims[SUBJECT_CLUSTER] == HISTORY_FAILED);
	}
	arena_fini(&mem);
	return 0;
}
