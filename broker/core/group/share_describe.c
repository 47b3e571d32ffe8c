/* share_describe.c - a share group as ShareGroupDescribe shows it. */
#include "broker/core/group/share_priv.h"

#include "kafka/share_group_describe.h"

const char *share_group_get_state_name(const struct share_group *g)
{
	return g->by_id.n > 0 ? "Stable" : "Empty";
}

/* A member keeps a deleted topic until its next heartbeat; it is not shown. */
static void describe_assignment(const struct share_group *g, const struct share_group_member *m,
				struct arena *arena,
				struct share_group_describe_response_assignment *out)
{
	struct share_group_run *runs;
	int32_t n = share_group_split_set(g, &m->assigned, arena, &runs);

	out->topic_partitions =
		schema_new(&share_group_describe_response_topic_partition_schema, arena, n);
	for (const struct share_group_run *r = runs; r < runs + n; r++)
		if (r->topic->n_partitions > 0)
			out->topic_partitions[out->n_topic_partitions++] =
				(struct share_group_describe_response_topic_partition){
					r->topic->id, arena_str(arena, r->topic->name),
					r->partitions, r->n
				};
}

void share_group_describe(const struct share_group *g, struct arena *arena,
			  struct share_group_describe_response_group *out)
{
	out->group_state = str_of(share_group_get_state_name(g));
	out->group_epoch = g->epoch;
	out->assignment_epoch = g->target_epoch;
	out->assignor_name = STR("simple");
	out->members = schema_new(&share_group_describe_response_member_schema, arena,
				  (int32_t)g->by_id.n);
	LIST_FOR (m, &g->members, struct share_group_member, node) {
		struct share_group_describe_response_member *to = &out->members[out->n_members++];
		int32_t n = m->subscription->n_names;

		to->member_id = arena_str(arena, m->id);
		to->rack_id = arena_str(arena, m->rack);
		to->member_epoch = m->epoch;
		to->client_id = arena_str(arena, m->client_id);
		to->client_host = arena_str(arena, m->client_host);
		to->subscribed_topic_names =
			arena_must(arena, sizeof(struct str) * (size_t)(n + 1));
		to->n_subscribed_topic_names = n;
		for (int32_t i = 0; i < n; i++)
			to->subscribed_topic_names[i] = arena_str(arena, m->subscription->names[i]);
		describe_assignment(g, m, arena, &to->assignment);
	}
}
