/* conf.h - what holds for a group of the new protocol now: options of the broker, configs of the
 * group, the topics. */
#pragma once
#include "broker/coord/coord_priv.h"

struct consumer_conf coord_conf_of(const struct coord *, struct str group);
/* Changes whenever a topic is created, deleted or grown; never 0. */
uint64_t coord_topics_hash(struct coord *);
struct consumer_now coord_now(struct coord *, const struct consumer_conf *);
