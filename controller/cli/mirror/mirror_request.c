/* mirror_request.c - see mirror_request.h. */
#include "controller/cli/mirror/mirror_request.h"

#include "common/base/text.h"
#include "controller/cli/client/link.h"

/* The words of released brokers and controllers: their codes also have other meanings. */
static bool is_from_old_node(const Weir__Status *status)
{
	return status->message && (strstr(status->message, "request is unknown here") ||
				   strstr(status->message, "does not know the request"));
}

static int send_request(struct cli *cli, const Weir__Request *request, const char *what)
{
	Weir__Response *response;
	bool is_known;
	int code = link_try(cli, request, what, &is_known, &response);

	if (!is_known)
		return cli_fail_code(cli, response->status->code,
				     is_from_old_node(response->status)
					     ? STR("a broker or controller is too old for mirrors: "
						   "upgrade every node first")
					     : str_of(response->status->message),
				     "%s", what);
	if (code || response->body_case != WEIR__RESPONSE__BODY_MIRROR)
		return code;
	for (size_t i = 0; i < response->mirror->n_topics; i++) {
		const Weir__MirrorResult *r = response->mirror->topics[i];

		if (r->code)
			code = cli_fail_code(cli, r->code, str_of(r->message), "%s: topic %s", what,
					     r->name);
	}
	return code;
}

int mirror_send_record(struct cli *cli, Weir__AlterMirror__Action action,
		       Weir__MirrorRecord *record, bool validate_only, const char *what)
{
	Weir__AlterMirror alter = WEIR__ALTER_MIRROR__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;

	alter.action = action;
	alter.mirror = record;
	alter.has_validate_only = true;
	alter.validate_only = validate_only;
	request.body_case = WEIR__REQUEST__BODY_ALTER_MIRROR;
	request.alter_mirror = &alter;
	return send_request(cli, &request, what);
}

void mirror_set_addresses(struct cli *cli, Weir__MirrorRecord *record, const char *addresses)
{
	struct str rest = str_of(addresses), one;

	record->n_bootstrap = 0;
	record->bootstrap = arena_must(&cli->mem, sizeof(char *) * (rest.n + 1));
	while (str_cut(&rest, ',', &one))
		if (str_trim(one).n > 0)
			record->bootstrap[record->n_bootstrap++] =
				mirror_text(cli_z(cli, str_trim(one)));
}

Weir__AlterMirrorTopics *mirror_orders_new(struct cli *cli, const char *mirror,
					   Weir__AlterMirrorTopics__Action action, int n_topics)
{
	Weir__AlterMirrorTopics *orders = arena_must(&cli->mem, sizeof(*orders));

	weir__alter_mirror_topics__init(orders);
	orders->mirror = mirror_text(mirror);
	orders->action = action;
	orders->has_validate_only = true;
	orders->topics = arena_must(&cli->mem, sizeof(*orders->topics) * (size_t)(n_topics + 1));
	return orders;
}

static bool is_repeated(const struct cli *cli, int at)
{
	for (int i = 1; i < at; i++)
		if (strcmp(cli->args[i], cli->args[at]) == 0)
			return true;
	return false;
}

Weir__AlterMirrorTopics *mirror_orders_from_args(struct cli *cli,
						 Weir__AlterMirrorTopics__Action action)
{
	Weir__AlterMirrorTopics *orders = mirror_orders_new(cli, cli->args[0], action, cli->n_args);

	for (int i = 1; i < cli->n_args; i++)
		if (!is_repeated(cli, i))
			mirror_orders_add_topic(cli, orders, cli->args[i], 0);
	orders->validate_only = cli_switch(cli, "dry-run");
	return orders;
}

Weir__MirrorTopicOrder *mirror_orders_add_topic(struct cli *cli, Weir__AlterMirrorTopics *orders,
						const char *topic, int32_t n_partitions)
{
	Weir__MirrorTopicOrder *order = arena_must(&cli->mem, sizeof(*order));

	weir__mirror_topic_order__init(order);
	order->name = mirror_text(topic);
	order->partitions =
		arena_must(&cli->mem, sizeof(*order->partitions) * (size_t)(n_partitions + 1));
	return orders->topics[orders->n_topics++] = order;
}

Weir__MirrorPartitionOrder *
mirror_orders_add_partition(struct cli *cli, Weir__MirrorTopicOrder *topic, int32_t partition)
{
	Weir__MirrorPartitionOrder *order = arena_must(&cli->mem, sizeof(*order));

	weir__mirror_partition_order__init(order);
	order->partition = partition;
	return topic->partitions[topic->n_partitions++] = order;
}

int mirror_send_orders(struct cli *cli, Weir__AlterMirrorTopics *orders, const char *verb)
{
	Weir__Request request = WEIR__REQUEST__INIT;

	request.body_case = WEIR__REQUEST__BODY_ALTER_MIRROR_TOPICS;
	request.alter_mirror_topics = orders;
	return send_request(cli, &request,
			    arena_printf(&cli->mem, "%s mirror %s", verb, orders->mirror).at);
}
