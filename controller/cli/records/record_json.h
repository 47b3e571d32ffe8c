/* record_json.h - a record as one JSON object, which parses back to the same bytes.  Pure.
 *
 * A key, a value and each part of a header is null, a string, or {"base64":"..."} if it is not
 * text.  A decoded key or value is its JSON, and "key_schema" or "value_schema" says so. */
#pragma once
#include "common/base/arena.h"
#include "controller/cli/records/byte_buffer.h"
#include "controller/cli/records/topic_record.h"

void record_json_write(const struct topic_record *, struct byte_buffer *);
/* Returns NULL, or the reason why the line is invalid.  Results lie in the arena, which needs up to
 * three times the line's size and 16 MiB.  The topic and the offset are ignored.
 * `json_fields` has the bit 1 << RECORD_KEY or 1 << RECORD_VALUE for each field that will be
 * encoded: that may be any JSON, and the record gets its text within the line. */
must_check const char *record_json_parse(struct arena *, struct str line, unsigned json_fields,
					 struct topic_record *);
