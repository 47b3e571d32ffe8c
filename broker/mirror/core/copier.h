/* copier.h - decides what the source's responses mean for one mirrored partition.  Pure.
 *
 *   UNCHECKED -> COMPARING -> COPYING <-> AHEAD        any of them -> STOPPED
 *
 * Leader epochs alone cannot prove that the source still has the copy's records: a restored or
 * recreated log uses the same epochs again.  So after every interruption the copier fetches the
 * copy's last batch once more and compares the two.  If they differ, it searches for the first
 * batch that differs, and stops.  It never removes a record by itself. */
#pragma once
#include "broker/core/partition/epoch_cache.h"
#include "common/meta/mirror_status.h"
#include "common/wire/batch.h"
#include "kafka/fetch.h"

#define COPIER_NEVER INT64_MIN
/* For so long, a leader epoch that went back counts as a broker's stale metadata. */
#define COPIER_STALE_METADATA_MS 15000

/* The copy, in both tiers, and the clocks, as they are now. */
struct copy_view {
	int64_t start, high_watermark;
	int64_t local_start;  /* earlier records are only in the object store */
	int64_t n_missing;    /* offsets before local_start that neither tier has */
	int64_t end;          /* where the log continues; after a skip, beyond its last batch */
	int64_t compacted_to; /* here, at most */
	const struct epoch_cache *epochs; /* from local_start on */
	int32_t last_epoch;               /* also of deleted records; or EPOCH_NONE */
	int64_t delete_retention_ms; /* -1: the topic is not compacted */
	int64_t gap_end;             /* records below it may be missing; or MIRROR_NO_GAP */
	bool is_new;                 /* nothing was copied yet, or an operator emptied the log */
	bool follows_deletions;
	int64_t now_ms, wall_ms; /* monotonic; since 1970 */
	int64_t response_age_ms; /* the response at hand may have been on its way for so long */
	int64_t began_wall_ms;   /* when the copy began from nothing; 0: unknown */
	/* The header of the first batch that ends at or after `offset`.  ERR_NOT_FOUND: none. */
	enum err (*read_header)(void *arg, int64_t offset, struct batch *);
	void *arg;
};

enum copier_action {
	COPIER_FETCH,     /* from copier_get_position */
	COPIER_APPEND,    /* the response's records; then copier_note_append */
	COPIER_SKIP,      /* to source_start; then copier_note_skip */
	COPIER_GET_RANGE, /* the source's start and end; then copier_take_range */
	COPIER_GET_RETENTION, /* the source's configs of compaction; then copier_take_retention */
	COPIER_RETRY,     /* after a backoff; first with Metadata, if broker is -1 */
	COPIER_STOP,
};

enum copier_phase {
	COPIER_UNCHECKED,
	COPIER_COMPARING,
	COPIER_LOADING, /* the next batch to compare is cold */
	COPIER_AHEAD,
	COPIER_COPYING,
	COPIER_STOPPED
};

enum copier_wait {
	COPIER_WAITS_NOT,
	COPIER_WAITS_FOR_RESPONSE,
	COPIER_WAITS_FOR_CONNECTION,
	COPIER_WAITS_FOR_LEADER,
	COPIER_WAITS_FOR_METADATA, /* that is not stale */
	COPIER_WAITS_FOR_TOPIC,
	COPIER_WAITS_FOR_DETACH, /* the topic has another id */
	COPIER_WAITS_FOR_PERMISSION,
	COPIER_WAITS_FOR_HIGH_WATERMARK,
	COPIER_WAITS_AFTER_ERROR, /* of the source: `error` */
	COPIER_WAITS_FOR_LOG,     /* the local one could not be read */
	COPIER_WAITS_FOR_EPOCH,
	COPIER_WAITS_FOR_REPLICAS,
	COPIER_WAITS_FOR_SPACE,
};

struct copier {
	enum copier_phase phase;
	/* COPYING, or why it stopped.  It stays while the source is checked again. */
	enum mirror_partition_state verdict;
	enum copier_wait wait;
	int16_t error;
	int64_t waits_since_ms;

	int32_t broker;       /* of the source, to fetch from; -1: unknown */
	int32_t source_epoch; /* of its leader; -1: unknown */
	int64_t regressed_ms; /* since when Metadata has named a lower epoch */
	int64_t source_start, source_end, contact_ms; /* last known; -1, -1, COPIER_NEVER */
	int64_t source_stable; /* its last stable offset in the last fetch; -1: unknown */
	bool ignores_epochs; /* this leader cannot look up the copy's epochs */

	/* The comparison.  Batches below equal_end agree; differs_from is INT64_MAX at first. */
	struct batch probe;
	int64_t equal_end, differs_from;
	bool is_bisecting;
	int64_t diverged_at; /* with DIVERGED */
	bool is_gap_narrow;  /* with DIVERGED: see copier_note_narrow_gap */
	int64_t hole_end;    /* the log ends in missing offsets while this is its end */
	bool is_old_format;  /* with INVALID */

	/* The copy has all that the source had at complete_ms; at mark_ms that took mark_end. */
	int64_t complete_ms, mark_ms, mark_end;
	int64_t contact_age_ms, mark_age_ms; /* response_age_ms at those times */
	int64_t tombstones_ms; /* those that the copy still needs were not compacted before then */
	bool trusts_retention; /* false after an interruption, which may hide a change of configs */
	int64_t newest_ms;     /* of the copied records, on the monotonic clock */
	int64_t copied_end, sample_bytes, sample_offsets; /* for the lag */
};

struct copier_position {
	int64_t offset;
	int32_t last_epoch; /* -1: none is sent */
};

void copier_init(struct copier *, const struct copy_view *);
/* The copy must be compared with the source before anything more is appended. */
void copier_recheck(struct copier *);
void copier_note_wait(struct copier *, enum copier_wait, int64_t now_ms);
/* A request failed, or Metadata has no usable leader: the leader is looked up again. */
void copier_lose_leader(struct copier *, enum copier_wait, int64_t now_ms);
void copier_take_error(struct copier *, int16_t error, int64_t now_ms); /* the same, by its code */
/* From Metadata.  True: the broker or the epoch changed. */
bool copier_take_leader(struct copier *, const struct copy_view *, int32_t leader, int32_t epoch);

/* Before the partition joins a fetch: FETCH, RETRY or STOP. */
enum copier_action copier_start(struct copier *, const struct copy_view *);
struct copier_position copier_get_position(const struct copier *, const struct copy_view *);
/* The response to a fetch from the present position. */
enum copier_action copier_take_response(struct copier *, const struct copy_view *,
					const struct fetch_response_partition *);
enum copier_action copier_take_range(struct copier *, const struct copy_view *, int64_t start,
				     int64_t end);
/* The source's present cleanup.policy and delete.retention.ms; -1 if it does not tell. */
enum copier_action copier_take_retention(struct copier *, const struct copy_view *, bool compacts,
					 int64_t delete_retention_ms);
/* The source's range as of `at_ms`, learnt without a fetch or from a session's silence. */
void copier_note_range(struct copier *, const struct copy_view *, int64_t start, int64_t end,
		       int64_t at_ms);
/* The view is that after the change. */
void copier_note_append(struct copier *, const struct copy_view *, int64_t bytes, int64_t offsets,
			int64_t newest_wall_ms);
void copier_note_skip(struct copier *, const struct copy_view *);
/* The log refused the next batch of `records`: the copier stops. */
void copier_note_refusal(struct copier *, struct str records);
/* Is a transaction that began below the copy's start open in the complete copy, but not at the
 * source?  A reversal can remove its marker, while the new source has a gap for its records. */
bool copier_lacks_marker(const struct copier *, int64_t start, int64_t end, int64_t first_open);
/* A gap has fewer offsets than transactions are open before it: the copier stops, and proposes to
 * truncate at the first of them.  That leaves room, because each transaction that is open there
 * frees the offset of its marker.  No read_committed consumer has read further.  The same goes for
 * a stale copy that was kept with open transactions, and for one that lacks a marker. */
void copier_note_narrow_gap(struct copier *, int64_t first_open);
/* Up to where the log may follow the source's log start now; at most its start if not at all. */
int64_t copier_get_trim(const struct copier *, const struct copy_view *);

/* ---- copier_report.c ---- */

struct copier_report { /* -1: unknown, or none */
	enum mirror_partition_state state;
	int64_t source_age_ms, lag_records, lag_bytes, lag_ms;
	int64_t truncate_offset, gap_end;
};
/* is_idle: the state of the topic or the mirror says not to fetch. */
struct copier_report copier_describe(const struct copier *, const struct copy_view *, bool is_idle);
/* Why it waits or has stopped, and what to do.  `detail`: why the connection failed, or why the log
 * refused a batch. */
void copier_explain(const struct copier *, const struct copy_view *, const char *mirror,
		    const char *detail, char *out, size_t cap);
#define COPIER_REASON_MAX 900
