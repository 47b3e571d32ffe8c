/* what_if.h - changes a model to the cluster that an operator asks about. */
#pragma once
#include "cluster/balancer.pb-c.h"
#include "controller/core/balance/policy.h"

/* Adds and removes the request's brokers in a shaped model.  An added broker has one disk, with an
 * empty path.  Returns a sentence about a mistake in the request, or NULL. */
const char *balance_assume_brokers(struct balance_model *, const Weir__DescribeBalancer *,
				   struct arena *);
