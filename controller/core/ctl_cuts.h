/* ctl_cuts.h - records the cuts of logs (common/meta/log_cuts.h).
 *
 * Each function completes the records that were emitted last, before the next view(), so a cut is
 * committed together with its cause.  `was` is the partition before that record. */
#pragma once
#include "controller/core/ctl.h"

/* The leader of an unclean election reports that it has recovered. */
void record_election_cut(struct ctl_result *, const struct image_partition *was,
			 const Weir__AlterPartitionItem *);
/* A replica takes over with records that such a leader lacked. */
void revise_election_cut(struct ctl_result *, const struct image_partition *was,
			 const Weir__ReportDivergence *);
/* A replica reports that its leader has committed other records in place of its own. */
void record_conflict_cut(struct ctl_result *, const struct image_partition *was, int64_t offset);
/* Does nothing unless `to` has a new truncation order. */
void record_mirror_cut(struct ctl_result *, const struct image_partition *was,
		       const struct image_mirroring *to);
/* For the records of a new topic's partitions, if it comes from the trash or from a backup. */
void record_restore_cuts(struct ctl_result *, const Weir__CreateTopic *, struct uuid topic_id,
			 int32_t n_partitions);
