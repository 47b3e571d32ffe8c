/* registry_fetch.h - fetches one schema with its references from a registry, and compiles it. */
#pragma once
#include "common/env/http_client.h"
#include "common/schema/codec.h"

struct schema_address {
	const char *guid;   /* NULL: by id */
	int32_t id;         /* 0: by subject and version */
	struct str subject; /* with an id, it selects the registry's context */
	int32_t version;    /* -1: the latest */
};

struct fetched_schema {
	struct arena mem;                 /* the caller frees it, also after an error */
	const struct schema_codec *codec; /* NULL: the type is not known */
	const void *compiled;
	int32_t id; /* not set for a GUID */
	bool is_outage; /* other lookups would fail in the same way */
};

must_check enum err schema_fetch(struct http_client *, const struct schema_address *,
				 struct fetched_schema *, struct text *why);
