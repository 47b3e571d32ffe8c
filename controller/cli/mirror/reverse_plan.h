/* reverse_plan.h - what is left to do to reverse a mirror, read from both clusters.
 *
 * The plan keeps no state of its own, so a reversal can continue after any step.  "The source" is
 * the cluster that the mirror has copied from, and that is to become the copy.
 *
 * Functions that return an int print the error and return an exit code. */
#pragma once
#include "controller/cli/mirror/cluster_probe.h"
#include "controller/cli/mirror/mirror_state.h"

enum reverse_step {
	REVERSE_PROMOTE, /* still a copy here: seal, promote, rejoin */
	REVERSE_REJOIN,  /* writable here: seal, rejoin */
	REVERSE_DONE,    /* the source copies it already */
	REVERSE_SKIP,    /* the source no longer has the topic that was copied */
};

struct reversed_partition {
	int64_t common_end; /* the source keeps its records below this offset; -1: not yet known */
	int64_t source_end, set_aside;
	int64_t own_start;  /* of the log here, if the logs were compared; else 0 */
	bool is_unverified; /* no common record is left here, so the source keeps nothing */
};
struct reversed_topic {
	const struct mirrored_topic *here;
	const struct image_topic *there; /* NULL with REVERSE_SKIP */
	enum reverse_step step;
	struct reversed_partition *partitions; /* the source's; after reverse_plan_compare_logs */
};

struct reverse_plan { /* valid until one of the two states is reloaded */
	struct cli *cli;
	struct map *shown_warnings; /* warnings.h */
	const struct mirror_state *here, *there;
	struct reversed_topic *topics;
	int n_topics;
	int64_t set_aside; /* offsets, in all partitions */
};

/* Refuses what would be unsafe, such as a reversal in the wrong direction. */
must_check int reverse_plan_make(struct reverse_plan *, const struct mirror_state *here,
				 const struct mirror_state *there, struct map *shown_warnings);
/* Finds the offsets from which the source's logs differ from this cluster's. */
must_check int reverse_plan_compare_logs(struct reverse_plan *);
int reverse_plan_count(const struct reverse_plan *, enum reverse_step);
bool reversed_topic_is_sealed(const struct reversed_topic *);
void reverse_plan_print(const struct reverse_plan *);
