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

static uint32_t find_replica_dirs(const struct image_broker *b, const struct image_partition *p)
{
	for (int32_t i = 0; i < b->n_log_dirs; i++)
		if (uuid_eq(b->log_dirs[i], replica_dirs_get(p, b->id)))
			return i < DEMOTION_DIRS_MAX ? 1U << i : 0;
	return UINT32_MAX;
}

enum demotion demotion_of_replica(const struct image *im, const struct image_partition *p,
				  int32_t broker)
{
	const struct image_broker *b = image_broker(im, broker);

	if (b == NULL || b->demoted_dirs == 0)
		return DEMOTION_NONE;
	return find_worst(b, find_replica_dirs(b, p));
}

bool demotion_is_replica_full(const struct image *im, const struct image_partition *p,
			      int32_t broker)
{
	const struct image_broker *b = image_broker(im, broker);

	return b != NULL && b->full_dirs != 0 && (b->full_dirs & find_replica_dirs(b, p)) != 0;
}

bool demotion_is_broker_full(const struct image_broker *b)
{
	return b->full_dirs != 0 && __builtin_popcount(b->full_dirs) >= b->n_log_dirs;
}

const char *demotion_find_obstacle(const struct image *im, const struct image_partition *p,
				   int32_t broker)
{
	if (demotion_of_replica(im, p, broker) != DEMOTION_NONE)
		return "on a demoted disk";
	if (demotion_is_replica_full(im, p, broker) && !demotion_is_replica_full(im, p, p->leader))
		return "on a full disk";
	return NULL;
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
