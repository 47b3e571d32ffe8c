/* share_members.c - ShareGroupHeartbeat(76), ShareGroupDescribe(77), AlterShareGroupOffsets(91) and
 * DeleteShareGroupOffsets(92): to the group coordinator and back. */
#include "broker/api/handlers.h"

#include "broker/api/group/group_request.h"
#include "broker/api/group/member_connection.h"
#include "broker/client/authz.h"
#include "broker/coord/group/share_requests.h"
#include "broker/core/group/share_group.h"
#include "broker/coord/share/share_conf.h"
#include "kafka/alter_share_group_offsets.h"
#include "kafka/delete_share_group_offsets.h"
#include "kafka/share_group_describe.h"
#include "kafka/share_group_heartbeat.h"

static bool is_disabled(const struct req *q)
{
	return q->image && image_feature(q->image, STR("share.version")) < 1;
}

/* Replaces whatever the response holds by an error of the whole request. */
static enum api_ret refuse_request(struct req *q, enum kerr e, const char *message)
{
	schema_init(q->wire->response, q->out);
	(void)schema_refuse(q->wire->response, q->head.api_version, q->out,
			    &(struct refusal){ (int16_t)e, str_of(message) });
	return API_DONE;
}

static void on_refused(struct group_request *g, enum kerr e)
{
	(void)refuse_request(g->q, e, kerr_text(e));
}

static void prepare_request(struct group_request *g)
{
	g->ask.in = g->q->in;
	g->ask.out = g->q->out;
}

static struct group_request *make_request(struct req *q, struct str group,
					  void (*work)(struct coord *, struct coord_request *))
{
	struct group_request *g = group_request_new(q, 1, prepare_request, on_refused);

	g->ask.group = group;
	g->ask.work = work;
	return g;
}

enum api_ret handle_share_group_heartbeat(struct req *q)
{
	const struct share_group_heartbeat_request *in = q->in;
	const char *fault = share_group_check_heartbeat(in);
	struct group_request *g;

	if (is_disabled(q))
		return refuse_request(q, KERR_UNSUPPORTED_VERSION, SHARE_GROUPS_DISABLED);
	if (fault)
		return refuse_request(q, KERR_INVALID_REQUEST, fault);
	member_connection_track(q, in->group_id, in->member_id, coord_share_lose_member);
	g = make_request(q, in->group_id, coord_share_apply_heartbeat);
	g->ask.may_wait = true;
	return group_request_send(g, NULL);
}

/* ---- ShareGroupDescribe ---------------------------------------------------------------------- */

static void refuse_group(struct share_group_describe_response_group *out, enum kerr e,
			 const char *message)
{
	struct str id = out->group_id;

	schema_init(&share_group_describe_response_group_schema, out);
	out->group_id = id;
	out->error_code = (int16_t)e;
	out->error_message = str_of(message);
}

static void prepare_describe(struct group_request *g)
{
	struct share_group_describe_response *out = g->q->out;

	g->ask.group = out->groups[g->i].group_id;
	g->ask.out = &out->groups[g->i];
	g->ask.work = coord_share_describe_group;
}

static void on_describe_refused(struct group_request *g, enum kerr e)
{
	refuse_group(g->ask.out, e, kerr_text(e));
}

static bool has_hidden_topic(const struct req *q,
			     const struct share_group_describe_response_group *g)
{
	for (int32_t i = 0; authz_applies(q) && i < g->n_members; i++) {
		const struct share_group_describe_response_assignment *a =
			&g->members[i].assignment;

		for (int32_t k = 0; k < a->n_topic_partitions; k++)
			if (!authz_allows(q, ACL_DESCRIBE, ACL_TOPIC,
					  a->topic_partitions[k].topic_name))
				return true;
	}
	return false;
}

static void finish_describe(struct req *q)
{
	const struct share_group_describe_request *in = q->in;
	struct share_group_describe_response *out = q->out;

	for (int32_t i = 0; i < out->n_groups; i++) {
		struct share_group_describe_response_group *g = &out->groups[i];

		if (has_hidden_topic(q, g))
			refuse_group(g, KERR_TOPIC_AUTHORIZATION_FAILED,
				     "The group's members read topics that you may not describe.");
		else if (in->include_authorized_operations && g->error_code == KERR_NONE)
			g->authorized_operations = authz_operations(q, ACL_GROUP, g->group_id);
	}
}

enum api_ret handle_share_group_describe(struct req *q)
{
	const struct share_group_describe_request *in = q->in;
	struct share_group_describe_response *out = q->out;
	bool is_refused = is_disabled(q);

	out->n_groups = in->n_group_ids;
	out->groups =
		schema_new(&share_group_describe_response_group_schema, &q->arena, in->n_group_ids);
	for (int32_t i = 0; i < in->n_group_ids; i++) {
		out->groups[i].group_id = in->group_ids[i];
		if (is_refused)
			refuse_group(&out->groups[i], KERR_UNSUPPORTED_VERSION,
				     SHARE_GROUPS_DISABLED);
	}
	if (is_refused)
		return API_DONE;
	return group_request_send(
		group_request_new(q, in->n_group_ids, prepare_describe, on_describe_refused),
		finish_describe);
}

/* ---- AlterShareGroupOffsets, DeleteShareGroupOffsets ----------------------------------------- */

static enum api_ret change_offsets(struct req *q, struct str group,
				   void (*work)(struct coord *, struct coord_request *),
				   void (*finish)(struct req *))
{
	if (is_disabled(q))
		return refuse_request(q, KERR_UNSUPPORTED_VERSION, SHARE_GROUPS_DISABLED);
	if (group.n == 0)
		return refuse_request(q, KERR_INVALID_GROUP_ID, "The group id is empty.");
	return group_request_send(make_request(q, group, work), finish);
}

static void explain_error(int16_t error_code, struct str *message)
{
	if (error_code != KERR_NONE && str_null(*message))
		*message = str_of(kerr_text(error_code));
}

static void finish_alter(struct req *q)
{
	struct alter_share_group_offsets_response *out = q->out;

	for (int32_t i = 0; i < out->n_responses; i++)
		for (int32_t k = 0; k < out->responses[i].n_partitions; k++)
			explain_error(out->responses[i].partitions[k].error_code,
				      &out->responses[i].partitions[k].error_message);
}

enum api_ret handle_alter_share_group_offsets(struct req *q)
{
	const struct alter_share_group_offsets_request *in = q->in;

	return change_offsets(q, in->group_id, coord_share_alter_offsets, finish_alter);
}

static void finish_delete(struct req *q)
{
	struct delete_share_group_offsets_response *out = q->out;

	for (int32_t i = 0; i < out->n_responses; i++)
		explain_error(out->responses[i].error_code, &out->responses[i].error_message);
}

enum api_ret handle_delete_share_group_offsets(struct req *q)
{
	const struct delete_share_group_offsets_request *in = q->in;

	return change_offsets(q, in->group_id, coord_share_delete_offsets, finish_delete);
}
