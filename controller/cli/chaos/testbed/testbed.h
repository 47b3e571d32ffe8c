/* testbed.h - the local cluster of a chaos run, set up so that faults can be injected into it.
 *
 * It uses namespaces and loop devices where the machine permits them, and otherwise a proxy and a
 * library that is preloaded into the nodes.  None of its processes, mounts or devices outlives the
 * run, even if the run is killed. */
#pragma once
#include "controller/cli/chaos/faults/fault.h"

struct testbed_conf {
	const char *dir; /* new or empty; the nodes' logs stay there */
	int32_t n_brokers, n_controllers;
	uint32_t needs;             /* enum fault_need */
	const char *const *options; /* "name=value" for the nodes; ends with NULL */
	bool avoids_namespaces;     /* and loop devices, even where they are permitted */
};

/* Starts the cluster on free ports, and waits until it serves.  Returns an exit code.  The caller
 * has one thread; it and its children can then reach every node, whatever faults are active. */
must_check int testbed_start(struct cli *, const struct testbed_conf *, struct testbed **);
struct local *testbed_get_local(struct testbed *);
const char *testbed_get_bootstrap(const struct testbed *);
/* How faults are injected on this machine, for the report: "network: a proxy; disks: ...". */
const char *testbed_describe(const struct testbed *);
/* Starts a node that is down, and does not wait for it.  The node is killed when the calling
 * process ends.  Returns an exit code. */
must_check int testbed_start_node(struct testbed *, struct local_node *);
/* Kills all nodes, and releases the testbed, which may be NULL. */
void testbed_stop(struct testbed *, bool keeps_data);
