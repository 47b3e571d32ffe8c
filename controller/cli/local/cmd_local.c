/* cmd_local.c - weir local status, kill, pause, resume, down, purge, env.
 *
 * down stops brokers before the controller, so that their leaders can move away; purge deletes only
 * a directory that carries our mark (cluster.properties). */
#include "common/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/model/recheck.h"
#include "controller/cli/local/local.h"
#include "controller/cli/local/local_console.h"
#include "controller/cli/local/local_secure.h"
#include "controller/cli/local/local_view.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/profile.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* A SIGKILL needs no time, a controlled shutdown up to its own timeout. */
#define KILL_WAIT_MS 5000
#define SIGNAL_WAIT_MS 1000
#define LOOK_EVERY_MS 2

/* ---- status -------------------------------------------------------------------------------- */

static void status_row(struct out *o, const struct local_node *n, const char *console)
{
	static const char *const states[] = { "down", "running", "paused" };
	static const enum out_color colors[] = { OUT_RED, OUT_PLAIN, OUT_YELLOW };

	out_i64(o, n->id);
	out_z(o, n->role);
	o->color = colors[n->state];
	out_z(o, states[n->state]);
	if (n->pid) {
		out_i64(o, n->pid);
		out_bytes(o, n->rss_bytes);
		out_duration(o, n->uptime_ms);
	} else {
		out_none(o);
		out_none(o);
		out_none(o);
	}
	out_i64(o, n->port);
	out_z(o, arena_printf(&o->cli->mem, "127.0.0.1:%d", n->port).at);
	out_z(o, n->dir);
	out_z(o, n->log);
	if (console)
		out_z(o, console);
	else
		out_none(o);
}

bool local_tell_nodes(struct local *l)
{
	static const struct out_column columns[] = {
		{ "NODE", "id", OUT_RIGHT },        { "ROLE", "role", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },     { "PID", "pid", OUT_RIGHT },
		{ "RSS", "rss_bytes", OUT_RIGHT },  { "UPTIME", "uptime_ms", OUT_RIGHT },
		{ "PORT", "port", OUT_RIGHT },      { "ADDRESS", "address", OUT_WIDE },
		{ "DIRECTORY", "dir", OUT_WIDE },   { "LOG", "log", OUT_LEFT },
		{ "CONSOLE", "console", OUT_LEFT },
	};
	bool all_run = true;
	struct out o;

	local_look(l);
	out_begin(&o, l->cli, "LocalNodeList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < l->n_nodes; i++) {
		status_row(&o, &l->nodes[i], local_console_url(l, &l->nodes[i]));
		all_run &= l->nodes[i].state == LOCAL_RUNNING;
	}
	out_end(&o);
	return all_run;
}

static int cmd_local_status(struct cli *cli)
{
	struct local l;
	int code;

	local_init(&l, cli);
	if ((code = local_open(&l)))
		return code;
	return local_tell_nodes(&l) ? CLI_OK : CLI_FAILED;
}

static const struct out_column changes[] = {
	{ "NODE", "id", OUT_RIGHT }, { "ROLE", "role", OUT_LEFT },     { "DONE", "done", OUT_LEFT },
	{ "PID", "pid", OUT_RIGHT }, { "TOOK", "took_ms", OUT_RIGHT },
};

static void change_row(struct out *o, const char *done, const struct local_node *n, pid_t pid,
		       int64_t took_ms)
{
	out_i64(o, n->id);
	out_z(o, n->role);
	out_z(o, done);
	if (pid)
		out_i64(o, pid);
	else
		out_none(o);
	if (took_ms >= 0)
		out_i64(o, took_ms);
	else
		out_none(o);
}

void local_tell(struct cli *cli, const char *done, const struct local_node *n, int64_t took_ms)
{
	struct out o;

	if (out_is_for_people(cli)) {
		printf("%s %s %d   pid %d", done, n->role, n->id, (int)n->pid);
		if (took_ms >= 0)
			printf("   ready in %s", text_of_duration(cli, took_ms));
		putchar('\n');
		return;
	}
	out_begin(&o, cli, "LocalChangeList", changes, ARRAY_LEN(changes));
	change_row(&o, done, n, n->pid, took_ms);
	out_end(&o);
}

/* The directory that the shell must search to find this very program as weir; NULL: it does. */
static const char *missing_path(struct cli *cli)
{
	const char *home = local_programs(cli), *path = getenv("PATH");
	struct str rest = str_of(path ? path : ""), dir;
	struct stat self, found;

	if (!home || stat("/proc/self/exe", &self) != 0)
		return NULL;
	while (str_cut(&rest, ':', &dir)) {
		const char *weir = arena_printf(&cli->mem, "%.*s/weir", (int)dir.n, dir.at).at;

		if (access(weir, X_OK) == 0 && stat(weir, &found) == 0)
			return found.st_ino == self.st_ino && found.st_dev == self.st_dev ? NULL
											  : home;
	}
	return home;
}

/* One line with the brokers at its end: scripts cut them off there. */
static void print_exports(struct local *l, const char *path)
{
	const char *client = local_secure_client(l);

	if (!client && local_secure_owns(getenv("WEIR_COMMAND_CONFIG")))
		printf("unset WEIR_COMMAND_CONFIG KCAT_CONFIG; "); /* another cluster's */
	if (getenv("WEIR_PROFILE"))
		printf("unset WEIR_PROFILE; ");
	printf("export ");
	if (path)
		printf("PATH=%s:\"$PATH\" ", local_quoted(l->cli, path));
	if (client)
		printf("WEIR_COMMAND_CONFIG=%s KCAT_CONFIG=%s ", local_quoted(l->cli, client),
		       local_quoted(l->cli, local_secure_kcat(l)));
	printf("WEIR_LOCAL_DIR=%s WEIR_BOOTSTRAP=%s\n", local_quoted(l->cli, l->dir),
	       local_bootstrap(l));
}

static int cmd_local_env(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "VARIABLE", "variable", OUT_LEFT },
		{ "VALUE", "value", OUT_LEFT },
	};
	struct local l;
	struct out o;
	int code;

	local_init(&l, cli);
	if ((code = local_open(&l)))
		return code;
	if (out_is_for_people(cli)) {
		print_exports(&l, missing_path(cli));
		return CLI_OK;
	}
	out_begin(&o, cli, "LocalEnvList", columns, ARRAY_LEN(columns));
	out_z(&o, "WEIR_BOOTSTRAP");
	out_z(&o, local_bootstrap(&l));
	if (l.is_secure) {
		out_z(&o, "WEIR_COMMAND_CONFIG");
		out_z(&o, local_secure_client(&l));
		out_z(&o, "KCAT_CONFIG");
		out_z(&o, local_secure_kcat(&l));
	}
	out_end(&o);
	return CLI_OK;
}

/* ---- kill, pause, resume ------------------------------------------------------------------- */

static int cmd_local_kill(struct cli *cli)
{
	struct local_node *n;
	struct local l;
	int code = local_choose(cli, &l, &n);
	pid_t pid;

	if (code)
		return code;
	pid = n->pid;
	if (!local_signal(&l, n, SIGKILL))
		return cli_fail(cli, CLI_FAILED, "%s %d is not running", n->role, n->id);
	if (!local_wait_end(&l, n, cli_now_ms() + KILL_WAIT_MS))
		return cli_fail(cli, CLI_FAILED, "%s %d (pid %d) is still running after SIGKILL",
				n->role, n->id, (int)pid);
	n->pid = pid;
	local_tell(cli, "killed", n, -1);
	return CLI_OK;
}

static int signal_one(struct cli *cli, int signal_number, const char *done)
{
	enum local_state wanted = signal_number == SIGSTOP ? LOCAL_PAUSED : LOCAL_RUNNING;
	int64_t deadline_ms = cli_now_ms() + SIGNAL_WAIT_MS;
	struct local_node *n;
	struct local l;
	int code = local_choose(cli, &l, &n);

	if (code)
		return code;
	if (!local_signal(&l, n, signal_number))
		return cli_fail(cli, CLI_FAILED,
				"%s %d is not running; start it: weir local restart %d", n->role,
				n->id, n->id);
	/* The signal is only sent: what comes next may count on its effect. */
	while (cli_now_ms() < deadline_ms && n->state != wanted) {
		cli_sleep_ms(LOOK_EVERY_MS);
		local_look_node(&l, n);
	}
	local_tell(cli, done, n, -1);
	return CLI_OK;
}

static int cmd_local_pause(struct cli *cli)
{
	return signal_one(cli, SIGSTOP, "paused");
}

static int cmd_local_resume(struct cli *cli)
{
	return signal_one(cli, SIGCONT, "resumed");
}

/* ---- down, purge --------------------------------------------------------------------------- */

/* Stops all nodes of a role at once, and kills those that outlast --timeout. */
static void stop_role(struct local *l, bool brokers, int signal_number)
{
	int64_t deadline_ms = cli_now_ms() + l->cli->timeout_ms;

	for (int i = 0; i < l->n_nodes; i++) {
		if (l->nodes[i].is_broker == brokers)
			local_send_stop(l, &l->nodes[i], signal_number);
	}
	for (int i = 0; i < l->n_nodes; i++) {
		struct local_node *n = &l->nodes[i];

		if (n->is_broker != brokers || local_wait_end(l, n, deadline_ms))
			continue;
		fprintf(stderr, "%s %d did not stop in time: killing it\n", n->role, n->id);
		local_signal(l, n, SIGKILL);
		if (!local_wait_end(l, n, cli_now_ms() + KILL_WAIT_MS))
			fprintf(stderr, "%s %d (pid %d) is still running after SIGKILL\n", n->role,
				n->id, (int)n->pid);
	}
}

/* Their pids as they were, 0 for those that did not run; their number. */
static int stop_all(struct local *l, int signal_number, pid_t *pids)
{
	int running = 0;

	local_look(l);
	for (int i = 0; i < l->n_nodes; i++) {
		pids[i] = l->nodes[i].pid;
		running += pids[i] != 0;
	}
	if (running) {
		stop_role(l, true, signal_number);
		stop_role(l, false, signal_number);
	}
	return running;
}

/* The same for those who do not read sentences: a row per node, without one for who did not run
 * unless all were deleted. */
static void tell_all(struct local *l, const char *done, const pid_t *pids, bool all,
		     int64_t took_ms)
{
	struct out o;

	out_begin(&o, l->cli, "LocalChangeList", changes, ARRAY_LEN(changes));
	for (int i = 0; i < l->n_nodes; i++)
		if (all || pids[i])
			change_row(&o, done, &l->nodes[i], pids[i], took_ms);
	out_end(&o);
}

static int cmd_local_down(struct cli *cli)
{
	int64_t began_ms = cli_now_ms(), took_ms;
	pid_t pids[LOCAL_NODES_MAX];
	struct local l;
	int code, stopped;

	local_init(&l, cli);
	if ((code = local_open(&l)))
		return code;
	stopped = stop_all(&l, cli_switch(cli, "kill") ? SIGKILL : SIGTERM, pids);
	took_ms = cli_now_ms() - began_ms;
	if (!out_is_for_people(cli))
		tell_all(&l, "stopped", pids, false, took_ms);
	else if (stopped)
		printf("stopped %d processes in %s   data stays in %s\n", stopped,
		       text_of_duration(cli, took_ms), l.dir);
	else
		puts("no node is running");
	return CLI_OK;
}

static int confirm_purge(struct local *l)
{
	int64_t shown_ns = l->marker_ns;
	int code = confirm(l->cli, "delete the local cluster and all its data,", l->name, NULL);

	if (code || (code = local_open_any(l)))
		return code;
	return l->marker_ns == shown_ns ? CLI_OK
					: recheck_refuse(l->cli, "a new cluster was created");
}

static int cmd_local_purge(struct cli *cli)
{
	int64_t began_ms = cli_now_ms();
	pid_t pids[LOCAL_NODES_MAX];
	struct local l;
	int code;

	local_init(&l, cli);
	if ((code = local_open_any(&l)) || (code = confirm_purge(&l)))
		return code;
	stop_all(&l, SIGKILL, pids);
	if ((code = local_remove(&l, false)))
		return code;
	profile_forget(cli, l.dir);
	if (!out_is_for_people(cli))
		tell_all(&l, "deleted", pids, true, cli_now_ms() - began_ms);
	else if (access(l.dir, F_OK) == 0)
		printf("deleted the cluster; files in %s that weir did not create were kept\n",
		       l.dir);
	else
		printf("deleted %s\n", l.dir);
	return CLI_OK;
}

#define JSON_LOCAL_NODES                                                                           \
	"LocalNodeList[id:int role:str state:str pid:int? rss_bytes:int? uptime_ms:int? port:int " \
	"address:str dir:str log:str console:str?]"
#define JSON_LOCAL_CHANGES "LocalChangeList[id:int role:str done:str pid:int? took_ms:int?]"

const struct cmd local_commands[] = {
	{ "local status", "", 0, 0, "list the processes of the local cluster",
	  "Exit code 1 if one of them is not running.", "weir local status -o wide",
	  .json = JSON_LOCAL_NODES, .can_watch = true, .run = cmd_local_status,
	  .flags = { FLAGS_LOCAL } },
	{ "local up", "", 0, 0, "start a cluster on this machine, or restart its stopped nodes",
	  "Needs neither root nor containers. Data, logs and pid files are kept in one directory\n"
	  "and survive weir local down. Each broker serves the console on a free port of\n"
	  "127.0.0.1, unless its http.listener is set; an empty value disables the console.",
	  "weir local up\nweir local up -n 5 --config log.retention.hours=1",
	  .json = JSON_LOCAL_NODES, .run = cmd_local_up,
	  .flags = { { "brokers", 'n', "N",
		       "number of brokers (default: 3); a smaller existing cluster grows" },
		     { "controllers", 0, "N", "number of controllers (default: 1)" },
		     FLAGS_LOCAL,
		     { "base-port", 0, "PORT",
		       "the first broker's port; the controller uses the next (default: 19092, or "
		       "20092 and so on if it is taken)" },
		     { "port-step", 0, "N",
		       "the distance between the brokers' ports (default: 100)" },
		     { "secure", 0, NULL,
		       "require TLS and authentication; weir local env points to the "
		       "administrator's credentials" },
		     { "tiered", 0, NULL,
		       "allow tiered storage, with a store in the cluster's directory" },
		     { "config", 'c', "KEY=VALUE", "a config for every broker; may be repeated" },
		     { "controller-config", 0, "KEY=VALUE",
		       "a config for every controller; may be repeated" } } },
	{ "local kill", "NODE|leader-of TOPIC-PARTITION", 1, 2, "kill a node with SIGKILL", NULL,
	  "weir local kill 2\nweir local kill leader-of orders-0", .json = JSON_LOCAL_CHANGES,
	  .complete = COMPLETE_NODES, .run = cmd_local_kill, .flags = { FLAGS_LOCAL } },
	{ "local pause", "NODE|leader-of TOPIC-PARTITION", 1, 2,
	  "freeze a node with SIGSTOP; its connections stay open", NULL,
	  "weir local pause 2\nweir local pause leader-of orders-0", .json = JSON_LOCAL_CHANGES,
	  .complete = COMPLETE_NODES, .run = cmd_local_pause, .flags = { FLAGS_LOCAL } },
	{ "local resume", "NODE", 1, 1, "resume a paused node with SIGCONT", NULL,
	  "weir local resume 2", .json = JSON_LOCAL_CHANGES, .complete = COMPLETE_NODES,
	  .run = cmd_local_resume, .flags = { FLAGS_LOCAL } },
	{ "local restart", "NODE", 1, 1, "restart a node and wait until it is ready",
	  "A node that does not stop within --timeout is killed.",
	  "weir local restart 2\nweir local restart 2 --kill", .json = JSON_LOCAL_CHANGES,
	  .complete = COMPLETE_NODES, .run = cmd_local_restart,
	  .flags = { FLAGS_LOCAL, { "kill", 0, NULL, "use SIGKILL instead of SIGTERM" } } },
	{ "local down", "", 0, 0, "stop the local cluster and keep its data",
	  "A node that does not stop within --timeout is killed.", "weir local down",
	  .json = JSON_LOCAL_CHANGES, .run = cmd_local_down,
	  .flags = { FLAGS_LOCAL, { "kill", 0, NULL, "use SIGKILL instead of SIGTERM" } } },
	{ "local purge", "", 0, 0, "stop the local cluster and delete its data",
	  "On a terminal, confirm by typing the cluster's name; otherwise pass --yes.",
	  "weir local purge --yes", .json = JSON_LOCAL_CHANGES, .run = cmd_local_purge,
	  .flags = { FLAGS_LOCAL, FLAG_YES } },
	{ "local env", "", 0, 0, "print shell variables that point weir and clients at the cluster",
	  NULL, "eval \"$(weir local env)\"", .json = "LocalEnvList[variable:str value:str]",
	  .run = cmd_local_env, .flags = { FLAGS_LOCAL } },
	{ "local logs", "[NODE|leader-of TOPIC-PARTITION]", 0, 2,
	  "print the last log lines of the local cluster's nodes", NULL,
	  "weir local logs -n 100\nweir local logs 2 -f", .json = "LogLineList[id:int line:str]",
	  .complete = COMPLETE_NODES, .run = cmd_local_logs,
	  .flags = { { "follow", 'f', NULL, "keep printing new lines" },
		     { "lines", 'n', "N", "lines per node (default: 20)" },
		     FLAGS_LOCAL } },
	{ 0 },
};
