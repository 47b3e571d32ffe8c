/* policy.h - when the balancer may plan and act, and which replicas it may move.
 *
 * The roster holds what this controller has seen of the brokers since it became active.  Its times
 * are monotonic, so a wrong wall clock never makes a broker lost.  A new active controller counts
 * from zero. */
#pragma once
#include "common/meta/config/balancer_conf.h"
#include "controller/core/balance/planner.h"

#define BALANCE_SENTENCE_BYTES 256

struct balance_presence {
	int32_t id;
	int64_t epoch;
	int64_t since_ms;         /* when it came into or went out of service */
	int64_t avoided_until_ms; /* a copy to it stalled, so it gets no other until then */
	struct uuid stalled_topic; /* of a stalled copy that cannot be cancelled; zero: none */
	int32_t stalled_partition;
	int64_t report_age_ms;    /* set by the caller before balance_judge_cluster; -1: none */
	bool is_active, is_held, is_drained;
	bool is_shut_down; /* it left by a controlled shutdown, and has not returned */
	bool has_left;     /* it went out of service at least once */
	bool is_empty;     /* it had no replica in the last plan's model */
};
struct balance_roster {
	struct balance_presence *v; /* the registered brokers, by id */
	int32_t n;
	int64_t changed_ms; /* the last change of a broker, or the start of the term */
	int32_t changed_broker;
	const char *change;       /* "joined"; NULL: the term began */
	int64_t operator_ms;      /* when an operator last reassigned a partition; -1: never */
	int32_t n_operator_moves; /* in progress at the last plan */
};

void balance_roster_init(struct balance_roster *, const struct image *, int64_t now_ms);
void balance_roster_fini(struct balance_roster *);
/* Call it after every record about a broker.  True: a broker's state has changed. */
bool balance_roster_update(struct balance_roster *, const struct image *, int64_t now_ms);
/* NULL: it is not registered. */
struct balance_presence *balance_roster_find(const struct balance_roster *, int32_t broker);

/* The cluster at one moment, for all decisions. */
struct balance_facts {
	const struct image *image;
	struct balance_roster *roster;
	struct balancer_conf conf;
	bool is_evening; /* a series of moves that even out bytes is running */
	int64_t now_ms;  /* monotonic */
	int64_t wall_ms; /* only to compare with placed_ms */
};

enum balance_broker_state balance_judge_broker(const struct balance_facts *, int32_t broker);
/* Tells whether the replica is on a lost broker or a failed disk, or is a stalled copy in a move
 * that cannot be cancelled. */
bool balance_is_replica_lost(const struct balance_facts *, const struct image_partition *,
			     int32_t broker);
bool balance_has_lost_replicas(const struct balance_facts *); /* visits every partition */
bool balance_has_fresh_report(const struct balance_facts *, int32_t broker);
/* Tells whether a cancel would leave every in-sync and every eligible replica in place. */
bool balance_can_cancel(const struct image_partition *);

enum balance_scope {
	BALANCE_SCOPE_NOTHING,
	BALANCE_SCOPE_REPAIRS, /* replacing lost replicas, and making space for that */
	BALANCE_SCOPE_URGENT,  /* also relieving full disks */
	BALANCE_SCOPE_ALL,
};
struct balance_verdict {
	enum balance_scope scope; /* the moves that may begin */
	bool has_reports;         /* of every broker in service */
	bool is_fresh;            /* and none of them is stale */
	bool is_outage;           /* a large part of the cluster is away */
	char why[BALANCE_SENTENCE_BYTES]; /* the scope is not ALL; it names no topic */
};
/* Does not consider the mode, a pause or an apply. */
struct balance_verdict balance_judge_cluster(const struct balance_facts *);

/* Sets the limits, the brokers' states and the partitions' mobility in a model of the facts' image.
 * The caller has set is_partial.  Returns the number of operators' reassignments in progress. */
int32_t balance_shape_model(const struct balance_facts *, struct balance_model *);
/* Returns the broker's index in the model; -1: it is not there. */
int32_t balance_locate_broker(const struct balance_model *, int32_t id);
