/* condition.h - what an operator should know of this broker, as it stands in every heartbeat: the
 * controller keeps the last one for `weir cluster health`, also when the broker itself cannot be
 * asked any more. */
#pragma once
#include "broker/shard/base/broker.h"
#include "broker/shard/tasks/compacting.h"
#include "common/meta/health/findings.h"

struct condition {
	/* points into what follows, and to the names of directories */
	Weir__BrokerCondition message;
	Weir__LogDirCondition dir[BROKER_DIRS_MAX], *dirs[BROKER_DIRS_MAX];
	char uncompacted_first[COMPACT_TROUBLE_MAX], rotten_first[COMPACT_TROUBLE_MAX];
};
/* On shard 0.  message.findings is in the arena, and takes findings_add. */
void condition_fill(struct condition *, struct broker *, struct arena *);
/* Callers are turned away from here on; any thread. */
void condition_note_limit(struct broker *, int64_t now_ms);
