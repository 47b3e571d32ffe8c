/* replica_dirs.c - see replica_dirs.h. */
#include "common/meta/replica_dirs.h"

struct uuid replica_dirs_get(const struct image_partition *p, int32_t broker)
{
	for (int32_t i = 0; i < p->replicas.n; i++)
		if (p->replicas.v[i] == broker)
			return p->directories[i];
	return (struct uuid){ { 0 } };
}

void replica_dirs_set(struct image_partition *p, int32_t broker, struct uuid dir)
{
	for (int32_t i = 0; i < p->replicas.n; i++)
		if (p->replicas.v[i] == broker)
			p->directories[i] = dir;
}

bool replica_dirs_is_registered(const struct image_broker *b, struct uuid dir)
{
	for (int32_t i = 0; i < b->n_log_dirs; i++)
		if (uuid_eq(b->log_dirs[i], dir))
			return true;
	return false;
}

bool replica_dirs_is_missing(const struct image *im, const struct image_partition *p,
			     int32_t broker)
{
	struct uuid dir = replica_dirs_get(p, broker);
	const struct image_broker *b = uuid_is_zero(dir) ? NULL : image_broker(im, broker);

	return b && b->assigns_dirs && !replica_dirs_is_registered(b, dir);
}
