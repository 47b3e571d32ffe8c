/* producer_id_range.c - see producer_id_range.h. */
#include "common/meta/producer_id_range.h"

#include "common/base/crc32c.h"

#define SPACING 1000000

/* Nodes of different versions must agree, so this never changes. */
int64_t producer_id_find_first(struct str cluster_id)
{
	int64_t hash = crc32c(0, cluster_id.at, cluster_id.n);

	return (PRODUCER_ID_RANGES_START / SPACING + 1 + hash) * SPACING;
}

bool producer_id_is_local(struct str cluster_id, int64_t id)
{
	int64_t first = producer_id_find_first(cluster_id);

	return id >= first && id - first <= UINT32_MAX;
}
