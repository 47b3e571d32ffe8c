/* cluster.h - blocking requests to one broker, any broker or several brokers.
 *
 *  1. Addresses come from the Metadata response of the bootstrap listener.  They are chosen by
 *     security protocol only where that gives none, as with nothing but a controller's address.
 *  2. A request to several brokers returns those that did not respond; the command names them.
 *  3. After an unknown outcome, only requests that are safe to repeat are sent again.
 *
 * Each `struct cli` has one cluster, which view_load sets up; a command without a view calls
 * cluster_set_bootstrap.  Responses and texts are in cli->mem, and the cluster keeps no pointer to
 * them.  --timeout limits every timeout_ms.  Nothing is printed unless an exit code is returned. */
#pragma once
#include "common/client/routes.h"
#include "controller/cli/client/link_targets.h"
#include "controller/cli/client/requests.h"

#define CLUSTER_ANY_BROKER (-2) /* not -1, which is the leader of a partition that has none */
#define CLUSTER_REQUEST_MS 10000

/* In messages, `suffix` follows "broker 2": " of the source", or "". */
struct cluster *cluster_open(const char *suffix);
void cluster_close(struct cluster *);
const char *cluster_get_suffix(const struct cli *);
/* The address at index `first` is tried first. */
void cluster_set_bootstrap(struct cli *, const struct broker_addresses *, int first);
/* Makes the broker that sent this Metadata the first choice, and learns from the response. */
void cluster_prefer_broker(struct cli *, struct addr, const struct metadata_response *);
/* Supplies the leaders, the brokers in service, and the addresses of fenced brokers. */
void cluster_set_image(struct cli *, const struct image *);
/* For a cluster that may be an older Kafka: from now on a call's version is an upper limit. */
void cluster_negotiate_versions(struct cli *);
/* It learns from every Metadata response that passes through this module. */
struct routes *cluster_get_routes(struct cli *);
/* Port 0: the broker has no address. */
struct addr cluster_find_address(struct cli *, int32_t broker);

/* One request and its outcome. */
struct cluster_part {
	int32_t broker; /* or CLUSTER_ANY_BROKER, except in cluster_send_each */
	struct addr to; /* if given, `broker` is ignored; afterwards the address that was used */
	struct kafka_call call;
	/* ERR_NOT_FOUND: no address; ERR_REFUSED: nothing listens, or --saved without `to`. */
	enum err err;
	const char *problem; /* with err: "host:port: cause" */
	int16_t refusal;     /* with ERR_INVALID: the error code that failed a listing */
	bool is_rejected;    /* by TLS or SASL, so that a retry cannot help */
	bool is_sent;        /* it may have taken effect */
	bool is_routed;      /* `to` was looked up, and will be if the part is sent again */
};
struct cluster_parts {
	struct cluster_part *v;
	int n, n_failed;
};

/* Allocates the call's `out`. */
void cluster_add_part(struct cli *, struct cluster_parts *, int32_t broker, struct kafka_call);

/* CLUSTER_ANY_BROKER tries each address once, for timeout_ms each and --timeout in all.  After a
 * broker has timed out, reads from it fail at once for as long again, or until a new view. */
must_check enum err cluster_send(struct cli *, struct cluster_part *, int64_t timeout_ms);
/* The same for callers that need only the error. */
must_check enum err cluster_request(struct cli *, int32_t broker, struct kafka_call,
				    int64_t timeout_ms);
/* The same for an address, which need not belong to the cluster. */
must_check enum err cluster_request_at(struct cli *, struct addr, struct kafka_call,
				       int64_t timeout_ms);
/* Checks that a broker responds at the address. */
must_check enum err kafka_knock(struct cli *, struct addr, int64_t deadline_ms);
/* Serves the brokers concurrently, so that silent ones cost one timeout in all.  The parts of one
 * broker are sent in order, and share its first failure.  Those about groups and offsets are
 * pipelined, and each response has its own timeout.  Sets n_failed. */
void cluster_send_each(struct cli *, struct cluster_parts *, int64_t timeout_ms);
/* The same request to all brokers in service; allocates each part's call.out. */
struct cluster_parts cluster_request_all(struct cli *, struct kafka_call, int64_t timeout_ms);
/* "broker 2" or "brokers 2,3". */
const char *cluster_name_failed(struct cli *, const struct cluster_parts *);
/* For pipelined or very long requests: a connection to part->broker or part->to.  Pass it to
 * connection_pool_return afterwards, also after a failure. */
must_check enum err cluster_connect(struct cli *, struct cluster_part *, struct kafka *,
				    int64_t timeout_ms);
/* Records an error of that connection in the part, and closes the connection. */
void cluster_fail_part(struct cluster_part *, struct kafka *, enum err);

/* From the last Metadata response about the topic, else from the view; -1: none. */
int32_t cluster_find_leader(struct cli *, struct str topic, int32_t partition);
/* Requests Metadata from any broker; n = -1: of all topics.  The response is in call.out. */
struct cluster_part cluster_load_metadata(struct cli *, const char *const *topics, int32_t n,
					  int64_t timeout_ms);

/* For retry loops: true, after a pause, if routes_classify_error allows another attempt and there
 * is time for it.  The caller then looks up the leader or coordinator again. */
bool cluster_await_retry(int api_key, int error_code, int64_t deadline_ms);
