/* record_printer.h - the output of `weir topics consume`, with or without --share. */
#pragma once
#include "common/base/text_search.h"
#include "controller/cli/base/cli.h"
#include "controller/cli/records/record_format.h"
#include "controller/cli/records/record_output.h"
#include "controller/cli/records/record_schemas.h"

struct record_printer {
	struct cli *cli;
	struct record_format format;
	struct record_output output;
	int64_t count, count_max;      /* records so far, and --count */
	struct record_headers headers; /* of the current record */
	bool decodes;
	struct record_decoder decoder;
	struct text_search search;
};

void record_printer_init(struct record_printer *, struct cli *);
void record_printer_fini(struct record_printer *);
/* Reads --count, --format, --null, --decode, --search and --output.  Returns an exit code. */
must_check int record_printer_read_flags(struct record_printer *);
/* Follows the first connection.  Returns an exit code. */
must_check int record_printer_open_registry(struct record_printer *);
/* These append to the output's buffer; only record_printer_end flushes it. */
void record_printer_begin(struct record_printer *);
void record_printer_add(struct record_printer *, struct topic_record *);
void record_printer_end(struct record_printer *);
/* Reports a failed write in `*code`.  Returns the signal to end with, so that a shell sees that the
 * output is incomplete; or 0. */
int record_printer_choose_ending(struct record_printer *, bool is_complete, int *code);
