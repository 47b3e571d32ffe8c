/* positions.h - locates offsets in the logs of their partitions, by querying the leaders on this
 * broker or on others. */
#pragma once
#include "broker/api/api.h"
#include "cluster/rpc.pb-c.h"

struct position { /* one question; `said` gets the answer, or stays without one */
	Weir__Position *said;
	int32_t leader; /* as the asker's image has it; -1: nobody */
};
/* Only of this broker's own partitions, or of everybody's; all memory is the request's.  Ends with
 * `done`, at once or later, at the latest after a second or when the asker has gone. */
void positions_ask(struct req *, struct position *, int32_t n, bool only_here,
		   void (*done)(struct req *, void *arg), void *arg);
/* Between two slices of work.  Nobody waits for the broker's own look, so it leaves the processor
 * to others. */
static inline int32_t positions_pause_ms(const struct req *q)
{
	return q->client ? 0 : 1;
}
