/* balancer_priv.h - the state that balancer.c keeps and balancer_status.c shows. */
#pragma once
#include "controller/core/balance/executor.h"
#include "controller/server/balancer/balancer.h"
#include "controller/server/node.h"

#define BALANCER_REQUESTS_MAX 8

/* A DescribeBalancer that waits for a plan of its own. */
struct plan_request {
	struct rpc *rpc; /* reference */
	uint64_t id;
	const Weir__DescribeBalancer *message;
	struct balancer_round *round; /* its arena has the message; NULL: it needs none */
	int64_t arrived_ms;
};

/* One run of the planner.  While its job runs, the loop touches only `is_dropped`. */
struct balancer_round {
	struct job job;
	struct node *node;
	struct arena arena;
	struct balance_facts facts; /* copies, as of the start */
	struct image *image;        /* that of the facts, until the job is done */
	struct balance_task *tasks;
	int32_t n_tasks;
	struct balance_agenda agenda;
	int32_t n_operator_moves;
	const Weir__DescribeBalancer *what_if; /* NULL: a round of the timer */
	const char *mistake;                   /* in what_if */
	int64_t generation;
	bool is_dropped; /* this controller has resigned or stopped meanwhile */
};

struct balancer {
	struct node *node;
	bool is_active;
	struct timer timer;
	struct balance_roster roster;
	struct balance_executor executor;
	struct balancer_round *running, *last; /* NULL: none */
	int64_t generation;                    /* of the premises */
	int64_t planned_ms, planning_ms;       /* when the last round ended; how long it took */
	int64_t ordered_end;                   /* of the metadata log, after the last order */
	const char *waits_for;                 /* of the last balance_begin_moves; or NULL */
	struct plan_request requests[BALANCER_REQUESTS_MAX];
	int32_t n_requests;
};

/* balancer_status.c */

/* Also updates the ages of the reports in the roster. */
struct balance_facts balancer_gather_facts(struct balancer *);
/* Tells whether the mode or an operator lets it begin moves. */
bool balancer_may_act(const struct balance_facts *);
/* Responds with the state, and with that round's plan if there is one. */
void balancer_send_state(struct balancer *, const struct plan_request *,
			 const struct balancer_round *);
