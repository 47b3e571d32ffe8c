/* chaos_plan.h - the plan of a chaos run: its cluster, its workload and its faults.
 *
 * A plan is a properties file; deploy/docs/chaos.md lists the keys.  Parsing is pure. */
#pragma once
#include "controller/cli/chaos/faults/fault.h"

#define PLAN_BYTES_MAX 65536
#define PLAN_LIST_MAX 64 /* faults, targets, hooks, topic configs and node options, each */

enum target_kind {
	TARGET_ANY,
	TARGET_BROKER,
	TARGET_LEADER,     /* of one of the workload's partitions */
	TARGET_CONTROLLER, /* the active one */
	TARGET_UNSET,      /* drawn from the plan's targets */
};

struct time_range {
	int64_t min_ms, max_ms;
};

/* The user's shell commands for one fault. */
struct plan_hook {
	const char *name, *inject, *undo;
};

struct plan_fault {
	const char *name;
	const struct fault_type *type; /* NULL: it is a hook */
	const struct plan_hook *hook;
	enum target_kind target;
};

struct chaos_plan {
	const char *description;
	int64_t duration_ms;
	int64_t overtime_ms; /* after the duration, for faults that were not injected yet */
	int32_t rounds; /* the run ends when each fault was injected this often; 0: no limit */

	int32_t n_brokers, n_controllers;
	const char *node_options[PLAN_LIST_MAX + 1]; /* "name=value"; ends with NULL */

	uint32_t workloads; /* enum workload_kind */
	bool reassigns, is_tiered;
	int32_t rate, acks, partitions;
	int32_t replication_factor; /* 0: 3, or the number of brokers if that is lower */
	const char *topic_configs[PLAN_LIST_MAX + 1];

	struct plan_fault faults[PLAN_LIST_MAX];
	enum target_kind targets[PLAN_LIST_MAX];
	struct plan_hook hooks[PLAN_LIST_MAX];
	int n_faults, n_targets, n_hooks;
	struct time_range fault_duration, quiet_duration;
	int64_t recovery_timeout_ms, hook_timeout_ms;
};

/* The plan's texts lie in the arena, and it must not be copied.  False: `why` has a sentence, which
 * begins with the line if one line is at fault. */
must_check bool chaos_plan_parse(struct arena *, struct str text, struct chaos_plan *,
				 struct text *why);
/* The i-th type of fault of all families; NULL past the last. */
const struct fault_type *chaos_get_fault_type(int i);
const char *chaos_get_target_name(enum target_kind); /* not of TARGET_UNSET */

struct builtin_plan {
	const char *name, *text;
};
extern const struct builtin_plan builtin_plans[]; /* ends with an empty row */
