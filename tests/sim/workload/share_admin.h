/* share_admin.h - the operator of a cluster's share groups.  It raises share.version, creates the
 * dead-letter topic and sets the groups' configs; later it resets offsets on request. */
#pragma once
#include "tests/sim/check/shares.h"
#include "tests/sim/workload/client.h"

enum sim_reset_kind { RESET_OFFSET, RESET_DELETE_OFFSETS, RESET_DELETE_GROUP };

struct sim_reset {
	struct sim_share_group *group; /* NULL: none is pending */
	enum sim_reset_kind kind;
	int topic, partition;
	int64_t offset;
	int64_t until_us; /* it is retried until then */
};
struct sim_share_admin {
	struct client client;
	struct timer next;
	bool is_asking;
	bool has_lost_reset; /* a request with an unknown outcome may take effect at any time */
	struct sim_reset reset;
	int64_t n_resets; /* confirmed */
};

struct sim_share_admin *sim_share_admin_new(struct cluster *);
struct sim_share_admin *sim_share_admin_find(const struct cluster *); /* NULL: no share groups */
/* Returns false while an earlier one is pending. */
bool sim_share_admin_reset(struct sim_share_admin *, const struct sim_reset *);
