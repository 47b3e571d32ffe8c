/* ctl_dirs.h - records the log directories of replicas (common/meta/replica_dirs.h). */
#pragma once
#include "controller/core/decide.h"

void decide_assign_dirs(struct ctl_result *, const struct ctl_cmd *);
void ctl_dirs_emit_lost(struct ctl_result *, int32_t broker, const struct image_topic *,
			int32_t partition);

/* For a registration, of which `old` is the predecessor. */
bool ctl_dirs_has(const Weir__RegisterBroker *, struct uuid dir);
/* Will the broker's replica of this partition be missing? */
bool ctl_dirs_loses_replica(const Weir__RegisterBroker *, const struct image_broker *old,
			    const struct image_partition *);
/* Rewrites the assignments whose meaning the registration would change.  `old` may be NULL. */
void ctl_dirs_carry_over(struct ctl_result *, const Weir__RegisterBroker *,
			 const struct image_broker *old);
/* The directory that it lacks; zero if there is none, or there may be several. */
struct uuid ctl_dirs_find_lacked(const Weir__RegisterBroker *, const struct image_broker *old);
