/* silent_brokers.h - lets a command wait once for all silent brokers, however many requests it
 * sends.  Not for commands that wait for a broker to return.  Implemented in cluster.c. */
#pragma once
#include "controller/cli/base/cli.h"

enum broker_set { BROKERS_IN_SERVICE = 1, BROKERS_FENCED = 2, BROKERS_REGISTERED = 3 };

/* Probes these brokers of the view concurrently.  All later requests to those that timed out fail
 * at once with ERR_TIMEOUT, also after a new view.  With --saved it does nothing. */
void silent_brokers_detect(struct cli *, enum broker_set, int64_t timeout_ms);
void silent_brokers_forget(struct cli *);
