/* pinned_files.c - see pinned_files.h. */
#include "broker/shard/serve/pinned_files.h"

#include <stdatomic.h>

#include "broker/shard/base/shard.h"

/* Parts of the logs' budget. */
#define CONSUMER_DIVISOR 4
#define FOLLOWER_DIVISOR 2

bool pinned_files_has_room(const struct shard *s, bool is_follower)
{
	int64_t budget = (int64_t)s->files.n_limit * s->broker->n_shards;

	return !s->env->peers->get_descriptor_limit ||
	       atomic_load_explicit(&s->broker->n_pinned_files, memory_order_relaxed) <
		       budget / (is_follower ? FOLLOWER_DIVISOR : CONSUMER_DIVISOR);
}

void pinned_files_add(struct broker *b, int64_t n)
{
	if (n != 0)
		atomic_fetch_add_explicit(&b->n_pinned_files, n, memory_order_relaxed);
}
