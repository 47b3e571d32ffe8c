/* share_consumer.h - a member of a share group.  It subscribes to all topics, and accepts,
 * releases, rejects, renews or neglects the records that it acquires.  It reports to shares.h.
 *
 *   share_consumer.c  the process and its membership
 *   share_session.c   the requests of its share session with each broker
 *   share_records.c   the records that it holds */
#pragma once
#include "tests/sim/check/shares.h"
#include "tests/sim/workload/client.h"

struct share_fetch_request;
struct share_fetch_response_partition;

#define SHARE_NEVER_DUE INT64_MAX

struct held_record {
	int topic, partition;
	int64_t offset;
	int16_t delivery_count;
	enum ack_type ack;
	int64_t due_us; /* the acknowledgement is sent from then on */
	bool is_sent;
};
struct sim_share_session {
	struct sim_share_consumer *consumer;
	int32_t epoch; /* of the next request; 0: there is no session */
	bool is_in_flight, is_fetching, is_closing;
	int32_t records_max;              /* of the response; 0: whole batches may exceed it */
	struct sim_share_request request; /* the last one */
	struct held_record *held;
	int n_held, cap_held;
	int16_t ack_error; /* of the last acknowledgements; -1 if no response came */
	struct timer next;
};
struct sim_share_consumer {
	struct client client;
	struct sim_share_group *group;
	int number;
	bool is_scripted; /* a scene sends its fetches and acknowledgements */
	/* drawn for each process */
	char id[40];
	int version;
	bool is_record_limit;
	int32_t records_max, bytes_max, pause_ms, wait_ms;
	/* its membership */
	int coordinator; /* a broker's index; -1: unknown */
	int32_t epoch;   /* 0: it has not joined */
	bool is_asking, sends_topics, is_leaving, has_left, restarts;
	struct timer heartbeat;
	struct uuid assigned[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX]; /* the topic's id; zero: no */
	struct sim_share_session session[SIM_BROKERS_MAX];
};

/* share_consumer.c */
struct sim_share_consumer *sim_share_consumer_new(struct sim_share_group *, bool is_scripted);
/* They are s0, s1, ... in the order of their creation.  NULL: no more. */
struct sim_share_consumer *sim_share_consumer_at(const struct cluster *, int number);
struct sim_share_consumer *sim_share_consumer_find(const struct cluster *, const struct machine *);
void sim_share_consumer_start(struct sim_share_consumer *); /* unless it runs */
void sim_share_consumer_kill(struct sim_share_consumer *);
void sim_share_consumer_leave(struct sim_share_consumer *); /* closes its sessions, and exits */
void sim_share_consumer_exit_if_done(struct sim_share_consumer *);
uint64_t sim_share_consumer_draw(struct sim_share_consumer *, uint64_t below);

/* share_session.c */
void sim_share_session_init(struct sim_share_session *, struct sim_share_consumer *, int broker);
void sim_share_session_wake(struct sim_share_session *);    /* its partitions may have changed */
void sim_share_session_abandon(struct sim_share_session *); /* the process is killed */
void sim_share_session_disconnect(struct sim_share_session *);
/* Both send the acknowledgements that are due. */
void sim_share_session_fetch(struct sim_share_session *);
void sim_share_session_acknowledge(struct sim_share_session *);

/* share_records.c */
/* Returns the number of records in the acquired ranges. */
int share_records_take(struct sim_share_session *, int topic,
		       const struct share_fetch_response_partition *);
int64_t share_records_find_due_us(const struct sim_share_session *); /* the earliest */
bool share_records_are_held(const struct sim_share_session *, int topic, int partition);
/* Adds the acknowledgements that are due to a request with room for all partitions. */
void share_records_add_acks(struct sim_share_session *, struct share_fetch_request *,
			    struct arena *);
void share_records_settle(struct sim_share_session *, int topic, int partition, int16_t error);
void share_records_drop(struct sim_share_session *, int topic, int partition);
