/* registry_cache.h - remembers schemas and failed lookups, and decides when to ask the registry. */
#pragma once
#include "common/schema/registry_fetch.h"

struct schema_cache;
struct schema_cache *schema_cache_create(struct http_client *);
void schema_cache_destroy(struct schema_cache *);
/* For an id or a GUID.  The result is valid until the next call.  NULL: `why` has the reason. */
const struct fetched_schema *schema_cache_get(struct schema_cache *, const struct schema_address *,
					      struct text *why);
