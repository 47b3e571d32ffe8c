/* log_journal.h - makes a log's small appends durable through the journal of its directory.
 *
 * A log enrols with an ordinary flush, which syncs its records and names, and then writes a random
 * id into the partition's file journal-id.  The id is good for the active segment, and only for
 * appends to it: before that segment is truncated, replaced or deleted, it is synced and the file
 * is removed durably (plog_revoke_journal).  Entries are replayed only into a directory that has
 * their id, so they never reach a truncated log, a later topic of the same name, or a replica that
 * has moved away and back.
 *
 *   recovery point <= durable end <= end offset; between the first two, only the journal is synced
 *
 * Everything here runs on the log's shard, and nothing blocks. */
#pragma once
#include "broker/log/journal/journal.h"
#include "broker/log/log.h"

/* Below this offset the log survives a power failure. */
int64_t plog_durable_end(const struct plog *);

/* Right after plog_flush_begin: the flush also enrols the log, unless it is enrolled. */
void plog_enrol(struct plog *, struct plog_flush *, struct journal *);

/* May all that lies behind the durable end go to the journal?  If not, it takes a flush. */
bool plog_can_journal(const struct plog *);
bool plog_is_entry_cached(struct plog *); /* if it can: copying these bytes reads no disk */
/* Only if it can, and one at a time: begin, journal_append, journal_sync in a job, end.  During the
 * sync the log may be appended to, flushed and truncated, but not closed.  End returns whether the
 * write counts. */
void plog_journal_begin(struct plog *, struct journal_write *);
bool plog_journal_end(struct plog *, struct journal_write *);
bool plog_is_journaling(const struct plog *); /* between these two */

bool plog_pins_journal(const struct plog *);  /* it has records that only the journal has synced */
bool plog_pins_old_lap(const struct plog *); /* the journal's next lap waits for its flush */

/* For a log that is being opened, after the replay.  Blocks. */
must_check enum err plog_remove_journal_id(struct env *, const char *dir);
