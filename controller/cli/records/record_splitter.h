/* record_splitter.h - splits a stream of bytes into records, in linear time.  Pure.
 *
 * Without a delimiter the input is lines of text: LF or CRLF ends a line, and a UTF-8 byte order
 * mark is dropped.  With a delimiter every other byte is kept. */
#pragma once
#include "controller/cli/records/byte_buffer.h"

struct record_splitter {
	struct str delimiter; /* null: lines; empty: the whole input is one record */
	size_t record_bytes_max;
	struct byte_buffer input; /* the caller appends to it, after record_splitter_compact */
	bool is_at_end;           /* set by the caller: nothing more will be appended */
	size_t start, searched;   /* in `input`: the next record; no delimiter begins before this */
	int64_t number;           /* of the last record or problem, from 1 */
};

enum record_split {
	SPLIT_RECORD,
	SPLIT_NEEDS_INPUT,
	SPLIT_END,
	SPLIT_TOO_LONG,
	SPLIT_UTF16,
	SPLIT_CR_LINES, /* the input has carriage returns, but no line feed */
};

/* The record is valid until the input changes. */
enum record_split record_splitter_next(struct record_splitter *, struct str *record);
/* Drops the records that were returned. */
void record_splitter_compact(struct record_splitter *);
