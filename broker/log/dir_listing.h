/* dir_listing.h - lists a partition's directory, once for everything that a start needs from it,
 * because ten thousand directories may be opened at a time. */
#pragma once
#include "common/env/env.h"

#define DAMAGE_HINT_FILE "damaged-offsets" /* broker/shard/tasks/damage_hint.h */
#define LOST_START_FILE "lost-start"       /* broker/shard/replication/lost_start.h */
#define DOUBTED_START_FILE "doubted-start" /* the same */

struct found { /* <base><suffix> */
	int64_t base;
	int64_t bytes;
	char suffix[24];
	bool has_room; /* blocks behind its end (prealloc.c) */
};
struct plog_names {
	struct found *v; /* ascending by base, then suffix */
	int32_t n, cap;
	bool was_syncing; /* the last process did not hear how its sync ended, or not well */
	bool has_holes;
	bool has_damage_hint;
	bool has_lost_start, has_doubted_start;
	bool is_lowered; /* see recovery_point.c */
	bool has_epochs;
	bool has_txn_checksums;
	bool has_journal_id; /* see journal/log_journal.h */
};

/* Blocks.  After an error there are none. */
must_check enum err plog_names_read(struct env *, const char *dir, struct plog_names *);
void plog_names_free(struct plog_names *);
void plog_names_remove(struct plog_names *, const struct found *);
const struct found *plog_names_find(const struct plog_names *, int64_t base, const char *suffix);
/* The newest one at or below `upto`, or NULL. */
const struct found *plog_names_last(const struct plog_names *, const char *suffix, int64_t upto);
/* Is this the .index of a segment before the first one, whose .log has vanished?  Retention and
 * compaction rename a .log first, so what they leave has another name beside it. */
bool plog_names_shows_lost_log(const struct plog_names *, const struct found *);
bool found_is(const struct found *, const char *suffix);
