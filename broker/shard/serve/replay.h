/* replay.h - reading a partition's records back, for state that is made of them.
 *
 * In slices: a job reads, checks and decompresses some hundred KiB, then `take` sees their records
 * on the shard's thread; in between the loop turns.  The partition stays until the replay is over.
 *
 *   replay_start -> take, take, ... -> done        replay_cancel: neither is called again
 *
 * The replay frees itself.  Belongs to the partition's shard. */
#pragma once
#include "common/env/env.h"
#include "common/wire/batch.h"

struct partition;
struct replay;
struct replay_ops {
	/* Texts are good until it returns. */
	void (*take)(void *arg, const struct batch *, const struct record *);
	/* ERR_CORRUPT: a batch can be neither read nor repaired; ERR_IO, ERR_NOFILES. */
	void (*done)(void *arg, enum err);
	bool awaits_lost_records; /* a replica with an intact copy may yet return */
};
/* Records in [from, to), as far as they are not deleted. */
struct replay *replay_start(struct partition *, int64_t from, int64_t to, const struct replay_ops *,
			    void *arg);
void replay_cancel(struct replay *);
