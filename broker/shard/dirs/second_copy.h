/* second_copy.h - a start finds one replica in two log directories: a move was interrupted, or a
 * disk has returned after the replica was rebuilt on another one.
 *
 * The logs' content decides (replica_copies.h); if it does not tell, the copy that was used last.
 * The other copy is renamed to -stray.  If it is empty or was used earlier, the gate makes it an
 * expiring entry of the trash once the replica is in sync (discard_second_copies). */
#pragma once
#include "broker/shard/dirs/dirs.h"

/* The row has the first copy, and afterwards the chosen one; `dir` has the second.  Nothing is
 * decided if a copy cannot be read.  Blocks. */
must_check enum err second_copy_resolve(struct dirs *, struct dirs_row *, int dir,
					const char *name);
/* Before a replica takes that path: renames a copy that a full disk has kept there.  The caller
 * holds the name (dirs_name_take).  Blocks only if there was such a copy. */
must_check enum err second_copy_vacate(struct env *, struct dirs *, int dir, const char *name);
