/* cmd_local_up.c - weir local up and restart: starts processes and waits until they serve.
 *
 * A broker is ready when the controller has registered it again and has unfenced it.  The command
 * polls every few milliseconds until the timeout. */
#include "common/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/local/local.h"
#include "controller/cli/local/local_console.h"
#include "controller/cli/local/local_files.h"
#include "controller/cli/local/local_secure.h"
#include "controller/cli/local/local_view.h"
#include "controller/cli/base/files.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/profile.h"
#include "controller/cli/client/profile_store.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#define LOOK_EVERY_MS 10
#define ASK_MS 2000
#define BASE_STEP 1000
#define EPHEMERAL_FIRST 32768 /* net.ipv4.ip_local_port_range */
#define KILL_WAIT_MS 5000
#define PORT_WAIT_MS 1000
#define SETTLE_MS 100 /* until whoever was told to end has told the controller, or is gone */

/* Broker epochs before the start: a broker is back when it has a newer one. */
struct before {
	int64_t epoch[LOCAL_NODES_MAX]; /* by place in local.nodes; -1 not registered */
	bool started[LOCAL_NODES_MAX];
	bool all; /* nodes that were found running count as well */
};

static int prepare(struct local *);
static int make_default(struct local *);
static void choose_base(struct local *);
static int check_ports(struct local *, bool is_new);
static int grow(struct local *);
static int bring_up(struct local *, struct before *, int64_t *controller_ms);
static void undo(struct local *);
static void wait_ending(struct local *, int64_t deadline_ms);
static int start_node(struct local *, struct local_node *);
static int start_missing(struct local *, bool brokers, struct before *, int *n_started);
static int check_alive(struct local *, const struct before *);
static int wait_controller(struct local *, struct before *, int64_t deadline_ms, struct image **);
static void remember(struct local *, const struct image *, struct before *);
static int wait_brokers(struct local *, const struct before *, int64_t deadline_ms);
static int wait_all(struct local *, struct before *, int64_t deadline_ms);
static void print_welcome(struct local *, int64_t controller_ms, int64_t brokers_ms);
static int started(const struct local *, const struct before *);
static void print_back(struct local *, const struct before *, int64_t took_ms);

int cmd_local_up(struct cli *cli)
{
	int64_t began_ms = cli_now_ms(), controller_ms;
	struct before before = { .all = true };
	struct local l;
	bool is_new;
	int code;

	local_init(&l, cli);
	is_new = !local_exists(&l);
	if ((code = prepare(&l)))
		return code;
	code = local_enter(&l);
	if (!code)
		code = bring_up(&l, &before, &controller_ms);
	if (code == CLI_FAILED && is_new)
		undo(&l);
	if (code)
		return code;
	if ((code = make_default(&l)))
		return code;
	for (int i = 0; i < l.n_nodes; i++)
		local_show_ignored(&l, &l.nodes[i]);
	if (!out_is_for_people(cli))
		(void)local_tell_nodes(&l);
	else if (started(&l, &before) < l.n_nodes)
		print_back(&l, &before, cli_now_ms() - began_ms);
	else
		print_welcome(&l, controller_ms, cli_now_ms() - began_ms);
	return CLI_OK;
}

/* The other controllers can form a majority while a started one still fails.  An open port proves
 * too little: the start can fail after the bind. */
static int wait_started_controllers(struct local *l, const struct before *before,
				    int64_t deadline_ms)
{
	for (int i = 0; i < l->n_nodes; i++) {
		const struct local_node *n = &l->nodes[i];
		int code;

		if (n->is_broker || !before->started[i])
			continue;
		while (!local_probe_controller(l, n, i64_min(deadline_ms, cli_now_ms() + ASK_MS))) {
			if ((code = check_alive(l, before)))
				return code;
			if (cli_now_ms() >= deadline_ms)
				return cli_fail(l->cli, CLI_UNREACHABLE,
						"controller %d is not ready: %s", n->id, n->log);
			cli_sleep_ms(LOOK_EVERY_MS);
		}
	}
	return CLI_OK;
}

/* Controllers first: a broker without one waits, and its backoff would cost time. */
static int bring_up(struct local *l, struct before *before, int64_t *controller_ms)
{
	int64_t began_ms = cli_now_ms(), deadline_ms = began_ms + l->cli->timeout_ms;
	struct image *image;
	int code, n;

	wait_ending(l, deadline_ms);
	if ((code = start_missing(l, false, before, &n)) ||
	    (code = wait_controller(l, before, deadline_ms, &image)))
		return code;
	*controller_ms = cli_now_ms() - began_ms;
	remember(l, image, before);
	image_put(image);
	if ((code = start_missing(l, true, before, &n)) ||
	    (code = wait_all(l, before, deadline_ms)) ||
	    (code = wait_started_controllers(l, before, deadline_ms)))
		return code;
	local_wait_for_metadata(l);
	return CLI_OK;
}

/* A new cluster that cannot start would stand in the way of the next try with other options. */
static void undo(struct local *l)
{
	for (int i = 0; i < l->n_nodes; i++) {
		local_signal(l, &l->nodes[i], SIGKILL);
		if (!local_wait_end(l, &l->nodes[i], cli_now_ms() + KILL_WAIT_MS))
			return;
	}
	if (!local_remove(l, true))
		fprintf(stderr, "no node of the cluster is running; the logs are in %s\n", l->dir);
}

/* What a command needs to mean the same cluster again: the shell may have another one in mind. */
static const char *dir_flag(struct local *l)
{
	const char *dir = cli_flag(l->cli, "dir"), *other = getenv("WEIR_LOCAL_DIR");

	if (dir)
		return arena_printf(&l->cli->mem, " --dir %s", local_quoted(l->cli, dir)).at;
	if (other && *other && strcmp(other, l->dir) != 0)
		return arena_printf(&l->cli->mem, " --name %s", local_quoted(l->cli, l->name)).at;
	return "";
}

/* A named profile stays the current one, and the user hears where commands go from now on. */
static int make_default(struct local *l)
{
	struct cli *cli = l->cli;
	struct profile_choice choice = profile_choose_without_flags(cli);
	struct profile old;

	if (choice.is_named)
		fprintf(stderr,
			"note: commands still go to profile %s; for this cluster: eval \"$(%s "
			"local "
			"env%s)\"\n",
			choice.name, cli->program, dir_flag(l));
	if (cli_flag(cli, "dir"))
		return CLI_OK;
	if (profile_load(cli, &old) && !*old.dir)
		fprintf(stderr, "note: the default profile is now this cluster, no longer %s\n",
			old.bootstrap);
	if (profile_save(cli,
			 &(struct profile){ l->dir, local_bootstrap(l), local_controllers(l) }))
		return cli_fail(cli, CLI_FAILED, "cannot write the profile in %s",
				profile_state_dir(cli));
	return CLI_OK;
}

static int running_controllers(const struct local *l)
{
	int n = 0;

	for (int i = 0; i < l->n_controllers; i++)
		n += l->nodes[i].state != LOCAL_DOWN;
	return n;
}

/* Without a majority there is nobody whom a broker could ask to be let in again. */
static int remember_brokers(struct local *l, const struct local_node *n, struct before *before,
			    int64_t deadline_ms)
{
	int running = running_controllers(l), code;
	struct image *image;

	if (running <= l->n_controllers / 2)
		return cli_fail(l->cli, CLI_FAILED,
				"%d of %d controllers are running: without a majority, broker %d "
				"could not rejoin; start all nodes: weir local up%s",
				running, l->n_controllers, n->id, dir_flag(l));
	if ((code = wait_controller(l, before, deadline_ms, &image)))
		return code;
	remember(l, image, before);
	image_put(image);
	return CLI_OK;
}

static int end(struct local *l, struct local_node *n, int64_t deadline_ms)
{
	local_send_stop(l, n, cli_switch(l->cli, "kill") ? SIGKILL : SIGTERM);
	if (local_wait_end(l, n, deadline_ms))
		return CLI_OK;
	fprintf(stderr, "%s %d did not stop in time: killing it\n", n->role, n->id);
	local_signal(l, n, SIGKILL);
	if (local_wait_end(l, n, cli_now_ms() + KILL_WAIT_MS))
		return CLI_OK;
	return cli_fail(l->cli, CLI_FAILED, "%s %d (pid %d) did not exit", n->role, n->id,
			(int)n->pid);
}

/* If a majority is running, this also waits for the election. */
static int wait_one_controller(struct local *l, struct before *before, int64_t deadline_ms)
{
	struct image *image = NULL;
	int running, code = wait_started_controllers(l, before, deadline_ms);

	if (code)
		return code;
	local_look(l);
	running = running_controllers(l);
	if (running > l->n_controllers / 2) {
		code = wait_controller(l, before, deadline_ms, &image);
		image_put(image);
		return code;
	}
	fprintf(stderr,
		"note: %d of %d controllers are running; metadata cannot change without a "
		"majority: weir local up%s\n",
		running, l->n_controllers, dir_flag(l));
	return CLI_OK;
}

static int restart_node(struct local *l, struct local_node *n)
{
	struct cli *cli = l->cli;
	int64_t began_ms = cli_now_ms(), deadline_ms = began_ms + cli->timeout_ms;
	struct before before = { 0 };
	int code;

	if ((n->is_broker && (code = remember_brokers(l, n, &before, deadline_ms))) ||
	    (code = end(l, n, deadline_ms)) || (code = start_node(l, n)))
		return code;
	before.started[n - l->nodes] = true;
	deadline_ms = cli_now_ms() + cli->timeout_ms; /* the stop may have used up the first */
	code = n->is_broker ? wait_brokers(l, &before, deadline_ms)
			    : wait_one_controller(l, &before, deadline_ms);
	if (code)
		return code;
	if (n->is_broker)
		local_wait_for_metadata(l);
	local_tell(cli, "started", n, cli_now_ms() - began_ms);
	return CLI_OK;
}

/* A file system without locks is no reason to refuse. */
static int wait_for_lock(struct cli *cli, int fd, const struct local_node *n)
{
	int64_t deadline_ms = cli_now_ms() + cli->timeout_ms;

	while (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
		if (cli_now_ms() >= deadline_ms)
			return cli_fail(cli, CLI_UNREACHABLE,
					"another command is still restarting %s %d", n->role,
					n->id);
		cli_sleep_ms(LOOK_EVERY_MS);
	}
	return CLI_OK;
}

/* Two restarts of one node take turns: both would start a process, and the pid file could name the
 * one that fails. */
int cmd_local_restart(struct cli *cli)
{
	struct local_node *n;
	struct local l;
	int lock, code = local_choose(cli, &l, &n);

	if (code || (code = local_enter(&l)))
		return code;
	lock = open(n->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lock < 0)
		return cli_fail(cli, CLI_FAILED, "%s: %s", n->dir, strerror(errno));
	code = wait_for_lock(cli, lock, n);
	local_look(&l);
	code = code ? code : restart_node(&l, n);
	close(lock);
	return code;
}

/* ---- shape and files ----------------------------------------------------------------------- */

/* Numbers out of range are kept large enough for check_shape to refuse them with a sentence. */
static bool read_shape(struct local *l)
{
	int64_t brokers, controllers, base, step;

	if (!cli_number(l->cli, "brokers", l->n_brokers, &brokers) ||
	    !cli_number(l->cli, "controllers", l->n_controllers, &controllers) ||
	    !cli_number(l->cli, "base-port", l->base_port, &base) ||
	    !cli_number(l->cli, "port-step", l->port_step, &step))
		return false;
	l->n_brokers = (int32_t)i64_min(brokers, LOCAL_NODES_MAX);
	l->n_controllers = (int32_t)i64_min(controllers, LOCAL_NODES_MAX);
	l->base_port = (int32_t)i64_min(base, UINT16_MAX + 1);
	l->port_step = (int32_t)i64_min(step, UINT16_MAX + 1);
	l->is_secure = cli_switch(l->cli, "secure");
	l->is_tiered = cli_switch(l->cli, "tiered");
	return true;
}

static int check_shape(struct local *l)
{
	int32_t each = l->is_secure ? 3 : 2; /* ports */
	int64_t last = l->base_port + each - 1 +
		       (int64_t)l->port_step * (i32_max(l->n_brokers, l->n_controllers) - 1);

	if (strpbrk(l->dir, ",\\\r\n"))
		return cli_fail(l->cli, CLI_USAGE,
				"%s: log.dirs cannot contain a comma, a backslash or a newline; "
				"choose another --name or --dir",
				text_of_user(l->cli, l->dir));
	if (l->n_controllers != 1 && l->n_controllers != 3 && l->n_controllers != 5)
		return cli_fail(l->cli, CLI_USAGE,
				"--controllers must be 1, 3 or 5; a majority of them must be up");
	if (l->n_brokers < 1 || l->n_brokers + l->n_controllers > LOCAL_NODES_MAX)
		return cli_fail(l->cli, CLI_USAGE, "-n: 1 to %d brokers",
				LOCAL_NODES_MAX - l->n_controllers);
	if (l->port_step < each || l->base_port < 1 || last > UINT16_MAX)
		return cli_fail(l->cli, CLI_USAGE,
				"ports would run from %d to %lld: choose a smaller --base-port or "
				"--port-step (%d or more)",
				l->base_port, (long long)last, each);
	return CLI_OK;
}

/* A new cluster gets its files; an existing one keeps its own. */
static int prepare(struct local *l)
{
	static const char *const shape[] = { "brokers",   "controllers", "base-port",
					     "port-step", "config",      "controller-config" };
	int code;

	if (local_exists(l)) {
		for (size_t i = 0; i < ARRAY_LEN(shape); i++)
			if (cli_flag(l->cli, shape[i]) && strcmp(shape[i], "brokers") != 0)
				return cli_fail(l->cli, CLI_UNSAFE,
						"%s already exists, and --%s applies only to a new "
						"cluster: edit its files, or delete it with weir "
						"local purge",
						l->dir, shape[i]);
		code = local_open(l);
		if (!code && cli_switch(l->cli, "secure") && !l->is_secure)
			code = cli_fail(l->cli, CLI_UNSAFE,
					"%s already exists and is not secure: choose another "
					"--name for a secure cluster",
					l->dir);
		if (!code && cli_switch(l->cli, "tiered") && !l->is_tiered)
			code = cli_fail(l->cli, CLI_UNSAFE,
					"%s already exists and was made without --tiered: choose "
					"another --name",
					l->dir);
		if (!code)
			code = grow(l);
	} else {
		if (!read_shape(l))
			return CLI_USAGE;
		if ((code = check_shape(l)))
			return code;
		if (l->is_tiered && access(local_get_store_dir(l), F_OK) == 0)
			return cli_fail(l->cli, CLI_UNSAFE,
					"%s already exists, and would be deleted with the cluster: "
					"move it, or choose another --name or --dir",
					local_get_store_dir(l));
		choose_base(l);
		if ((code = check_ports(l, true)))
			return code;
		code = local_files_make(l);
	}
	if (code)
		return code;
	local_look(l);
	return check_ports(l, false);
}

/* More brokers join those that there are. */
static int grow(struct local *l)
{
	int32_t had = l->n_brokers;
	int64_t n;
	int code;

	if (!cli_number(l->cli, "brokers", had, &n))
		return CLI_USAGE;
	if (n < had)
		fprintf(stderr, "note: the cluster keeps its %d brokers; -n does not remove any\n",
			had);
	if (n <= had)
		return CLI_OK;
	l->n_brokers = (int32_t)i64_min(n, LOCAL_NODES_MAX);
	if ((code = check_shape(l)))
		return code;
	local_layout(l);
	local_look(l);
	code = check_ports(l, false);
	return code ? code : local_files_grow(l, had);
}

/* A killed process's last threads may hold its sockets for a moment after it is gone. */
static bool is_free_soon(int32_t port, bool is_new)
{
	int64_t until_ms = cli_now_ms() + (is_new ? 0 : PORT_WAIT_MS);

	while (!sock_is_free(port)) {
		if (cli_now_ms() >= until_ms)
			return false;
		cli_sleep_ms(LOOK_EVERY_MS);
	}
	return true;
}

/* A port of the node that another process has; 0: none. */
static int32_t taken_port(const struct local_node *n, bool is_new)
{
	if (!is_free_soon(n->port, is_new))
		return n->port;
	return n->inner_port && !is_free_soon(n->inner_port, is_new) ? n->inner_port : 0;
}

static bool ports_are_free(const struct local *l)
{
	for (int i = 0; i < l->n_nodes; i++)
		if (taken_port(&l->nodes[i], true))
			return false;
	return true;
}

/* Unless a base was asked for, the first one whose ports nobody has, so that a second cluster is as
 * easy as the first; never from where the system takes ports for outgoing connections. */
static void choose_base(struct local *l)
{
	int32_t first = l->base_port;
	int32_t span = l->port_step * i32_max(l->n_brokers, l->n_controllers);

	local_layout(l);
	while (!cli_flag(l->cli, "base-port") && !ports_are_free(l) &&
	       l->base_port + BASE_STEP + span < EPHEMERAL_FIRST) {
		l->base_port += BASE_STEP;
		local_layout(l);
	}
	if (ports_are_free(l))
		return;
	l->base_port = first; /* the sentence names a port that people know */
	local_layout(l);
}

static int check_node_ports(struct local *l, const struct local_node *n, bool is_new)
{
	int32_t port = taken_port(n, is_new);

	if (!port)
		return CLI_OK;
	return cli_fail(l->cli, CLI_FAILED, "127.0.0.1:%d, for %s %d: the address is in use: %s",
			port, n->role, n->id,
			is_new ? "choose --base-port" : "stop the process that listens on it");
}

static int check_ports(struct local *l, bool is_new)
{
	int code = CLI_OK;

	for (int i = 0; !code && i < l->n_nodes; i++)
		if (l->nodes[i].state == LOCAL_DOWN)
			code = check_node_ports(l, &l->nodes[i], is_new);
	return code;
}

/* ---- starting and waiting ------------------------------------------------------------------- */

/* The user may have moved the node in its file, and given its port to a proxy. */
static bool keeps_port(struct local *l, const struct local_node *n)
{
	struct str port = arena_printf(&l->cli->mem, ":%d", n->port), listener;
	struct str listeners = local_read_option(l, n->config, "listeners");

	while (str_cut(&listeners, ',', &listener))
		if (str_has_suffix(str_trim(listener), port))
			return true;
	return false;
}

/* A node of another cluster on the same port would respond in its place, before it has exited. */
static int start_node(struct local *l, struct local_node *n)
{
	int code = keeps_port(l, n) ? check_node_ports(l, n, false) : CLI_OK;

	return code ? code : local_start(l, n);
}

/* Who got a signal to end is no part of what runs, even while its process is still there. */
static void wait_ending(struct local *l, int64_t deadline_ms)
{
	for (int i = 0; i < l->n_nodes; i++)
		if (l->nodes[i].is_ending)
			(void)local_wait_end(l, &l->nodes[i], deadline_ms);
}

/* Of one role, those that are down and that we have not started before. */
static int start_missing(struct local *l, bool brokers, struct before *before, int *n_started)
{
	int code = CLI_OK;

	*n_started = 0;
	for (int i = 0; !code && i < l->n_nodes; i++) {
		struct local_node *n = &l->nodes[i];

		if (n->is_broker != brokers || n->state != LOCAL_DOWN || before->started[i])
			continue;
		code = start_node(l, n);
		before->started[i] = true;
		++*n_started;
	}
	return code;
}

/* A process that ended will not become ready: say what it said.  Nodes that we did not start may
 * well be down: that is not why this start fails. */
static int check_alive(struct local *l, const struct before *before)
{
	for (int i = 0; i < l->n_nodes; i++) {
		struct local_node *n = &l->nodes[i];

		if (!before->started[i])
			continue;
		local_look_node(l, n);
		if (n->state != LOCAL_DOWN)
			continue;
		local_show_last_words(l, n);
		return cli_fail(l->cli, CLI_FAILED, "%s %d exited before it became ready", n->role,
				n->id);
	}
	return CLI_OK;
}

static int wait_controller(struct local *l, struct before *before, int64_t deadline_ms,
			   struct image **out)
{
	struct local_node *n = &l->nodes[0];

	for (;;) {
		int n_started, code;

		*out = local_read_current_image(l, i64_min(deadline_ms, cli_now_ms() + ASK_MS));
		if (*out)
			return CLI_OK;
		local_look(l);
		if (before->all && (code = start_missing(l, false, before, &n_started)))
			return code;
		if (running_controllers(l) <= l->n_controllers / 2) {
			for (; n->state != LOCAL_DOWN; n++)
				continue;
			local_show_last_words(l, n);
			return cli_fail(l->cli, CLI_FAILED, "controller %d is not running", n->id);
		}
		if (cli_now_ms() >= deadline_ms)
			return cli_fail(l->cli, CLI_UNREACHABLE,
					"no controller is active after %s; the log of %d: %s",
					text_of_duration(l->cli, l->cli->timeout_ms), n->id,
					n->log);
		cli_sleep_ms(LOOK_EVERY_MS);
	}
}

static void remember(struct local *l, const struct image *image, struct before *before)
{
	for (int i = 0; i < l->n_nodes; i++) {
		const struct image_broker *b =
			l->nodes[i].is_broker ? image_broker(image, l->nodes[i].id) : NULL;

		before->epoch[i] = b ? b->epoch : -1;
	}
}

/* How many of the brokers we started, or found running, do not serve; one of them in *which.  A
 * paused one cannot, one that has ended is started anew. */
static int missing(struct local *l, const struct image *image, const struct before *before,
		   int *which)
{
	int n = 0;

	for (int i = 0; i < l->n_nodes; i++) {
		const struct image_broker *b = image_broker(image, l->nodes[i].id);
		bool was_found = before->all && l->nodes[i].state == LOCAL_RUNNING;

		if (!l->nodes[i].is_broker || (!before->started[i] && !was_found))
			continue;
		if (b && (!b->is_fenced || b->is_held) && !b->in_controlled_shutdown &&
		    !l->nodes[i].is_ending && (!before->started[i] || b->epoch > before->epoch[i]))
			continue;
		*which = l->nodes[i].id;
		n++;
	}
	return n;
}

static int wait_brokers(struct local *l, const struct before *before, int64_t deadline_ms)
{
	int which = 0, left, code;

	for (;;) {
		int64_t asked_ms = cli_now_ms();
		struct image *image = local_image(l, i64_min(deadline_ms, asked_ms + ASK_MS));

		if (before->all)
			local_look(l);
		left = image ? missing(l, image, before, &which) : 1;
		image_put(image);
		if (left == 0)
			return CLI_OK;
		if ((code = check_alive(l, before)))
			return code;
		if (cli_now_ms() >= deadline_ms)
			return cli_fail(l->cli, CLI_UNREACHABLE,
					"broker %d is not ready after %s; its log is in %s", which,
					text_of_duration(l->cli, l->cli->timeout_ms), l->dir);
		/* A look at thousands of partitions takes the time of those that we wait for. */
		cli_sleep_ms(LOOK_EVERY_MS + i64_min(2 * (cli_now_ms() - asked_ms), SETTLE_MS));
	}
}

static bool has_found_any(const struct local *l, const struct before *before)
{
	for (int i = 0; i < l->n_nodes; i++)
		if (l->nodes[i].state == LOCAL_RUNNING && !before->started[i])
			return true;
	return false;
}

/* A node that was ending when we came is down by the time the others are ready: it is started, and
 * the wait begins again. */
static int wait_all(struct local *l, struct before *before, int64_t deadline_ms)
{
	int64_t settled_ms = cli_now_ms() + SETTLE_MS;
	int code, n_controllers, n_brokers;

	do {
		if ((code = wait_brokers(l, before, deadline_ms)))
			return code;
		if (has_found_any(l, before) && settled_ms > cli_now_ms())
			cli_sleep_ms(settled_ms - cli_now_ms());
		if ((code = wait_brokers(l, before, deadline_ms)))
			return code;
		local_look(l);
		if ((code = start_missing(l, false, before, &n_controllers)) ||
		    (code = start_missing(l, true, before, &n_brokers)))
			return code;
	} while (n_controllers + n_brokers > 0);
	return CLI_OK;
}

/* ---- the next steps ------------------------------------------------------------------------- */

static void print_role(struct local *l, const char *title, bool brokers, int64_t ms)
{
	const char *gap = "";

	printf("%s", title);
	for (int i = 0; i < l->n_nodes; i++)
		if (l->nodes[i].is_broker == brokers)
			printf(" %d", l->nodes[i].id);
	printf("   ports");
	for (int i = 0; i < l->n_nodes; i++)
		if (l->nodes[i].is_broker == brokers)
			printf("%s %d", gap, l->nodes[i].port);
	printf("   ready in %s\n", text_of_duration(l->cli, ms));
}

static void print_welcome(struct local *l, int64_t controller_ms, int64_t brokers_ms)
{
	const char *where = dir_flag(l), *prompt = "try:  ";

	print_role(l, "controller ", false, controller_ms);
	print_role(l, "brokers    ", true, brokers_ms);
	local_console_print(l, where);
	printf("data        %s\n", l->dir);
	if (l->is_tiered)
		printf("store       file://%s   for topics with remote.storage.enable=true\n",
		       local_get_store_dir(l));
	if (l->is_secure)
		printf("clients     %s/client.properties, kcat.conf   for the user admin\n",
		       local_secure_dir(l));
	if (*where || l->is_secure || profile_choose_without_flags(l->cli).is_named) {
		printf("%seval \"$(%s local env%s)\"\n", prompt, l->cli->program, where);
		prompt = "      ";
	}
	printf("%s%s topics create orders -p 6\n", prompt, l->cli->program);
	printf("      seq 10 | %s topics produce orders\n", l->cli->program);
	printf("      %s topics consume orders\n", l->cli->program);
	printf("      %s local kill %d%s\n", l->cli->program, i32_min(2, l->n_brokers), where);
	printf("      %s local down%s\n", l->cli->program, where);
}

static int started(const struct local *l, const struct before *before)
{
	int n = 0;

	for (int i = 0; i < l->n_nodes; i++)
		n += before->started[i];
	return n;
}

/* "started broker 1, broker 3 in 90ms; 2 others were up" */
static void print_back(struct local *l, const struct before *before, int64_t took_ms)
{
	int others = l->n_nodes - started(l, before);
	const char *gap = "started ";

	for (int i = 0; i < l->n_nodes; i++) {
		const struct local_node *n = &l->nodes[i];

		if (n->state != LOCAL_PAUSED || before->started[i])
			continue;
		printf("%s %d stays paused: %s local resume %d%s\n", n->role, n->id,
		       l->cli->program, n->id, dir_flag(l));
		others--;
	}
	for (int i = 0; i < l->n_nodes; i++) {
		if (!before->started[i])
			continue;
		printf("%s%s %d", gap, l->nodes[i].role, l->nodes[i].id);
		gap = ", ";
	}
	if (others == l->n_nodes)
		printf("all %d nodes were up\n", l->n_nodes);
	else if (started(l, before) == 0)
		printf("%d of %d nodes were up\n", others, l->n_nodes);
	else
		printf(" in %s; %d other%s up\n", text_of_duration(l->cli, took_ms), others,
		       others == 1 ? " was" : "s were");
	local_console_print(l, dir_flag(l));
}
