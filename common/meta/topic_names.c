/* topic_names.c - see topic_names.h. */
#include "common/meta/topic_names.h"

enum topic_name_fault topic_name_check(struct str s)
{
	if (s.n == 0)
		return TOPIC_NAME_EMPTY;
	if (str_eq(s, STR(".")) || str_eq(s, STR("..")))
		return TOPIC_NAME_DOTS;
	if (s.n > TOPIC_NAME_MAX)
		return TOPIC_NAME_TOO_LONG;
	for (size_t i = 0; i < s.n; i++) {
		char c = s.at[i];
		if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
		      c == '.' || c == '_' || c == '-'))
			return TOPIC_NAME_BAD_CHARACTER;
	}
	return TOPIC_NAME_VALID;
}

bool topic_name_internal(struct str s)
{
	return str_eq(s, STR("__consumer_offsets")) || str_eq(s, STR("__transaction_state")) ||
	       str_eq(s, STR("__share_group_state"));
}
