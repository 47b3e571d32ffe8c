/* stop_harm.h - what it does to partitions if brokers go out of service.  Pure. */
#pragma once
#include "common/meta/image.h"

enum partition_harm { HARM_NONE, HARM_BELOW, HARM_OFFLINE };
/* The effect on the partition if these brokers stop together. */
enum partition_harm stop_harm_judge_partition(const struct image *, const struct image_topic *,
					      const struct image_partition *,
					      const int32_t *brokers, int n);

struct stop_harm {
	int32_t below, offline; /* partitions under min.insync.replicas; without a leader */
};
struct stop_harm stop_harm_count(const struct image *, int32_t broker);
