/* condition.h - the status that each broker last reported, kept packed for describe requests. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/arena.h"

struct last_condition { /* zeroed: nothing was said */
	uint8_t *at;
	size_t n, cap;
};
/* NULL: nothing is said. */
void condition_keep(struct last_condition *, const Weir__BrokerCondition *);
/* The same for the settings that a broker registered with; too many are dropped. */
void condition_keep_settings(struct last_condition *, const Weir__Settings *);
Weir__BrokerCondition *condition_read(const struct last_condition *, struct arena *);
void condition_free(struct last_condition *);
