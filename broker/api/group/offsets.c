/* offsets.c - OffsetCommit(8), OffsetFetch(9), OffsetDelete(47): to the coordinator and back.
 *
 * Below version 8 an OffsetFetch is about one group, whose topics stand in the request itself; it
 * is asked and answered as the first of several. */
#include "broker/api/group/group_request.h"
#include "broker/api/handlers.h"
#include "broker/api/authz_rules.h"
#include "broker/coord/group/offsets.h"
#include "kafka/offset_commit.h"
#include "kafka/offset_delete.h"
#include "kafka/offset_fetch.h"

/* ---- OffsetCommit ---------------------------------------------------------------------------- */

static void commit_prepare(struct group_request *g)
{
	const struct offset_commit_request *in = g->ask.in = g->q->in;

	g->ask.out = g->q->out;
	g->ask.group = in->group_id;
	g->ask.work = coord_commit;
}

static void commit_refused(struct group_request *g, enum kerr e)
{
	const struct offset_commit_request *in = g->q->in;
	struct offset_commit_response *out = g->q->out;

	out->n_topics = in->n_topics;
	out->topics = schema_new(&offset_commit_response_topic_schema, &g->q->arena, in->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct offset_commit_request_topic *t = &in->topics[i];
		struct offset_commit_response_topic *to = &out->topics[i];

		to->name = t->name;
		to->topic_id = t->topic_id;
		to->n_partitions = t->n_partitions;
		to->partitions = schema_new(&offset_commit_response_partition_schema, &g->q->arena,
					    t->n_partitions);
		for (int32_t j = 0; j < t->n_partitions; j++)
			to->partitions[j] = (struct offset_commit_response_partition){
				t->partitions[j].partition_index, (int16_t)e
			};
	}
}

enum api_ret handle_offset_commit(struct req *q)
{
	return group_request_send(group_request_new(q, 1, commit_prepare, commit_refused), NULL);
}

/* ---- OffsetFetch ----------------------------------------------------------------------------- */

static void refuse_topic(struct req *q, const struct offset_fetch_request_group_topic *in,
			 enum kerr e, struct offset_fetch_response_group_topic *to)
{
	to->name = in->name;
	to->n_partitions = in->n_partition_indexes;
	to->partitions = schema_new(&offset_fetch_response_group_partition_schema, &q->arena,
				    in->n_partition_indexes);
	for (int32_t i = 0; i < in->n_partition_indexes; i++)
		to->partitions[i] = (struct offset_fetch_response_group_partition){
			.partition_index = in->partition_indexes[i],
			.committed_offset = -1,
			.committed_leader_epoch = -1,
			.metadata = STR(""),
			.error_code = (int16_t)e,
		};
}

static void fetch_prepare(struct group_request *g)
{
	const struct offset_fetch_request *in = g->q->in;
	struct offset_fetch_response *out = g->q->out;

	g->ask.in = &in->groups[g->i];
	g->ask.out = &out->groups[g->i];
	out->groups[g->i].group_id = g->ask.group = in->groups[g->i].group_id;
	g->ask.work = coord_fetch_offsets;
	g->ask.wants_stable = in->require_stable;
}

/* Version 1 knows no error of the whole: each partition has it. */
static void fetch_refused(struct group_request *g, enum kerr e)
{
	const struct offset_fetch_request_group *in = g->ask.in;
	struct offset_fetch_response_group *to = g->ask.out;

	to->error_code = (int16_t)e;
	if (g->q->head.api_version > 1)
		return;
	to->n_topics = in->n_topics;
	to->topics =
		schema_new(&offset_fetch_response_group_topic_schema, &g->q->arena, in->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++)
		refuse_topic(g->q, &in->topics[i], e, &to->topics[i]);
}

static void as_one_of_several(struct req *q, struct offset_fetch_request *in)
{
	struct offset_fetch_request_group *g =
		schema_new(&offset_fetch_request_group_schema, &q->arena, 1);

	g->group_id = in->group_id;
	g->n_topics = in->n_topics;
	g->topics = schema_new(&offset_fetch_request_group_topic_schema, &q->arena,
			       i32_max(in->n_topics, 0)); /* -1: all */
	for (int32_t i = 0; i < in->n_topics; i++) {
		g->topics[i].name = in->topics[i].name;
		g->topics[i].partition_indexes = in->topics[i].partition_indexes;
		g->topics[i].n_partition_indexes = in->topics[i].n_partition_indexes;
	}
	in->groups = g;
	in->n_groups = 1;
}

static void answer_the_one(struct req *q)
{
	struct offset_fetch_response *out = q->out;
	const struct offset_fetch_response_group *g = &out->groups[0];

	out->error_code = g->error_code;
	out->n_topics = g->n_topics;
	out->topics = schema_new(&offset_fetch_response_topic_schema, &q->arena, g->n_topics);
	for (int32_t i = 0; i < g->n_topics; i++) {
		const struct offset_fetch_response_group_topic *t = &g->topics[i];
		struct offset_fetch_response_topic *to = &out->topics[i];

		to->name = t->name;
		to->n_partitions = t->n_partitions;
		to->partitions = schema_new(&offset_fetch_response_partition_schema, &q->arena,
					    t->n_partitions);
		for (int32_t j = 0; j < t->n_partitions; j++)
			to->partitions[j] = (struct offset_fetch_response_partition){
				.partition_index = t->partitions[j].partition_index,
				.committed_offset = t->partitions[j].committed_offset,
				.committed_leader_epoch = t->partitions[j].committed_leader_epoch,
				.metadata = t->partitions[j].metadata,
				.error_code = t->partitions[j].error_code,
			};
	}
}

/* The topics of one group are parts of a part, which the table of rules does not reach. */
static const struct need of_topics = { ACL_DESCRIBE, ACL_TOPIC, "topics" };

static struct withheld **withhold_topics(struct req *q, struct offset_fetch_request *in)
{
	struct withheld **v = ARENA_NEW(q, struct withheld *, in->n_groups);

	for (int32_t i = 0; i < in->n_groups; i++)
		v[i] = authz_rules_withhold(q, &offset_fetch_request_group_schema, &in->groups[i],
					    &of_topics);
	return v;
}

/* Who asked for all topics is told of those that he may see. */
static void answer_withheld(struct req *q)
{
	struct withheld **v = ((const struct group_request *)q->work)->arg;
	struct shown shown = { q, of_topics.op, of_topics.type };
	struct offset_fetch_response *out = q->out;

	for (int32_t i = 0; i < out->n_groups; i++) {
		schema_hide(&offset_fetch_response_group_schema, q->head.api_version,
			    &out->groups[i], "topics", authz_rules_may_see, &shown);
		authz_rules_give_back(q, &offset_fetch_response_group_schema, &out->groups[i],
				      "topics", v[i]);
	}
}

enum api_ret handle_offset_fetch(struct req *q)
{
	struct offset_fetch_request *in = q->in;
	struct offset_fetch_response *out = q->out;
	bool is_one = q->head.api_version < 8;
	struct group_request *g;

	if (is_one)
		as_one_of_several(q, in);
	out->n_groups = in->n_groups;
	out->groups = schema_new(&offset_fetch_response_group_schema, &q->arena, in->n_groups);
	g = group_request_new(q, in->n_groups, fetch_prepare, fetch_refused);
	if (is_one || !authz_applies(q))
		return group_request_send(g, is_one ? answer_the_one : NULL);
	g->arg = withhold_topics(q, in);
	return group_request_send(g, answer_withheld);
}

/* ---- OffsetDelete ---------------------------------------------------------------------------- */

static void delete_prepare(struct group_request *g)
{
	const struct offset_delete_request *in = g->ask.in = g->q->in;

	g->ask.out = g->q->out;
	g->ask.group = in->group_id;
	g->ask.work = coord_delete_offsets;
}

static void delete_refused(struct group_request *g, enum kerr e)
{
	((struct offset_delete_response *)g->q->out)->error_code = (int16_t)e;
}

enum api_ret handle_offset_delete(struct req *q)
{
	return group_request_send(group_request_new(q, 1, delete_prepare, delete_refused), NULL);
}
