/* testbed.c - see testbed.h. */
#include "controller/cli/base/files.h"
#include "controller/cli/base/child.h"
#include "controller/cli/chaos/testbed/testbed_priv.h"
#include "controller/cli/local/local_files.h"
#include "controller/cli/local/local_view.h"

#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

/* Above the ports that Linux gives to clients, which could take a node's port during a restart. */
#define FIRST_PORT 61000
#define PORT_STEP 2
#define BLOCK_PORTS (PORT_STEP * LOCAL_NODES_MAX + 1)
#define BLOCKS ((UINT16_MAX - FIRST_PORT) / BLOCK_PORTS)
#define START_MS 60000
#define EXIT_MS 60000
#define REQUEST_MS 2000
#define POLL_MS 20

/* By default a flipped bit would be found within two weeks. */
#define SCRUB_OPTIONS "log.scrub.interval.ms=2000\nlog.scrub.bytes.per.second=33554432\n"
/* Records must leave the disks within a short run. */
#define TIER_OPTIONS                                                                               \
	"remote.log.manager.task.interval.ms=200\nlog.retention.check.interval.ms=500\n"

static bool are_ports_free(const struct local *l)
{
	for (int i = 0; i < l->n_nodes; i++)
		if (!sock_is_free(l->nodes[i].port))
			return false;
	return true;
}

/* The last port of a block stays bound, so that no other run takes the ports of a node that is
 * down. */
static int reserve_ports(struct testbed *bed)
{
	struct local *l = &bed->local;

	for (int i = 0; i < BLOCKS; i++) {
		struct sockaddr_in at = { .sin_family = AF_INET,
					  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
		int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

		l->base_port = FIRST_PORT + i * BLOCK_PORTS;
		local_layout(l);
		at.sin_port = htons((uint16_t)(l->base_port + BLOCK_PORTS - 1));
		if (fd >= 0 && bind(fd, (struct sockaddr *)&at, sizeof(at)) == 0 &&
		    are_ports_free(l)) {
			bed->port_lock = fd;
			return CLI_OK;
		}
		if (fd >= 0)
			close(fd);
	}
	return cli_fail(l->cli, CLI_FAILED,
			"no free ports on 127.0.0.1 from %d up; wait for other chaos runs to end",
			FIRST_PORT);
}

/* A node passes the short form 127.1 to getaddrinfo like any name.  Unlike localhost, it needs no
 * hosts file, and sends no client to ::1 first. */
static struct str replace_addresses_by_names(struct arena *mem, struct str config)
{
	static const char address[] = "127.0.0.1:";
	struct str line, named = STR("");

	while (str_cut(&config, '\n', &line)) {
		const char *rest = arena_printf(mem, "%.*s", (int)line.n, line.at).at, *at;
		bool is_path = str_skip_prefix(&line, STR("log.dirs="));

		for (; !is_path && (at = strstr(rest, address)); rest = at + strlen(address))
			named = arena_printf(mem, "%s%.*s127.1:", named.at, (int)(at - rest), rest);
		named = arena_printf(mem, "%s%s\n", named.at, rest);
	}
	return named;
}

static int append_options(struct local *l, const struct local_node *n,
			  const struct testbed_conf *conf)
{
	const char *const *options = conf->options;
	struct str text;
	enum err e = file_read_all(l->cli, n->config, &text);

	if (!e && (conf->needs & FAULT_NEEDS_NAMES))
		text = replace_addresses_by_names(&l->cli->mem, text);
	if (!e && n->is_broker && (conf->needs & FAULT_NEEDS_DISKS))
		text = arena_printf(&l->cli->mem, "%.*s" SCRUB_OPTIONS, (int)text.n, text.at);
	if (!e && n->is_broker && l->is_tiered)
		text = arena_printf(&l->cli->mem, "%.*s" TIER_OPTIONS, (int)text.n, text.at);
	for (; !e && options && *options; options++)
		text = arena_printf(&l->cli->mem, "%.*s%s\n", (int)text.n, text.at, *options);
	if (!e)
		e = file_write_all(n->config, text);
	return e ? cli_fail(l->cli, CLI_FAILED, "%s: %s", n->config, err_text(e)) : CLI_OK;
}

static void prepare_child(struct local *l, const struct local_node *n)
{
	struct testbed *bed = CONTAINER_OF(l, struct testbed, local);
	sigset_t none;

	child_tie_to_parent(bed->owner);
	testbed_pass_preload(bed, n);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

static bool do_brokers_serve(struct local *l)
{
	struct image *image = local_image(l, cli_now_ms() + REQUEST_MS);
	bool serve = image != NULL;

	for (int i = l->n_controllers; serve && i < l->n_nodes; i++) {
		const struct image_broker *b = image_broker(image, l->nodes[i].id);

		serve = b && !b->is_fenced;
	}
	image_put(image);
	return serve;
}

static int wait_until_serving(struct local *l)
{
	int64_t deadline_ms = cli_now_ms() + START_MS;

	while (!do_brokers_serve(l)) {
		for (struct local_node *n = l->nodes; n < l->nodes + l->n_nodes; n++) {
			local_look_node(l, n);
			if (n->state != LOCAL_DOWN)
				continue;
			local_show_last_words(l, n);
			return cli_fail(l->cli, CLI_FAILED, "%s %d exited before it became ready",
					n->role, n->id);
		}
		if (cli_now_ms() >= deadline_ms)
			return cli_fail(l->cli, CLI_UNREACHABLE,
					"the cluster is not ready after %d s; its logs are in %s",
					START_MS / 1000, l->dir);
		cli_sleep_ms(POLL_MS);
	}
	return CLI_OK;
}

static int check_conf(struct local *l)
{
	if (l->n_controllers != 1 && l->n_controllers != 3 && l->n_controllers != 5)
		return cli_fail(l->cli, CLI_USAGE, "a cluster has 1, 3 or 5 controllers, not %d",
				l->n_controllers);
	if (l->n_brokers < 1 || l->n_brokers > LOCAL_NODES_MAX - l->n_controllers)
		return cli_fail(l->cli, CLI_USAGE, "a local cluster has 1 to %d brokers, not %d",
				LOCAL_NODES_MAX - l->n_controllers, l->n_brokers);
	if (strpbrk(l->dir, ",\\\r\n"))
		return cli_fail(l->cli, CLI_USAGE,
				"the path of a cluster cannot contain a comma, a backslash or a "
				"newline; choose another directory");
	/* Faults damage and delete what is in the directory, so all of it must be the run's own. */
	if (rmdir(l->dir) != 0 && errno != ENOENT)
		return cli_fail(l->cli, CLI_UNSAFE, "%s: %s; choose a new directory", l->dir,
				strerror(errno));
	return CLI_OK;
}

/* ---- the means of injecting faults ----------------------------------------------------------- */

/* Both return their method, for the description. */
static const char *prepare_network(struct testbed *bed)
{
	bool drops_packets = bed->has_network_namespace && proxy_can_drop_packets();

	if (!bed->control)
		return "none";
	bed->proxy = proxy_start(bed->control, drops_packets);
	if (!bed->proxy)
		return NULL;
	return drops_packets ? "a namespace in which packets are dropped, and a proxy" : "a proxy";
}

static const char *prepare_disks(struct testbed *bed)
{
	const char *problem =
		bed->avoids_namespaces ? "loop devices are not wanted" : testbed_mount_disks(bed);

	if (!problem)
		return "ext4 on loop devices";
	if (bed->control)
		bed->control->tracks_syncs = true;
	return arena_printf(&bed->local.cli->mem, "a preloaded library (%s)", problem).at;
}

static void describe_method(struct testbed *bed, const char *subject, const char *method)
{
	bed->description =
		arena_printf(&bed->local.cli->mem, "%s; %s: %s", bed->description, subject, method)
			.at;
}

/* The proxy starts first, or it would inherit the loop devices. */
static int prepare_faults(struct testbed *bed, uint32_t needs)
{
	if (needs & ~(uint32_t)FAULT_NEEDS_STORE)
		testbed_open_preload(bed);
	if (needs & FAULT_NEEDS_NETWORK) {
		const char *method = prepare_network(bed);

		if (!method)
			return cli_fail(bed->local.cli, CLI_FAILED,
					"cannot start the proxy between the nodes: %s",
					strerror(errno));
		describe_method(bed, "network", method);
	}
	if (needs & FAULT_NEEDS_DISKS)
		describe_method(bed, "disks", prepare_disks(bed));
	if (needs & FAULT_NEEDS_CLOCK)
		describe_method(bed, "clocks", "a preloaded library");
	if (needs & FAULT_NEEDS_DISK_DELAYS)
		describe_method(bed, "disk delays", "a preloaded library");
	if (needs & FAULT_NEEDS_NAMES)
		describe_method(bed, "name lookups", "a preloaded library");
	return CLI_OK;
}

/* The dynamic linker only warns about a library that it cannot load. */
static void check_preload(struct testbed *bed)
{
	for (int i = 0; bed->control && i < bed->local.n_nodes; i++)
		if (!bed->control->nodes[i].is_loaded)
			bed->preload_problem =
				"the nodes did not load the library in LD_PRELOAD; use "
				"programs that are neither static nor setuid, and set "
				"vm.memfd_noexec to 0";
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static int start_cluster(struct testbed *bed, const struct testbed_conf *conf)
{
	struct local *l = &bed->local;
	int code;

	bed->has_network_namespace = (conf->needs & FAULT_NEEDS_NETWORK) &&
				     !conf->avoids_namespaces && testbed_enter_network_namespace();
	if ((code = reserve_ports(bed)) || (code = local_files_make(l)))
		return code;
	for (int i = 0; !code && i < l->n_nodes; i++) {
		bed->disks[i] = (struct testbed_disk){
			.dir = arena_printf(&l->cli->mem, "%s/data", l->nodes[i].dir).at,
			.ballast_fd = -1
		};
		code = append_options(l, &l->nodes[i], conf);
	}
	if (code || (code = local_enter(l)) || (code = prepare_faults(bed, conf->needs)))
		return code;
	for (int i = 0; !code && i < l->n_nodes; i++)
		code = testbed_start_node(bed, &l->nodes[i]);
	if (code || (code = wait_until_serving(l)))
		return code;
	bed->bootstrap = local_bootstrap(l);
	check_preload(bed);
	return CLI_OK;
}

int testbed_start(struct cli *cli, const struct testbed_conf *conf, struct testbed **out)
{
	struct testbed *bed = arena_must(&cli->mem, sizeof(*bed));
	int code;

	*out = NULL;
	*bed = (struct testbed){ .local = { .cli = cli,
					    .dir = path_make_absolute(cli, conf->dir),
					    .name = "chaos",
					    .n_brokers = conf->n_brokers,
					    .n_controllers = conf->n_controllers,
					    .port_step = PORT_STEP,
					    .is_tiered = conf->needs & FAULT_NEEDS_STORE,
					    .prepare_child = prepare_child },
				 .owner = getpid(),
				 .description = "processes: signals",
				 .avoids_namespaces = conf->avoids_namespaces,
				 .preload_problem = "the cluster was started for other faults",
				 .port_lock = -1,
				 .library_fd = -1,
				 .control_fd = -1 };
	if ((code = check_conf(&bed->local)))
		return code;
	if ((code = start_cluster(bed, conf)))
		testbed_stop(bed, false);
	else
		*out = bed;
	return code;
}

struct local *testbed_get_local(struct testbed *bed)
{
	return &bed->local;
}

const char *testbed_get_bootstrap(const struct testbed *bed)
{
	return bed->bootstrap;
}

const char *testbed_describe(const struct testbed *bed)
{
	return bed->description;
}

int testbed_start_node(struct testbed *bed, struct local_node *n)
{
	return local_start(&bed->local, n);
}

static bool kill_node(struct local *l, struct local_node *n)
{
	local_signal(l, n, SIGKILL);
	return local_wait_end(l, n, cli_now_ms() + EXIT_MS);
}

bool testbed_kill_node(struct fault *f)
{
	if (kill_node(f->local, f->node))
		return true;
	text_printf(f->detail, "%s %d did not exit after SIGKILL", f->node->role, f->node->id);
	return false;
}

enum fault_result testbed_restart_node(struct fault *f)
{
	if (testbed_start_node(f->bed, f->node) == CLI_OK)
		return FAULT_DONE;
	text_printf(f->detail, "%s %d cannot be started", f->node->role, f->node->id);
	return FAULT_FAILED;
}

void testbed_stop(struct testbed *bed, bool keeps_data)
{
	if (!bed)
		return;
	/* All at once, or the last ones would log the failure of the first. */
	for (int i = 0; i < bed->local.n_nodes; i++)
		local_signal(&bed->local, &bed->local.nodes[i], SIGKILL);
	for (int i = 0; i < bed->local.n_nodes; i++)
		kill_node(&bed->local, &bed->local.nodes[i]);
	proxy_stop(bed->proxy);
	testbed_unmount_disks(bed, keeps_data);
	testbed_close_preload(bed);
	if (!keeps_data && local_remove(&bed->local, true))
		fprintf(stderr, "warning: data is left in %s\n", bed->local.dir);
	if (bed->port_lock >= 0)
		close(bed->port_lock);
}
