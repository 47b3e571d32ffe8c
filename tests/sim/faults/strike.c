/* strike.c - see strike.h. */
#include "tests/sim/faults/strike.h"

#include "tests/sim/world/disk.h"

static bool is_everywhere_in_sync(const struct image *im, int32_t broker)
{
	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++) {
			const struct image_partition *at =
				image_partition(image_topic_at(im, i), p);

			if (image_ids_has(&at->replicas, broker) &&
			    !image_ids_has(&at->isr, broker))
				return false;
		}
	return true;
}

bool nemesis_has_recovered(const struct nemesis *n, int i)
{
	const struct image *im = n->cluster->decided;
	const struct image_broker *b = im ? image_broker(im, n->cluster->broker[i]->id) : NULL;

	return b && b->epoch > n->lost_in[i] && is_everywhere_in_sync(im, b->id) &&
	       disk_is_sound(n->cluster->broker[i]->machine->disk);
}

/* What the coordinators write to may have been made when one broker was there: until it is widened,
 * what is committed to it is in one place.  Its min.insync.replicas rises only when that ends. */
static bool is_narrow(const struct nemesis *n, const struct image *im, struct str topic)
{
	const struct image_topic *t = image_topic_named(im, topic);

	for (int32_t i = 0; t && i < t->n_partitions; i++) {
		const struct image_partition *p = image_partition(t, i);

		if (i32_min(p->isr.n + p->elr.n, p->replicas.n - p->adding.n) < n->swarm->min_isr)
			return true;
	}
	return false;
}

bool nemesis_may_lose(struct nemesis *n, const struct sim_node *node)
{
	const struct image *im = n->cluster->decided;
	const struct image_broker *b = im ? image_broker(im, node->id) : NULL;
	int n_lossy = 0, at = -1;

	for (int i = 0; i < n->cluster->n_brokers; i++) {
		if (n->lost_in[i] >= 0 && nemesis_has_recovered(n, i))
			n->lost_in[i] = -1;
		if (n->cluster->broker[i] == node)
			at = i;
		else
			n_lossy += n->lost_in[i] >= 0;
	}
	if (!b || n_lossy >= n->swarm->min_isr - 1 || is_narrow(n, im, STR("__consumer_offsets")) ||
	    is_narrow(n, im, STR("__transaction_state")) ||
	    is_narrow(n, im, STR(SIM_SHARE_STATE_TOPIC))) {
		n->cluster->n_spared++;
		return false;
	}
	n->lost_in[at] = b->epoch;
	return true;
}

static bool has_other_eligible_replica(const struct nemesis *n, const struct image_partition *p,
				       const struct sim_node *node)
{
	for (int i = 0; i < n->cluster->n_brokers; i++) {
		int32_t id = n->cluster->broker[i]->id;

		if (id != node->id && (image_ids_has(&p->isr, id) || image_ids_has(&p->elr, id)) &&
		    (n->lost_in[i] < 0 || nemesis_has_recovered(n, i)))
			return true;
	}
	return false;
}

/* A partition that was created while brokers were down may have only one replica in sync.  That
 * replica leads again after a power failure, but after damage only if an operator elects it. */
bool nemesis_may_damage(struct nemesis *n, const struct sim_node *node, struct uuid topic_id,
			int32_t partition)
{
	const struct image *im = n->cluster->decided;
	const struct image_topic *t = im ? image_topic_by_id(im, topic_id) : NULL;
	const struct image_partition *p = t ? image_partition(t, partition) : NULL;

	if (p && !has_other_eligible_replica(n, p, node)) {
		n->cluster->n_spared++;
		return false;
	}
	return nemesis_may_lose(n, node);
}

void nemesis_after(const struct strike *k, happen *fn, void *a, void *b)
{
	struct world *w = k->machine->world;

	world_at(w, w->now_us + k->fault->for_us, fn, a, b);
}

void nemesis_tell(const struct machine *m, const char *what)
{
	story_tell(m->world, "---- %s %s ----", m->name, what);
}

void nemesis_bring_up(void *x, void *unused)
{
	struct sim_node *node = x;

	(void)unused;
	if (sim_node_runs(node))
		return;
	nemesis_tell(node->machine, "starts");
	sim_node_start(node);
}
