/* balancer.h - requests to the balancer, which runs on the active controller.
 *
 * Each function returns an exit code and has printed the error.  States are in cli->mem. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/base/cli.h"

must_check int balancer_describe(struct cli *, Weir__DescribeBalancer *,
				 const Weir__BalancerState **);
/* Requests a new plan, and waits briefly for the brokers' load reports.  With CLI_OK the state has
 * a plan. */
must_check int balancer_request_plan(struct cli *, Weir__DescribeBalancer *,
				     const Weir__BalancerState **);
must_check int balancer_alter(struct cli *, Weir__AlterBalancer__Action, const char *what);
/* Returns NULL if the plan has no such broker. */
const Weir__BalancedBroker *balancer_find_broker(const Weir__BalancerPlan *, int32_t id);
