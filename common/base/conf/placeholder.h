/* placeholder.h - references to Kafka's config providers: ${provider:key}, ${provider:path:key}.
 *
 * Without a colon there is no placeholder: ${name} is a named group in a principal mapping rule. */
#pragma once
#include "common/base/base.h"

struct placeholder {
	struct str text;                /* from "${" to "}" */
	struct str provider, path, key; /* path is empty in the short form */
};

/* Finds the first placeholder of a value; the result points into the value. */
bool placeholder_find(struct str value, struct placeholder *);
bool placeholder_is_in(struct str value);
