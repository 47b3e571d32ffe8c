/* testbed.c - see testbed.h. */
#include "controller/cli/chaos/testbed.h"
#include "controller/cli/base/files.h"
#include "controller/cli/local/local_files.h"
#include "controller/cli/local/local_view.h"

#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* Above the ports that Linux gives to clients, which could take a node's port during a restart. */
#define FIRST_PORT 61000
#define PORT_STEP 2
#define BLOCK_PORTS (PORT_STEP * LOCAL_NODES_MAX + 1)
#define BLOCKS ((UINT16_MAX - FIRST_PORT) / BLOCK_PORTS)
#define START_MS 60000
#define STOP_MS 20000
#define REQUEST_MS 2000
#define POLL_MS 20

struct testbed {
	struct local local;
	const char *bootstrap;
	pid_t owner;
	int port_lock;
};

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

static int append_options(struct local *l, const struct local_node *n, const char *const *options)
{
	struct str text;
	enum err e = file_read_all(l->cli, n->config, &text);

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

	(void)n;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != bed->owner)
		_exit(CLI_FAILED);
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
	if (local_exists(l) || access(local_failed_marker(l), F_OK) == 0)
		return cli_fail(l->cli, CLI_UNSAFE,
				"%s already holds a cluster; choose another directory", l->dir);
	return CLI_OK;
}

static int start_cluster(struct testbed *bed, const struct testbed_conf *conf)
{
	struct local *l = &bed->local;
	int code;

	if ((code = reserve_ports(bed)) || (code = local_files_make(l)))
		return code;
	for (int i = 0; !code && i < l->n_nodes; i++)
		code = append_options(l, &l->nodes[i], conf->options);
	if (code || (code = local_enter(l)))
		return code;
	for (int i = 0; !code && i < l->n_nodes; i++)
		code = testbed_start_node(bed, &l->nodes[i]);
	bed->bootstrap = local_bootstrap(l);
	return code ? code : wait_until_serving(l);
}

int testbed_start(struct cli *cli, const struct testbed_conf *conf, struct testbed **out)
{
	struct testbed *bed = arena_must(&cli->mem, sizeof(*bed));
	int code;

	*out = NULL;
	*bed = (struct testbed){ .local = { .cli = cli,
					    .dir = conf->dir,
					    .name = "chaos",
					    .n_brokers = conf->n_brokers,
					    .n_controllers = conf->n_controllers,
					    .port_step = PORT_STEP,
					    .prepare_child = prepare_child },
				 .owner = getpid(),
				 .port_lock = -1 };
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
	(void)bed;
	return "processes: signals";
}

int testbed_start_node(struct testbed *bed, struct local_node *n)
{
	return local_start(&bed->local, n);
}

/* Brokers stop first, because a clean shutdown needs a controller. */
static void stop_nodes(struct local *l)
{
	for (int i = l->n_nodes - 1; i >= 0; i--) {
		struct local_node *n = &l->nodes[i];

		local_signal(l, n, SIGKILL);
		local_wait_end(l, n, cli_now_ms() + STOP_MS);
	}
}

void testbed_stop(struct testbed *bed, bool keeps_data)
{
	if (!bed)
		return;
	stop_nodes(&bed->local);
	if (!keeps_data && local_remove(&bed->local, true))
		fprintf(stderr, "warning: data is left in %s\n", bed->local.dir);
	if (bed->port_lock >= 0)
		close(bed->port_lock);
}
