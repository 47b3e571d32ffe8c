/* positions.h - locates offsets in the logs of their partitions, by querying the leaders on this
 * broker or on others. */
#pragma once
#include "broker/api/api.h"
#include "cluster/rpc.pb-c.h"
#include "kafka/apis.h"

struct position { /* one question; `said` gets the answer, or stays without one */
	Weir__Position *said;
	int32_t leader; /* as the asker's image has it; -1: nobody */
};
/* Only of this broker's own partitions, or of everybody's; all memory is the request's.  Ends with
 * `done`, at once or later, at the latest after positions_timeout_ms or when the asker has gone. */
void positions_ask(struct req *, struct position *, int32_t n, bool only_here,
		   void (*done)(struct req *, void *arg), void *arg);
/* A Kafka client waits for the response, which has no way to say that it is incomplete.  Weir's own
 * requests prefer a quick one. */
static inline bool positions_must_be_whole(const struct req *q)
{
	return q->client && q->head.api_key != API_WEIR_CONTROL;
}
static inline int32_t positions_timeout_ms(const struct req *q)
{
	return positions_must_be_whole(q) ? 5000 : 1000;
}
static inline struct str position_share_group(const Weir__Position *p)
{
	return (struct str){ (const char *)p->share_group.data, p->share_group.len };
}
/* Between two slices of work.  Nobody waits for the broker's own look, so it leaves the processor
 * to others. */
static inline int32_t positions_pause_ms(const struct req *q)
{
	return q->client ? 0 : 1;
}
