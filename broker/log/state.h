/* state.h - the inside of struct plog, for the files that implement log.h.
 *
 * v[0..n) are the segments in offset order, v[n - 1] the active one; n >= 1 once opened.  Only the
 * active segment has a writer.  Any segment's files may be closed: plog_use opens them.  One with
 * bytes that are not flushed keeps them (open_files.h). */
#pragma once
#include "broker/log/log.h"
#include "broker/log/page_cache.h"
#include "broker/log/prealloc.h"
#include "broker/log/read_check.h"
#include "broker/log/segment.h"
#include <stdatomic.h>

/* The last batches appended, so that readers of the tail never touch a file to find them. */
#define RECENT_MAX 24
struct recent_batch {
	int64_t base_offset, next_offset, at;
};

/* Where readers stopped: the next read of a sequential reader begins there. */
#define CURSORS_MAX 4
struct read_cursor {
	int64_t offset; /* -1: unused */
	int64_t segment_base, at;
};

#define FLUSH_SEGMENTS_MAX 8
struct plog_flush {
	struct env *env;
	const char *dir; /* the log's */
	bool names_changed, is_unnamed; /* the latter: its own name is not known to be durable */
	bool is_marked, keeps_mark; /* the file of sync_marker.c is there; it stays for the next */
	struct file *files[(INDEX_KINDS + 1) * FLUSH_SEGMENTS_MAX];
	int n_files;
	int64_t upto;        /* durable when the work is done */
	int64_t active_base; /* of the segment whose indexes were still being written */
	int64_t active_bytes; /* of that segment, durable when the work is done; 0: not covered */
	struct uuid journal_id; /* to be written after the syncs; zero: none, or it has failed */
	uint32_t generation; /* of the log when it began */
	bool has_lost_write; /* err is that of a file's sync */
	enum err err;
};

struct doomed_segment {
	int64_t base, unlink_at_ms;
};

struct log_loan {
	struct plog *log;
	struct open_files *budget; /* that the log rejoins; may be NULL */
	int64_t start, durable_end; /* when it was lent */
	int32_t n_files;            /* the same */
};

enum plog_failure {
	PLOG_WELL,
	PLOG_FAILED, /* by its device */
	PLOG_RAN_OUT, /* of descriptors or space, half way through a change */
};
struct plog {
	struct segment_home home;
	struct plog_config config;
	struct segment *v;
	int32_t n, cap;
	int64_t start, end, recovery_point;
	enum plog_failure failed;
	uint32_t dir_hash; /* staggers the rolls and write-back of similar logs */

	struct segment_writer writer;
	struct prealloc room;
	struct page_cache cache;
	struct read_check check;
	struct uuid active_id; /* file_id of the active segment's .log */
	int64_t first_time_ms; /* max timestamp of the active segment's first batch; TIME_UNKNOWN */
	int64_t created_ms;    /* wall clock of its first append; 0: none yet */
	int64_t jitter_ms;     /* taken off segment.ms for this segment */
	int64_t cached_until_ms; /* monotonic: until then its last page is not probed */

	struct recent_batch *recent; /* a ring: oldest at recent_head; NULL while there is none */
	uint32_t recent_head, n_recent;
	struct read_cursor cursors[CURSORS_MAX];
	uint32_t next_cursor;
	uint32_t generation; /* grows when offsets are taken back */
	int64_t fresh_bytes; /* appended since it was opened */
	uint64_t clock;      /* of uses, for closing files */

	struct plog_flush *flush; /* under way, or NULL */
	struct log_journal *journal; /* NULL until it uses one (journal/log_journal.c) */
	struct files_user files; /* as all of this, the shard's; jobs leave it alone */
	void *owner;             /* who flushes it */
	bool rolled_unflushed, names_changed;
	bool has_unsynced_cut; /* segments went; nothing may be appended before that is durable */
	bool has_torn_tail; /* a full disk kept bytes behind the active segment's end */
	bool owes_rewrite;  /* a full disk kept the start from writing again what it scanned */
	bool is_marked;  /* the file of sync_marker.c was left for the next flush */
	uint8_t n_quick_appends; /* small ones in a row (journal/append_buffer.h) */
	bool is_prepared; /* by plog_prepare_append, for the next append */
	bool is_blank;   /* nothing was ever written to it */
	bool is_unnamed; /* its directory's own name was not synced since it was opened */
	bool is_lowered; /* the file of recovery_point.c is there, since lowered_ms */
	bool has_holes;  /* between batches, as compaction leaves them (holes.c) */
	bool has_unsynced_delete; /* plog_retain has left a sync to its caller */
	int64_t dirty_since_ms;   /* now_ms of the oldest append not flushed; 0: none */
	int64_t exchange_base, exchange_end; /* under way for these offsets; end 0: none */
	int64_t now_ms, lowered_ms; /* now_ms: of the last append */

	struct doomed_segment *doomed;
	int32_t n_doomed, cap_doomed;
	char dir[];
};

static inline struct segment *plog_active(struct plog *l)
{
	return &l->v[l->n - 1];
}
/* First in every call that changes files. */
static inline enum err plog_check_writable(const struct plog *l)
{
	return l->failed ? ERR_IO : l->home.loan ? ERR_PENDING : ERR_OK;
}
static inline const struct log_loader *plog_get_loader(const struct plog *l)
{
	return l->files.home && !l->home.is_blocking ? l->files.home->loader : NULL;
}
static inline int64_t plog_segment_end(const struct plog *l, int32_t i)
{
	return i + 1 < l->n ? l->v[i + 1].base : l->end;
}

/* Marks the log failed when e is ERR_IO; returns e. */
enum err plog_fail(struct plog *, enum err e);
must_check enum err plog_settle_cut(struct plog *);
/* Truncates the active segment's file to its known end.  ERR_NOSPACE: plog_settle_cut retries. */
must_check enum err plog_cut_tail(struct plog *);
enum err plog_fail_midway(struct plog *, enum err e); /* marks it failed and returns ERR_IO */
struct segment *plog_push_segment(struct plog *, int64_t base, int64_t bytes);
/* The segment that holds offset: the last with base <= offset, or the first. */
int32_t plog_segment_of(const struct plog *, int64_t offset);
void plog_close_oldest(struct plog *); /* if many old segments are open */
/* Opens segment i's .log file, closing a file used long ago when many are open; before anything
 * that reads it or writes to it. */
must_check enum err plog_use(struct plog *, int32_t i);
must_check enum err plog_roll(struct plog *, int64_t base);
/* After v[n - 1] has become the active segment by other means than a roll. */
must_check enum err plog_activate(struct plog *);
/* Hops from the last offset entry of the active segment to its end: sets log end and the segment's
 * largest timestamp.  *whole is where the last whole batch ends. */
must_check enum err plog_find_end(struct plog *, int64_t *whole);
void plog_forget_positions(struct plog *);

/* recover.c, scan.c */
must_check enum err plog_load(struct plog *, const struct plog_options *, struct plog_recovery *);
must_check enum err plog_scan(struct plog *, const struct plog_options *, int64_t from,
			      struct plog_recovery *);
/* recovery_point.c: before a truncation to `to`; at a start; once the checkpoint has followed, or
 * `now` */
must_check enum err plog_lower_point(struct plog *, int64_t to);
must_check enum err plog_cap_point(struct plog *, int64_t *recovery_point);
must_check enum err plog_forget_lowered(struct plog *, bool now);
/* segment_swap.c: before offsets that it covers are taken back; blocks */
must_check enum err plog_exchange_undo(struct plog *);
bool plog_holes_is_name(const char *name); /* holes.c */
bool plog_lowered_is_name(const char *name);
/* sync_marker.c: around every sync of what a log holds */
must_check enum err plog_sync_begins(struct env *, const char *dir);
must_check enum err plog_sync_ended(struct env *, const char *dir); /* well */
must_check enum err plog_sync_mark(struct plog_flush *); /* begins, unless it is marked */
must_check enum err plog_sync_rests(struct plog *); /* no next flush is in sight */
must_check enum err plog_rewrite(struct plog *); /* if it owes that; blocks */
bool plog_sync_is_name(const char *name);
/* journal/log_journal.c.  Before a segment with a base below `below` is cut, replaced or deleted:
 * no journal entry is replayed into it any more.  Blocks if there was one. */
must_check enum err plog_revoke_journal(struct plog *, int64_t below);
must_check enum err plog_write_journal_id(struct plog_flush *); /* in the flush's job */
void plog_journal_note_flush(struct plog *, const struct plog_flush *); /* it has succeeded */
bool plog_may_buffer(const struct plog *); /* its next append */
void plog_journal_note_cut(struct plog *);
void plog_journal_close(struct plog *); /* all of the log is synced */
void plog_journal_free(struct plog *);
/* flush.c */
must_check enum err plog_sync_segment(struct segment *); /* blocks; its files stay open */
/* The directory's own name, whose it is, and the names in it; blocks. */
must_check enum err plog_sync_home(struct env *, const char *dir);
