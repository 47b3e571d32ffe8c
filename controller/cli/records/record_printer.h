/* record_printer.h - the output of `weir topics consume`, with or without --share. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/cli/records/record_format.h"
#include "controller/cli/records/record_output.h"

struct record_printer {
	struct cli *cli;
	struct record_format format;
	struct record_output output;
	int64_t count, count_max;      /* records so far, and --count */
	struct record_headers headers; /* of the current record */
};

void record_printer_init(struct record_printer *, struct cli *);
void record_printer_fini(struct record_printer *);
/* Reads --count, --format, --null and --output.  Returns an exit code. */
must_check int record_printer_read_flags(struct record_printer *);
/* These append to the output's buffer; only record_printer_end flushes it. */
void record_printer_begin(struct record_printer *);
void record_printer_add(struct record_printer *, const struct topic_record *);
void record_printer_end(struct record_printer *);
/* Reports a failed write in `*code`.  Returns the signal to end with, so that a shell sees that the
 * output is incomplete; or 0. */
int record_printer_choose_ending(struct record_printer *, bool is_complete, int *code);
