/* share_conf.h - the effective settings of a share group: its own configs, else the broker's. */
#pragma once
#include "common/base/base.h"

struct shard;

#define SHARE_GROUPS_DISABLED                                                                      \
	"Share groups are disabled, because share.version is 0. Enable them with: weir cluster "   \
	"features upgrade share.version"

enum share_reset { SHARE_RESET_LATEST, SHARE_RESET_EARLIEST, SHARE_RESET_BY_DURATION };

struct share_conf {
	bool is_enabled; /* share.version is 1 or more */
	int32_t session_ms, heartbeat_ms, assignment_ms, size_max;
	bool is_heartbeat_set; /* by the group's own config */
	int32_t lock_ms, deliveries_max, locks_max;
	enum share_reset reset;
	int64_t reset_duration_ms;
	bool is_read_committed, may_renew;
	/* Empty: none, or share.version is below 2.  The text lies in the shard's current image. */
	struct str dead_letter_topic;
	bool copies_dead_records;
};
struct share_conf share_conf_resolve(const struct shard *, struct str group);
