/* field_text.h - a key, value or header as the text that the console shows and searches: decoded
 * JSON, plain text, a key's integer, the readable parts of an undecoded record, or hexadecimal.
 *
 * Calls with a registry may block.  It may be NULL. */
#pragma once
#include "common/base/text_search.h"
#include "common/schema/registry.h"
#include "common/web/json_write.h"

/* Searches the decoded JSON or the integer.  Sets *is_undecoded if decoding was due and failed. */
bool field_text_matches(struct schema_registry *, const struct schema_field *,
			struct text_search *, bool *is_undecoded);
/* Write "format", "text" and related keys into the open object, from at most `max` bytes. */
void field_text_put(struct json *, struct schema_registry *, const struct schema_field *,
		    size_t max);
void field_text_put_plain(struct json *, struct str bytes, size_t max); /* text or hexadecimal */
