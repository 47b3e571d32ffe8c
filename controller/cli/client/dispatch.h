/* dispatch.h - requests to coordinators and partition leaders, which are followed when they move.
 *
 * A broker that is down is not waited for unless the caller says so: commands are needed most
 * during an outage.  Results are in cli->mem. */
#pragma once
#include "controller/cli/client/coordinator_lookup.h"
#include "controller/cli/client/requests.h"

/* Names the broker on stderr, once per command, for output that shows its values as unknown. */
void dispatch_warn_silent(struct cli *, int32_t broker);

/* Returns an exit code. */
must_check int dispatch_find_coordinator(struct cli *, enum coordinator_kind, const char *key,
					 struct coordinator **);
/* Sends a request about c->key, and updates c->id if the coordinator has moved.  The last response
 * may still hold a coordinator error. */
must_check enum err dispatch_to_coordinator(struct cli *, struct coordinator *c, struct kafka_call,
					    int64_t timeout_ms);
struct coordinator_request {
	struct coordinator *to;
	struct kafka_call call; /* a missing `out` is allocated */
	bool may_repeat;        /* at the next coordinator, if a change has an unknown outcome */
	enum err err;
};
/* The same for many requests, which share their round trips and retries. */
void dispatch_to_each_coordinator(struct cli *, struct coordinator_request *, int n,
				  int64_t timeout_ms);
bool dispatch_is_coordinator_moving(int error);
/* Sends a listing request to the brokers in service, and waits briefly for loading coordinators.
 * A response with an error code fails its part with ERR_INVALID. */
struct cluster_parts dispatch_to_coordinators(struct cli *, struct kafka_call, int64_t timeout_ms);

enum { DISPATCH_LEADER = -1, DISPATCH_SKIP = -2 };
struct partition_task {
	struct partition_query query;
	int32_t replica; /* the broker to send it to, or one of DISPATCH_* */
	const void *arg; /* if set, replaces the builder's; a request's tasks have the same one */
	/* Kafka's code.  NETWORK_EXCEPTION: no response; LEADER_NOT_AVAILABLE: also never sent. */
	int error;
	const void *result; /* the partition's entry of the response; NULL after an error */
	int32_t broker;     /* of the last attempt */
	bool is_pending;
};
struct partition_tasks {
	struct partition_task *v;
	int n;
	int64_t leader_wait_ms; /* how long to wait for a successor of a leader that is down */
};
void dispatch_add_task(struct cli *, struct partition_tasks *, struct str topic, int32_t partition,
		       int32_t replica, int64_t position);

/* An API whose response has `topics`, each with a `name` and `partitions`. */
struct partition_api {
	enum api_key key;
	int batch_max; /* partitions per request */
	/* The call needs no `out`. */
	struct kafka_call (*build)(struct cli *, const struct partition_query *, int n,
				   const void *arg);
	bool (*may_send)(struct cli *, const void *arg); /* before each attempt; NULL: always */
};
/* Sends the tasks to their brokers concurrently, and warns of those that do not respond. */
void dispatch_to_partitions(struct cli *, struct partition_tasks *, const struct partition_api *,
			    const void *arg, int64_t timeout_ms);
/* A task's `arg` points to a read_limit. */
void dispatch_list_offsets(struct cli *, struct partition_tasks *, enum read_limit,
			   int64_t timeout_ms);
/* For positions that are times, which may each need a download from the object store.  Each task
 * has its own request and timeout, so a partition may occur repeatedly. */
void dispatch_find_times(struct cli *, struct partition_tasks *);
/* After one of these two; -1: an error, or no such record. */
int64_t dispatch_get_offset(const struct partition_task *);
void dispatch_describe_producers(struct cli *, struct partition_tasks *);
