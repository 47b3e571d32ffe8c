/* verdict.h - checks a history file, and presents the result. */
#pragma once
#include "controller/cli/base/cli.h"

/* Prints the verdict in cli->format, writes the HTML report unless its path is NULL, and returns
 * the exit code of the run. */
must_check int verdict_check_file(struct cli *, const char *history_path, const char *report_path);

/* Counts of a history that is still being written, for the progress line. */
struct chaos_progress {
	int64_t position; /* in the file; start with all zero */
	int64_t n_acknowledged, n_failed, n_read;
	int64_t last_acknowledged_us;
};
void verdict_update_progress(const char *history_path, struct chaos_progress *);
