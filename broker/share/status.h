/* status.h - the progress of a share partition, as its leader reports it to operators.
 *
 * A leader unloads a share partition when its consumers have left.  Its counts are kept here, so
 * that they last until the leader changes or the group's offsets are reset. */
#pragma once
#include "broker/share/leaders.h"
#include "cluster/rpc.pb-c.h"

/* The share partition is about to be unloaded. */
void share_status_keep(const struct partition *, struct str group, const struct share_progress *);
/* Completes `to`, which has the share coordinator's part.  `loaded` is NULL for a share partition
 * that is not loaded.  Nothing is loaded or changed. */
void share_status_fill(const struct partition *, struct str group,
		       const struct share_progress *loaded, Weir__ShareProgress *to);
void share_status_free(struct shard *);
