/* groups_share.c - see groups_share.h. */
#include "controller/cli/model/groups/groups_share.h"

#include "common/wire/kerr.h"
#include "controller/cli/model/groups/group_step.h"
#include "kafka/alter_share_group_offsets.h"
#include "kafka/delete_share_group_offsets.h"
#include "kafka/describe_share_group_offsets.h"
#include "kafka/share_group_describe.h"

#include <stdio.h>

enum { DESCRIBE_VERSION = 1 };
#define SHARE_ASK_MS 20000 /* the coordinator waits for other brokers */

/* ---- describing ------------------------------------------------------------------------------ */

static void add_member(struct cli *cli, const struct view *v, struct group_look *g,
		       const struct share_group_describe_response_member *from,
		       struct describe_groups_response_member *to)
{
	to->member_id = from->member_id;
	to->client_id = from->client_id;
	to->client_host = from->client_host;
	for (int32_t i = 0; i < from->assignment.n_topic_partitions; i++)
		group_add_assigned(cli, v, g, to, from->assignment.topic_partitions[i].topic_name,
				   from->assignment.topic_partitions[i].partitions,
				   from->assignment.topic_partitions[i].n_partitions);
}

static struct kafka_call build_describe(struct cli *cli, const struct group_look *g)
{
	struct share_group_describe_request *in =
		schema_new(&share_group_describe_request_schema, &cli->mem, 1);

	in->group_ids = group_list_id(cli, g);
	in->n_group_ids = 1;
	in->include_authorized_operations = cli_switch(cli, "dry-run");
	return requests_make_call(API_SHARE_GROUP_DESCRIBE, DESCRIBE_VERSION, in, NULL);
}

static struct group_failure read_members(struct cli *cli, const struct view *v,
					 struct group_look *g, const void *response)
{
	const struct share_group_describe_response *out = response;
	struct describe_groups_response_group *said;

	if (out->n_groups != 1)
		return GROUP_SILENT;
	if (out->groups->error_code == KERR_GROUP_ID_NOT_FOUND) /* deleted since it was listed */
		return GROUP_LOADED;
	if (out->groups->error_code)
		return (struct group_failure){ out->groups->error_code, "cannot describe group",
					       out->groups->error_message };
	said = schema_new(&describe_groups_response_group_schema, &cli->mem, 1);
	said->group_id = str_of(g->id);
	said->group_state = out->groups->group_state;
	said->protocol_type = STR("share");
	said->protocol_data = out->groups->assignor_name;
	said->authorized_operations = out->groups->authorized_operations;
	said->n_members = out->groups->n_members;
	said->members =
		schema_new(&describe_groups_response_member_schema, &cli->mem, said->n_members);
	for (int32_t i = 0; i < said->n_members; i++)
		add_member(cli, v, g, &out->groups->members[i], &said->members[i]);
	g->said = said;
	g->share = out->groups;
	return GROUP_LOADED;
}

const struct group_step group_step_share_members = { build_describe, read_members, GROUP_ASK_MS };

static void add_start_offsets(struct cli *cli, const struct view *v, struct group_look *g,
			      const struct describe_share_group_offsets_response_topic *from)
{
	const struct image_topic *t = image_topic_named(v->image, from->topic_name);
	int n_failed = 0, error = KERR_NONE;

	for (int32_t i = 0; t && i < from->n_partitions; i++) {
		const struct describe_share_group_offsets_response_partition *p =
			&from->partitions[i];

		if (p->error_code) {
			error = p->error_code;
			n_failed++;
		}
		if (image_partition(t, p->partition_index))
			group_add(cli, g,
				  &(struct group_partition){
					  .topic = t,
					  .number = p->partition_index,
					  .committed = p->error_code ? -1 : p->start_offset,
					  .leader_epoch = -1,
					  .metadata = STR("") });
	}
	if (n_failed > 0)
		(void)fprintf(stderr, "warning: %d start offsets of %s cannot be read: %s\n",
			      n_failed, cli_z(cli, t->name), kerr_text(error));
	g->n_unreadable += n_failed;
}

static struct kafka_call build_offsets(struct cli *cli, const struct group_look *g)
{
	return requests_build_share_offsets(&cli->mem, str_of(g->id), NULL);
}

static struct group_failure read_start_offsets(struct cli *cli, const struct view *v,
					       struct group_look *g, const void *response)
{
	const struct describe_share_group_offsets_response *out = response;

	if (out->n_groups != 1)
		return GROUP_SILENT;
	if (out->groups->error_code)
		return (struct group_failure){ out->groups->error_code, "the offsets of group",
					       out->groups->error_message };
	for (int32_t i = 0; i < out->groups->n_topics; i++)
		add_start_offsets(cli, v, g, &out->groups->topics[i]);
	return GROUP_LOADED;
}

const struct group_step group_step_share_offsets = { build_offsets, read_start_offsets,
						     SHARE_ASK_MS };

/* ---- changing -------------------------------------------------------------------------------- */

static int fail_without_response(struct cli *cli, const struct group_look *g)
{
	return cli_fail(cli, CLI_UNREACHABLE,
			"broker %d does not respond, so the start offsets may or may not have "
			"changed; check with: weir groups describe %s",
			g->coordinator->id, g->id);
}

static void fill_alter(struct cli *cli, const struct offset_plan *plan,
		       struct alter_share_group_offsets_request *in)
{
	struct alter_share_group_offsets_request_partition *p =
		schema_new(&alter_share_group_offsets_request_partition_schema, &cli->mem, plan->n);
	struct alter_share_group_offsets_request_topic *t = NULL;

	in->topics =
		schema_new(&alter_share_group_offsets_request_topic_schema, &cli->mem, plan->n);
	for (const struct offset_step *s = plan->v; s < plan->v + plan->n; s++) {
		if (s->to < 0)
			continue;
		if (!t || !str_eq(t->topic_name, s->at.topic->name)) {
			t = &in->topics[in->n_topics++];
			t->topic_name = s->at.topic->name;
			t->partitions = p;
		}
		t->n_partitions++;
		p->partition_index = s->at.number;
		p->start_offset = s->to;
		p++;
	}
}

static int find_alter_code(const struct alter_share_group_offsets_response *out,
			   const struct group_partition *p)
{
	for (int32_t i = 0; i < out->n_responses; i++) {
		const struct alter_share_group_offsets_response_topic *t = &out->responses[i];

		if (!str_eq(t->topic_name, p->topic->name))
			continue;
		for (int32_t k = 0; k < t->n_partitions; k++)
			if (t->partitions[k].partition_index == p->number)
				return t->partitions[k].error_code;
	}
	return KERR_UNKNOWN_SERVER_ERROR;
}

int group_alter_share_offsets(struct cli *cli, const struct group_look *g, struct offset_plan *plan)
{
	struct alter_share_group_offsets_request in = { .group_id = str_of(g->id) };
	struct alter_share_group_offsets_response out;

	if (plan->n > 0)
		fill_alter(cli, plan, &in);
	if (in.n_topics == 0)
		return CLI_OK;
	if (dispatch_to_coordinator(cli, g->coordinator,
				    requests_make_call(API_ALTER_SHARE_GROUP_OFFSETS, 0, &in, &out),
				    SHARE_ASK_MS))
		return fail_without_response(cli, g);
	if (out.error_code == KERR_GROUP_AUTHORIZATION_FAILED)
		return group_fail(cli, g, out.error_code, "set the offsets", "read");
	if (out.error_code)
		return cli_fail_code(cli, out.error_code, out.error_message,
				     "cannot set the offsets of group %s", g->id);
	for (int i = 0; i < plan->n; i++)
		if (plan->v[i].to >= 0)
			plan->v[i].code = find_alter_code(&out, &plan->v[i].at);
	return CLI_OK;
}

static int find_delete_code(const struct delete_share_group_offsets_response *out, struct str topic)
{
	for (int32_t i = 0; i < out->n_responses; i++)
		if (str_eq(out->responses[i].topic_name, topic))
			return out->responses[i].error_code;
	return KERR_UNKNOWN_SERVER_ERROR;
}

int group_delete_share_offsets(struct cli *cli, const struct group_look *g,
			       struct offset_plan *plan, int *error)
{
	struct delete_share_group_offsets_request in = { .group_id = str_of(g->id) };
	struct delete_share_group_offsets_response out;

	in.topics =
		schema_new(&delete_share_group_offsets_request_topic_schema, &cli->mem, plan->n);
	for (int i = 0; i < plan->n; i++)
		if (i == 0 || plan->v[i].at.topic != plan->v[i - 1].at.topic)
			in.topics[in.n_topics++].topic_name = plan->v[i].at.topic->name;
	if (dispatch_to_coordinator(
		    cli, g->coordinator,
		    requests_make_call(API_DELETE_SHARE_GROUP_OFFSETS, 0, &in, &out), SHARE_ASK_MS))
		return fail_without_response(cli, g);
	*error = out.error_code;
	for (int i = 0; i < plan->n; i++)
		plan->v[i].code =
			*error ? *error : find_delete_code(&out, plan->v[i].at.topic->name);
	return CLI_OK;
}
