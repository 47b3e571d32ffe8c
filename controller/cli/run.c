/* run.c - a run of the command from argv to the exit code.
 *
 * stdout has data only, stderr everything else, so that output can be piped.  All memory comes from
 * one arena that ends with the process: a command line has no steady state. */
#include "controller/cli/args.h"
#include "controller/cli/base/cli.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/client_tls.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/connection_pool.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/client/link.h"
#include "controller/cli/watch.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A bound against runaway answers, not a budget; 10,000 partitions as JSON are some megabytes. */
#define MEMORY_BYTES_MAX ((size_t)4 << 30)
#define KEEP_BYTES (1 << 20)
#define TIMEOUT_DEFAULT_MS 30000

static bool has_format(struct cli *);
static int flush_answer(struct cli *, int code);
static bool read_globals(struct cli *);
static bool wants_color(const char *mode);

/* A stdout that cannot be written (a closed pipe, a full disk) turns success into failure. */
int cli_main(int argc, char **argv)
{
	struct cli cli = { .headers = true,
			   .timeout_ms = TIMEOUT_DEFAULT_MS,
			   .wait_ms = TIMEOUT_DEFAULT_MS,
			   .program = argc > 0 && strchr(argv[0], '/') ? argv[0] : "weir" };
	const struct compat_tool *tool = compat_tool(argc > 0 ? argv[0] : "weir");
	struct arena conf_mem;
	int code;

	arena_init(&cli.mem, MEMORY_BYTES_MAX);
	arena_init(&conf_mem, MEMORY_BYTES_MAX);
	cli.conf_mem = &conf_mem;
	cli.connections = connection_pool_new();
	cli.cluster = cluster_open("");
	cli.bufs = bufpool_new(KEEP_BYTES);
	if (tool)
		code = compat_main(&cli, tool, argc, argv);
	else if (args_parse(&cli, argc, argv) && read_globals(&cli) && args_count_ok(&cli) &&
		 client_conf_load(&cli))
		code = cli_switch(&cli, "watch") ? watch_run(&cli) : cli_run(&cli);
	else
		code = CLI_USAGE;
	code = flush_answer(&cli, code);
	link_close(cli.link);
	cluster_close(cli.cluster);
	connection_pool_free(cli.connections);
	client_tls_free(&cli);
	arena_fini(&conf_mem);
	bufpool_free(cli.bufs);
	arena_fini(&cli.mem);
	return code;
}

/* A full disk, a closed descriptor. */
static int flush_answer(struct cli *cli, int code)
{
	errno = 0;
	if (fflush(stdout) == 0 && !ferror(stdout))
		return code;
	clearerr(stdout); /* cli_fail flushes it again */
	(void)cli_fail(cli, CLI_FAILED, "cannot write the output: %s",
		       errno ? strerror(errno) : "input/output error");
	return code ? code : CLI_FAILED;
}

int cli_run(struct cli *cli)
{
	int code;

	cli->late_code = CLI_OK;
	cli->only_part = NULL;
	cli->n_silent_brokers = 0;
	cli->sight = cli->cmd->sight;
	code = cli->cmd->run(cli);
	/* No verdict on a part is one on the whole. */
	return code && !(cli->only_part && code == CLI_FAILED) ? code : cli->late_code;
}

static bool read_globals(struct cli *cli)
{
	static const char *const formats[] = { "table", "wide", "json", "jsonl",
					       "csv",   "name", "kafka" };
	const char *format = cli_flag(cli, "output"), *color = cli_flag(cli, "color");

	cli->headers = !cli_switch(cli, "no-headers");
	cli->raw_units = cli_switch(cli, "raw-units");
	cli->columns = cli_flag(cli, "columns");
	cli->sort_by = cli_flag(cli, "sort-by");
	cli->color = wants_color(color ? color : "auto");
	if (!cli_duration(cli, "timeout", TIMEOUT_DEFAULT_MS, &cli->timeout_ms) ||
	    !cli_duration(cli, "wait", cli->timeout_ms, &cli->wait_ms))
		return false;
	if (!format)
		return true;
	for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
		if (strcmp(format, formats[i]) == 0) {
			cli->format = (enum cli_format)i;
			return has_format(cli);
		}
	}
	cli_fail(cli, CLI_USAGE,
		 "there is no output format %s; use table, wide, json, jsonl, csv, name or kafka",
		 format);
	return false;
}

static bool has_format(struct cli *cli)
{
	if (cli->format != FORMAT_KAFKA || cli->cmd->has_kafka)
		return true;
	cli_fail(cli, CLI_USAGE,
		 "only topics list and topics describe support -o kafka; for other commands, run "
		 "weir under the name of Kafka's tool: weir cheat kafka");
	return false;
}

/* no-color.org: NO_COLOR wins over auto, --color over everything. */
static bool wants_color(const char *mode)
{
	const char *term = getenv("TERM"), *no_color = getenv("NO_COLOR");

	if (strcmp(mode, "auto") != 0)
		return strcmp(mode, "always") == 0;
	return isatty(STDOUT_FILENO) && !(no_color && *no_color) && term &&
	       strcmp(term, "dumb") != 0;
}
