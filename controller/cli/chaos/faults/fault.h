/* fault.h - the faults that a chaos run injects into its own local cluster.
 *
 * Each type of fault is a row.  The runner chooses the type, the node and the time, and undoes
 * every fault that it has injected, also when it is interrupted. */
#pragma once
#include "common/base/text.h"
#include "controller/cli/local/local.h"

/* What a cluster must be started with for a fault to work. */
enum fault_need {
	FAULT_NEEDS_NETWORK = 1,
	FAULT_NEEDS_DISKS = 2,
	FAULT_NEEDS_CLOCK = 4,
	FAULT_NEEDS_DISK_DELAYS = 8,
	FAULT_NEEDS_NAMES = 16, /* the nodes look up each other's addresses */
	FAULT_NEEDS_STORE = 32,
};

/* A local cluster with the namespaces, proxies and file systems that faults need: testbed.h. */
struct testbed;

struct fault {
	struct testbed *bed;
	struct local *local;
	struct local_node *node; /* the target */
	const char *topic;       /* a partition of the workload that the node has, if a broker */
	int32_t partition;
	uint64_t seed;
	struct text *detail; /* what was done, for the history; or why it was skipped or failed */
	void *state;         /* the type's, from inject to undo */
};

enum fault_result { FAULT_DONE, FAULT_SKIPPED, FAULT_FAILED };

struct fault_type {
	const char *name; /* in plans: "kill", "partition-one-way" */
	const char *doc;
	uint32_t needs;
	bool is_for_brokers_only;
	/* After SKIPPED or FAILED there is nothing to undo. */
	enum fault_result (*inject)(struct fault *);
	enum fault_result (*undo)(struct fault *); /* afterwards all nodes run */
};

/* Each ends with an empty row. */
extern const struct fault_type process_faults[], network_faults[], disk_faults[], clock_faults[],
	store_faults[];
