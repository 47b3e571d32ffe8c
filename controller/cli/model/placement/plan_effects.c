/* plan_effects.c - see plan_effects.h. */
#include "controller/cli/model/placement/plan_effects.h"

#include <stdio.h>

#include "common/base/text.h"

void plan_warn_of_drained(const struct image *im, int32_t broker, int n_new_replicas)
{
	const struct image_broker *b = image_broker(im, broker);

	if (n_new_replicas > 0 && b && b->is_drained)
		fprintf(stderr,
			"warning: broker %d is drained, but gets %d replica(s); before you remove "
			"it, run weir brokers drain %d again\n",
			broker, n_new_replicas, broker);
}

static int count_new_replicas(const struct plan *plan, int32_t broker)
{
	int n = 0;

	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++)
		n += image_ids_has(&item->replicas, broker) && !image_ids_has(&item->old, broker);
	return n;
}

/* A broker has one rate for all its throttled replicas. */
static void warn_of_replaced_rate(const struct image *im, int64_t rate)
{
	for (int32_t i = 0; i < im->n_brokers; i++)
		for (int32_t k = 0; k < im->brokers[i]->n_configs; k++) {
			const struct image_config *c = &im->brokers[i]->configs[k];
			int64_t old;

			if (str_null(c->after_moves) ||
			    !str_eq(c->name, STR("leader.replication.throttled.rate")) ||
			    parse_i64(c->value, &old) || old == rate)
				continue;
			fprintf(stderr,
				"note: all throttled moves share one rate, so --throttle also "
				"replaces the %lld bytes/s of those in progress\n",
				(long long)old);
			return;
		}
}

void plan_warn_of_effects(const struct image *im, const struct plan *plan)
{
	/* The image of an undrain still shows its broker as drained. */
	for (int32_t i = 0; plan->kind != PLAN_UNDRAIN && i < im->n_brokers; i++)
		plan_warn_of_drained(im, im->brokers[i]->id,
				     count_new_replicas(plan, im->brokers[i]->id));
	if (plan->rate > 0)
		warn_of_replaced_rate(im, plan->rate);
}
