/* demotion.c - see demotion.h. */
#include "common/meta/demotion.h"

#include "common/meta/replica_dirs.h"

static enum demotion find_worst(const struct image_broker *b, uint32_t dirs)
{
	if (b->hung_dirs & dirs)
		return DEMOTION_HUNG;
	return (b->demoted_dirs & dirs) ? DEMOTION_SLOW : DEMOTION_NONE;
}

enum demotion demotion_of_dir(const struct image_broker *b, int32_t position)
{
	return position < DEMOTION_DIRS_MAX ? find_worst(b, 1U << position) : DEMOTION_NONE;
}

enum demotion demotion_of_replica(const struct image *im, const struct image_partition *p,
				  int32_t broker)
{
	const struct image_broker *b = image_broker(im, broker);

	if (b == NULL || b->demoted_dirs == 0)
		return DEMOTION_NONE;
	for (int32_t i = 0; i < b->n_log_dirs; i++)
		if (uuid_eq(b->log_dirs[i], replica_dirs_get(p, broker)))
			return demotion_of_dir(b, i);
	return find_worst(b, UINT32_MAX);
}

bool demotion_affects_broker(const struct image *im, int32_t broker)
{
	const struct image_broker *b = image_broker(im, broker);

	return b != NULL && b->demoted_dirs != 0;
}

bool demotion_affects_cluster(const struct image *im)
{
	for (int32_t i = 0; i < im->n_brokers; i++)
		if (im->brokers[i]->demoted_dirs != 0)
			return true;
	return false;
}
