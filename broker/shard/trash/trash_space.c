/* trash_space.c - see trash_space.h. */
#include "broker/shard/trash/trash_space.h"

#include <stdatomic.h>

#include "broker/shard/dirs/dirs.h"

#define MARGIN_BYTES_MAX (INT64_C(4) << 30)
#define TRIM_MARGINS 2 /* repeated trims leave so many times the free space of other entries */

static int64_t compute_margin(const struct broker *b, int64_t total_bytes)
{
	return 3 * atomic_load(&b->free_bytes_min) + i64_min(total_bytes / 20, MARGIN_BYTES_MAX);
}

bool trash_is_short(const struct broker *b, int dir, int64_t more_bytes)
{
	const struct dir *d = &b->dirs->v[dir];
	int64_t total = atomic_load(&d->total_bytes);

	return atomic_load(&d->is_full) ||
	       (total > 0 && atomic_load(&d->free_bytes) - more_bytes < compute_margin(b, total));
}

bool trash_is_short_for_trims(const struct broker *b, int dir)
{
	int64_t margin = compute_margin(b, atomic_load(&b->dirs->v[dir].total_bytes));

	return trash_is_short(b, dir, (TRIM_MARGINS - 1) * margin);
}

bool trash_lacks_space(const struct broker *b, const struct trash_index *x, enum trash_rank rank)
{
	int64_t left, total, margins = rank == TRASH_REPEATED_TRIM ? TRIM_MARGINS : 1;

	return !x->env->files->space(x->env, x->root, &left, &total) &&
	       left / margins < compute_margin(b, total);
}
