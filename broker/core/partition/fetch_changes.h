/* fetch_changes.h - which partitions of a shard's fetch sessions are due to be read.
 *
 * A member of a session is due when its partition has changed, when a request has named it, or
 * when its last response had records or an error.  An index leads from a partition to its members
 * in all sessions, so a change costs nothing in sessions that lack the partition. */
#pragma once
#include "broker/core/partition/fetch_session.h"

struct fetch_changes {
	struct map index;  /* the key of a partition -> one of a ring of members */
	struct list woken; /* sessions with a waiter and a new change */
};

void fetch_changes_init(struct fetch_changes *, uint64_t seed);
void fetch_changes_fini(struct fetch_changes *);
void fetch_changes_watch(struct fetch_changes *, struct fetch_partition *, uint64_t key);
void fetch_changes_unwatch(struct fetch_changes *, struct fetch_partition *);
void fetch_changes_note(struct fetch_changes *, uint64_t key, bool is_for_followers);
void *fetch_changes_pop_waiter(struct fetch_changes *); /* NULL: none was woken */

void fetch_changes_make_due(struct fetch_partition *);
/* A response had all records up to `next_offset`.  Unless the partition has changed since it was
 * read, a consumer that continues there needs no read. */
void fetch_changes_note_drained(struct fetch_partition *, int64_t next_offset);
struct fetch_partition *fetch_changes_pop_due(struct fetch_session *); /* NULL: none */
