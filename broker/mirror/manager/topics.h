/* topics.h - the task that follows the source's topics, partitions and configs. */
#pragma once
#include "broker/mirror/manager/task.h"

extern mirror_step *const mirror_topic_steps[];

/* Whether the copy was found to have the source's partitions and configs, in this generation. */
bool mirror_topic_is_described(const struct mirror_manager *, const struct image_topic *copy);
void mirror_topics_free(struct mirror_manager *);
