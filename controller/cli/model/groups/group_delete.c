/* group_delete.c - see group_delete.h.  Each broker gets its groups in batches.  A group whose
 * coordinator has moved or failed is then sent alone, which follows the move.  If the first attempt
 * has deleted it, the result is GROUP_ID_NOT_FOUND, as with Kafka's clients. */
#include "controller/cli/model/groups/group_delete.h"

#include "common/base/map.h"
#include "common/wire/kerr.h"
#include "controller/cli/model/groups/groups.h"
#include "kafka/delete_groups.h"

enum { DELETE_VERSION = 2 };
#define BATCH_GROUPS 100 /* brokers before 0.4.0 replicate the deletions one after the other */

struct batch_of_groups {
	struct delete_groups_request in;
	struct str ids[BATCH_GROUPS];
	int *errors[BATCH_GROUPS];
};

static struct kafka_call build_call(const struct delete_groups_request *in)
{
	return requests_make_call(API_DELETE_GROUPS, DELETE_VERSION, in, NULL);
}

/* Kafka may reorder the results, and has one for a repeated name. */
static int find_result(const struct kafka_call *call, int32_t place)
{
	const struct delete_groups_request *in = call->in;
	const struct delete_groups_response *out = call->out;
	struct str id = in->groups_names[place];

	if (place < out->n_results && str_eq(out->results[place].group_id, id))
		return out->results[place].error_code;
	for (int32_t i = 0; i < out->n_results; i++)
		if (str_eq(out->results[i].group_id, id))
			return out->results[i].error_code;
	return KERR_NETWORK_EXCEPTION;
}

static void read_batch(const struct cluster_part *p, const struct batch_of_groups *b)
{
	for (int32_t i = 0; i < b->in.n_groups_names; i++)
		*b->errors[i] = p->err ? KERR_NETWORK_EXCEPTION : find_result(&p->call, i);
}

static void delete_in_batches(struct cli *cli, struct coordinator *const *all, int n, int *errors)
{
	struct batch_of_groups **batches = NULL;
	struct cluster_parts parts = { 0 };
	struct map last_batches; /* by broker */

	map_init(&last_batches, 1);
	for (int i = 0; i < n; i++) {
		struct batch_of_groups *b = map_find(&last_batches, (uint32_t)all[i]->id);

		if (!b || b->in.n_groups_names == BATCH_GROUPS) {
			b = arena_must(&cli->mem, sizeof(*b));
			b->in.groups_names = b->ids;
			map_put(&last_batches, (uint32_t)all[i]->id, b);
			batches = cli_grow_array(cli, batches, parts.n, sizeof(*batches));
			batches[parts.n] = b;
			cluster_add_part(cli, &parts, all[i]->id, build_call(&b->in));
		}
		b->errors[b->in.n_groups_names] = &errors[i];
		b->ids[b->in.n_groups_names++] = all[i]->key;
	}
	map_fini(&last_batches);
	cluster_send_each(cli, &parts, GROUP_ASK_MS);
	for (int i = 0; batches && i < parts.n; i++)
		read_batch(&parts.v[i], batches[i]);
}

static void retry_deletions(struct cli *cli, struct coordinator *const *all, int n, int *errors)
{
	size_t capacity = (size_t)n + 1;
	struct coordinator_request *requests = arena_must(&cli->mem, capacity * sizeof(*requests));
	struct coordinator **moved = arena_must(&cli->mem, capacity * sizeof(*moved));
	int **results = arena_must(&cli->mem, capacity * sizeof(*results));
	int n_moved = 0;

	for (int i = 0; i < n; i++) {
		struct delete_groups_request *in;

		if (errors[i] != KERR_NETWORK_EXCEPTION &&
		    !dispatch_is_coordinator_moving(errors[i]))
			continue;
		in = arena_must(&cli->mem, sizeof(*in));
		in->groups_names = &all[i]->key;
		in->n_groups_names = 1;
		requests[n_moved] = (struct coordinator_request){ .to = all[i],
								  .call = build_call(in),
								  .may_repeat = true };
		results[n_moved] = &errors[i];
		moved[n_moved++] = all[i];
	}
	coordinator_find_all(cli, moved, n_moved);
	dispatch_to_each_coordinator(cli, requests, n_moved, GROUP_ASK_MS);
	for (int i = 0; i < n_moved; i++)
		*results[i] = requests[i].err ? KERR_NETWORK_EXCEPTION
					      : find_result(&requests[i].call, 0);
}

static int check_outcomes(struct cli *cli, struct coordinator *const *all, int n, const int *errors)
{
	const struct coordinator *first = NULL;
	int n_unknown = 0, n_deleted = 0;

	for (int i = 0; i < n; i++) {
		n_deleted += errors[i] == KERR_NONE;
		if (errors[i] == KERR_NETWORK_EXCEPTION && n_unknown++ == 0)
			first = all[i];
	}
	if (!first)
		return CLI_OK;
	return cli_fail(cli, CLI_UNREACHABLE,
			"broker %d does not respond: %d group(s) were deleted, and %d, beginning "
			"with %s, may still exist; see: weir groups list",
			first->id, n_deleted, n_unknown, cli_z(cli, first->key));
}

int group_delete_all(struct cli *cli, const char *const *ids, int n, const int **out)
{
	struct coordinator **all = arena_must(&cli->mem, sizeof(*all) * ((size_t)n + 1));
	int *errors = arena_must(&cli->mem, sizeof(*errors) * ((size_t)n + 1));
	int code;

	*out = errors;
	for (int i = 0; i < n; i++)
		all[i] = coordinator_new(cli, COORDINATOR_OF_GROUP, str_of(ids[i]));
	coordinator_find_all(cli, all, n);
	for (int i = 0; i < n; i++)
		if ((code = coordinator_check_found(cli, all[i])))
			return code;
	delete_in_batches(cli, all, n, errors);
	retry_deletions(cli, all, n, errors);
	return check_outcomes(cli, all, n, errors);
}
