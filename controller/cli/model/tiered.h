/* tiered.h - the partitions that have a remote log, or should have one. */
#pragma once
#include "common/meta/remote_log.h"
#include "controller/cli/base/out.h"

struct tiered_partition {
	const char *name; /* of its topic */
	struct uuid topic_id;
	int32_t number;
	const struct image_topic *topic; /* NULL: it is deleted */
	const struct remote_log *log;    /* or NULL */
	bool is_enabled;                 /* by the topic's config */
};

struct tiered_partitions {
	struct tiered_partition *v; /* by topic; deleted topics come last */
	int n;
};

/* Those of the topics whose names or ids are the command's arguments; without any, all. */
struct tiered_partitions tiered_list_partitions(struct cli *, const struct image *);
/* ListOffsets at their leaders: one task for each, in the same order. */
struct partition_task;
const struct partition_task *tiered_query_offsets(struct cli *, struct tiered_partitions,
						  int64_t timestamp);
bool tiered_is_switched_on(const struct image_topic *, const char *config);
int tiered_report_missing(struct cli *, const char *topic); /* returns the exit code */
void tiered_add_time_cell(struct out *, int64_t wall_ms);   /* below 0: none */
struct view;
void tiered_warn_of_store_problems(struct cli *, const struct view *); /* as health knows them */
