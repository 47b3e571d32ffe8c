/* node_list.h - the brokers and controllers of a cluster, as the active controller sees them. */
#pragma once
#include "controller/cli/client/view.h"

enum listed_role { LISTED_BROKER, LISTED_VOTER, LISTED_OBSERVER };

struct listed_node {
	int32_t id;
	enum listed_role role;
	const char *host;    /* empty: unknown */
	const char *state;   /* "up", "down", "joining", "unknown", or as census_broker_text */
	const char *version; /* empty: 0.3.0 or older; NULL: unknown */
	bool is_up;          /* it reports, and is in service */
	bool has_certificate;
	int64_t certificate_left_ms;
	/* Both are NULL for a node that only its host's record names. */
	const struct image_broker *broker;
	const Weir__QuorumMember *member;
};

struct node_list {
	struct listed_node *v; /* by host, then by id */
	int n;
	bool is_current; /* the active controller responded; otherwise all states are unknown */
};

/* Returns an exit code.  The list is in cli->mem, and points into the view. */
must_check int node_list_load(struct cli *, const struct view *, struct node_list *);
/* The current host of `weir node` that runs this node, or NULL. */
const Weir__HostRecord *node_list_find_host(const struct image *, int32_t id, bool is_broker);
const struct listed_node *node_list_find(const struct node_list *, int32_t id, bool is_broker);
const char *node_list_format_version(const struct listed_node *);
/* It is up, and a controller has also caught up, apart from the records that are on their way.
 * False for NULL. */
bool node_list_is_serving(const struct view *, const struct listed_node *);
