/* share_consumer_priv.h - the state of a share consumer, for its files.
 *
 *   share_consumer.c    the poll loop
 *   share_link.c        a connection with one request in flight
 *   share_metadata.c    brokers, partitions and their leaders
 *   share_membership.c  the coordinator: heartbeats, the assignment, the backlog
 *   share_broker.c      the share session with one broker, and its fetches
 *   queued_acks.c       acknowledgements, and their results */
#pragma once
#include "common/client/routes.h"
#include "controller/cli/client/share/acquired_records.h"
#include "controller/cli/client/requests.h"
#include "controller/cli/client/share/share_consumer.h"

#define SHARE_BROKERS_MAX 1024
#define SHARE_RETRY_MS 100
#define SHARE_API_VERSION 2 /* of ShareFetch and ShareAcknowledge: the first with a record limit */

struct share_link;
typedef void share_handler(struct share_consumer *, struct share_link *, const void *response);

struct share_link {
	struct kafka conn; /* its fd is -1 while it is closed */
	struct peer_addr address;
	struct kafka_call call;     /* in flight */
	share_handler *on_response; /* NULL: no request is in flight */
	/* The connection failed, and is closed. */
	void (*on_lost)(struct share_consumer *, struct share_link *);
	int64_t sent_ms, deadline_ms;
	int64_t retry_ms; /* nothing is sent before it */
	int n_failures;   /* since the last response */
};

struct subscribed_partition {
	bool is_assigned;
	bool is_empty;                /* its last fetch found no record */
	int32_t leader, leader_epoch; /* the newest that any broker has reported; -1: none */
	struct share_backlog backlog;
};

struct subscribed_topic {
	struct uuid id;     /* zero: not known yet */
	int64_t missing_ms; /* since when no broker has reported it; 0: it is there */
	struct subscribed_partition *partitions;
	int32_t n_partitions;
};

struct queued_ack {
	struct share_source source;
	int64_t first, last;
	enum share_action action;
	uint64_t order;
	bool is_sent;
};

/* A partition that a broker has named itself the leader of, on the current connection. */
struct led_partition {
	int32_t leader_epoch; /* -1: no longer */
	bool is_in_session;
};

struct share_broker {
	struct share_link link;
	int32_t id;
	int32_t session, session_epoch; /* the epoch of the next request; 0: no session is open */
	int64_t metadata_at_ms;
	struct map led;     /* by share_get_partition_key */
	int32_t n_reserved; /* records that the fetch in flight may bring */
	struct queued_ack *acks;
	size_t n_acks, acks_cap;
};

struct share_consumer {
	struct share_consumer_conf conf;
	struct cli cli; /* a copy with its own memory, which each poll resets */
	struct acquired_reader reader;
	struct routes routes; /* its own, because it may run on any thread */
	struct subscribed_topic *topics;
	struct share_broker *brokers[SHARE_BROKERS_MAX];
	int n_brokers, next_fetcher;
	int32_t n_sessions;
	uint64_t n_acks;

	struct share_link lookup; /* to any broker, for Metadata and FindCoordinator */
	uint32_t lookup_turn;
	int64_t metadata_at_ms, find_at_ms;
	bool doubts_lookup; /* its broker may have stale metadata */

	struct share_link coordinator; /* its port is 0 while it is not known */
	char member_id[UUID_TEXT];
	int32_t member_epoch; /* 0: it has to join */
	int64_t heartbeat_at_ms;
	bool lacks_partitions; /* the assignment is newer than the metadata */
	bool may_be_member, awaits_backlog, has_backlog, is_closing;

	enum kerr failure;
	const char *failed_topic;
	char problem[512];
};

static inline uint64_t share_get_partition_key(int32_t topic, int32_t partition)
{
	return (uint64_t)topic << 32 | (uint32_t)partition;
}

/* ---- share_link.c ---- */

void share_note_problem(struct share_consumer *, const char *format, ...) printf_like(2, 3);
/* Notes an error of a response, and fails the consumer if `is_fatal`.  `topic` may be NULL. */
void share_note_error(struct share_consumer *, bool is_fatal, const char *topic, int error,
		      struct str message, const char *what);
bool share_link_is_ready(const struct share_link *);
/* Connects if it has to.  A failure is reported to on_lost, perhaps from inside this call. */
void share_link_send(struct share_consumer *, struct share_link *, struct kafka_call,
		     int64_t timeout_ms, share_handler *);
/* Handles a readable connection, or else a request that has timed out. */
void share_link_check(struct share_consumer *, struct share_link *, bool is_readable);
/* Closes the connection, delays the next one, and calls on_lost. */
void share_link_drop(struct share_consumer *, struct share_link *);
/* Short at first, so that a hanging broker does not hold up the others for long. */
int64_t share_link_get_short_timeout(const struct share_consumer *, const struct share_link *);

/* ---- share_metadata.c ---- */

int32_t share_metadata_find_topic(const struct share_consumer *, struct uuid); /* -1: not ours */
/* NULL: there is no such partition, as far as the consumer knows. */
struct subscribed_partition *share_metadata_find_partition(const struct share_consumer *,
							   int32_t topic, int32_t partition);
void share_metadata_request(struct share_consumer *, struct share_link *, int64_t timeout_ms,
			    share_handler *);
void share_metadata_apply(struct share_consumer *, const struct metadata_response *);
void share_metadata_refresh_soon(struct share_consumer *);
/* Uses the lookup link if a request is due. */
void share_metadata_advance(struct share_consumer *);

/* ---- share_membership.c ---- */

void share_membership_advance(struct share_consumer *);

/* ---- share_broker.c ---- */

void share_broker_on_lost(struct share_consumer *, struct share_link *);
/* Sends acknowledgements, a check of the leaders or the end of the session, if one is due. */
void share_broker_advance(struct share_consumer *, struct share_broker *);
bool share_broker_has_partitions(const struct share_consumer *, const struct share_broker *);
void share_broker_fetch(struct share_consumer *, struct share_broker *, int32_t max_records,
			int32_t wait_ms);

/* ---- queued_acks.c ---- */

void queued_acks_add(struct share_consumer *, struct queued_ack);
struct share_acknowledge_request;
/* Moves as many as one request can carry into it, and marks them as sent. */
void queued_acks_take(struct share_consumer *, struct share_broker *,
		      struct share_acknowledge_request *);
struct share_acknowledge_response;
void queued_acks_finish(struct share_consumer *, struct share_broker *,
			const struct share_acknowledge_response *);
void queued_acks_abandon(struct share_consumer *, struct share_broker *); /* the session is gone */
