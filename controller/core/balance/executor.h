/* executor.h - carries out plans: decides which moves begin now, and which are cancelled.
 *
 *   plan -> agenda -> balance_begin_moves -----> orders -> ctl_balance.c, or a request to a broker
 *                     tasks <-> balance_supervise_tasks -> orders
 *
 * A task is a copy in progress.  The metadata alone says which reassignments are the balancer's, so
 * a new active controller adopts them as its tasks. */
#pragma once
#include "controller/core/balance/damper.h"
#include "controller/core/balance/load_table.h"
#include "controller/core/balance/policy.h"


#define BALANCE_REASON_BYTES 128

struct balance_task {
	enum balance_move_kind kind;
	enum balance_goal goal;
	struct uuid topic_id;
	int32_t partition, from, to;
	int32_t source; /* `from`, or the leader if `from` is out of sync */
	int16_t from_disk, to_disk;
	int64_t bytes, copied_bytes;
	int64_t progress_ms; /* when copied_bytes last changed, or could not be expected to */
	bool is_copied;      /* the reassignment only waits for another replica of the partition */
	bool is_repair;      /* the replica on `from` is lost */
	char reason[BALANCE_REASON_BYTES];
};

enum { BALANCE_DAMP_BYTES, BALANCE_DAMP_LEADERS, BALANCE_DAMPERS };
struct balance_progress { /* of the moves since the balancer last had nothing to do */
	int32_t done_moves;
	int64_t done_bytes;
	int64_t recent_bytes, recent_ms; /* for the rate */
	int64_t sampled_ms;
	bool is_over; /* the next move begins another count */
};
struct balance_totals {
	int64_t n_finished, n_cancelled;
};
struct balance_executor {
	struct balance_task *tasks;
	int32_t n_tasks, cap;
	struct balance_damper dampers[BALANCE_DAMPERS];
	struct balance_progress progress;
	struct balance_totals totals;
	/* Reads the brokers' load reports.  False: that replica is not in them. */
	bool (*find_replica)(void *arg, int32_t broker, struct uuid topic_id, int32_t partition,
			     struct replica_load *);
	void *arg;
};

/* A plan, and how much of it has begun. */
struct balance_agenda {
	struct balance_model model;
	struct balance_plan plan;
	bool *is_begun;           /* by move */
	int64_t **incoming_bytes; /* by broker and disk: of the moves that have begun */
	uint32_t *blocked_pass;   /* by partition: the last pass in which it had a move due */
	uint32_t pass;
	int32_t left_moves;
	int64_t left_bytes;
};

enum balance_order_kind {
	BALANCE_ORDER_REPLACE, /* `to` replaces `from`; to_disk is the place for it */
	BALANCE_ORDER_CANCEL,
	BALANCE_ORDER_LEAD,      /* `to` becomes the preferred and the actual leader */
	BALANCE_ORDER_MOVE_DISK, /* within broker `to` */
	BALANCE_ORDER_KEEP_DISK, /* writes no record: repeats or reverts a request for a disk */
};
struct balance_order {
	enum balance_order_kind kind;
	enum balance_goal goal;
	struct uuid topic_id;
	int32_t partition, from, to;
	int16_t to_disk;
	struct str from_path, to_path;
	const char *reason;
};
struct balance_orders {
	struct arena *arena;
	struct balance_order *v;
	int32_t n, cap;
	bool ends_apply;
};
void balance_add_order(struct balance_orders *, struct balance_order);

/* Adopts the balancer's reassignments in the image.  The caller has set find_replica. */
void balance_adopt_tasks(struct balance_executor *, const struct balance_facts *);
void balance_add_task(struct balance_executor *, const struct balance_task *);
void balance_executor_fini(struct balance_executor *); /* the totals stay */
/* Drops finished tasks, and cancels needless and hopeless ones.  True: a task ended unfinished, so
 * the agenda is outdated. */
bool balance_supervise_tasks(struct balance_executor *, const struct balance_facts *,
			     const struct balance_verdict *, struct balance_orders *);
void balance_cancel_disk_tasks(struct balance_executor *, struct balance_orders *);

/* agenda.c */

/* Plans a shaped model, in which the tasks count as finished.  Runs on any thread, and sorts the
 * tasks. */
void balance_plan_agenda(struct balance_agenda *, struct balance_task *, int32_t n_tasks,
			 struct arena *);
/* Call it once for each agenda that is to be carried out. */
void balance_accept_agenda(struct balance_executor *, const struct balance_facts *,
			   const struct balance_agenda *);
/* Orders the moves that may begin now.  Returns why others wait, or NULL. */
const char *balance_begin_moves(struct balance_executor *, const struct balance_facts *,
				enum balance_scope, struct balance_agenda *,
				struct balance_orders *);

/* reason.c: both name no topic. */
const char *balance_explain_move(const struct balance_facts *, const struct balance_agenda *,
				 const struct balance_move *, struct arena *);
const char *balance_explain_goal(enum balance_goal);
