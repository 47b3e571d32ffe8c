/* record_format.h - the format strings of `weir topics consume`, and backslash escapes.  Pure.
 *
 * The letters are kcat's, with rpk's %v and %V as synonyms; deploy/docs/records.md lists them. */
#pragma once
#include "common/base/arena.h"
#include "controller/cli/records/byte_buffer.h"
#include "controller/cli/records/topic_record.h"

struct record_format_part;
struct record_format {
	struct record_format_part *parts;
	size_t n_parts;
	struct str null_text; /* is printed for a null key or value */
	bool escapes_controls; /* in records: for a terminal, or for columns */
};

/* These two return NULL, or the reason why the text is invalid.  Results lie in the arena. */
must_check const char *record_format_unescape(struct arena *, struct str text, struct str *out);
must_check const char *record_format_parse(struct arena *, struct str text, struct record_format *);

/* Whether it has one of these fields without {hex} or {base64}, which print the stored bytes. */
bool record_format_has_text(const struct record_format *, const char *letters);
void record_format_write(const struct record_format *, const struct topic_record *,
			 struct byte_buffer *);
