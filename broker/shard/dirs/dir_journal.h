/* dir_journal.h - shares a log directory's journal (broker/log/journal) among the shards.
 *
 * Shards append batches of writes, and submit them.  One job at a time takes all batches that wait
 * for one sync; what arrives meanwhile shares the next.  The file is created when it is first
 * asked for.  All functions may be called on any shard. */
#pragma once
#include "broker/log/journal/journal.h"

struct broker;
struct dir_journal;
struct shard;

struct journal_batch {
	/* set its fn, which runs on the submitting shard when the batch is over */
	struct mail mail;
	struct journal_write *first, *last;
	enum err err; /* out: the directory has failed */
	struct shard *shard;
	struct journal_batch *next;
};

struct dir_journal *dir_journal_new(int dir);
void dir_journal_free(struct dir_journal *); /* after the logs; NULL is fine */
/* NULL: there is none for now.  The first call starts its creation. */
struct journal *dir_journal_open(struct shard *, int dir);
void dir_journal_append(struct shard *, int dir, struct journal_batch *);
void dir_journal_submit(struct shard *, int dir, struct journal_batch *); /* for the sync */
