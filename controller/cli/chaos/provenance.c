/* provenance.c - see provenance.h. */
#include "controller/cli/chaos/provenance.h"

#include "common/base/version.h"

#include <inttypes.h>
#include <sys/utsname.h>
#include <unistd.h>

static const char *describe_machine(struct cli *cli)
{
	double memory_bytes = (double)sysconf(_SC_PHYS_PAGES) * (double)sysconf(_SC_PAGESIZE);
	struct utsname host;

	if (uname(&host) != 0)
		return "unknown";
	return arena_printf(&cli->mem, "%s, %s %s %s, %ld CPUs, %.1f GiB", host.nodename,
			    host.sysname, host.release, host.machine, sysconf(_SC_NPROCESSORS_ONLN),
			    memory_bytes / (1 << 30))
		.at;
}

/* Without --dir, which must be new, and without --yes, so that a pasted command asks first. */
static const char *format_command(const struct chaos_run *run)
{
	static const char *const flags[] = { "for", "bootstrap", "profile", "command-config",
					     "health-program" };
	struct cli *cli = run->cli;
	struct str line =
		arena_printf(&cli->mem, "%s chaos run --plan %s --seed %" PRId64 "%s", cli->program,
			     local_quoted(cli, run->plan_name), (int64_t)run->seed,
			     run->avoids_namespaces ? " --no-namespaces" : "");

	for (size_t i = 0; i < ARRAY_LEN(flags); i++)
		if (cli_flag(cli, flags[i]))
			line = arena_printf(&cli->mem, "%s --%s %s", line.at, flags[i],
					    local_quoted(cli, cli_flag(cli, flags[i])));
	return line.at;
}

void provenance_record(struct chaos_run *run)
{
	run_record_info(run, "version", "weir " WEIR_VERSION);
	run_record_info(run, "machine", describe_machine(run->cli));
	run_record_info(run, "repeat", format_command(run));
}
