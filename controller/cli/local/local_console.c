/* local_console.c - see local_console.h.
 *
 * The option goes on the command line and not into the broker's file, so that clusters made by
 * older releases get a console too, and a line that the user adds later applies. */
#include "controller/cli/local/local_console.h"

#include "common/base/text.h"
#include "common/env/address.h"
#include "controller/cli/base/files.h"
#include "controller/cli/local/local_secure.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define RESERVE_TRIES 16

const char *local_console_file(struct local *l, const struct local_node *n)
{
	return arena_printf(&l->cli->mem, "%s/console", n->dir).at;
}

/* Returns the port of the node's last start, or 0. */
static int32_t read_saved_port(struct local *l, const struct local_node *n, int32_t *pid)
{
	struct str text, first;
	int32_t port;

	if (file_read_all(l->cli, local_console_file(l, n), &text) ||
	    !str_cut(&text, ' ', &first) || parse_i32(first, pid) || str_null(text) ||
	    parse_i32(str_trim(text), &port))
		return 0;
	return port > 0 && port <= UINT16_MAX ? port : 0;
}

/* Null if the file does not mention it; empty if the file disables it. */
static struct str read_listener(struct local *l, const struct local_node *n)
{
	struct str value = local_read_option(l, n->config, "http.listener");

	return str_null(value) ? local_read_option(l, n->config, "admin.listeners") : value;
}

/* ---- reserving a port ------------------------------------------------------------------------ */

/* Port 0 is replaced by the kernel's choice.  Returns the socket, or -1. */
static int bind_loopback(int type, int32_t *port)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_port = htons((uint16_t)*port),
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0), reuse = type == SOCK_STREAM;
	socklen_t size = sizeof(at);

	if (fd < 0)
		return -1;
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof(reuse)) != 0 ||
	    bind(fd, (struct sockaddr *)&at, sizeof(at)) != 0 ||
	    getsockname(fd, (struct sockaddr *)&at, &size) != 0) {
		(void)close(fd);
		return -1;
	}
	*port = ntohs(at.sin_port);
	return fd;
}

static bool is_node_port(const struct local *l, int32_t port)
{
	for (int i = 0; i < l->n_nodes; i++)
		if (l->nodes[i].port == port || l->nodes[i].inner_port == port)
			return true;
	return false;
}

/* The kernel gives a bound TCP port to no other socket, but with SO_REUSEADDR the broker may still
 * listen on it.  So may another cluster that remembers the same port: the UDP port of that number
 * is the lock against it. */
static bool reserve_port(const struct local *l, int32_t port, struct console_port *out)
{
	out->tcp_fd = bind_loopback(SOCK_STREAM, &port);
	if (out->tcp_fd < 0)
		return false;
	out->lock_fd = is_node_port(l, port) ? -1 : bind_loopback(SOCK_DGRAM, &port);
	if (out->lock_fd < 0) {
		(void)close(out->tcp_fd);
		return false;
	}
	out->number = port;
	(void)snprintf(out->option, sizeof(out->option), "--override=http.listener=127.0.0.1:%d",
		       port);
	return true;
}

void local_console_reserve(struct local *l, const struct local_node *n, struct console_port *out)
{
	int32_t pid, port;

	*out = (struct console_port){ 0 };
	if (!l->has_console || !n->is_broker || !str_null(read_listener(l, n)))
		return;
	port = read_saved_port(l, n, &pid);
	for (int i = 0; i < RESERVE_TRIES && !reserve_port(l, port, out); i++)
		port = 0;
}

void local_console_inherit(const struct console_port *port)
{
	if (!port->number)
		return;
	(void)fcntl(port->tcp_fd, F_SETFD, 0);
	(void)fcntl(port->lock_fd, F_SETFD, 0);
}

void local_console_commit(struct local *l, const struct local_node *n, struct console_port *port)
{
	const char *path = local_console_file(l, n);

	if (!port->number)
		return;
	(void)close(port->tcp_fd);
	(void)close(port->lock_fd);
	if (n->pid &&
	    file_write_all(path, arena_printf(&l->cli->mem, "%d %d\n", (int)n->pid, port->number)))
		(void)fprintf(stderr, "warning: cannot write %s; the console's port is %d\n", path,
			      port->number);
}

/* ---- the address ----------------------------------------------------------------------------- */

/* For http.listener=HOST:0: the port in the broker's last "http ready" line, or 0. */
static int32_t read_logged_port(struct local *l, const struct local_node *n)
{
	static const char event[] = " http ready ", field[] = " port=";
	struct str text, line;
	int32_t port = 0;

	if (file_read_all(l->cli, n->log, &text))
		return 0;
	while (str_cut(&text, '\n', &line)) {
		const char *at = memmem(line.at, line.n, event, strlen(event)),
			   *end = line.at + line.n;

		at = at ? memmem(at, (size_t)(end - at), field, strlen(field)) : NULL;
		if (!at)
			continue;
		at += strlen(field);
		if (parse_i32((struct str){ at, (size_t)(end - at) }, &port))
			port = 0;
	}
	return port;
}

static bool find_address(struct local *l, const struct local_node *n, struct peer_addr *at)
{
	int32_t pid = 0, port = read_saved_port(l, n, &pid);
	struct str listener;

	if (port && pid == n->pid) {
		*at = (struct peer_addr){ .port = port };
		return true;
	}
	listener = read_listener(l, n);
	if (listener.n == 0 || address_parse(str_trim(listener), at))
		return false;
	if (at->port == 0)
		at->port = read_logged_port(l, n);
	return at->port > 0;
}

const char *local_console_url(struct local *l, const struct local_node *n)
{
	struct peer_addr at;
	const char *host;
	bool is_v6;

	if (!n->is_broker || !n->pid || !find_address(l, n, &at))
		return NULL;
	host = address_is_any(at.host) ? "127.0.0.1" : at.host;
	is_v6 = strchr(host, ':') != NULL;
	return arena_printf(&l->cli->mem, "%s://%s%s%s:%d/console",
			    local_read_option(l, n->config, "http.tls.listener.name").n ? "https"
											: "http",
			    is_v6 ? "[" : "", host, is_v6 ? "]" : "", at.port)
		.at;
}

void local_console_print(struct local *l, const char *dir_flag)
{
	const struct local_node *without = NULL;

	for (int i = l->n_controllers; i < l->n_nodes; i++) {
		const struct local_node *n = &l->nodes[i];
		const char *url = n->state == LOCAL_RUNNING ? local_console_url(l, n) : NULL;

		if (url) {
			printf("console     %s\n", url);
			if (l->is_secure)
				printf("            user " LOCAL_ADMIN
				       "; the password is sasl.password in %s\n",
				       local_secure_kcat(l));
			return;
		}
		if (!without && str_null(read_listener(l, n)))
			without = n;
	}
	if (without) /* an older release has started the brokers */
		printf("console     starts with the next restart: %s local restart %d%s\n",
		       l->cli->program, without->id, dir_flag);
}
