/* bandwidth.c - see bandwidth.h. */
#include "broker/mirror/bandwidth.h"

#include <stdio.h>

#include "broker/core/quota/throttle.h"
#include "common/base/list.h"
#include "common/base/spin.h"
#include "common/meta/mirrors.h"

struct bandwidth {
	struct list node;
	char mirror[MIRROR_NAME_MAX + 1];
	int32_t n_users;
	_Atomic int64_t limit;
	struct throttle throttle;
};
struct mirror_limits {
	atomic_flag busy; /* guards the list and n_users */
	struct list all;
};

struct mirror_limits *mirror_limits_new(void)
{
	struct mirror_limits *limits = mem_alloc(sizeof(*limits));

	atomic_flag_clear(&limits->busy);
	list_init(&limits->all);
	return limits;
}

void mirror_limits_free(struct mirror_limits *limits)
{
	ASSERT(!limits || list_empty(&limits->all));
	mem_free(limits);
}

struct bandwidth *bandwidth_open(struct mirror_limits *limits, const char *mirror)
{
	struct bandwidth *spare = mem_alloc(sizeof(*spare)), *found = spare;

	(void)snprintf(spare->mirror, sizeof(spare->mirror), "%s", mirror);
	spin_lock(&limits->busy);
	LIST_FOR (b, &limits->all, struct bandwidth, node)
		if (strcmp(b->mirror, spare->mirror) == 0)
			found = b;
	if (found == spare)
		list_push_back(&limits->all, &spare->node);
	found->n_users++;
	spin_unlock(&limits->busy);
	if (found != spare)
		mem_free(spare);
	return found;
}

void bandwidth_close(struct mirror_limits *limits, struct bandwidth *b)
{
	bool is_last;

	spin_lock(&limits->busy);
	is_last = --b->n_users == 0;
	if (is_last)
		list_remove(&b->node);
	spin_unlock(&limits->busy);
	if (is_last)
		mem_free(b);
}

void bandwidth_set_limit(struct bandwidth *b, int64_t limit)
{
	if (atomic_exchange(&b->limit, limit) != limit)
		throttle_reset(&b->throttle);
}

int64_t bandwidth_book(struct bandwidth *b, int64_t rate, int64_t now_us, int64_t bytes)
{
	throttle_take(&b->throttle, rate, now_us, bytes);
	return now_us + throttle_wait_us(&b->throttle, rate, now_us);
}

static bool is_copied(const struct image_topic *t, struct str mirror)
{
	return t->mirror && str_eq(t->mirror->mirror, mirror) &&
	       (t->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_ACTIVE ||
		t->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_DRAINING);
}

int64_t bandwidth_compute_share(const struct image *im, const Weir__MirrorRecord *mirror,
				int32_t broker)
{
	struct str name = str_of(mirror->name);
	int64_t limit = mirror->bytes_per_second, n = 0, led = 0;

	if (limit <= 0)
		return THROTTLE_NONE;
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		if (!is_copied(t, name))
			continue;
		n += t->n_partitions;
		for (int32_t j = 0; j < t->n_partitions; j++)
			led += image_partition(t, j)->leader == broker;
	}
	return led == 0 ? limit : i64_max(1, limit / n * led + limit % n * led / n);
}
