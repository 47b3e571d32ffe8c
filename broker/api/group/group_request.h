/* group_request.h - passes a request to the coordinators of its groups.
 *
 *   g = group_request_new(q, n, prepare, refused)  ->  return group_request_send(g, finish)
 *
 * `prepare` names the i-th group and its operation.  The coordinator (broker/coord) writes the
 * response, or `refused` reports that this broker is not the coordinator.  Groups are served in
 * turn: they share the request's memory, and their coordinators run on different threads. */
#pragma once
#include "broker/api/api.h"
#include "broker/coord/coord.h"

struct group_request {
	/* prepare sets group, work, in, out; done and the rest are ours */
	struct coord_request ask;
	struct req *q;
	/* the coordinators' topic: COORD_TOPIC unless set after group_request_new */
	struct str home;
	int32_t i, n;
	/* -1: the one that the group's name hashes to; prepare may name another */
	int32_t partition;
	void (*prepare)(struct group_request *);
	void (*refused)(struct group_request *, enum kerr);
	void *arg; /* the asker's */
	void (*finish)(struct req *); /* the reply is complete; may be NULL */
	/* Instead: all are answered, and the request goes on until it calls req_done. */
	void (*then)(struct group_request *);
	bool is_walking, is_back;
	struct call hurry; /* of an answer that may wait */
	bool is_hurrying, is_over;
};
struct group_request *group_request_new(struct req *, int32_t n,
					void (*prepare)(struct group_request *),
				void (*refused)(struct group_request *, enum kerr));
enum api_ret group_request_send(struct group_request *, void (*finish)(struct req *));
