/* plan_stalls.c - see plan_stalls.h. */
#include "controller/cli/model/placement/plan_stalls.h"

#include <stdio.h>

#include "common/meta/health/census.h"

/* A write needs min.insync.replicas or else all replicas, and that includes those being added. */
static void warn_of_refused_writes(const struct image *im, const struct plan *plan)
{
	const struct plan_item *first = NULL;
	int n = 0;

	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++) {
		const struct image_topic *t = image_topic_named(im, item->topic);

		if (t && plan_adds_replica(item) && item->old.n < census_min_isr(im, t) && n++ == 0)
			first = item;
	}
	if (first)
		fprintf(stderr,
			"warning: %d partition(s), such as %.*s-%d, have fewer replicas than "
			"min.insync.replicas, so they refuse acks=all writes during the copy. To "
			"prevent that, lower the topic's min.insync.replicas first\n",
			n, (int)first->topic.n, first->topic.at, first->partition);
}

/* A reassignment ends only when all its targets are in sync, also those that it keeps. */
static void warn_of_absent_target(const struct plan *plan, int32_t broker)
{
	int n = 0;

	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++)
		n += plan_adds_replica(item) && image_ids_has(&item->replicas, broker);
	if (n > 0)
		fprintf(stderr,
			"warning: %d move(s) cannot finish while broker %d is out of service: "
			"bring "
			"it back, or replace its replicas too with: weir brokers drain %d\n",
			n, broker, broker);
}

void plan_warn_of_stalls(const struct image *im, const struct plan *plan)
{
	warn_of_refused_writes(im, plan);
	for (int32_t i = 0; i < im->n_brokers; i++)
		if (!image_broker_active(im, im->brokers[i]->id))
			warn_of_absent_target(plan, im->brokers[i]->id);
}
