/* mirror_prefix_fuzz.c - "PATTERN NAME": if the pattern is said to cover the first half of the
 * name, RE2 must match the name. */
#include "broker/mirror/core/acl_rules.h"
#include "common/base/text.h"
#include "common/meta/topic_pattern.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str name = { (const char *)bytes, n }, text;
	struct topic_pattern *pattern;
	char why[160];

	if (!str_cut(&name, ' ', &text) || name.n == 0 ||
	    !mirror_pattern_covers_prefix(text, (struct str){ name.at, name.n / 2 }))
		return 0;
	for (size_t i = 0; i < name.n; i++)
		if (name.at[i] < ' ' || name.at[i] > '~')
			return 0;
	pattern = topic_pattern_new(text, why, sizeof(why));
	ASSERT(!pattern || topic_pattern_matches(pattern, name));
	topic_pattern_free(pattern);
	return 0;
}
