/* share_session.h - the share sessions of one broker: at most one for each group and member.
 *
 * A session has an epoch, which ShareFetch and ShareAcknowledge advance together, and the
 * partitions that a ShareFetch reads.  It ends when the member closes it, or with the connection
 * that opened it; the member's records are then released.  A session that is opened in place of
 * another takes over its records.
 *
 * Pure, and not thread-safe.  A request holds the member's entry from share_session_enter to
 * share_session_leave, and a release is due only when no request holds it. */
#pragma once
#include "common/base/arena.h"
#include "common/base/list.h"
#include "common/wire/kerr.h"

#define SHARE_EPOCH_OPEN 0
#define SHARE_EPOCH_CLOSE (-1)
#define SHARE_SESSION_PARTITIONS_MAX 10000 /* of one session */
#define SHARE_TABLE_PARTITIONS_MAX 1000000 /* of all sessions together */

struct session_partition {
	struct uuid topic_id;
	int32_t partition;
};
int session_partition_compare(const void *, const void *); /* for qsort */

struct share_session_table;
struct share_session_table *share_session_table_new(int32_t sessions_max, uint64_t seed);
void share_session_table_free(struct share_session_table *); /* asserts that it is empty */

struct share_session_hold {
	struct share_session *entry;
	struct str group, member; /* in the entry, until share_session_leave */
	uint64_t number;          /* of the session; above that of every earlier one */
	/* A session that has just ended or was replaced while other requests hold it, or 0.  They
	 * should stop waiting for records. */
	uint64_t displaced;
	bool has_backlog; /* the last fetch filled its response; share_session_leave stores it */
};
struct share_session_request {
	struct str group, member;
	int32_t epoch;
	bool is_fetch;
	/* Of a ShareFetch.  Both are sorted, and `added` has no duplicates. */
	const struct session_partition *added, *forgotten;
	int32_t n_added, n_forgotten;
	struct list *opened; /* the sessions of the request's connection */

	struct share_session_hold hold;
	/* Results of a ShareFetch that does not close: a sorted copy of the session's partitions,
	 * and the index of the one to serve first, which rotates. */
	struct session_partition *partitions;
	int32_t n_partitions, first;
	const char *message; /* with an error; static text */
};
/* A request that fails changes nothing and holds nothing. */
must_check enum kerr share_session_enter(struct share_session_table *,
					 struct share_session_request *, struct arena *);
/* Ends and holds one session of a connection that is gone.  False: none is left. */
bool share_session_end_next(struct share_session_table *, struct list *opened,
			    struct share_session_hold *);
bool share_session_is_open(const struct share_session_hold *);
/* Returns the number of the session up to which the member's records must be released now, or 0. */
must_check uint64_t share_session_leave(struct share_session_table *, struct share_session_hold *);
