/* text_search.h - finds a text in bytes, as they are or with JSON's escapes resolved.  It ignores
 * the case of Latin, Greek and Cyrillic letters.  Pure, and linear in the bytes. */
#pragma once
#include "common/base/base.h"

/* Zeroed but for `text`, which must outlive it. */
struct text_search {
	struct str text;
	char *buffer; /* the folded text, then the bytes that it is compared with */
	size_t n_folded, cap;
	bool is_binary;
};
bool text_search_matches(struct text_search *, struct str bytes); /* an empty text always does */
void text_search_fini(struct text_search *);
