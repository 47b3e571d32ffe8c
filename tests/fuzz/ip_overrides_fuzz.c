/* ip_overrides_fuzz.c - arbitrary text as max.connections.per.ip.overrides: a refusal has a reason,
 * and an address has the same limit in both of its spellings. */
#include "common/meta/config/ip_overrides.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str list = { (const char *)bytes, n };
	int32_t limit = ip_overrides_find(list, STR("10.0.0.1"));
	char why[256] = "";

	ASSERT(ip_overrides_check(list, why, sizeof(why)) == ERR_OK || why[0] != '\0');
	ASSERT(limit >= -1 && limit == ip_overrides_find(list, STR("[::ffff:10.0.0.1]")));
	return 0;
}
