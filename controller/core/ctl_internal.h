/* ctl_internal.h - refuses the changes of __consumer_offsets and __transaction_state that would
 * lose committed offsets or transactions.  Other topics always pass. */
#pragma once
#include "controller/core/decide.h"

/* Returns whether coordinators keep their state in the topic. */
bool is_coordinator_topic(struct str topic);
struct kerr_why check_internal_growth(struct ctl_result *, struct str topic);
/* `policy` is the topic's own cleanup.policy after a change; null if it would have none. */
struct kerr_why check_internal_policy(struct ctl_result *, struct str topic, struct str policy);
