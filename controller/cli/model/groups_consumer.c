/* groups_consumer.c - groups of the consumer protocol (KIP-848): ConsumerGroupDescribe told as a
 * DescribeGroups, so that every command shows both kinds. */
#include "common/wire/kerr.h"
#include "controller/cli/client/broker_request.h"
#include "controller/cli/model/groups.h"
#include "kafka/apis.h"
#include "kafka/consumer_group_describe.h"

enum { VERSION = 0, LIST_VERSION = 5 };

static void add_partitions(struct cli *cli, const struct view *v, struct group_look *g,
			   const struct consumer_group_describe_response_member *from,
			   const struct describe_groups_response_member *m)
{
	for (int32_t i = 0; i < from->assignment.n_topic_partitions; i++) {
		const struct image_topic *t = image_topic_named(
			v->image, from->assignment.topic_partitions[i].topic_name);

		for (int32_t k = 0; t && k < from->assignment.topic_partitions[i].n_partitions; k++)
			if (from->assignment.topic_partitions[i].partitions[k] < t->n_partitions)
				group_add(cli, g,
					  &(struct group_partition){
						  .topic = t,
						  .number = from->assignment.topic_partitions[i]
								    .partitions[k],
						  .committed = -1,
						  .leader_epoch = -1,
						  .member = m });
	}
}

/* Asked in words that every coordinator knows: one without that protocol would hang up. */
static bool is_consumer_group(struct cli *cli, const struct group_look *g)
{
	struct str type = STR("consumer");
	struct list_groups_response out;
	struct list_groups_request in;

	schema_init(&list_groups_request_schema, &in);
	in.types_filter = &type;
	in.n_types_filter = 1;
	if (broker_request(cli, g->coordinator,
			   &(struct kafka_call){ API_LIST_GROUPS, LIST_VERSION,
						 &list_groups_request_schema,
						 &list_groups_response_schema, &in, &out },
			   GROUP_ASK_MS))
		return false;
	for (int32_t i = 0; i < out.n_groups; i++)
		if (str_eq(out.groups[i].group_id, str_of(g->id)))
			return true;
	return false;
}

int group_describe_consumer(struct cli *cli, const struct view *v, struct group_look *g)
{
	struct consumer_group_describe_response *out = arena_must(&cli->mem, sizeof(*out));
	struct describe_groups_response_group *said;
	struct consumer_group_describe_request in;
	struct str id = str_of(g->id);

	schema_init(&consumer_group_describe_request_schema, &in);
	in.group_ids = &id;
	in.n_group_ids = 1;
	in.include_authorized_operations = cli_switch(cli, "dry-run");
	if (!is_consumer_group(cli, g) ||
	    broker_request(cli, g->coordinator,
			   &(struct kafka_call){ API_CONSUMER_GROUP_DESCRIBE, VERSION,
						 &consumer_group_describe_request_schema,
						 &consumer_group_describe_response_schema, &in,
						 out },
			   GROUP_ASK_MS) ||
	    out->n_groups != 1)
		return CLI_OK;
	if (out->groups[0].error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return cli_fail_code(cli, out->groups[0].error_code, out->groups[0].error_message,
				     "cannot describe group %s", g->id);
	if (out->groups[0].error_code)
		return CLI_OK;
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
		add_partitions(cli, v, g, m, to);
	}
	g->said = said;
	g->next = &out->groups[0];
	return CLI_OK;
}
