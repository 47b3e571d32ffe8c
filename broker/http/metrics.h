/* metrics.h - a broker's metrics, and whether it serves.  Any thread: it reads an image, and what
 * shards count for everybody to see. */
#pragma once
#include "common/wire/writer.h"

struct page_of {
	const struct broker *broker;
	const struct image *image; /* NULL: none has come yet */
};
void page_metrics(struct writer *, const struct page_of *);
const char *page_why_not_serving(const struct page_of *); /* NULL: it does */
int32_t page_behind(const struct page_of *); /* of one that serves: replicas yet to catch up */
