/* offsets.h - asks the leaders of many partitions for their offsets: ListOffsets, one request for
 * each leader and kind of offset. */
#pragma once
#include "broker/http/request.h"

enum offset_kind { OFFSET_START, OFFSET_END, OFFSET_STABLE, OFFSET_AT_TIME, OFFSET_KINDS };
struct partition_offsets {
	const struct image_topic *topic;
	int32_t number;
	/* The results.  OFFSET_AT_TIME is the end if no record is that new. */
	int error;
	int64_t at[OFFSET_KINDS];
};
struct offsets_query {
	struct partition_offsets *v;
	int32_t n;
	int64_t time_ms; /* negative: OFFSET_AT_TIME is not wanted */
	struct leader_calls *leaders;
};
/* offsets_send -> web_await_calls -> offsets_collect, which fills in the results */
void offsets_send(struct web_request *, struct offsets_query *);
void offsets_collect(struct offsets_query *);

void offsets_get(struct web_request *); /* /v1/offsets */
