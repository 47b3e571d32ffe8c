/* settings.h - the options in which all brokers should agree, for the registration: the active
 * controller compares them (common/meta/health/settings.h).  Retention has a check of its own. */
#pragma once
#include "broker/shard/base/broker.h"
#include "cluster/rpc.pb-c.h"
#include "common/base/arena.h"

Weir__Settings *settings_describe(const struct broker *, struct arena *);
