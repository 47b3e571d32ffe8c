/* replica_copies.c - see replica_copies.h. */
#include "broker/core/partition/replica_copies.h"

#include "common/meta/replica_dirs.h"

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

/* Leader epochs may go back with a mirror's truncation; all earlier ones are below the order's. */
static bool predates_order(struct replica_copy c, int32_t order_epoch)
{
	return c.order_epoch < order_epoch && c.last_epoch >= 0 && c.last_epoch < order_epoch;
}

int replica_copies_compare(struct replica_copy a, struct replica_copy b)
{
	int by_end = compare_numbers(a.end, b.end);

	if (a.end == 0 || b.end == 0)
		return by_end;
	if (predates_order(a, b.order_epoch) || predates_order(b, a.order_epoch))
		return compare_numbers(a.order_epoch, b.order_epoch);
	if (a.last_epoch >= 0 && b.last_epoch >= 0)
		return a.last_epoch == b.last_epoch ? by_end
						    : compare_numbers(a.last_epoch, b.last_epoch);
	/* A trimmed log that ends later may continue the other one, or precede an accepted loss. */
	return (by_end > 0 ? a : b).last_epoch >= 0 ? by_end : 0;
}

bool replica_copies_may_rebuild(const struct image *im, const struct image_partition *p,
				int32_t self)
{
	if (p->leader == self)
		return !replica_dirs_is_missing(im, p, self);
	return p->leader >= 0 && !image_ids_has(&p->isr, self) && !image_ids_has(&p->elr, self);
}
