/* routes.h - where a client sends its requests, and how it reacts to an error.
 *
 * The table holds a cluster's bootstrap addresses, brokers and partition leaders.  It learns them
 * from responses, so all addresses belong to the listener that the client was given.  Pure: no I/O
 * and no clock.  It lives on the heap; a pointer into it is valid until it learns again. */
#pragma once
#include "common/base/map.h"
#include "common/env/env.h"
#include "kafka/find_coordinator.h"
#include "kafka/metadata.h"

#define ROUTES_NO_BROKER (-1)
#define ROUTES_BROKERS_MAX 4096

struct routes_broker {
	int32_t id; /* ROUTES_NO_BROKER: a bootstrap address */
	struct peer_addr address;
	bool is_listed; /* in the last Metadata response, or learned since */
};

struct routes {
	struct routes_broker *v; /* the bootstrap addresses, then the brokers */
	int32_t n, n_bootstrap;
	struct strmap topics;
	struct str cluster_id; /* borrowed; if set, responses of other clusters are rejected */
};

void routes_init(struct routes *);
void routes_fini(struct routes *);

/* Both ignore an address that cannot be dialled.  Bootstrap addresses are added first. */
void routes_add_bootstrap(struct routes *, struct str host, int32_t port);
void routes_learn_broker(struct routes *, int32_t id, struct str host, int32_t port);
/* Any response may be stale, so brokers that it omits stay known.  False: it is another
 * cluster's, and nothing was learned. */
bool routes_learn_brokers(struct routes *, const struct metadata_response *);
/* Ignores older epochs, and keeps the last leader of a partition that has none.
 * Returns the number of partitions whose leader changed. */
int32_t routes_learn_leaders(struct routes *, const struct metadata_response *);
void routes_learn_coordinators(struct routes *, int version,
			       const struct find_coordinator_response *);
void routes_forget_leaders(struct routes *);

/* Whether the response omits the broker of one of the topic's replicas.  That broker may be down.
 * It may also have replaced the leader, if the responding broker is cut off from its cluster. */
bool routes_omits_replica(const struct metadata_response *, const struct metadata_response_topic *);
/* The sum of the topic's leader epochs, which every election raises. */
int64_t routes_sum_epochs(const struct metadata_response_topic *);

const struct peer_addr *routes_find_broker(const struct routes *, int32_t id); /* or NULL */
/* ROUTES_NO_BROKER if none is known. */
int32_t routes_find_leader(const struct routes *, struct str topic, int32_t partition);
/* For a request to any broker: all addresses, cyclically.  The table must not be empty. */
const struct peer_addr *routes_get_candidate(const struct routes *, uint32_t turn);
bool routes_is_same_address(const struct peer_addr *, const struct peer_addr *);

enum routes_action {
	ROUTES_DONE,
	ROUTES_RETRY,   /* at the same broker, after a pause */
	ROUTES_REFRESH, /* look up the leader or coordinator, then retry */
	ROUTES_FAIL,
};

/* Whether a request may be sent again although it may have taken effect. */
bool routes_is_repeatable(int api_key);
/* For Kafka's error code in a response.  A lost response counts as NETWORK_EXCEPTION. */
enum routes_action routes_classify_error(int api_key, int error_code);
