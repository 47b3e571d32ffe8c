/* offset_plan.h - a plan of new committed offsets for a group: printed first, then committed
 * exactly as printed. */
#pragma once
#include "controller/cli/model/groups/groups.h"

struct offset_step {
	struct group_partition at;
	int64_t to;          /* -1: cannot be told */
	struct str metadata; /* to store with it; null: none */
	int code;            /* Kafka's */
	bool is_removal;     /* of an undo: the partition is to have no offset; `to` is -1 */
};
struct offset_plan {
	struct offset_step *v;
	int n;
};
/* Adds n partitions of a topic, unless the plan has them. */
void offset_plan_add_range(struct cli *, const struct group_look *, const struct image_topic *,
			   int32_t first, int32_t n, struct offset_plan *);
/* Adds all partitions of "TOPIC", or "TOPIC-PARTITION", unless the plan has them.  An exit code. */
must_check int offset_plan_add_named(struct cli *, const struct view *, const struct group_look *,
				     const char *text, struct offset_plan *);

struct offset_file;
/* Adds the lines of this group, and those without a group, for TO_LISTED.  An exit code. */
must_check int offset_plan_add_lines(struct cli *, const struct view *, const struct group_look *,
				     const char *path, const struct offset_file *,
				     struct offset_plan *);

enum offset_where { TO_EARLIEST, TO_LATEST, TO_OFFSET, TO_TIME, BY_SHIFT, TO_CURRENT, TO_LISTED };
struct offset_aim {
	enum offset_where where;
	int64_t n; /* the offset, the time, the shift */
};
/* For n groups and their plans: finds each partition's new offset, or the nearest that exists, and
 * warns about an offset beyond the end.  An empty plan first gets all partitions of its group. */
void offset_plan_resolve(struct cli *, const struct view *, const struct offset_aim *,
			 const struct group_look *, struct offset_plan *, int n);
/* offset_plan_add_lines and offset_plan_resolve for one group. */
must_check int offset_plan_of_file(struct cli *, const struct view *, const struct group_look *,
				   const char *path, const struct offset_file *,
				   struct offset_plan *);
/* CLI_UNSAFE, with a sentence, when the group has members, who would go on where they are. */
must_check int offset_plan_may(struct cli *, const struct group_look *);
/* For dry runs (dry_run.h): Read on the plan's topics; all that offset_plan_commit needs. */
void offset_plan_check_topics(struct cli *, const struct offset_plan *);
void offset_plan_check_permissions(struct cli *, const struct group_look *,
				   const struct offset_plan *, int n);
/* For n groups and their plans.  Returns an exit code, and sets the `code` of each step. */
must_check int offset_plan_commit(struct cli *, const struct group_look *, struct offset_plan *,
				  int n);
/* Of one group, whose name the rows need not say; `done` is the word for what went well. */
int offset_plan_print(struct cli *, const struct offset_plan *, const char *done);
struct out;
/* topic, partition, old, new, lag, result, error; false: it failed. */
#define OFFSET_STEP_COLUMNS                                                                        \
	{ "TOPIC", "topic", OUT_LEFT }, { "P", "partition", OUT_RIGHT },                           \
		{ "OLD", "old", OUT_RIGHT }, { "NEW", "new", OUT_RIGHT },                          \
		{ "LAG", "lag", OUT_RIGHT }, { "RESULT", "result", OUT_LEFT },                     \
	{                                                                                          \
		"ERROR", "error", OUT_LEFT                                                         \
	}
bool offset_step_cells(struct out *, const struct offset_step *, const char *done);
int offset_plan_code(int n, int n_failed); /* the exit code when so many of n failed */
/* Returns `code`, or reports that all steps failed for lack of an ACL and returns CLI_DENIED. */
int offset_plan_check_denial(struct cli *, const struct offset_plan *, int code);
