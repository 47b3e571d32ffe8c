/* local_view.c - reads a local cluster's state directly from its controller. */
#include "controller/cli/local/local_view.h"
#include "common/base/text.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/link.h"
#include "controller/cli/client/profile.h"
#include "controller/cli/client/secret.h"

#include <stdio.h>

#define ASK_MS 3000
#define METADATA_WAIT_MS 2000
#define METADATA_POLL_MS 10

static int find_leader(struct cli *, struct local *, const char *partition, struct local_node **);

int local_enter(struct local *l)
{
	struct secret secret;
	const char *wrong;

	if (!client_conf_use_node(l->cli, l->nodes[0].config))
		return CLI_FAILED;
	wrong = cli_secret_read(l->cli, &secret);
	return wrong ? cli_fail(l->cli, CLI_FAILED, "%s: %s", l->nodes[0].config, wrong) : CLI_OK;
}

/* What the active controller says: a standby answers who only looks, and may not know the newest
 * yet.  False: none was reached in time, or it refused. */
static bool local_ask(struct local *l, const Weir__Request *request, int64_t deadline_ms,
		      Weir__Response **out)
{
	for (int i = 0; i < l->n_controllers; i++) {
		struct addr at = { "127.0.0.1", l->nodes[i].port };
		int64_t share_ms = (deadline_ms - cli_now_ms()) / (l->n_controllers - i);
		const Weir__Status *status;

		if (link_ask(l->cli, at, request, cli_now_ms() + share_ms, out))
			continue;
		status = (*out)->status;
		if (!status->has_answered_by || status->active_controller == l->nodes[i].id)
			return true;
	}
	return false;
}

struct image *local_image(struct local *l, int64_t deadline_ms)
{
	Weir__ReadSnapshot read = WEIR__READ_SNAPSHOT__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;

	request.body_case = WEIR__REQUEST__BODY_READ_SNAPSHOT;
	request.read_snapshot = &read;
	if (!local_ask(l, &request, deadline_ms, &response) ||
	    response->body_case != WEIR__RESPONSE__BODY_SNAPSHOT)
		return NULL;
	return view_fold(response->snapshot);
}

static const Weir__ControllerState *describe_controller(struct local *l, int64_t deadline_ms)
{
	Weir__DescribeController describe = WEIR__DESCRIBE_CONTROLLER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER;
	request.describe_controller = &describe;
	if (!local_ask(l, &request, deadline_ms, &response) ||
	    response->body_case != WEIR__RESPONSE__BODY_CONTROLLER)
		return NULL;
	return response->controller;
}

struct image *local_read_current_image(struct local *l, int64_t deadline_ms)
{
	const Weir__ControllerState *state = describe_controller(l, deadline_ms);

	return state && state->committed >= state->log_end ? local_image(l, deadline_ms) : NULL;
}

bool local_probe_controller(struct local *l, const struct local_node *n, int64_t deadline_ms)
{
	Weir__DescribeController describe = WEIR__DESCRIBE_CONTROLLER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response = NULL;
	enum err e;

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER;
	request.describe_controller = &describe;
	e = link_ask(l->cli, (struct addr){ "127.0.0.1", n->port }, &request, deadline_ms,
		     &response);
	return response || e == ERR_DENIED;
}

static struct local_node *find(struct local *l, int32_t id)
{
	for (int i = 0; i < l->n_nodes; i++)
		if (l->nodes[i].id == id)
			return &l->nodes[i];
	return NULL;
}

/* A paused or disconnected broker cannot catch up, so it does not count. */
static int list_lagging_brokers(struct local *l, const Weir__ControllerState *state, int64_t offset,
				int32_t ids[static LOCAL_NODES_MAX])
{
	int n = 0;

	for (size_t i = 0; i < state->n_brokers && n < LOCAL_NODES_MAX; i++) {
		const Weir__BrokerState *b = state->brokers[i];
		const struct local_node *node = find(l, b->id);

		if (node && node->state == LOCAL_RUNNING && b->connected &&
		    b->metadata_offset < offset)
			ids[n++] = b->id;
	}
	return n;
}

void local_wait_for_metadata(struct local *l)
{
	int64_t deadline_ms = cli_now_ms() + METADATA_WAIT_MS, offset = -1;
	int32_t ids[LOCAL_NODES_MAX];
	int n_lagging = 0;

	local_look(l);
	for (; cli_now_ms() < deadline_ms; cli_sleep_ms(METADATA_POLL_MS)) {
		const Weir__ControllerState *state = describe_controller(l, deadline_ms);

		if (!state)
			continue;
		if (offset < 0)
			offset = state->committed;
		if ((n_lagging = list_lagging_brokers(l, state, offset, ids)) == 0)
			return;
	}
	if (n_lagging == 0)
		fputs("note: could not check that the brokers know each other: the controller does "
		      "not respond\n",
		      stderr);
	else
		fprintf(stderr,
			"warning: the metadata of %s %s is behind, so clients may not find all "
			"brokers there yet; see: weir brokers list\n",
			n_lagging == 1 ? "broker" : "brokers", text_of_ids(l->cli, ids, n_lagging));
}

/* "controller-101" and "broker-2", as their folders are called, are the nodes 101 and 2. */
static struct str number_of(const char *name)
{
	static const char *const roles[] = { "controller-", "broker-" };

	for (size_t i = 0; i < ARRAY_LEN(roles); i++)
		if (strncmp(name, roles[i], strlen(roles[i])) == 0)
			return str_of(name + strlen(roles[i]));
	return str_of(name);
}

int local_choose(struct cli *cli, struct local *l, struct local_node **out)
{
	int32_t id;
	int code;

	local_init(l, cli);
	if ((code = local_open(l)))
		return code;
	local_look(l);
	if (strcmp(cli->args[0], "leader-of") == 0) {
		if (cli->n_args < 2)
			return cli_fail(cli, CLI_USAGE,
					"leader-of needs a partition: write leader-of orders-0");
		return find_leader(cli, l, cli->args[1], out);
	}
	if (cli->n_args > 1)
		return cli_fail(cli, CLI_USAGE, "name one node at a time: unexpected argument %s",
				cli->args[1]);
	if (parse_i32(number_of(cli->args[0]), &id))
		return cli_fail(cli, CLI_USAGE, "%s is not a node: write its id, for example 2",
				cli->args[0]);
	*out = find(l, id);
	if (*out)
		return CLI_OK;
	return cli_fail(cli, CLI_MISSING, "no node %d: brokers are 1 to %d, controllers from %d",
			id, l->n_brokers, LOCAL_CONTROLLER_FIRST);
}

static int find_leader(struct cli *cli, struct local *l, const char *partition,
		       struct local_node **out)
{
	const struct image_topic *topic;
	struct topic_partition tp;
	struct image *image;
	bool is_there;
	int32_t leader = -1;
	int code;

	if (!cli_partition_arg(cli, partition, &tp))
		return CLI_USAGE;
	if ((code = local_enter(l)))
		return code;
	image = local_image(l, cli_now_ms() + ASK_MS);
	if (!image)
		return cli_fail(cli, CLI_UNREACHABLE,
				"cannot find the leader of %s: the controller does not respond",
				partition);
	topic = image_topic_named(image, tp.topic);
	is_there = topic && tp.partition < topic->n_partitions;
	if (is_there)
		leader = image_partition(topic, tp.partition)->leader;
	image_put(image);
	*out = find(l, leader);
	if (*out)
		return CLI_OK;
	return cli_fail(cli, CLI_MISSING, is_there ? "%s has no leader" : "there is no %s",
			partition);
}

/* ---- what would help ------------------------------------------------------------------------- */

/* Its brokers' addresses stand in the profile then. */
static bool is_of_profile(struct cli *cli, const struct view *v)
{
	const struct image_broker *b = v->image->n_brokers ? v->image->brokers[0] : NULL;
	struct profile local;
	struct str rest, one;

	if (!b || b->n_endpoints == 0 || !profile_load(cli, &local))
		return false;
	rest = str_of(local.bootstrap);
	while (str_cut(&rest, ',', &one))
		if (str_eq(one, arena_printf(&cli->mem, "%.*s:%d", (int)b->endpoints[0].host.n,
					     b->endpoints[0].host.at, b->endpoints[0].port)))
			return true;
	return false;
}

const char *local_remedy(struct cli *cli, const struct view *v, int32_t id)
{
	const struct local_node *node;
	struct local l;

	if (!is_of_profile(cli, v))
		return NULL;
	local_init(&l, cli);
	if (!local_exists(&l) || local_open(&l) != CLI_OK)
		return NULL;
	local_look(&l);
	node = find(&l, id);
	if (!node || node->state == LOCAL_RUNNING)
		return NULL;
	for (int i = 0; i < l.n_nodes && node->state != LOCAL_PAUSED; i++)
		if (&l.nodes[i] != node && !l.nodes[i].is_broker &&
		    l.nodes[i].state != LOCAL_RUNNING && l.nodes[i].state != LOCAL_PAUSED)
			return arena_printf(&cli->mem, "%s local up", cli->program)
				.at; /* alone it may find no majority */
	return arena_printf(&cli->mem, "%s local %s %d", cli->program,
			    node->state == LOCAL_PAUSED ? "resume" : "restart", id)
		.at;
}
