/* coordinator_lookup.h - finds the brokers that coordinate groups and transactional ids. */
#pragma once
#include "controller/cli/client/cluster.h"

enum coordinator_kind { COORDINATOR_OF_GROUP, COORDINATOR_OF_TRANSACTION }; /* as on the wire */

struct coordinator {
	enum coordinator_kind kind;
	struct str key;
	int32_t id; /* the broker, or ROUTES_NO_BROKER; a failed lookup leaves it unchanged */
	/* Of the last lookup: Kafka's code, or NETWORK_EXCEPTION if no broker responds. */
	int error;
	struct str message;
};

/* In cli->mem, and not looked up yet. */
struct coordinator *coordinator_new(struct cli *, enum coordinator_kind, struct str key);
/* Takes two round trips for hundreds of keys, and prints nothing. */
void coordinator_find_all(struct cli *, struct coordinator *const *, int n);
/* If no lookup has found the broker, prints the reason.  Returns an exit code. */
must_check int coordinator_check_found(struct cli *, const struct coordinator *);
