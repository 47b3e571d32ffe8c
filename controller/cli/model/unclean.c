/* unclean.c - see unclean.h.
 *
 * Only partitions that were shown without a leader are requested.  Otherwise a partition whose
 * leader dies at that moment could be elected uncleanly, without the operator's consent, by a
 * controller that does not check consent. */
#include "controller/cli/model/unclean.h"
#include "common/wire/kerr.h"

static const struct image_partition *partition_of(const struct view *v,
						  const Weir__ElectPartition *p)
{
	const struct image_topic *t = image_topic_named(v->image, str_of(p->topic));

	return t ? image_partition(t, p->partition) : NULL;
}

/* Whoever can lead as far as is known here: the controller's rule (can_lead of core/election.c). */
static Weir__AgreedLoss *agreed_of(struct cli *cli, const struct view *v,
				   const struct image_partition *p)
{
	Weir__AgreedLoss *a = arena_must(&cli->mem, sizeof(*a));

	weir__agreed_loss__init(a);
	a->leader_epoch = p->leader_epoch;
	a->candidates = arena_must(&cli->mem, (size_t)p->replicas.n * sizeof(*a->candidates) + 1);
	for (int32_t i = 0; i < p->replicas.n; i++) {
		int32_t id = p->replicas.v[i];
		Weir__LossCandidate *c;

		if (!image_broker_active(v->image, id) || image_ids_has(&p->offline, id))
			continue;
		c = a->candidates[a->n_candidates++] = arena_must(&cli->mem, sizeof(*c));
		weir__loss_candidate__init(c);
		c->broker = id;
	}
	return a;
}

static void add(struct cli *cli, const struct view *v, struct str topic, int32_t number,
		const struct image_partition *p, Weir__ElectLeaders *out)
{
	Weir__ElectPartition *one = out->partitions[out->n_partitions++] =
		arena_must(&cli->mem, sizeof(*one));

	weir__elect_partition__init(one);
	one->topic = (char *)(uintptr_t)cli_z(cli, topic);
	one->partition = number;
	one->agreed = agreed_of(cli, v, p);
}

void unclean_needed(struct cli *cli, const struct view *v, const Weir__ElectLeaders *asked,
		    Weir__ElectLeaders *out)
{
	size_t n = asked->n_partitions;
	struct view_walk w;

	weir__elect_leaders__init(out);
	out->type = asked->type;
	view_walk_init(&w, v, NULL, 0);
	while (asked->all && view_walk_partition(&w))
		n += w.partition->leader < 0;
	out->partitions = arena_must(&cli->mem, n * sizeof(*out->partitions) + 1);
	for (size_t i = 0; i < asked->n_partitions; i++) {
		const Weir__ElectPartition *one = asked->partitions[i];
		const struct image_partition *p = partition_of(v, one);

		if (p && p->leader < 0)
			add(cli, v, str_of(one->topic), one->partition, p, out);
	}
	view_walk_init(&w, v, NULL, 0);
	while (asked->all && view_walk_partition(&w))
		if (w.partition->leader < 0)
			add(cli, v, w.topic->name, w.number, w.partition, out);
}

const Weir__ElectResults *unclean_answers(struct cli *cli, const struct view *v,
					  const Weir__ElectLeaders *asked,
					  const Weir__ElectResults *of_needed)
{
	Weir__ElectResults *out = arena_must(&cli->mem, sizeof(*out));
	size_t next = 0;

	if (asked->all)
		return of_needed;
	weir__elect_results__init(out);
	out->partitions = arena_must(&cli->mem, asked->n_partitions * sizeof(*out->partitions) + 1);
	for (size_t i = 0; i < asked->n_partitions; i++) {
		const struct image_partition *p = partition_of(v, asked->partitions[i]);
		Weir__ElectResult *r;

		if (p && p->leader < 0 && next < of_needed->n_partitions) {
			out->partitions[out->n_partitions++] = of_needed->partitions[next++];
			continue;
		}
		r = out->partitions[out->n_partitions++] = arena_must(&cli->mem, sizeof(*r));
		weir__elect_result__init(r);
		r->topic = asked->partitions[i]->topic;
		r->partition = asked->partitions[i]->partition;
		r->code = p ? KERR_ELECTION_NOT_NEEDED : KERR_UNKNOWN_TOPIC_OR_PARTITION;
	}
	return out;
}
