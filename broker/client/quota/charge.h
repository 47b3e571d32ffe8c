/* charge.h - enforces client quotas: usage is charged in one place, when a response is sent.
 *
 * All connections of a shard with the same principal and client id share a struct usage: counters
 * for /metrics and `weir quotas top`, and the buckets of the quotas that apply to them.  Brokers
 * are not charged, and a forwarded request was charged by the broker that received it.  Without any
 * quota in the cluster the cost is a few additions to this thread's memory. */
#pragma once
#include "broker/client/client.h"

/* For a client whose partitions have to wait. */
#define CHARGE_USED_UP                                                                             \
	STR("The controller_mutation_rate quota is exceeded: try again after throttle_time_ms.")

void charges_start(struct clients *);
void charges_stop(struct clients *); /* no client is left */

/* The reply is about to leave; how many milliseconds its connection has to pause. */
int64_t charge_reply(struct req *, int64_t now_us);
/* The thread turns to other requests and this one waits; or it had nothing to do until now. */
void charge_wait(struct req *);
void charge_rest(struct clients *);

void charge_pause(struct client *, int64_t ms); /* it is about to begin */
/* The quotas for which a connection pauses are no longer those of the cluster. */
bool charge_is_old(const struct client *);
/* A fetch is about to read; lowers what it may.  False: nothing before a pause. */
must_check bool charge_fetch(struct req *, int64_t *bytes_max);
/* The controller is about to make or remove so many partitions for this request.  False: the quota
 * is used up, and this client knows the error for that (KIP-599). */
must_check bool charge_partitions(struct req *, int32_t n, bool knows_error);
int64_t charge_partitions_ms(struct req *); /* after that: for how long */
/* A connection has come; milliseconds until its address may have another.  0: it is welcome. */
int64_t charge_connection(const struct client *);
/* It goes, or goes to another shard. */
void charge_leave(struct client *);
