/* conf.h - the effective configuration of a consumer group, and the metadata that it sees. */
#pragma once
#include "broker/coord/group/group.h"
#include "broker/core/group/consumer_group.h"

struct consumer_conf coord_conf_of(const struct coord *, struct str group);
/* Changes whenever a topic is created, deleted or grown; never 0. */
uint64_t coord_topics_version(struct coord *);
struct consumer_now coord_now(struct coord *, const struct consumer_conf *);
