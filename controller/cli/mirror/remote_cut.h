/* remote_cut.h - chooses where a mirror's order truncates a tiered partition.
 *
 * An object's index has the outcomes of its transactions, and is never rewritten.  So a transaction
 * that ends differently in the log to follow is removed from its first record, and copied again. */
#pragma once
#include "common/meta/remote_log.h"
#include "controller/cli/mirror/cluster_probe.h"

bool remote_cut_keeps_objects(const struct remote_log *, int64_t offset); /* the log may be NULL */
/* For a cut that keeps objects: lowers `offset` to the first such transaction.  False: one of the
 * two logs could not be read within --timeout. */
must_check bool remote_cut_lower_offset(struct cluster_probe *truncated,
					struct cluster_probe *followed, struct str topic,
					const struct remote_log *, int64_t *offset);
