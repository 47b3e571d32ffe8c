/* history.h - tells whether metadata continues the metadata that a broker has seen.
 *
 * A controller that was restored from a backup uses offsets and epochs a second time, so they do
 * not identify a history.  Each LeaderRecord therefore carries a random term id, and an image keeps
 * the recent terms with their start offsets.  A position lies in a history if the term that covers
 * its offset has its id.
 *
 * `weir quorum recover` begins a new history on purpose, above every number in use, and records
 * where: it replaces every position that lies below that one in all its numbers.
 *
 * Older controllers write no term ids and drop them from their snapshots.  Then only the numbers
 * can be compared, and nothing is proven. */
#pragma once
#include "cluster/records.pb-c.h"
#include "common/base/arena.h"

#define HISTORY_TERMS_MAX 64
/* Every release skips at least so many controller epochs in a recovery, or an adoption. */
#define HISTORY_RECOVERY_EPOCHS 1000

struct image;

struct history_position {
	int64_t offset; /* of the next record; 0: nothing was seen */
	int64_t epoch;  /* the controller epoch of the record before it */
	int64_t term_id; /* 0: unknown */
	int64_t highest_epoch, next_producer_id; /* as in the image */
};
struct history_term {
	int64_t start_offset, epoch, id;
};
struct history {
	struct history_term terms[HISTORY_TERMS_MAX]; /* consecutive, up to the current one */
	int32_t n_terms;
	struct history_position recovered; /* where the last recovery began; offset 0: none did */
};

enum history_verdict {
	HISTORY_CONTINUES, /* every difference comes from a committed record */
	HISTORY_UNPROVEN,  /* nothing contradicts that, but the term ids are not known */
	HISTORY_RECOVERED, /* an operator replaced the history; it may lack what was seen */
	HISTORY_OLDER,
	HISTORY_DIVERGED,
};
enum history_verdict history_judge(const struct image *, struct history_position seen);
bool history_is_refused(enum history_verdict); /* older or diverged */
/* Does a partition that both have go back to an earlier epoch? */
bool history_epochs_go_back(const struct image *before, const struct image *after);

/* Returns the leader epoch with which a partition may have been adopted from Kafka, or -1.  An
 * adoption or a recovery saves that as the partition's adoption_epoch.  Older releases neither
 * write nor keep it; then the result is estimated, and their recoveries count as adoptions. */
int32_t history_find_adoption_epoch(const struct image *, int32_t saved_epoch,
				    int32_t leader_epoch);

struct history_position history_position_of(const struct image *);
/* The higher one of each number, without a term id. */
struct history_position history_position_max(struct history_position, struct history_position);
struct history_position history_position_read(const Weir__HistoryPosition *); /* NULL: zeros */
Weir__HistoryPosition history_position_message(struct history_position);

/* Fills in the term of a LeaderRecord that has its epoch and is the image's next record. */
void history_begin_term(const struct image *, uint64_t random, struct arena *,
			Weir__LeaderRecord *);

/* For image_apply and image_dump. */
void history_apply(struct history *, const Weir__LeaderRecord *);
struct history_rows { /* the memory that a dumped record points into */
	Weir__HistoryTerm row[HISTORY_TERMS_MAX], *list[HISTORY_TERMS_MAX];
	Weir__HistoryPosition recovered;
};
void history_dump(const struct history *, struct history_rows *, Weir__LeaderRecord *);
