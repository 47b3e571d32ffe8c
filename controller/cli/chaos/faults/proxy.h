/* proxy.h - a process that carries all connections between the nodes of a chaos run, and cuts,
 * delays or resets them.  Clients connect to the nodes directly. */
#pragma once
#include "controller/cli/chaos/preload_control.h"

struct proxy;

/* Sets every node's proxy_port.  With drops_packets, the kernel drops the packets of a cut
 * connection; without, the proxy holds its bytes back.  NULL: errno has the cause. */
struct proxy *proxy_start(struct preload_control *, bool drops_packets);
void proxy_stop(struct proxy *); /* NULL is fine */
bool proxy_can_drop_packets(void);

/* A change of the traffic from each node of one set to each node of another; bit i is node i.
 * Changes add up, and the negative one undoes them. */
struct proxy_change {
	uint64_t from, to;
	int32_t cuts, delay_ms;
	bool resets; /* closes the present connections with a TCP reset */
	int32_t loss_percent; /* of the reads, which then arrive as late as a retransmission */
};
/* Returns the number of connections affected, once the change applies; -1: the proxy is gone. */
int proxy_apply(struct proxy *, struct proxy_change);
