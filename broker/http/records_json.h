/* records_json.h - writes a preview of fetched records as JSON.  Keys, values and headers are in
 * base64, and truncated where they are long.  Pure, unless it has a schema registry. */
#pragma once
#include "common/base/arena.h"
#include "common/web/json_write.h"
#include "kafka/fetch.h"

/* Adds the text of each field (text/field_text.h), and searches that too. */
struct records_decoding {
	bool is_on;
	struct str topic;
	struct schema_registry *registry; /* may be NULL */
	bool (*is_due)(void *arg);        /* true ends the page; may be NULL */
	void *arg;
};

struct records_json {
	struct str batches; /* the last one may be cut */
	struct fetch_response_aborted_transaction *aborted; /* used up */
	int32_t n_aborted;
	int64_t from;  /* the first offset that is wanted; afterwards the next one */
	int64_t count; /* at most so many */
	int64_t to;    /* the first offset that is not wanted */
	/* Only records with this text in key, value or a header (text_search.h).  Empty: all. */
	struct str text;
	int64_t n_scanned;  /* counts the records that were compared */
	size_t plain_bytes; /* counts what was decompressed; at a limit the page ends */
	struct records_decoding decoding;
	int64_t n_undecoded; /* of n_scanned: they have a schema id, and were not decoded */
};
/* Items of an array, about 1 MB at most. */
void records_json_put(struct json *, struct arena *, struct records_json *);
