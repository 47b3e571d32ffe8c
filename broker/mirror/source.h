/* source.h - a Kafka client of a mirror's source cluster, on one shard.
 *
 * It connects to the bootstrap addresses, authenticates, negotiates API versions with each broker,
 * checks the cluster id, and keeps one connection for each broker and lane.  Callbacks run on the
 * env's thread, never from inside the call that caused them, and may free the source.  The
 * exception is `build`: it may run inside source_send, and must not call the source.
 *
 * Calls to one broker and lane are sent in order, without waiting for responses.  After a failed
 * connection, and while the source throttles, new calls wait here: callers may retry at once. */
#pragma once
#include "broker/peer/peer_client.h"
#include "cluster/records.pb-c.h"
#include "kafka/metadata.h"

#define SOURCE_ANY_BROKER (-1)
#define SOURCE_ADDRESS(i) (-2 - (i)) /* as a broker: one of source_count_addresses */
#define SOURCE_ADDRESSES_MAX 64
#define SOURCE_WHY_MAX 512

struct sasl_provider_ops;
struct source;

/* One request.  The caller owns the memory, which must live until `done`. */
struct source_call {
	/* an id from a Metadata or FindCoordinator response, or one of the two above */
	int32_t broker;
	int lane;       /* 0 or 1: a long poll on one lane does not delay the other */
	int16_t key, version_min, version_max; /* the highest version that both know is used */
	/* Builds the request once the version is known. */
	const void *(*build)(struct source_call *, int16_t version);
	/* Throttle times do not count, nor does the time in which a response is arriving.  A call
	 * that was sent and times out ends its connection. */
	int64_t timeout_ms;
	struct arena *arena; /* for the decoded response */
	/* `response` is NULL after an error, which source_get_problem explains.  Its strings and
	 * records point into the frame, which is gone when done returns unless buf_get keeps it.
	 * ERR_DENIED: TLS or SASL failed; ERR_INVALID: unusable options, or a different cluster;
	 * ERR_UNSUPPORTED: no version in common; ERR_NOT_FOUND: an unknown broker or host. */
	void (*done)(struct source_call *, enum err, const void *response);
	int16_t version;   /* that was used */
	struct buf *frame; /* of the response, during done */
	struct source_pending *pending; /* the source's */
};

/* Copies what it needs of the record.  Unusable options make every call fail. */
struct source *source_new(struct env *, const struct sasl_provider_ops *,
			  const Weir__MirrorRecord *);
void source_free(struct source *); /* calls under way are forgotten; NULL is fine */
/* False: the addresses, credentials or cluster id differ, and a new source is needed. */
bool source_matches(const struct source *, const Weir__MirrorRecord *);
/* The source learns brokers' addresses from the Metadata and FindCoordinator responses that pass
 * through it.  It never lets a Metadata request create a topic. */
void source_send(struct source *, struct source_call *);
void source_cancel(struct source_call *); /* no done follows; fine if it is not under way */
/* Why the last connection or call failed, with the way out and without credentials; empty after a
 * success. */
const char *source_get_problem(const struct source *);
/* The bootstrap addresses, and those of all brokers that the source has ever listed; at most
 * SOURCE_ADDRESSES_MAX. */
int32_t source_count_addresses(const struct source *);
/* How many connections have ended.  A source cannot restart without raising it. */
int64_t source_count_disconnects(const struct source *);
