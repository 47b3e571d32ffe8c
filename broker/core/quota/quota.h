/* quota.h - client quotas: finds the quota that applies to a client, and computes its throttle
 * time.
 *
 * What is used is booked forward in time (throttle.h): a limit of 10 a second makes 5 of them half
 * a second.  QUOTA_BURST_US of it are free, as Kafka's eleven windows of a second come to; beyond
 * them one waits until the average holds again.  Pure; a bucket may be used by any thread. */
#pragma once
#include "broker/core/quota/throttle.h"
#include "common/meta/security/quotas.h"

#define QUOTA_BURST_US 10000000
#define QUOTA_TIME_MS_MAX 1000 /* one pause for request_percentage; the others have no maximum */

/* The limit that counts, and whose bucket it is: the user's, the client id's, or of both together.
 * Kafka's order, from "this user with this client id" to "any client id".  limit 0: none. */
struct quota_share {
	double limit;
	bool of_user, of_client;
};
/* The user has no type in front ("alice"); neither text is null. */
struct quota_share quota_of(const struct meta_rows *, struct str user, struct str client,
			    enum quota_key);
double quota_of_ip(const struct meta_rows *, struct str ip); /* connections a second; 0: none */

/* Uses n of what the limit allows a second; milliseconds to pause. */
int64_t quota_charge(struct throttle *, double limit, double n, int64_t now_us);
/* The same without using anything. */
int64_t quota_pause(const struct throttle *, int64_t now_us);
/* How much to give at once to somebody who may have some: what is left, but not less than a tenth
 * of a second's worth. */
int64_t quota_room(const struct throttle *, double limit, int64_t now_us);
