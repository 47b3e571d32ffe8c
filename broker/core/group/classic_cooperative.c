/* classic_cooperative.c - detects a cooperative rebalance that is half done.
 *
 * It takes two rounds (KIP-429): in the first a partition is taken from its member and given to
 * nobody, and that member asks for the second.  A static member's next process knows nothing of
 * that, and the partition would never be read again. */
#include "broker/core/group/classic_priv.h"
#include "broker/core/group/partition_set.h"
#include "broker/core/group/subscription.h"

struct claim { /* what one member had when it joined */
	struct consumer_protocol_subscription said;
	struct strmap
		topics; /* rows of said.owned_partitions; a part's topic is the row's number */
	struct partition_set had, given; /* given: to anybody, of these topics */
};

static void note(struct claim *c, struct partition_set *to, struct str topic, const int32_t *v,
		 int32_t n)
{
	const struct consumer_protocol_subscription_owned_partition *row =
		strmap_find(&c->topics, topic);

	for (int32_t i = 0; row && i < n; i++)
		partition_set_add(
			to, (struct part){ (int32_t)(row - c->said.owned_partitions), v[i], 0 });
}

static void note_had(struct claim *c)
{
	for (int32_t i = 0; i < c->said.n_owned_partitions; i++) {
		struct consumer_protocol_subscription_owned_partition *t =
			&c->said.owned_partitions[i];

		if (!strmap_find(&c->topics, t->topic))
			strmap_put(&c->topics, t->topic, t);
		note(c, &c->had, t->topic, t->partitions, t->n_partitions);
	}
	partition_set_sort(&c->had);
}

static void note_given(struct claim *c, const struct classic_group *g, struct arena *a)
{
	LIST_FOR (m, &g->members, struct classic_member, node) {
		struct consumer_protocol_assignment its;

		if (assignment_read(m->assignment, a, &its))
			continue;
		for (int32_t i = 0; i < its.n_assigned_partitions; i++)
			note(c, &c->given, its.assigned_partitions[i].topic,
			     its.assigned_partitions[i].partitions,
			     its.assigned_partitions[i].n_partitions);
	}
	partition_set_sort(&c->given);
}

bool classic_has_orphans_of(const struct classic_group *g, const struct classic_member *m)
{
	struct claim c = { 0 };
	bool has_any = false;
	struct arena a;

	arena_init(&a, CLASSIC_BYTES_MAX);
	strmap_init(&c.topics, g->by_id.seed);
	if (str_eq(g->protocol_type, STR("consumer")) &&
	    !subscription_read(classic_metadata(g, m), &a, &c.said))
		note_had(&c);
	if (c.had.n > 0)
		note_given(&c, g, &a);
	for (int32_t i = 0; i < c.had.n && !has_any; i++)
		has_any = !partition_set_have(&c.given, c.had.v[i]);
	partition_set_free(&c.had);
	partition_set_free(&c.given);
	strmap_fini(&c.topics);
	arena_fini(&a);
	return has_any;
}
