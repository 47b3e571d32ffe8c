/* find_coordinator.h - creates the internal topic of a kind of coordinator on first use. */
#pragma once
#include "broker/api/forward.h"

enum api_ret coordinator_topic_create(struct req *, struct str topic,
				      void (*answer)(struct forward *));
void coordinator_topic_log_failure(struct forward *, struct str topic); /* for `answer` */
