/* offset_file.h - committed offsets in a file: what weir groups export writes, Kafka's CSV (topic,
 * partition, offset; or with the group in front), and what spreadsheets make of both. */
#pragma once
#include "controller/cli/base/cli.h"

struct offset_line {
	struct str group; /* null: the file does not say */
	struct str topic;
	int32_t partition;
	int64_t offset;
	struct str metadata; /* never null */
	bool is_share;       /* the file says that the group is a share group */
	/* Its group begins with an unquoted #, so it may also be a line that was commented out. */
	bool may_be_comment;
	int line;            /* for messages: of the text, or the item of a JSON list */
};
struct offset_file {
	struct offset_line *v;
	int n;
};
/* "-" is standard input.  An exit code; not CLI_OK: a sentence named the line and what is wrong. */
must_check int offset_file_read(struct cli *, const char *path, struct offset_file *);
/* Whether a line of this group, or one without a group, is marked as a share group's. */
bool offset_file_is_share(const struct offset_file *, const char *group);
/* Prints a note if the file has lines of other groups. */
void offset_file_note_others(struct cli *, const struct offset_file *, const char *group);
