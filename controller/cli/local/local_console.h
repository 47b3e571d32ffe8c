/* local_console.h - the web console of a local cluster's brokers.
 *
 * A broker whose file does not mention http.listener is started with one on loopback.  The kernel
 * chooses the port, so it lies outside the ports of every local cluster; the broker keeps it across
 * restarts unless another process has taken it.  DIR/broker-1/console holds pid and port. */
#pragma once
#include "controller/cli/local/local.h"

/* Bound sockets that keep a port from other processes until the broker listens on it. */
struct console_port {
	int32_t number; /* 0: the node gets no console from us */
	int tcp_fd, lock_fd;
	char option[48]; /* the argument for weir-broker */
};

void local_console_reserve(struct local *, const struct local_node *, struct console_port *);
/* In the child, before exec: the broker holds the reservation for as long as it runs. */
void local_console_inherit(const struct console_port *);
/* In the parent: closes its copies of the sockets, and records the port if the node was started. */
void local_console_commit(struct local *, const struct local_node *, struct console_port *);
const char *local_console_file(struct local *, const struct local_node *);

/* "http://127.0.0.1:41263/console"; NULL: the node is down or serves no console. */
const char *local_console_url(struct local *, const struct local_node *);
/* Prints the line "console     URL" for the first running broker, or how to get a console. */
void local_console_print(struct local *, const char *dir_flag);
