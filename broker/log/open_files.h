/* open_files.h - the budget of file descriptors for one shard's logs: decides which log closes its
 * files.
 *
 * Each log counts its own (files_user.n).  Whoever used files last is last in the list, so the
 * first ones give theirs up when there are more than n_max, and when nobody used them for a while:
 * an idle partition has none.  What was written and not yet flushed must not lose its descriptor:
 * an fsync through a new one tells of failed writes of before only while the kernel remembers the
 * inode (Linux from 4.17 on, and it may forget).  So a log with such bytes is flushed first, and
 * closed when that went well.
 *
 * Pure bookkeeping, no locks: one shard, one thread.  A log that a job is opening or closing
 * belongs to nobody (files_user.home is NULL). */
#pragma once
#include "common/base/list.h"

#define FILES_IDLE_TICKS 10  /* unused so long: closed */
#define FILES_DIRTY_TICKS 60 /* the same where it takes a flush */
#define FILES_SCARCE_TICKS 2 /* replaces both while the process is short of descriptors */
#define FILES_FLUSHES_MAX 64 /* at once, to make room */
#define FILES_MIN 16         /* of a shard's budget */
#define FILES_SQUEEZED_MIN 3 /* the same after a squeeze: one segment with its indexes */

struct files_user {              /* part of a log */
	struct list node;        /* self-linked: holds none */
	struct open_files *home; /* NULL: nobody's */
	int32_t n, n_counted;    /* descriptors; those that home knows of */
	int64_t used;            /* home's tick of the last use */
	bool is_asked;           /* to be flushed, and then closed */
};
struct open_files {
	struct log_loader *loader; /* of cold data (lookup.h); NULL: reads block */
	struct list users;         /* least recently used first */
	struct list asked;         /* being flushed to be closed */
	int32_t n;                 /* of all users */
	int32_t n_max;             /* n_limit, less after a squeeze: it comes back by and by */
	int32_t n_limit;
	int32_t n_asked, n_leaving; /* users; the descriptors that they will close */
	int32_t n_lent;             /* descriptors of logs that jobs have borrowed; not part of n */
	int64_t tick;
	bool is_scarce;
	/* Closes what needs no flush; false: there is more. */
	bool (*close)(struct files_user *);
	/* Begins to flush; open_files_flushed follows, sooner or later. */
	void (*flush)(struct files_user *);
};

void open_files_init(struct open_files *, int32_t n_max, bool (*close)(struct files_user *),
		     void (*flush)(struct files_user *));
/* After whatever may have opened or closed files of this user: others make room for it. */
void open_files_use(struct files_user *);
void open_files_flushed(struct files_user *); /* however it ended */
/* From close(): a job will close the rest.  open_files_leave or open_files_flushed follows. */
void open_files_note_closing(struct files_user *);
void open_files_make_room(struct open_files *); /* if there are too many */
/* No descriptor was left in the process: closes a part of those unused longest, but not the
 * user's.  False: nobody has any to give. */
bool open_files_squeeze(struct files_user *);
/* The same after a job has met the shortage.  True also if files are about to be closed. */
bool open_files_reclaim(struct open_files *);
/* Once a second.  `is_scarce`: the process is about to reject connections, or does. */
void open_files_tick(struct open_files *, int32_t n_limit, bool is_scarce);
void open_files_join(struct open_files *, struct files_user *);
void open_files_leave(struct files_user *); /* nobody's from now on; twice is fine */
void open_files_leave_all(struct open_files *);
