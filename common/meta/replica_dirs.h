/* replica_dirs.h - the log directory of each replica, as the metadata records it (KIP-858).
 *
 * A broker assigns a replica to a directory after it has opened or moved it.  A zero id means "not
 * assigned"; on a broker with one directory it means that directory, so such brokers send nothing.
 *
 * A replica is missing while its broker is registered without its directory.  It is then in neither
 * ISR nor ELR, and only an unclean election makes it the leader.  One that is fetched again stays
 * missing until it joins the ISR, so that a partial copy is not preferred to a whole one. */
#pragma once
#include "common/meta/image.h"

/* Kafka's DirectoryId.LOST: some directory that the broker no longer has. */
#define REPLICA_DIR_LOST ((struct uuid){ { [15] = 1 } })

struct uuid replica_dirs_get(const struct image_partition *, int32_t broker);
/* Does nothing if the broker has no replica. */
void replica_dirs_set(struct image_partition *, int32_t broker, struct uuid dir);
bool replica_dirs_is_registered(const struct image_broker *, struct uuid dir);
bool replica_dirs_is_missing(const struct image *, const struct image_partition *, int32_t broker);
