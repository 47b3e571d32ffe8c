/* testbed_driver.c - starts the testbed of weir chaos, and injects the faults that a test asks for.
 *
 *   testbed_driver DIR CONTROLLERS namespaces|proxy|names PROGRAM ARG...
 *
 * "names" is "proxy" with nodes that look up each other's addresses.
 *
 * The program runs as a child, and so in the testbed's namespaces.  On descriptor 3 it gets a line
 * with the bootstrap servers and the methods, and a line in response to each of its commands:
 *
 *   FAULT NODE SEED   injects a fault; partition 0 of topic t is its partition
 *   undo              undoes it
 *   keep              the nodes' data stays after the end
 */
#include "controller/cli/chaos/testbed/testbed.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define COMMAND_FD 3
#define MEMORY_BYTES (1 << 30)

static const struct fault_type *find_type(const char *name)
{
	const struct fault_type *tables[] = { network_faults, disk_faults, clock_faults };

	for (size_t i = 0; i < ARRAY_LEN(tables); i++)
		for (const struct fault_type *t = tables[i]; t->name; t++)
			if (strcmp(t->name, name) == 0)
				return t;
	UNREACHABLE();
}

static struct local_node *find_node(struct local *l, long id)
{
	for (int i = 0; i < l->n_nodes; i++)
		if (l->nodes[i].id == id)
			return &l->nodes[i];
	UNREACHABLE();
}

/* Returns whether the data is to be kept. */
static bool serve_commands(struct testbed *bed, FILE *commands)
{
	static const char *const results[] = { "done", "skipped", "failed" };
	struct text detail;
	struct fault f = { bed, testbed_get_local(bed), .topic = "t", .detail = &detail };
	const struct fault_type *type = NULL;
	char line[256], bytes[1024], *rest;
	bool keeps_data = false;

	dprintf(fileno(commands), "%s %s\n", testbed_get_bootstrap(bed), testbed_describe(bed));
	while (fgets(line, sizeof(line), commands)) {
		const char *name = strtok_r(line, " \n", &rest);
		enum fault_result result = FAULT_DONE;

		text_init(&detail, bytes, sizeof(bytes));
		if (strcmp(name, "keep") == 0) {
			keeps_data = true;
		} else if (strcmp(name, "undo") == 0) {
			ASSERT(type);
			result = type->undo(&f);
		} else {
			type = find_type(name);
			f.node = find_node(f.local, strtol(rest, &rest, 10));
			f.seed = strtoull(rest, NULL, 10);
			result = type->inject(&f);
		}
		dprintf(fileno(commands), "%s %s\n", results[result], detail.at);
	}
	return keeps_data;
}

static FILE *start_program(char **argv)
{
	int ends[2];

	ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
	if (fork() == 0) {
		ASSERT(dup2(dup(ends[1]), COMMAND_FD) == COMMAND_FD);
		execv(argv[0], argv);
		_exit(1);
	}
	close(ends[1]);
	return fdopen(ends[0], "r");
}

int main(int argc, char **argv)
{
	static const char *const options[] = { "replica.lag.time.max.ms=1500",
					       "broker.session.timeout.ms=3000",
					       "broker.stall.max.ms=2500", "num.network.threads=1",
					       NULL };
	struct cli cli = { .program = "weir", .timeout_ms = 30000 };
	struct testbed *bed;
	int code;

	ASSERT(argc >= 5);
	struct testbed_conf conf = {
		.dir = argv[1],
		.n_brokers = 3,
		.n_controllers = (int32_t)strtol(argv[2], NULL, 10),
		.needs = FAULT_NEEDS_NETWORK | FAULT_NEEDS_DISKS | FAULT_NEEDS_CLOCK,
		.options = options,
		.avoids_namespaces = strcmp(argv[3], "namespaces") != 0,
	};
	if (strcmp(argv[3], "names") == 0)
		conf.needs |= FAULT_NEEDS_NAMES;
	signal(SIGPIPE, SIG_IGN);
	arena_init(&cli.mem, MEMORY_BYTES);
	cli.bufs = bufpool_new(0);
	code = testbed_start(&cli, &conf, &bed);
	if (code == CLI_OK) {
		FILE *commands = start_program(argv + 4);

		testbed_stop(bed, serve_commands(bed, commands));
		fclose(commands);
	}
	bufpool_free(cli.bufs);
	arena_fini(&cli.mem);
	return code;
}
