/* offset_delete.c - see offset_delete.h. */
#include "controller/cli/model/groups/offset_delete.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/model/groups/groups_share.h"
#include "kafka/offset_delete.h"

/* Adjacent steps of one topic share an entry. */
static void fill_request(struct cli *cli, const struct offset_plan *plan,
			 struct offset_delete_request *in)
{
	struct offset_delete_request_partition *partitions =
		schema_new(&offset_delete_request_partition_schema, &cli->mem, plan->n);

	in->topics = schema_new(&offset_delete_request_topic_schema, &cli->mem, plan->n);
	for (int i = 0; i < plan->n; i++) {
		if (i == 0 || plan->v[i].at.topic != plan->v[i - 1].at.topic) {
			in->topics[in->n_topics].name = plan->v[i].at.topic->name;
			in->topics[in->n_topics++].partitions = &partitions[i];
		}
		partitions[i].partition_index = plan->v[i].at.number;
		in->topics[in->n_topics - 1].n_partitions++;
	}
}

/* Apache Kafka responds in another order than that of the request. */
static int find_code(const struct offset_delete_response *out, const struct group_partition *p)
{
	for (int32_t i = 0; i < out->n_topics; i++) {
		const struct offset_delete_response_topic *t = &out->topics[i];

		if (!str_eq(t->name, p->topic->name))
			continue;
		for (int32_t k = 0; k < t->n_partitions; k++)
			if (t->partitions[k].partition_index == p->number)
				return t->partitions[k].error_code;
	}
	return KERR_UNKNOWN_SERVER_ERROR;
}

int offset_delete_planned(struct cli *cli, const struct group_look *g, struct offset_plan *plan,
			  int *error)
{
	struct offset_delete_response out;
	struct offset_delete_request in;

	if (g->is_share)
		return group_delete_share_offsets(cli, g, plan, error);
	schema_init(&offset_delete_request_schema, &in);
	in.group_id = str_of(g->id);
	fill_request(cli, plan, &in);
	if (dispatch_to_coordinator(cli, g->coordinator,
				    requests_make_call(API_OFFSET_DELETE, 0, &in, &out),
				    GROUP_ASK_MS))
		return cli_fail(
			cli, CLI_UNREACHABLE,
			"broker %d does not respond; the offsets of group %s may or may not "
			"have been deleted",
			g->coordinator->id, g->id);
	*error = out.error_code;
	for (int i = 0; i < plan->n; i++)
		plan->v[i].code = *error ? *error : find_code(&out, &plan->v[i].at);
	return CLI_OK;
}
