/* check_balancer.c - rule 89: what a step of one of the balancer's reassignments may change. */
#include "tests/sim/check/check.h"

static int32_t count_common(const struct image_ids *a, const struct image_ids *b)
{
	return a->n - image_ids_without(a, b).n;
}

/* Replicas that left the ISR, but not because they left the assignment. */
static int32_t count_failed(const struct image *image, const struct image_partition *before,
			    const struct image_partition *after)
{
	struct image_ids left = image_ids_without(&before->isr, &after->isr);
	int32_t n = 0;

	for (int32_t i = 0; i < left.n; i++)
		n += image_ids_has(&after->replicas, left.v[i]) ||
		     !image_broker_active(image, left.v[i]) ||
		     image_ids_has(&after->offline, left.v[i]);
	return n;
}

static const char *judge_start(const struct image_partition *before,
			       const struct image_partition *after)
{
	if (before->adding.n > 0 || before->removing.n > 0)
		return "it replaces an operator's reassignment";
	if (count_common(&before->isr, &after->isr) < before->isr.n)
		return "its start takes a replica out of the ISR";
	return image_targets(after).n < before->replicas.n ? "it lowers the replication factor"
							   : NULL;
}

/* The ISR is larger during a move, so only its original replicas count. */
static const char *judge_progress(const struct image *image, const struct image_partition *before,
				  const struct image_partition *after)
{
	int32_t n_in_sync = image_ids_without(&before->isr, &before->adding).n;

	if (image_targets(after).n < before->replicas.n - before->adding.n)
		return "it lowers the replication factor";
	return after->isr.n + count_failed(image, before, after) < n_in_sync
		       ? "it ends with fewer replicas in sync"
		       : NULL;
}

void check_balancer_step(struct cluster *c, const struct image *image,
			 const struct image_partition *before, const struct image_topic *t,
			 int32_t number)
{
	const struct image_partition *after = image_partition(t, number);
	const char *wrong = NULL;

	c->n_balancer_moves += after->move_goal && !before->move_goal;
	/* Of several changes in one batch only the sum is known.  An operator may take over. */
	if (after->partition_epoch != before->partition_epoch + 1 ||
	    after->placed_ms != before->placed_ms)
		return;
	if (before->move_goal)
		wrong = judge_progress(image, before, after);
	else if (after->move_goal)
		wrong = judge_start(before, after);
	if (wrong)
		rule_broken(89, "%.*s-%d: %s; %d of %d were in sync, now %d of %d", (int)t->name.n,
			    t->name.at, number, wrong, before->isr.n, before->replicas.n,
			    after->isr.n, after->replicas.n);
}
