/* consumer.h - reads partitions in order, each from its leader: all of them, or those that a group
 * gave to its member. */
#pragma once
#include "tests/sim/workload/client.h"

struct reading {
	int64_t offset; /* next */
	int64_t first;  /* where it began */
};
struct asked_for { /* the last time; a broker's session remembers the same */
	bool is_told;
	int64_t offset;
	int32_t epoch;
	int32_t max_bytes;
};
struct consumer;
struct round { /* one request at a time to each broker */
	struct consumer *consumer;
	int broker;
	bool is_in_flight;
	bool is_void; /* begun anew meanwhile: what the answer says of the session is of before */
	int32_t session_id, session_epoch; /* 0: a full request, which may begin a session */
	int32_t max_bytes;                 /* of the request in flight */
	struct asked_for asked[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
};
struct consumer {
	struct client client;
	struct prng limits; /* draws the byte limits of requests, and nothing else */
	bool has_sessions;
	bool is_member; /* it reads what is_mine, and nothing else */
	bool is_committed; /* isolation.level=read_committed */
	bool is_last;      /* it begins when all is over */
	bool is_mine[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct reading reading[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct round round[SIM_BROKERS_MAX];
	struct timer retry;
};

void consumer_init(struct consumer *, struct cluster *, const char *name);
void consumer_forget(struct consumer *); /* a new process of it begins */
void consumer_read(struct consumer *);   /* goes on; what is_mine may have changed */
