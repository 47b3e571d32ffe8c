/* share_admin.h - a cluster's support for share groups, and a share group's configs.
 *
 * These use Kafka's protocol alone, and print nothing.  Each tries the addresses in turn. */
#pragma once
#include "common/wire/kerr.h"
#include "controller/cli/client/link_targets.h"

struct share_support {
	bool has_apis; /* in the versions of share_consumer.h */
	int level;     /* of the feature share.version */
};

/* False: no broker responded. */
must_check bool share_admin_get_support(struct cli *, const struct broker_addresses *,
					struct share_support *);
/* The effective value, in cli->mem; null if it cannot be read. */
struct str share_admin_get_config(struct cli *, const struct broker_addresses *, const char *group,
				  const char *name);
/* Sets `n` pairs of a name and a value; a NULL value deletes the config. */
enum kerr share_admin_set_configs(struct cli *, const struct broker_addresses *, const char *group,
				  const char *const configs[][2], int32_t n, struct str *message);
