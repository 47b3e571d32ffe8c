/* segment.h - one .log file with its two indexes, and the names of a segment's files.
 *
 *   <20-digit base offset>.log .index .timeindex .txnindex .snapshot
 *   suffixes: .deleted (waiting to be unlinked), .cleaned and .swap (compaction), .corrupt
 *
 * A segment is plain data in its log's array: files are opened when needed and closed when the
 * log has too many open, except those that hold bytes not yet known to be on the device (a second
 * opener could miss the error of a failed write-back).
 * A segment_writer is what only the growing segment has: index tails and counters; it is attached
 * while a segment is appended to or its indexes are rebuilt. */
#pragma once
#include "broker/log/batch_walk.h"
#include "broker/log/index.h"

#define TIME_NONE INT64_C(-1)  /* no record carries a timestamp */
#define TIME_UNKNOWN INT64_MIN /* not looked up yet */
#define SEGMENT_PATH_MAX 1024

struct segment_home {
	struct env *env;
	const char *dir;
	const char *more; /* behind every name: ".cleaned" of one that is being made; or NULL */
	/* lookup.h */
	int64_t active_base; /* valid with no_wait */
	bool no_wait;        /* a lookup runs on the shard */
	bool is_snapshot, is_blocking;
	/* the segment at swap_base has .swap behind its names for now (segment_swap.h) */
	bool has_swap;
	int64_t swap_base;
	int32_t *n_open;       /* descriptors of this log, counted here; NULL: nobody does */
	struct log_loan *loan; /* of a stand-in (loan.h), which opens no file; else NULL */
};

struct segment {
	int64_t base;
	int64_t bytes;             /* of the .log file that count */
	int64_t max_time_ms;       /* TIME_NONE, TIME_UNKNOWN */
	int64_t max_time_offset;   /* last offset of the batch that holds it */
	int64_t timeless_since_ms; /* when retention first met it without timestamps; 0: never */
	struct file *file;         /* NULL: not open */
	int32_t *n_open;           /* the home's */
	struct index index[INDEX_KINDS];
	uint64_t used;  /* the log's clock at the last use */
	uint32_t stamp; /* identifies it to snapshots (lookup.c); 0 in a new or replaced one */
	bool dirty;     /* bytes not known to be on the device: keep the files open */
	bool is_gone;   /* somebody took its .log away */
	bool is_time_checked; /* max_time_ms was compared with the batches, */
	bool has_unread_times; /* but damage hid some of them, which may be younger */
};

struct segment_writer {
	struct index_tail *tails;  /* INDEX_KINDS of them; heap; NULL until there is an entry */
	int64_t interval_bytes;    /* index.interval.bytes */
	int64_t since_entry_bytes; /* appended since the last offset entry */
	int64_t last_time_ms;      /* timestamp of the last time entry */
	bool must_not_wait;        /* an entry that would wait for the disk is left out */
};

void segment_path(char out[SEGMENT_PATH_MAX], const struct segment_home *, int64_t base,
		  const char *suffix);
/* "00000000000000000042.index" -> 42 and ".index"; false for any other name. */
bool segment_name(const char *name, int64_t *base, const char **suffix);

void segment_init(struct segment *, int64_t base, int64_t bytes);
/* An empty file may be there: that of a roll which could not go on.  `flags` is FILE_KEPT,
 * or 0 to draw on the reserve of descriptors. */
must_check enum err segment_create(const struct segment_home *, struct segment *, unsigned flags);
must_check enum err segment_open(const struct segment_home *, struct segment *);
/* Opens for reading; with a missing file the index simply has no entries. */
must_check enum err segment_open_index(const struct segment_home *, struct segment *,
				       enum index_kind);
void segment_close(struct segment *);
must_check enum err segment_unlink(const struct segment_home *, struct segment *);
/* One file of a segment; a missing one is no error. */
enum err segment_unlink_file(const struct segment_home *, int64_t base, const char *suffix);
must_check enum err segment_rename_deleted(const struct segment_home *, struct segment *);

/* Appending: the bytes are in the file already, `view` began at `at`. */
void segment_attach(struct segment *, struct segment_writer *, int64_t interval_bytes);
void segment_detach(struct segment *);
/* Writes the tails into the files and gives up their memory; the next entry takes it again.
 * ERR_NOFILES: nothing was done. */
must_check enum err segment_spill(const struct segment_home *, struct segment *,
				  struct segment_writer *);
void segment_note(const struct segment_home *, struct segment *, struct segment_writer *,
		  const struct batch *view, int64_t at);
bool segment_is_end_cached(struct file *, int64_t end); /* a write at `end` reads no page */
/* Can these batches get their index entries without a wait?  They can after the second call, which
 * blocks, unless descriptors are short. */
bool segment_can_index(const struct segment *, const struct segment_writer *, int32_t n_batches,
		       int64_t bytes);
void segment_prepare_indexes(const struct segment_home *, struct segment *,
			     const struct segment_writer *, int32_t n_batches, int64_t bytes);
/* Fails only with ERR_NOFILES, as segment_finish then would. */
must_check enum err segment_open_indexes(const struct segment_home *, struct segment *);
/* Writes the last time entry and the tails; on return both index files exist and are whole, or
 * are gone so that the next start rebuilds them. */
must_check enum err segment_finish(const struct segment_home *, struct segment *,
				   struct segment_writer *);

/* Throws both indexes away and makes them anew from the batch headers of [0, until).  Stops at the
 * first header that does not fit: *end and *end_offset say where. */
must_check enum err segment_reindex(const struct segment_home *, struct segment *, int64_t until,
				    struct segment_writer *, int64_t *end, int64_t *end_offset);
/* Begins a walk at the last indexed batch that ends at or before `offset`, or else at byte 0. */
must_check enum err segment_walk_towards(const struct segment_home *, struct segment *,
					 int64_t offset, struct log_walk *);
/* Hops to the first batch whose last offset is >= offset; ERR_NOT_FOUND past the last. */
must_check enum err segment_seek(const struct segment_home *, struct segment *, int64_t offset,
				 struct log_walk *);
/* log_walk_init from `at` to the segment's end, and index_floor; both respect home->no_wait. */
void segment_walk_from(const struct segment_home *, const struct segment *, int64_t at,
		       struct log_walk *);
must_check enum err segment_search_index(const struct segment_home *, struct segment *,
					 enum index_kind, enum index_field, int64_t key,
					 struct index_entry *, int32_t *at);
/* Does an entry of the offset index name the last offset of the batch at its position? */
bool segment_entry_ok(const struct segment *, const struct index_entry *);
/* The same for lookups.  ERR_CORRUPT: it does not, or its batch cannot be read; ERR_PENDING. */
must_check enum err segment_check_entry(const struct segment_home *, const struct segment *,
					const struct index_entry *);
/* Makes max_time_ms known. */
must_check enum err segment_max_time(const struct segment_home *, struct segment *);
/* Then compares it with the batches, since no checksum covers the time index, and raises it if it
 * is too low.  Blocks.  Damaged batches are no error: see has_unread_times. */
must_check enum err segment_confirm_max_time(const struct segment_home *, struct segment *);
/* Raises max_time_ms to that of the walk's remaining batches.  Returns how the walk ended. */
enum log_walk_state segment_raise_max_time(struct segment *, struct log_walk *);
/* Removes the files of indexes that could not be written, so that the next start rebuilds them. */
must_check enum err segment_drop_broken(const struct segment_home *, struct segment *);
/* Rebuilds the indexes of a closed segment.  They get their names only once they are durable,
 * because a partial time index would make the segment look older than it is. */
must_check enum err segment_replace_indexes(const struct segment_home *, struct segment *,
					    struct segment_writer *);
