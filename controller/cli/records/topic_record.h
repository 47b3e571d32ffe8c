/* topic_record.h - one record as `weir topics produce` reads it and `consume` prints it. */
#pragma once
#include "common/schema/registry.h"

struct topic_record_header {
	struct str key, value; /* the value may be null */
};

enum { RECORD_KEY, RECORD_VALUE, RECORD_FIELDS };

struct decoded_field {
	struct schema_decoded schema;
	struct str text; /* JSON, or else the readable text; null: the field has no schema id */
	bool is_json;
};

/* Its bytes belong to the caller. */
struct topic_record {
	struct str topic;
	int32_t partition;     /* -1: not chosen */
	int64_t offset;        /* -1: not written yet */
	int64_t timestamp_ms;  /* -1: none */
	struct str key, value; /* either may be null */
	const struct topic_record_header *headers;
	size_t n_headers;
	const struct decoded_field *decoded; /* RECORD_FIELDS of them; NULL without --decode */
};

/* NULL: the field is shown as it is stored. */
static inline const struct decoded_field *record_get_decoded(const struct topic_record *r,
							     int which)
{
	return r->decoded && !str_null(r->decoded[which].text) ? &r->decoded[which] : NULL;
}

/* Reusable space for the headers of one record; the owner frees `v`. */
struct record_headers {
	struct topic_record_header *v;
	size_t cap;
};

static inline struct topic_record_header *record_headers_reserve(struct record_headers *h, size_t n)
{
	if (n > h->cap) {
		h->cap = n;
		h->v = mem_grow(h->v, n * sizeof(*h->v));
	}
	return h->v;
}
