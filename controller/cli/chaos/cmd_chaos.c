/* cmd_chaos.c - weir chaos: its flags, the choice of plan and cluster, and the command table. */
#include "common/env/whole_file.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/files.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/chaos/runner.h"
#include "controller/cli/client/link_targets.h"
#include "controller/cli/client/profile.h"
#include "controller/cli/commands.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#define ADDRESSES_BYTES 8192
#define SEEDS 1000000 /* few enough digits to retype */

/* ---- plans ----------------------------------------------------------------------------------- */

static const char *find_builtin_plan(const char *name)
{
	for (const struct builtin_plan *plan = builtin_plans; plan->name; plan++)
		if (strcasecmp(plan->name, name) == 0)
			return plan->text;
	return NULL;
}

static int load_plan(struct cli *cli, const char *name, struct chaos_plan *plan)
{
	struct str text = str_of(find_builtin_plan(name));
	int error = text.at ? 0 : whole_file_read(&cli->mem, name, PLAN_BYTES_MAX, &text);
	const char *shown = text_of_user(cli, name);
	char reason[RUN_TEXT_BYTES];
	struct text why;

	if (error == ENOENT)
		return cli_fail(cli, CLI_MISSING,
				"%s is neither a built-in plan nor a file; see: weir chaos plans",
				shown);
	if (error == EFBIG)
		return cli_fail(cli, CLI_USAGE, "%s: a plan has at most %d bytes", shown,
				PLAN_BYTES_MAX);
	if (error)
		return cli_fail(cli, CLI_USAGE, "%s cannot be read: %s", shown, strerror(error));
	text_init(&why, reason, sizeof(reason));
	if (!chaos_plan_parse(&cli->mem, text, plan, &why))
		return cli_fail(cli, CLI_USAGE, "%s: %s", shown, reason);
	return CLI_OK;
}

static int cmd_chaos_plans(struct cli *cli)
{
	static const struct out_column columns[] = { { "PLAN", "name", OUT_LEFT },
						     { "DESCRIPTION", "description", OUT_LEFT },
						     { "TEXT", "text", OUT_WIDE } };
	const char *wanted = cli->n_args ? find_builtin_plan(cli->args[0]) : NULL;
	struct chaos_plan plan = { 0 };
	struct out o;
	int code;

	if (cli->n_args && !wanted)
		return cli_fail(cli, CLI_MISSING,
				"there is no built-in plan %s; see: weir chaos plans",
				text_of_user(cli, cli->args[0]));
	if (wanted && out_is_for_people(cli)) {
		fputs(wanted, stdout);
		return CLI_OK;
	}
	out_begin(&o, cli, "ChaosPlanList", columns, ARRAY_LEN(columns));
	for (const struct builtin_plan *one = builtin_plans; one->name; one++) {
		if (wanted && one->text != wanted)
			continue;
		if ((code = load_plan(cli, one->name, &plan))) {
			out_drop(&o);
			return code;
		}
		out_z(&o, one->name);
		out_z(&o, plan.description);
		out_z(&o, one->text);
	}
	out_end(&o);
	return CLI_OK;
}

static int cmd_chaos_faults(struct cli *cli)
{
	static const struct out_column columns[] = { { "FAULT", "name", OUT_LEFT },
						     { "BROKERS ONLY", "brokers_only", OUT_LEFT },
						     { "DESCRIPTION", "description", OUT_LEFT } };
	const struct fault_type *type;
	struct out o;

	out_begin(&o, cli, "ChaosFaultList", columns, ARRAY_LEN(columns));
	for (int i = 0; (type = chaos_get_fault_type(i)); i++) {
		out_z(&o, type->name);
		out_bool(&o, type->is_for_brokers_only);
		out_z(&o, type->doc);
	}
	out_end(&o);
	return CLI_OK;
}

/* ---- weir chaos run -------------------------------------------------------------------------- */

/* Only a flag names an existing cluster; the environment and the current profile never do. */
static int choose_cluster(struct cli *cli, const char **address)
{
	const char *named =
		cli_flag(cli, "bootstrap") ? cli_flag(cli, "bootstrap") : cli_flag(cli, "profile");
	struct target targets[TARGETS_MAX];
	struct text list;
	int n;

	if (cli_flag(cli, "controller") || cli_flag(cli, "saved") || (named && !*named) ||
	    (!named && cli_flag(cli, "command-config")))
		return cli_fail(
			cli, CLI_USAGE,
			"name the brokers of an existing cluster with -b HOST:PORT; without "
			"-b, --controller, --saved and --command-config the run starts its own");
	if (!named)
		return CLI_OK;
	if (!link_find_targets(cli, targets, &n))
		return CLI_USAGE;
	text_init(&list, arena_must(&cli->mem, ADDRESSES_BYTES), ADDRESSES_BYTES);
	for (int i = 0; i < n; i++)
		if (!targets[i].is_controller)
			text_printf(&list,
				    strchr(targets[i].addr.host, ':') ? "%s[%s]:%d" : "%s%s:%d",
				    list.n ? "," : "", targets[i].addr.host, targets[i].addr.port);
	*address = list.at;
	return CLI_OK;
}

static int check_plan_fits(const struct chaos_run *run)
{
	const struct chaos_plan *plan = run->plan;

	if (!run->address && plan->replication_factor > plan->n_brokers)
		return cli_fail(run->cli, CLI_USAGE,
				"replication.factor is %d, but the plan has only %d brokers",
				plan->replication_factor, plan->n_brokers);
	if (!run->address)
		return CLI_OK;
	for (int i = 0; i < plan->n_faults; i++)
		if (plan->faults[i].type)
			return cli_fail(run->cli, CLI_USAGE,
					"%s works only on the run's own cluster. For an existing "
					"one, give the plan the commands hook.%s.inject and "
					"hook.%s.undo, or use --plan none",
					plan->faults[i].name, plan->faults[i].name,
					plan->faults[i].name);
	if (plan->node_options[0])
		return cli_fail(
			run->cli, CLI_USAGE,
			"node options work only on the run's own cluster; remove the plan's "
			"lines that begin with node.");
	if (plan->n_faults)
		return confirm(run->cli, "inject the plan's faults into the cluster", run->address,
			       "the plan's undo command for each fault");
	return confirm(run->cli, "write records to new topics of the cluster", run->address,
		       "deleting those topics");
}

static bool has_entries(const char *path)
{
	DIR *dir = opendir(path);
	bool has_any = false;

	for (struct dirent *entry; dir && !has_any && (entry = readdir(dir));)
		has_any = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
	if (dir)
		closedir(dir);
	return has_any;
}

static int make_run_dir(struct chaos_run *run)
{
	struct cli *cli = run->cli;
	const char *dir = cli_flag(cli, "dir");
	char stamp[32], real[PATH_MAX];
	time_t now = time(NULL);
	struct tm utc;
	enum err e;

	strftime(stamp, sizeof(stamp), "%Y%m%d-%H%M%S", gmtime_r(&now, &utc));
	if (!dir)
		dir = arena_printf(&cli->mem, "%s/chaos-runs/%s-%d", profile_state_dir(cli), stamp,
				   (int)getpid())
			      .at;
	if (has_entries(dir))
		return cli_fail(cli, CLI_UNSAFE, "%s is not empty; name a new directory with --dir",
				text_of_user(cli, dir));
	if ((e = dirs_make(dir)) || !realpath(dir, real))
		return cli_fail(cli, CLI_USAGE, "cannot create %s: %s; name another with --dir",
				text_of_user(cli, dir), e ? err_text(e) : strerror(errno));
	if (!run->address && strpbrk(real, ",\\\r\n"))
		return cli_fail(cli, CLI_USAGE,
				"%s: log.dirs cannot contain a comma, a backslash or a newline; "
				"choose another --dir",
				text_of_user(cli, real));
	run->dir = cli_z(cli, str_of(real));
	return CLI_OK;
}

static bool apply_flags(struct chaos_run *run, struct chaos_plan *plan)
{
	struct cli *cli = run->cli;
	int64_t seed;

	if (!cli_duration(cli, "for", plan->duration_ms, &plan->duration_ms) ||
	    !cli_number(cli, "seed", (time_now_ms() + getpid()) % SEEDS, &seed))
		return false;
	if (cli_flag(cli, "for")) {
		plan->rounds = 0;
		plan->overtime_ms = 0;
	}
	run->seed = (uint64_t)seed;
	run->keeps_data = cli_switch(cli, "keep");
	run->avoids_namespaces = cli_switch(cli, "no-namespaces");
	run->health_program = cli_flag(cli, "health-program");
	if (run->health_program && access(run->health_program, X_OK) != 0) {
		const char *cause = strerror(errno);

		cli_fail(cli, CLI_USAGE, "--health-program %s cannot be run: %s",
			 text_of_user(cli, run->health_program), cause);
		return false;
	}
	if (plan->duration_ms > 0)
		return true;
	cli_fail(cli, CLI_USAGE, "--for must be longer than 0, for example --for 60s");
	return false;
}

static int cmd_chaos_run(struct cli *cli)
{
	struct chaos_plan plan = { 0 };
	struct chaos_run run = { .cli = cli, .plan = &plan, .plan_name = cli_flag(cli, "plan") };
	int code = choose_cluster(cli, &run.address);

	if (!run.plan_name)
		run.plan_name = run.address ? "none" : "default";
	if (code || (code = load_plan(cli, run.plan_name, &plan)))
		return code;
	if (!apply_flags(&run, &plan))
		return CLI_USAGE;
	if ((code = check_plan_fits(&run)) || (code = make_run_dir(&run)))
		return code;
	return runner_execute(&run);
}

const struct cmd chaos_commands[] = {
	{ "chaos plans", "[NAME]", 0, 1, "list the built-in plans, or print one as a file to edit",
	  NULL, "weir chaos plans\nweir chaos plans default",
	  .json = "ChaosPlanList[name:str description:str text:str]", .run = cmd_chaos_plans },
	{ "chaos faults", "", 0, 0, "list the faults that a plan can name", NULL,
	  "weir chaos faults", .json = "ChaosFaultList[name:str brokers_only:bool description:str]",
	  .run = cmd_chaos_faults },
	{ "chaos run", "", 0, 0, "run a workload, inject faults, and check that no record is lost",
	  "The run starts its own local cluster. Only -b or --profile makes it use an existing\n"
	  "one, Weir or Apache Kafka; there it creates its own topics, and its only faults are\n"
	  "the plan's hooks. Ctrl-C undoes the active fault and checks the records so far.\n"
	  "Exit code 1 if the check finds an anomaly that the plan's settings do not allow, a\n"
	  "node crashes, a hook fails, or the cluster or a workload does not recover; 4 if the\n"
	  "run is inconclusive, for example because it was interrupted or left out a fault.",
	  "weir chaos run\nweir chaos run --plan network --for 5m --seed 7\n"
	  "weir chaos run --plan hooks.properties -b kafka1:9092 --yes",
	  .json = VERDICT_JSON, .run = cmd_chaos_run,
	  .flags = { { "plan", 0, "NAME|FILE",
		       "a built-in plan or a plan file (default: default; with -b: none)" },
		     { "for", 0, "TIME",
		       "how long to run, instead of the plan's duration, overtime and rounds" },
		     { "seed", 0, "N",
		       "decides the order and times of the faults (default: random)" },
		     { "dir", 0, "DIR",
		       "a new directory for the history, the report and the logs (default: under "
		       "~/.local/state/weir/chaos-runs)" },
		     { "keep", 0, NULL,
		       "keep the nodes' data, or the topics on an existing cluster" },
		     { "no-namespaces", 0, NULL,
		       "use no namespaces or loop devices, even where they are permitted" },
		     { "health-program", 0, "FILE",
		       "the weir whose cluster health is tested (default: this one)" },
		     FLAG_YES } },
	{ "chaos check", "HISTORY", 1, 1, "check the saved history of a chaos run again",
	  "Exit code 1 if it has an anomaly; 4 if it is inconclusive, because it is incomplete.",
	  "weir chaos check history --report report.html", .json = VERDICT_JSON,
	  .complete = COMPLETE_FILES, .run = verdict_run_check,
	  .flags = { { "report", 0, "FILE", "write an HTML report" } } },
	{ 0 },
};
