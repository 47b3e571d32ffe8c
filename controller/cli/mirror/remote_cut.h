/* remote_cut.h - chooses where a mirror's order truncates a tiered partition.
 *
 * An object's index has the outcomes of its transactions, and is never rewritten.  So a transaction
 * that ends differently in the log to follow is removed from its first record, and copied again. */
#pragma once
#include "common/meta/remote_log.h"
#include "controller/cli/mirror/cluster_probe.h"
#include "controller/cli/mirror/warnings.h"

bool remote_cut_keeps_objects(const struct remote_log *, int64_t offset); /* the log may be NULL */

struct remote_cut {
	int64_t offset;
	/* The log to follow has deleted these records: */
	int64_t n_uncopyable; /* from `offset` on; only the lowering removes them */
	bool is_uncompared;   /* the batch before `offset` */
};
/* For a cut that keeps objects: lowers its offset to the first such transaction.  If one of the two
 * logs cannot be read, it returns CLI_DENIED, or CLI_UNREACHABLE after --timeout, and says why. */
must_check int remote_cut_lower_offset(struct cluster_probe *truncated,
				       struct cluster_probe *followed, struct str topic,
				       const struct remote_log *, struct remote_cut *);
void remote_cut_print_warnings(struct cli *, struct map *shown, const struct remote_cut *,
			       const char *topic, int32_t partition);
