/* verify_reader.h - a struct verify_log that fetches a partition from its leader or a follower.
 *
 * It holds one response, and requests the next while that is being compared. */
#pragma once
#include "common/base/map.h"
#include "controller/cli/mirror/verify_session.h"
#include "controller/cli/mirror/verify_compare.h"

struct verify_reader {
	struct verify_log log;
	struct verify_session *session; /* has loaded the topic */
	int32_t partition;
	int32_t follower; /* to fetch from, within the leader's bounds; ROUTES_NO_BROKER: none */
	void (*on_fetched)(void *arg, const struct verify_log *, int64_t bytes); /* may be NULL */
	void *arg;
	/* An empty response below the end may mean compaction, or slow tiered storage. */
	int64_t empty_wait_ms; /* for how long to fetch again, before the rest is skipped */
	bool has_skipped;
	/* the response */
	struct fetch_response_partition data;
	int64_t at, n_whole; /* bytes of its records that were read, and that are whole batches */
	int64_t position;    /* the log's, after the last batch */
	bool is_decided;     /* it was read_committed */
	int32_t next_aborted;
	struct map aborting; /* producers whose current transaction is aborted */
	/* the request that was sent ahead */
	bool is_ahead;
	int ahead_version;
	int64_t ahead_offset;
	bool is_ahead_decided;
};

void verify_reader_init(struct verify_reader *, struct verify_session *, int32_t partition);
void verify_reader_fini(struct verify_reader *);
