/* consumer_describe.c - a consumer group's state, description and checks of commits. */
#include "broker/core/group/consumer_priv.h"
#include "common/wire/schema.h"
#include "kafka/consumer_group_describe.h"

bool consumer_is_blank(const struct consumer_group *g)
{
	return g->epoch <= 1 && g->by_id.n == 0;
}

bool consumer_is_settled(const struct consumer_group *g)
{
	return g->epoch == g->target_epoch && g->n_settled == (int32_t)g->by_id.n;
}

const char *consumer_state_name(const struct consumer_group *g)
{
	if (g->by_id.n == 0)
		return "Empty";
	if (g->epoch > g->target_epoch)
		return "Assigning";
	return consumer_is_settled(g) ? "Stable" : "Reconciling";
}

enum kerr consumer_may_commit(const struct consumer_group *g, struct str member, int32_t epoch)
{
	const struct consumer_member *m = strmap_find(&g->by_id, member);

	if (epoch < 0 && g->by_id.n == 0)
		return KERR_NONE;
	if (!m)
		return KERR_UNKNOWN_MEMBER_ID;
	if (epoch == m->epoch)
		return KERR_NONE;
	return m->classic ? KERR_ILLEGAL_GENERATION : KERR_STALE_MEMBER_EPOCH;
}

enum kerr consumer_may_commit_to(const struct consumer_group *g, struct str member, int32_t epoch,
				 const struct consumer_place *v, int32_t n)
{
	enum kerr e = consumer_may_commit(g, member, epoch);

	if (e != KERR_STALE_MEMBER_EPOCH && e != KERR_ILLEGAL_GENERATION)
		return e;
	for (int32_t i = 0; i < n; i++)
		if (!consumer_has_since(g, member, v[i].topic, v[i].partition, epoch))
			return e;
	return KERR_NONE;
}

bool consumer_speaks_new(const struct consumer_group *g, struct str member)
{
	const struct consumer_member *m = strmap_find(&g->by_id, member);

	return m && !m->classic;
}

/* KIP-1251: the epoch may have moved on while the commit was under way; what counts is that nobody
 * else had the partition since. */
bool consumer_has_since(const struct consumer_group *g, struct str member, struct uuid topic,
			int32_t partition, int32_t epoch)
{
	const struct consumer_member *m = strmap_find(&g->by_id, member);
	const struct part p = { .topic = consumer_find_topic(g, topic), .number = partition };
	const struct part *owned;

	if (!m || epoch >= m->epoch)
		return false;
	if (!(owned = partition_set_find(&m->assigned, p)))
		owned = partition_set_find(&m->revoking, p);
	return owned && epoch >= owned->epoch;
}

/* A topic that is deleted has no name; nobody has anything of it for long. */
static void describe_parts(const struct consumer_group *g, const struct partition_set *s,
			   struct arena *a, struct consumer_group_describe_response_assignment *out)
{
	struct consumer_group_describe_response_topic_partition *t = NULL;
	int32_t n = 0, *numbers = arena_must(a, sizeof(n) * (size_t)(s->n + 1));

	for (int32_t i = 0; i < s->n; i++)
		n += i == 0 || s->v[i].topic != s->v[i - 1].topic;
	out->topic_partitions =
		schema_new(&consumer_group_describe_response_topic_partition_schema, a, n);
	for (int32_t i = 0; i < s->n; i++) {
		const struct consumer_topic *from = g->topics[s->v[i].topic];
		if (i == 0 || s->v[i].topic != s->v[i - 1].topic) {
			t = &out->topic_partitions[out->n_topic_partitions++];
			t->topic_id = from->id;
			t->topic_name = str_null(from->name) ? STR("") : arena_str(a, from->name);
			t->partitions = numbers + i;
		}
		t->partitions[t->n_partitions++] = s->v[i].number;
	}
}

static void describe_member(const struct consumer_group *g, const struct consumer_member *m,
			    struct arena *a, struct consumer_group_describe_response_member *out)
{
	struct partition_set owned =
		partition_set_copy(&m->assigned); /* and those that it is still revoking */

	out->member_id = arena_str(a, m->id);
	out->instance_id = arena_str(a, m->instance);
	out->rack_id = arena_str(a, m->rack);
	out->client_id = arena_str(a, m->client_id);
	out->client_host = arena_str(a, m->client_host);
	out->member_epoch = m->epoch;
	out->member_type = m->classic ? 0 : 1;
	out->subscribed_topic_regex = arena_str(a, m->pattern);
	out->subscribed_topic_names = arena_must(a, sizeof(m->id) * (size_t)(m->n_names + 1));
	for (; out->n_subscribed_topic_names < m->n_names; out->n_subscribed_topic_names++)
		out->subscribed_topic_names[out->n_subscribed_topic_names] =
			arena_str(a, m->names[out->n_subscribed_topic_names]);
	for (int32_t i = 0; i < m->revoking.n; i++)
		partition_set_add(&owned, m->revoking.v[i]);
	partition_set_sort(&owned);
	describe_parts(g, &owned, a, &out->assignment);
	partition_set_free(&owned);
	describe_parts(g, &m->target, a, &out->target_assignment);
}

void consumer_describe(const struct consumer_group *g, struct arena *a,
		       struct consumer_group_describe_response_group *out)
{
	out->group_state = str_of(consumer_state_name(g));
	out->group_epoch = g->epoch;
	out->assignment_epoch = g->target_epoch;
	out->assignor_name = str_null(g->assignor) ? STR("uniform") : g->assignor;
	out->members =
		schema_new(&consumer_group_describe_response_member_schema, a, (int32_t)g->by_id.n);
	LIST_FOR (m, &g->members, struct consumer_member, node)
		describe_member(g, m, a, &out->members[out->n_members++]);
}

bool consumer_reads(const struct consumer_group *g, struct str topic)
{
	LIST_FOR (m, &g->members, struct consumer_member, node)
		if (member_has_name(m->names, m->n_names, topic))
			return true;
	LIST_FOR (p, &g->patterns, struct consumer_pattern, node)
		if (member_has_name(p->names, p->n_names, topic))
			return true;
	return false;
}
