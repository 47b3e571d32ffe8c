/* journal.h - writes the journal of a log directory (journal_format.h).
 *
 * A written entry pins its half of the file until the bytes are synced in their segment, and a
 * pinned half is not written again.  Shards append concurrently, and one thread at a time syncs. */
#pragma once
#include "broker/log/journal/journal_format.h"
#include "common/env/env.h"

#define JOURNAL_ENTRY_MAX (32 << 10) /* for more, a sync of the segment costs less than a copy */

struct journal;

/* Bytes of a segment that are to be made durable; log_journal.h fills it in. */
struct journal_write {
	struct journal_write *next;
	struct journal_entry entry;
	struct file *segment; /* a reference; the bytes are read from it */
	int64_t end_offset;   /* of the log, behind these bytes */
	int64_t lap;          /* out: the lap that it pins; 0: it was not written, or not synced */
};

/* Writes the whole file, so that later syncs change no metadata.  Blocks. */
must_check enum err journal_create(struct env *, const char *root, int64_t bytes,
				   struct journal **);
void journal_free(struct journal *); /* the file stays; NULL is fine */
/* ERR_CORRUPT: the directory had a journal, and *damage says what is wrong with it.  Blocks. */
must_check enum err journal_check(struct env *, const char *root, const char **damage);
/* Removes the file durably, if there is one.  Blocks. */
must_check enum err journal_remove(struct env *, const char *root);

/* Writes a list to the page cache, where it survives a crash of the process.  Entries for which the
 * journal or the disk has no space stay unwritten.  journal_sync reports a failure. */
void journal_append(struct journal *, struct journal_write *first);
/* Makes appended entries durable, and blocks.  ERR_IO: none is, and none ever will be. */
must_check enum err journal_sync(struct journal *, struct journal_write *first);

bool journal_writes_in_place(const struct journal *); /* its file system does */
int64_t journal_entry_max(const struct journal *); /* bytes */
int64_t journal_lap(const struct journal *);       /* that is being written */
void journal_unpin(struct journal *, int64_t lap);
