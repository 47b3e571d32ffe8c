/* producers.h - the producers that replicas remember (DescribeProducers, KIP-664). */
#pragma once
#include "controller/cli/client/view.h"
#include "kafka/describe_producers.h"

struct producers_search {
	const char *const *topics; /* none: all */
	int n_topics;
	int32_t partition; /* -1: all */
	int32_t broker;    /* whose replicas are asked; -1: the leaders */
};
struct known_producer {
	struct str topic;
	int32_t partition;
	struct describe_producers_response_active_producer said;
};
struct known_producers { /* in cli->mem; by topic, partition and id */
	struct known_producer *v;
	int32_t n;
};
/* An exit code; not CLI_OK: a sentence has said what is missing, and the rest is there. */
must_check int producers_ask(struct cli *, const struct view *, const struct producers_search *,
			     struct known_producers *);
