/* topic_diff.c - see topic_diff.h. */
#include "common/meta/topic_diff.h"

static const struct image_topic *get_topic(const struct meta_rows *topics, int32_t at)
{
	return at < meta_rows_n(topics) ? meta_rows_at(topics, at) : NULL;
}

bool topic_diff_next(struct topic_diff *d)
{
	int32_t n;

	while ((n = meta_rows_count_shared(d->before, d->at_before, d->after, d->at_after)) > 0) {
		d->at_before += n;
		d->at_after += n;
	}
	d->was = get_topic(d->before, d->at_before);
	d->is = get_topic(d->after, d->at_after);
	if (d->was && d->is) {
		int order = str_cmp(d->was->name, d->is->name);

		if (order > 0)
			d->was = NULL;
		else if (order < 0 || !uuid_eq(d->was->id, d->is->id))
			d->is = NULL;
	}
	d->at_before += d->was != NULL;
	d->at_after += d->is != NULL;
	return d->was || d->is;
}
