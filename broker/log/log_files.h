/* log_files.h - a log and the shard's budget of open files (open_files.h): when it closes its
 * own, and who flushes them first.  Used on the shard's thread. */
#pragma once
#include "broker/log/log.h"
#include "broker/log/open_files.h"

/* Closes what needs no flush first, and forgets what an idle log need not know; the next call
 * opens what it needs.  False: a flush must come before the rest. */
bool plog_sleep(struct plog *);
bool plog_sleeps(const struct plog *); /* no file is open, so there is nothing to flush either */
/* The budget of a shard for the files of its logs, see open_files.h.  flush: a log_flush of
 * plog_owner shall begin soon, because its files are to be closed. */
void plog_files_init(struct open_files *, int32_t n_max, void (*flush)(struct files_user *));
void plog_share_files(struct plog *, struct open_files *, void *owner); /* until it is closed */
void *plog_owner(const struct files_user *);
/* Now and then: indexes are opened again when needed. */
void plog_rest(struct plog *);
bool plog_flushes(const struct plog *); /* a flush is under way */
must_check enum err plog_flush_now(struct plog *); /* all of one, here; blocks */
bool plog_has_doomed(struct plog *); /* is there, or may there be, anything to purge? */
