/* config_providers.h - Kafka's env, file and directory config providers.
 *
 * First pass every option to config_providers_configure or _scan, because a provider may be
 * declared after its first use; then resolve.  Resolved values are registered with redact.h. */
#pragma once
#include "common/base/arena.h"

#define CONFIG_PROVIDERS_ARENA_BYTES ((size_t)256 << 20) /* enough for input within the limits */

struct config_providers {
	struct arena *mem;                /* holds the results; set by the caller */
	struct provider_option *options; /* config.providers*, the last one first */
	int n_options, n_lookups;
};

void config_providers_configure(struct config_providers *, struct str key, struct str value);
void config_providers_scan(struct config_providers *, struct str properties);
/* Replaces the placeholders in a value.  On failure `why` begins with `where`. */
must_check enum err config_providers_resolve(struct config_providers *, const char *where,
					     struct str key, struct str *value, char *why,
					     size_t cap);
/* Replaces the text of a properties file by one without placeholders.  Every option keeps its line
 * number. */
must_check enum err config_providers_resolve_file(struct config_providers *, const char *path,
						  struct str *properties, char *why, size_t cap);
