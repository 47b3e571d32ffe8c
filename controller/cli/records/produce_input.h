/* produce_input.h - turns the input of `weir topics produce` into records, as its flags say. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/cli/records/record_splitter.h"
#include "controller/cli/records/topic_record.h"

#define PRODUCE_INPUT_BYTES_MAX (64 << 20) /* of one line of text */

struct produce_input {
	int fd;
	bool is_json, names_format, repartitions, has_warned_of_seconds;
	unsigned json_fields;                /* for record_json_parse */
	struct str key_separator, null_text; /* null: not given */
	struct topic_record given;           /* the parts that flags set for every record */
	struct record_splitter splitter;
	struct arena mem;    /* of the current record */
	const char *problem; /* why the input cannot be read further; NULL: none */
};

/* Reads the flags and opens the file.  Returns an exit code; call produce_input_close anyway. */
must_check int produce_input_open(struct cli *, struct produce_input *);
void produce_input_close(struct produce_input *);
/* Waits up to wait_ms for more bytes. */
void produce_input_read(struct produce_input *, int wait_ms);
/* False: no complete record is buffered, or there is a problem.  Valid until the next call. */
bool produce_input_next(struct produce_input *, struct topic_record *);
/* "line", or "record" with a delimiter: what splitter.number counts. */
const char *produce_input_get_unit(const struct produce_input *);
