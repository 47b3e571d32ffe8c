/* kerberos_rules_fuzz.c - a line of rules, then a principal: a user is always a simple name. */
#include "common/env/kerberos_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str principal = { (const char *)bytes, n }, list = { 0 };
	char user[KERBEROS_NAME_BYTES], message[256];
	struct kerberos_rules *rules;
	struct text why;

	text_init(&why, message, sizeof(message));
	(void)str_cut(&principal, '\n', &list);
	rules = kerberos_rules_new(list, &why);
	ASSERT(rules || why.n > 0);
	if (rules && !kerberos_rules_map(rules, STR("A.COM"), principal, user))
		ASSERT(user[0] && !strpbrk(user, "/@"));
	kerberos_rules_free(rules);
	return 0;
}
