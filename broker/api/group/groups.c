/* groups.c - JoinGroup(11), Heartbeat(12), LeaveGroup(13), SyncGroup(14), DescribeGroups(15),
 * ListGroups(16), ConsumerGroupHeartbeat(68), ConsumerGroupDescribe(69): to the coordinator and
 * back. */
#include "broker/api/handlers.h"

#include "broker/api/group/group_request.h"
#include "broker/api/group/member_connection.h"
#include "broker/client/authz.h"
#include "broker/coord/group/consumer_requests.h"
#include "broker/coord/group/describe.h"
#include "broker/coord/group/classic_requests.h"
#include "kafka/consumer_group_describe.h"
#include "kafka/consumer_group_heartbeat.h"
#include "kafka/describe_groups.h"
#include "kafka/heartbeat.h"
#include "kafka/join_group.h"
#include "kafka/leave_group.h"
#include "kafka/list_groups.h"
#include "kafka/sync_group.h"

static void track_consumer(struct req *q)
{
	const struct consumer_group_heartbeat_request *in = q->in;

	member_connection_track(q, in->group_id, in->member_id, coord_member_lost);
}

/* The members' requests: a group's name, a work, an error_code. */
#define MEMBER_API(api, work_fn, waits)                                                            \
	static void api##_prepare(struct group_request *g)                                         \
	{                                                                                          \
		const struct api##_request *in = g->ask.in = g->q->in;                             \
		g->ask.out = g->q->out;                                                            \
		g->ask.group = in->group_id;                                                       \
		g->ask.work = work_fn;                                                             \
		g->ask.may_wait = waits;                                                           \
		if (waits)                                                                         \
			track_consumer(g->q);                                                      \
	}                                                                                          \
	static void api##_refused(struct group_request *g, enum kerr e)                            \
	{                                                                                          \
		((struct api##_response *)g->q->out)->error_code = (int16_t)e;                     \
	}                                                                                          \
	enum api_ret handle_##api(struct req *q)                                                   \
	{                                                                                          \
		struct group_request *g = group_request_new(q, 1, api##_prepare, api##_refused);   \
		if (((const struct api##_request *)q->in)->group_id.n > 0)                         \
			return group_request_send(g, NULL);                                        \
		api##_refused(g, KERR_INVALID_GROUP_ID);                                           \
		return API_DONE;                                                                   \
	}

MEMBER_API(join_group, coord_join, false)
MEMBER_API(sync_group, coord_sync, false)
MEMBER_API(heartbeat, coord_heartbeat, false)
MEMBER_API(leave_group, coord_leave, false)
MEMBER_API(consumer_group_heartbeat, coord_beat, true)

/* ---- DescribeGroups -------------------------------------------------------------------------- */

static void describe_prepare(struct group_request *g)
{
	const struct describe_groups_request *in = g->q->in;
	struct describe_groups_response *out = g->q->out;

	out->groups[g->i].group_id = g->ask.group = in->groups[g->i];
	g->ask.out = &out->groups[g->i];
	g->ask.work = coord_describe;
}

static void describe_refused(struct group_request *g, enum kerr e)
{
	((struct describe_groups_response_group *)g->ask.out)->error_code = (int16_t)e;
}

static void describe_finish(struct req *q)
{
	const struct describe_groups_request *in = q->in;
	struct describe_groups_response *out = q->out;

	for (int32_t i = 0; in->include_authorized_operations && i < out->n_groups; i++)
		if (out->groups[i].error_code == KERR_NONE)
			out->groups[i].authorized_operations =
				authz_operations(q, ACL_GROUP, out->groups[i].group_id);
}

enum api_ret handle_describe_groups(struct req *q)
{
	const struct describe_groups_request *in = q->in;
	struct describe_groups_response *out = q->out;

	out->n_groups = in->n_groups;
	out->groups = schema_new(&describe_groups_response_group_schema, &q->arena, in->n_groups);
	return group_request_send(
		group_request_new(q, in->n_groups, describe_prepare, describe_refused),
		describe_finish);
}

/* ---- ConsumerGroupDescribe ------------------------------------------------------------------- */

static void describe_consumer_prepare(struct group_request *g)
{
	const struct consumer_group_describe_request *in = g->q->in;
	struct consumer_group_describe_response *out = g->q->out;

	out->groups[g->i].group_id = g->ask.group = in->group_ids[g->i];
	g->ask.out = &out->groups[g->i];
	g->ask.work = coord_describe_consumer;
}

static void describe_consumer_refused(struct group_request *g, enum kerr e)
{
	((struct consumer_group_describe_response_group *)g->ask.out)->error_code = (int16_t)e;
}

static bool shows_hidden(const struct req *q,
			 const struct consumer_group_describe_response_assignment *a)
{
	for (int32_t i = 0; i < a->n_topic_partitions; i++)
		if (!authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, a->topic_partitions[i].topic_name))
			return true;
	return false;
}

/* A group whose members read what he may not see is not described at all: half of an assignment
 * would be a wrong one. */
static void describe_consumer_finish(struct req *q)
{
	const struct consumer_group_describe_request *in = q->in;
	struct consumer_group_describe_response *out = q->out;

	for (int32_t i = 0; i < out->n_groups; i++) {
		struct consumer_group_describe_response_group *g = &out->groups[i];
		struct str id = g->group_id;
		bool is_hidden = false;

		for (int32_t j = 0; authz_applies(q) && j < g->n_members; j++)
			is_hidden |= shows_hidden(q, &g->members[j].assignment) ||
				     shows_hidden(q, &g->members[j].target_assignment);
		if (is_hidden) {
			schema_init(&consumer_group_describe_response_group_schema, g);
			g->group_id = id;
			g->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
			g->error_message =
				STR("The group's members read topics that you may not describe.");
		} else if (in->include_authorized_operations && g->error_code == KERR_NONE) {
			g->authorized_operations = authz_operations(q, ACL_GROUP, id);
		}
	}
}

enum api_ret handle_consumer_group_describe(struct req *q)
{
	const struct consumer_group_describe_request *in = q->in;
	struct consumer_group_describe_response *out = q->out;

	out->n_groups = in->n_group_ids;
	out->groups = schema_new(&consumer_group_describe_response_group_schema, &q->arena,
				 in->n_group_ids);
	return group_request_send(group_request_new(q, in->n_group_ids, describe_consumer_prepare,
						    describe_consumer_refused),
				  describe_consumer_finish);
}

/* ---- ListGroups ------------------------------------------------------------------------------ */

/* Every coordinator of this broker is asked; its partition is named, not hashed to. */
static void list_prepare(struct group_request *g)
{
	g->ask.in = g->q->in;
	g->ask.out = g->q->out;
	g->ask.work = coord_list;
	g->partition = g->i;
}

/* Partitions that others lead have their groups listed there. */
static void list_refused(struct group_request *g, enum kerr e)
{
	if (e != KERR_NOT_COORDINATOR)
		((struct list_groups_response *)g->q->out)->error_code = (int16_t)e;
}

enum api_ret handle_list_groups(struct req *q)
{
	const struct image_topic *t = api_topic(q, COORD_TOPIC, (struct uuid){ { 0 } });

	return group_request_send(
		group_request_new(q, t ? t->n_partitions : 0, list_prepare, list_refused), NULL);
}
