/* network_faults.c - partitions, delays, resets and slow lookups between the nodes of a testbed. */
#include "controller/cli/chaos/testbed/testbed_priv.h"

#include <dirent.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DELAY_MIN_MS 50
#define DELAY_MAX_MS 200
#define DISTANT_DELAY_MS 125
#define DISTANT_LOSS_PERCENT 1
#define SLOW_LOOKUP_MS 2000
#define RESET_ROUNDS 5 /* so that some reset hits a request in flight */
#define RESET_EVERY_MS 100

enum direction { OUTBOUND = 1, INBOUND = 2, BOTH_WAYS = 3 };
enum peers { BROKERS = 1, CONTROLLERS = 2, ALL_NODES = 3 };

/* A change of the traffic between the fault's node and its peers. */
struct disruption {
	enum direction direction;
	enum peers peers;
	int32_t cuts, delay_ms, loss_percent;
	bool resets;
};

static uint64_t get_peer_set(const struct fault *f, enum peers peers)
{
	uint64_t set = 0;

	for (int i = 0; i < f->local->n_nodes; i++) {
		const struct local_node *n = &f->local->nodes[i];

		if (n != f->node && (peers & (n->is_broker ? BROKERS : CONTROLLERS)))
			set |= 1ull << i;
	}
	return set;
}

/* Returns the number of connections affected; -1: the detail says why it failed. */
static int apply_disruption(struct fault *f, const struct disruption *d, int32_t sign)
{
	uint64_t node = 1ull << testbed_get_index(f->bed, f->node);
	uint64_t peers = get_peer_set(f, d->peers);
	struct proxy_change out = { node,           peers,
				    sign * d->cuts, sign * d->delay_ms,
				    d->resets,      sign * d->loss_percent };
	struct proxy_change in = { peers, node, out.cuts, out.delay_ms, false, out.loss_percent };
	int n = proxy_apply(f->bed->proxy, d->direction & OUTBOUND ? out : in);

	if (n < 0 || (d->direction == BOTH_WAYS && proxy_apply(f->bed->proxy, in) < 0)) {
		text_printf(f->detail, "the proxy between the nodes has exited");
		return -1;
	}
	return n;
}

static bool has_proxy(struct fault *f)
{
	if (!testbed_find_preload(f))
		return false;
	if (!f->bed->proxy)
		text_printf(f->detail, "the cluster was started without a proxy");
	return f->bed->proxy != NULL;
}

static enum fault_result disrupt_traffic(struct fault *f, struct disruption d)
{
	static const char *const ways[] = { NULL, "to", "from", "to and from" };
	static const char *const names[] = { NULL, "brokers", "controllers", "nodes" };
	bool is_own_role = d.peers & (f->node->is_broker ? BROKERS : CONTROLLERS);

	if (!has_proxy(f))
		return FAULT_SKIPPED;
	if (!get_peer_set(f, d.peers)) {
		text_printf(f->detail, "there is only one %s; start a cluster with three",
			    f->node->role);
		return FAULT_SKIPPED;
	}
	if (apply_disruption(f, &d, 1) < 0)
		return FAULT_FAILED;
	text_printf(f->detail, "traffic %s the %s%s is ", ways[d.direction],
		    is_own_role ? "other " : "", names[d.peers]);
	if (d.cuts)
		text_printf(f->detail, "cut");
	else
		text_printf(f->detail, "delayed by %d ms", d.delay_ms);
	f->state = memcpy(mem_alloc(sizeof(d)), &d, sizeof(d));
	return FAULT_DONE;
}

static enum fault_result restore_traffic(struct fault *f)
{
	int n = apply_disruption(f, f->state, -1);

	mem_free(f->state);
	f->state = NULL;
	return n < 0 ? FAULT_FAILED : FAULT_DONE;
}

static enum fault_result cut_traffic(struct fault *f, enum direction direction, enum peers peers)
{
	return disrupt_traffic(
		f, (struct disruption){ .direction = direction, .peers = peers, .cuts = 1 });
}

static enum fault_result cut_own_role(struct fault *f)
{
	return cut_traffic(f, BOTH_WAYS, f->node->is_broker ? BROKERS : CONTROLLERS);
}

static enum fault_result cut_other_role(struct fault *f)
{
	return cut_traffic(f, BOTH_WAYS, f->node->is_broker ? CONTROLLERS : BROKERS);
}

static enum fault_result cut_one_way(struct fault *f)
{
	return cut_traffic(f, f->seed % 2 ? INBOUND : OUTBOUND, ALL_NODES);
}

static enum fault_result isolate_node(struct fault *f)
{
	return cut_traffic(f, BOTH_WAYS, ALL_NODES);
}

static enum fault_result delay_traffic(struct fault *f)
{
	int32_t ms = DELAY_MIN_MS + (int32_t)(f->seed % (DELAY_MAX_MS - DELAY_MIN_MS + 1));

	return disrupt_traffic(
		f,
		(struct disruption){ .direction = BOTH_WAYS, .peers = ALL_NODES, .delay_ms = ms });
}

/* ---- resets ---------------------------------------------------------------------------------- */

/* Connecting a TCP socket to AF_UNSPEC aborts its connection, and both ends see a reset. */
static bool reset_socket(int fd)
{
	struct sockaddr none = { .sa_family = AF_UNSPEC };
	struct sockaddr_in peer = { 0 };
	socklen_t n = sizeof(peer);

	return getpeername(fd, (struct sockaddr *)&peer, &n) == 0 && peer.sin_family == AF_INET &&
	       connect(fd, &none, sizeof(none)) == 0;
}

/* Resets the node's own sockets, which include those of its clients.  Returns their number: 0 where
 * a parent may not borrow its child's descriptors, as in many containers. */
static int reset_node_sockets(pid_t pid)
{
	int process = (int)syscall(SYS_pidfd_open, pid, 0), n = 0;
	char path[32], target[sizeof("socket:") - 1];
	DIR *dir;

	if (process < 0)
		return 0;
	snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
	dir = opendir(path);
	for (struct dirent *e; dir && (e = readdir(dir));) {
		int32_t number;
		int fd;

		if (parse_i32(str_of(e->d_name), &number) ||
		    readlinkat(dirfd(dir), e->d_name, target, sizeof(target)) != sizeof(target) ||
		    memcmp(target, "socket:", sizeof(target)) != 0 ||
		    (fd = (int)syscall(SYS_pidfd_getfd, process, number, 0)) < 0)
			continue;
		n += reset_socket(fd);
		close(fd);
	}
	if (dir)
		closedir(dir);
	close(process);
	return n;
}

static enum fault_result reset_connections(struct fault *f)
{
	struct disruption reset = { .direction = OUTBOUND, .peers = ALL_NODES, .resets = true };
	int n_direct = 0, n_proxied = 0;

	if (!has_proxy(f))
		return FAULT_SKIPPED;
	for (int i = 0; i < RESET_ROUNDS; i++) {
		int n;

		cli_sleep_ms(i ? RESET_EVERY_MS : 0);
		local_look_node(f->local, f->node);
		if (!f->bed->avoids_namespaces && f->node->pid)
			n_direct += reset_node_sockets(f->node->pid);
		if ((n = n_direct ? 0 : apply_disruption(f, &reset, 1)) < 0)
			return FAULT_FAILED;
		n_proxied += n;
	}
	text_printf(f->detail, "%d connections with %s were reset", n_direct + n_proxied,
		    n_direct ? "clients and nodes" : "other nodes");
	return FAULT_DONE;
}

static enum fault_result undo_nothing(struct fault *f)
{
	(void)f;
	return FAULT_DONE;
}

/* ---- slow name lookups and a distant node ---------------------------------------------------- */

static void set_lookup_delay(struct fault *f, int32_t ms)
{
	f->bed->control->nodes[testbed_get_index(f->bed, f->node)].lookup_delay_ms = ms;
}

static enum fault_result restore_lookups(struct fault *f)
{
	set_lookup_delay(f, 0);
	return FAULT_DONE;
}

/* A node looks up a name only to connect, so without the reset nothing would happen. */
static enum fault_result slow_down_lookups(struct fault *f)
{
	struct disruption reset = { .direction = OUTBOUND, .peers = ALL_NODES, .resets = true };
	int n;

	if (!has_proxy(f))
		return FAULT_SKIPPED;
	set_lookup_delay(f, SLOW_LOOKUP_MS);
	if ((n = apply_disruption(f, &reset, 1)) < 0) {
		set_lookup_delay(f, 0);
		return FAULT_FAILED;
	}
	text_printf(f->detail, "name lookups take %d ms; %d connections were reset", SLOW_LOOKUP_MS,
		    n);
	return FAULT_DONE;
}

static enum fault_result move_node_away(struct fault *f)
{
	struct disruption distance = { .direction = BOTH_WAYS,
				       .peers = ALL_NODES,
				       .delay_ms = DISTANT_DELAY_MS,
				       .loss_percent = DISTANT_LOSS_PERCENT };
	enum fault_result result = disrupt_traffic(f, distance);

	if (result != FAULT_DONE)
		return result;
	set_lookup_delay(f, SLOW_LOOKUP_MS);
	text_printf(f->detail, ", with %d %% loss; name lookups take %d ms", DISTANT_LOSS_PERCENT,
		    SLOW_LOOKUP_MS);
	return FAULT_DONE;
}

static enum fault_result move_node_back(struct fault *f)
{
	set_lookup_delay(f, 0);
	return restore_traffic(f);
}

const struct fault_type network_faults[] = {
	{ "partition", "cut a broker off from the other brokers, or a controller from the others",
	  FAULT_NEEDS_NETWORK, false, cut_own_role, restore_traffic },
	{ "partition-roles", "cut a broker off from the controllers, or a controller from brokers",
	  FAULT_NEEDS_NETWORK, false, cut_other_role, restore_traffic },
	{ "partition-one-way", "cut the traffic from a node to the others, or the other way round",
	  FAULT_NEEDS_NETWORK, false, cut_one_way, restore_traffic },
	{ "isolate", "cut a node off from all other nodes; clients still reach it",
	  FAULT_NEEDS_NETWORK, false, isolate_node, restore_traffic },
	{ "delay", "delay the traffic between a node and the others by 50 to 200 ms each way",
	  FAULT_NEEDS_NETWORK, false, delay_traffic, restore_traffic },
	{ "reset", "reset a node's connections, five times in a row", FAULT_NEEDS_NETWORK, false,
	  reset_connections, undo_nothing },
	{ "slow-lookups", "delay a node's name lookups by 2 s, and make it reconnect",
	  FAULT_NEEDS_NETWORK | FAULT_NEEDS_NAMES, false, slow_down_lookups, restore_lookups },
	{ "distant", "give a node 250 ms round trips, 1 % loss and name lookups of 2 s",
	  FAULT_NEEDS_NETWORK | FAULT_NEEDS_NAMES, false, move_node_away, move_node_back },
	{ 0 },
};
