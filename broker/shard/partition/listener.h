/* listener.h - who lives on partitions: state that a leader makes of their records, as coordinators
 * do.
 *
 * The shard calls these on its own thread, for every partition that it leads, in this order:
 *
 *   lead       we lead it in this epoch; whoever moves in sets partition->tenant
 *   committed  the high watermark moved; only where there is a tenant
 *   admits     may a marker be written now?  It is asked for again.  Only where there is a tenant
 *   marked     a transaction of this producer ended here; committed at `end`.  Likewise
 *   leave      we do not lead it any more, or its log is gone: the tenant must let go before this
 *              returns, and partition->tenant is NULL afterwards
 *   topic_gone some topic was deleted, whoever leads its partitions
 *
 * A leader that is elected again hears `lead` again, with its tenant in place.  What a tenant
 * reads and writes: replay.h, internal_append.h. */
#pragma once
#include "common/base/base.h"

struct image_topic;
struct partition;
struct tenants {
	void (*lead)(struct tenants *, struct partition *);
	void (*committed)(struct partition *);
	bool (*admits)(const struct partition *);
	void (*marked)(struct partition *, int64_t producer_id, bool is_commit, int64_t end);
	void (*leave)(struct partition *);
	void (*topic_gone)(struct tenants *, const struct image_topic *);
};
