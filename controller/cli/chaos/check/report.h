/* report.h - the result of a chaos run as one HTML page, without scripts or outside resources. */
#pragma once
#include <stdio.h>

#include "controller/cli/chaos/check/check.h"

/* `title` is the verdict in a word, and `summary` in a sentence. */
void report_write_page(FILE *, const struct check_result *, const char *title, const char *summary);
/* One line of plain text, which the verdict has too. */
void report_write_queue_counts(FILE *, const struct queue_counts *);
void report_write_checked(FILE *, const struct check_result *); /* their names, as a line */
void report_write_health(FILE *, const struct check_result *);  /* as a line */
