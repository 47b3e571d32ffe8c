/* shard_image.h - what a new metadata image means for the partitions of one shard. */
#pragma once
#include "broker/shard/base/shard.h"

/* Makes `im` (moved) the shard's image and brings its partitions in line with it. */
void shard_adopt_image(struct shard *, struct image *im);
/* Registered, and not fenced: by the metadata that this shard has. */
bool shard_is_in_service(const struct shard *);
