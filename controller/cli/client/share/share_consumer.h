/* share_consumer.h - a member of a share group (KIP-932), for Weir and Apache Kafka 4.2 or later.
 *
 * librdkafka 2.0 has none.  This one has a share session with each leader, and a request in flight
 * on each.  It belongs to one thread, and works only inside share_consumer_poll, which also makes
 * all callbacks.  It retries until the caller gives up, and prints nothing. */
#pragma once
#include "common/wire/batch.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/link_targets.h"

/* The numbers are those of the protocol. */
enum share_action { SHARE_GAP, SHARE_ACCEPT, SHARE_RELEASE, SHARE_REJECT, SHARE_RENEW };

enum share_outcome {
	/* Brokers also confirm an action on a record that another member has finished. */
	SHARE_CONFIRMED,
	SHARE_REFUSED, /* it certainly had no effect */
	SHARE_UNKNOWN,
};

/* A share session's view of one partition. */
struct share_source {
	int32_t topic; /* its place in the configuration */
	int32_t partition;
	int32_t session; /* each connection to a leader has its own number, from 1 */
	/* As the session's broker last reported it; the true one may be higher. */
	int32_t leader_epoch;
};

struct share_delivery {
	struct share_source source;
	int64_t offset;
	int64_t requested_ms; /* the lock began no earlier */
	int32_t lock_ms;
	int16_t count; /* of the record's deliveries, including this one */
};

struct share_result {
	struct share_source source;
	int64_t offset;
	enum share_action action;
	enum share_outcome outcome;
	enum kerr error;
	int64_t sent_ms;
};

struct share_consumer_conf {
	const struct broker_addresses *bootstrap;
	const char *group;
	const char *const *topics; /* distinct */
	int32_t n_topics;
	int32_t request_ms;  /* the timeout of a request, beyond its own wait */
	int32_t wait_ms;     /* of a fetch that finds no record */
	int32_t metadata_ms; /* between two checks of the leaders */
	/* The record lasts for the call.  Only share_consumer_acknowledge may be called from it. */
	void (*on_record)(void *user, const struct share_delivery *, const struct record *);
	/* Once for each call of share_consumer_acknowledge, and perhaps from inside it. */
	void (*on_result)(void *user, const struct share_result *);
	/* A session's broker named itself as the leader, in response to a request on the session's
	 * connection.  May be NULL. */
	void (*on_leader)(void *user, const struct share_source *, int64_t requested_ms);
	void *user;
};

struct share_status {
	bool has_assignment; /* of at least one partition */
	bool is_idle;     /* the last fetch of each assigned partition found no record */
	bool is_fetching; /* records may still arrive without another fetch */
	bool awaits_backlog, has_backlog; /* the last request for it is pending; it succeeded */
	enum kerr failure;   /* not KERR_NONE: a retry cannot help, and no more is fetched */
	const char *topic;   /* that the failure concerns, or NULL */
	const char *problem; /* the failure, else the last error; empty: none.  Not escaped */
};

struct share_backlog {
	int64_t start_offset, lag; /* -1: unknown, or the group has not begun the partition */
};

/* The caller's `cli` gives the credentials, and is only read.  It and the configuration's texts
 * must outlast the consumer. */
struct share_consumer *share_consumer_new(const struct cli *, const struct share_consumer_conf *);
/* Sends what is due, and handles the responses that arrive within `wait_ms`.  Each new fetch asks
 * for at most `per_fetch` records.  It starts none that could bring the records of all fetches in
 * flight above `room`, so 0 only keeps the membership and sends acknowledgements. */
void share_consumer_poll(struct share_consumer *, int64_t room, int32_t per_fetch, int64_t wait_ms);
void share_consumer_acknowledge(struct share_consumer *, const struct share_delivery *,
				enum share_action);
struct share_status share_consumer_get_status(const struct share_consumer *);
/* Has the coordinator describe the group's offsets; see awaits_backlog. */
void share_consumer_request_backlog(struct share_consumer *);
/* NULL past the topic's last partition. */
const struct share_backlog *share_consumer_get_backlog(const struct share_consumer *, int32_t topic,
						       int32_t partition);
/* Sends the remaining acknowledgements, ends the sessions, which releases all other records, and
 * leaves the group.  No on_record follows. */
void share_consumer_close(struct share_consumer *, int64_t timeout_ms);
/* Without a close before it, the brokers see the same as after a crash. */
void share_consumer_free(struct share_consumer *);
