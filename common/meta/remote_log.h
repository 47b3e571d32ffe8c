/* remote_log.h - the part of a partition's log that lies in the object store.
 *
 * The metadata names every object before it is written and until it is deleted: as the upload, a
 * segment, the checkpoint or garbage.  So no broker lists the store.  Segments are consecutive, do
 * not overlap, and have only records below the last stable offset.
 *
 * While a remote log is open, its start is the partition's log start, and no replica deletes local
 * records at or above its end.  No election shortens it.  The row outlives a deleted topic until
 * its objects are gone. */
#pragma once
#include "common/base/arena.h"
#include "common/meta/image.h"

#define REMOTE_SEGMENTS_MAX 4000000 /* of a cluster: about 100 MB in a snapshot */
#define REMOTE_FORGET_WINDOW 8192   /* only garbage in so many first places can be forgotten */
#define REMOTE_TXNS_MAX 1024        /* in open_txns */

struct remote_segment {
	uint64_t id;               /* the version that began its upload, above 32 random bits */
	int64_t base, end;         /* the object may have more records, which do not count */
	int64_t max_timestamp_ms;  /* the time of the upload if no record has a timestamp */
	int32_t bytes, last_epoch; /* the leader epoch at end - 1; -1: unknown */
};

struct remote_garbage {
	uint64_t id;
	int64_t due_ms;    /* by the cluster's clock */
	bool is_abandoned; /* an upload that may still complete, so a purge does not advance it */
};

struct remote_pages { /* private: a list in pages that versions of a row share */
	struct meta_rows *pages;
	int32_t first, n; /* first: the unused places in the first page */
};

struct remote_log { /* a row of image.remote_logs, which is sorted by topic id and partition */
	struct meta_row row;
	struct uuid topic_id;
	int32_t partition;
	int64_t version;   /* from 1; grows with every change */
	uint64_t store_id; /* common/tier/object.h */
	bool is_open;
	int64_t start, end; /* equal exactly if there is no segment */
	int64_t bytes;      /* of the segments */
	int32_t n_segments, n_garbage;
	uint64_t upload_id;     /* begun and not committed; 0: none */
	int64_t upload_keep_ms; /* for how long that upload stays garbage if it is abandoned */
	uint64_t checkpoint_id; /* the newest object, if that is not a segment; or 0 */
	uint32_t description;   /* a hash of the state that the newest object describes */
	int64_t uploaded_ms;    /* when the last segment was committed, or the log was opened */
	int64_t deleted_ms;     /* when its topic was deleted; 0: it exists */
	int64_t trash_ms;       /* of a deleted topic: its time in the trash; -1: the broker's */
	int64_t trash_floor_ms; /* with -1: the broker's value at the deletion; 0: not recorded */
	struct str deleted_name;
	Weir__RemoteTxns *open_txns; /* for a leader that has lost their markers; NULL: none */
	struct remote_pages segments, garbage; /* use the functions below */
};

const struct remote_log *remote_log_find(const struct image *, struct uuid topic_id,
					 int32_t partition);
struct remote_segment remote_log_get_segment(const struct remote_log *, int32_t place);
struct remote_garbage remote_log_get_garbage(const struct remote_log *, int32_t place); /* by due */
/* Each returns the place of the first such segment, or n_segments. */
int32_t remote_log_find_offset(const struct remote_log *, int64_t offset); /* end > offset */
/* last_epoch > epoch.  A truncated segment's is unknown, so it counts as that of the next one, or
 * as the highest: its index may then have no such epoch. */
int32_t remote_log_find_epoch(const struct remote_log *, int32_t epoch);
/* At `from` or later, with max_timestamp_ms >= timestamp_ms. */
int32_t remote_log_find_time(const struct remote_log *, int32_t from, int64_t timestamp_ms);
int32_t remote_log_find_due(const struct remote_log *, int64_t time_ms); /* garbage due later */
/* Returns its place within REMOTE_FORGET_WINDOW, or -1. */
int32_t remote_log_find_garbage(const struct remote_log *, uint64_t id);
/* The topic's row with the lowest partition number from `partition` on, or NULL. */
const struct remote_log *remote_log_find_next(const struct image *, struct uuid topic_id,
					      int32_t partition);
#define REMOTE_LOGS_FOR(r, image, topic_id)                                                        \
	for (const struct remote_log *(r) = remote_log_find_next(image, topic_id, 0); (r);         \
	     (r) = remote_log_find_next(image, topic_id, (r)->partition + 1))

/* Of an existing topic, or of a deleted one with remote logs; else null.  It ends in a NUL. */
struct str remote_logs_get_topic_name(const struct image *, struct uuid topic_id);
bool remote_logs_have_open(const struct image *, struct uuid topic_id);
bool image_has_store(const struct image *); /* on any broker */
int64_t remote_logs_count_segments(const struct image *);
/* That of the rows which are open or have garbage; 0: there is none, so no store is needed. */
uint64_t remote_logs_get_store_id(const struct image *);
static inline bool remote_logs_are_in_use(const struct image *im)
{
	return remote_logs_get_store_id(im) != 0;
}

/* The row is from a snapshot without segments and garbage, and has only their totals. */
static inline bool remote_log_is_summary(const struct remote_log *r)
{
	return r->segments.n != r->n_segments || r->garbage.n != r->n_garbage;
}

bool remote_logs_have_summary(const struct image *);

bool remote_txns_are_valid(const Weir__RemoteTxns *); /* NULL is */
/* Each returns one allocation, from the heap if the arena is NULL. */
Weir__RemoteTxns *remote_txns_new(size_t capacity, struct arena *);
Weir__RemoteTxns *remote_txns_copy(const Weir__RemoteTxns *, struct arena *); /* NULL if empty */
void remote_txns_add(Weir__RemoteTxns *, int64_t producer_id, int32_t epoch, bool is_commit);

/* A record that changes nothing.  It borrows from the row. */
Weir__RemoteLogRecord remote_log_make_record(const struct remote_log *);
must_check enum err remote_logs_apply(struct meta_rows **, const Weir__RemoteLogRecord *);
void remote_logs_dump(const struct meta_rows *, bool with_segments,
		      void (*each)(void *, const Weir__MetadataRecord *), void *arg);
/* As image_dump, but of remote logs only the totals. */
void image_dump_summary(const struct image *, void (*each)(void *, const Weir__MetadataRecord *),
			void *arg);
