/* groups_consumer.c - groups of the consumer protocol (KIP-848): converts ConsumerGroupDescribe
 * to DescribeGroups, so that every command shows both kinds. */
#include "common/wire/kerr.h"
#include "controller/cli/model/groups/group_step.h"
#include "kafka/consumer_group_describe.h"

enum { VERSION = 0 };

static struct kafka_call build_describe(struct cli *cli, const struct group_look *g)
{
	struct consumer_group_describe_request *in =
		schema_new(&consumer_group_describe_request_schema, &cli->mem, 1);

	in->group_ids = group_list_id(cli, g);
	in->n_group_ids = 1;
	in->include_authorized_operations = cli_switch(cli, "dry-run");
	return requests_make_call(API_CONSUMER_GROUP_DESCRIBE, VERSION, in, NULL);
}

static struct group_failure read_members(struct cli *cli, const struct view *v,
					 struct group_look *g, const void *response)
{
	const struct consumer_group_describe_response *out = response;
	struct describe_groups_response_group *said;

	if (out->n_groups != 1)
		return GROUP_SILENT;
	if (out->groups[0].error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return (struct group_failure){ out->groups[0].error_code, "cannot describe group",
					       out->groups[0].error_message };
	if (out->groups[0].error_code)
		return GROUP_LOADED;
	said = schema_new(&describe_groups_response_group_schema, &cli->mem, 1);
	said->group_id = out->groups[0].group_id;
	said->group_state = out->groups[0].group_state;
	said->protocol_type = STR("consumer");
	said->protocol_data = out->groups[0].assignor_name;
	said->authorized_operations = out->groups[0].authorized_operations;
	said->members = schema_new(&describe_groups_response_member_schema, &cli->mem,
				   out->groups[0].n_members);
	for (int32_t i = 0; i < out->groups[0].n_members; i++) {
		const struct consumer_group_describe_response_member *m =
			&out->groups[0].members[i];
		struct describe_groups_response_member *to = &said->members[said->n_members++];

		to->member_id = m->member_id;
		to->group_instance_id = m->instance_id;
		to->client_id = m->client_id;
		to->client_host = m->client_host;
		for (int32_t k = 0; k < m->assignment.n_topic_partitions; k++)
			group_add_assigned(cli, v, g, to,
					   m->assignment.topic_partitions[k].topic_name,
					   m->assignment.topic_partitions[k].partitions,
					   m->assignment.topic_partitions[k].n_partitions);
	}
	g->said = said;
	g->next = &out->groups[0];
	return GROUP_LOADED;
}

const struct group_step group_step_consumer_members = { build_describe, read_members,
							GROUP_ASK_MS };
