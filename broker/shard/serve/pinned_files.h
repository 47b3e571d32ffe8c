/* pinned_files.h - limits the file descriptors that the responses of a broker keep open.
 *
 * A range of a segment pins its file while its fetch waits for min_bytes, and until the client has
 * read it: also after the log has closed the file or was deleted.  The budget of the logs
 * (broker/log/open_files.h) cannot take such a descriptor back.  So beyond the limit a Fetch copies
 * a few records into memory instead, and a ShareFetch ends early.  The first batch may still pin
 * its file, so that every reader advances.
 *
 * Ranges are counted, not distinct files.  The functions may be called on any shard. */
#pragma once
#include "common/base/base.h"

struct broker;
struct shard;

/* Followers have a higher limit, so that consumers cannot slow down replication. */
bool pinned_files_has_room(const struct shard *, bool is_follower);
void pinned_files_add(struct broker *, int64_t n); /* negative: they are released */
