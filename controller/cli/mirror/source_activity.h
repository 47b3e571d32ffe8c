/* source_activity.h - the clients that still use a mirror's topics at the source. */
#pragma once
#include "controller/cli/mirror/cluster_probe.h"
#include "controller/cli/mirror/mirror_state.h"
#include "controller/cli/mirror/name_list.h"
#include "controller/cli/mirror/source_cluster.h"

struct growing_partition {
	const char *name;
	int64_t records; /* that arrived while it was watched */
};
struct active_producer {
	int64_t id, idle_ms; /* -1: its records have no timestamp */
	struct str transactional_id;
	struct name_list partitions;
	bool has_open_transaction;
};
struct active_group {
	struct str name, state;
	struct name_list topics;
	bool is_copied; /* the mirror copies its offsets */
};

struct source_activity { /* in the memory of the command and of `source` */
	struct cli *cli;
	struct source_cluster source;
	const char *problem; /* why the lists may be incomplete; NULL: they are complete */
	int code;            /* the exit code for that problem */
	bool is_reached;
	struct cluster_probe probe; /* open if is_reached */
	struct growing_partition *growing;
	struct active_producer *producers;
	struct active_group *groups;
	int32_t n_growing, n_producers, n_groups;
};

/* Watches the source for a second.  Only a wrong flag or file is an error, and gives an exit code.
 * source_activity_free is needed whatever it returns. */
must_check int source_activity_read(struct source_activity *, const struct mirror_state *);
void source_activity_free(struct source_activity *);
void source_activity_print(const struct source_activity *);
void source_activity_write_json(struct json *, const char *key, const struct source_activity *);
