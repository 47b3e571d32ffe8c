/* backup_progress.c - see backup_progress.h. */
#include "controller/cli/backup/backup_progress.h"

#include "controller/cli/base/out.h"
#include "controller/cli/base/terminal.h"

#include <stdio.h>
#include <unistd.h>

#define TERMINAL_MS 250
#define LOG_MS 5000

void backup_progress_begin(struct backup_progress *p, struct cli *cli, const char *verb)
{
	*p = (struct backup_progress){ .cli = cli, .verb = verb, .began_ms = cli_now_ms() };
	p->shown_ms = p->began_ms;
}

/* On a terminal the cursor returns to the line's start, so that an error replaces the line. */
void backup_progress_show(struct backup_progress *p)
{
	int64_t now_ms = cli_now_ms();
	struct arena_mark mark;
	const char *line;
	bool is_terminal;

	if (now_ms - p->shown_ms < TERMINAL_MS)
		return;
	is_terminal = isatty(STDERR_FILENO);
	if (!is_terminal && now_ms - p->shown_ms < LOG_MS)
		return;
	mark = arena_mark(&p->cli->mem);
	line = arena_printf(&p->cli->mem, "%s %s, %.0f%%, %s/s", p->verb,
			    text_of_bytes(p->cli, p->bytes),
			    100.0 * (double)i64_min(p->done, p->total) /
				    (double)i64_max(p->total, 1),
			    text_of_bytes(p->cli, p->bytes / (now_ms - p->began_ms) * 1000))
		       .at;
	if (is_terminal)
		terminal_show_status("%s", line);
	else
		fprintf(stderr, "%s\n", line);
	arena_release(&p->cli->mem, mark);
	p->shown_ms = now_ms;
}

void backup_progress_end(struct backup_progress *p)
{
	if (p->shown_ms > p->began_ms && isatty(STDERR_FILENO))
		terminal_clear_status();
}
