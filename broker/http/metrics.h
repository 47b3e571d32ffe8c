/* metrics.h - a broker's metrics, and whether it serves.  Any thread: it reads an image, and what
 * shards count for everybody to see. */
#pragma once
#include "common/wire/writer.h"

struct metrics_source {
	const struct broker *broker;
	const struct image *image; /* NULL: none has come yet */
};
void metrics_write(struct writer *, const struct metrics_source *);
const char *metrics_why_not_serving(const struct metrics_source *); /* NULL: it does */
/* of one that serves: replicas yet to catch up */
int32_t metrics_behind(const struct metrics_source *);
