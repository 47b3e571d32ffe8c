/* backup_progress.h - progress on stderr: redrawn on a terminal, otherwise a line every 5 s. */
#pragma once
#include "controller/cli/base/cli.h"

struct backup_progress {
	struct cli *cli;
	const char *verb;    /* "copied" */
	int64_t done, total; /* in any unit */
	int64_t bytes;
	int64_t began_ms, shown_ms;
};

void backup_progress_begin(struct backup_progress *, struct cli *, const char *verb);
void backup_progress_show(struct backup_progress *); /* if it is time */
void backup_progress_end(struct backup_progress *);
