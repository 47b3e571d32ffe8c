/* audit_log.c - see audit_log.h. */
#include "controller/cli/model/audit_log.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/link.h"

#define OLDER_RELEASE "it runs an older release, which has no audit log"
#define OLDER_RELAY "the brokers that could forward the request run an older release"

struct audited_node {
	const char *name;
	int32_t broker;                       /* that gets the request */
	const struct image_voter *controller; /* NULL: the node is that broker */
	bool has_responded;
};

static int fail_node(struct cli *cli, const struct audited_node *node, enum cli_exit code,
		     const char *why)
{
	const struct image_voter *c = node->controller;

	return cli_fail(cli, code, "events of %s %d are missing: %s", c ? "controller" : "broker",
			c ? c->id : node->broker, why);
}

/* A controller is contacted directly only when no broker responds. */
static int read_page(struct cli *cli, const struct audited_node *node, Weir__SearchAudit *query,
		     Weir__Response **page)
{
	const struct image_voter *c = node->controller;
	Weir__Request request = WEIR__REQUEST__INIT;
	struct cluster_part part = { .broker = node->broker };
	struct weir_control_response out;

	request.body_case = WEIR__REQUEST__BODY_SEARCH_AUDIT;
	request.search_audit = query;
	part.call = requests_build_control(&cli->mem, &request, &out);
	if (cluster_send(cli, &part, CLUSTER_REQUEST_MS)) {
		if (!c || link_ask(cli, (struct addr){ c->host, c->port }, &request,
				   cli_now_ms() + CLUSTER_REQUEST_MS, page))
			return fail_node(cli, node, CLI_UNREACHABLE,
					 c ? "it does not respond" : part.problem);
	} else if (out.error_code == KERR_NETWORK_EXCEPTION) {
		return fail_node(cli, node, CLI_UNREACHABLE, cli_z(cli, out.error_message));
	} else if (out.error_code == KERR_INVALID_REQUEST && c &&
		   node->broker == CLUSTER_ANY_BROKER) {
		return fail_node(cli, node, CLI_FAILED, OLDER_RELAY);
	} else if (out.error_code && out.error_code != KERR_INVALID_REQUEST) {
		return cli_fail_code(cli, out.error_code, out.error_message,
				     "cannot search the audit log of %s", node->name);
	} else {
		*page = requests_unpack_control(&cli->mem, &out, WEIR__RESPONSE__BODY_AUDIT_EVENTS);
	}
	if (!*page || (*page)->body_case != WEIR__RESPONSE__BODY_AUDIT_EVENTS)
		return fail_node(cli, node, CLI_FAILED, OLDER_RELEASE);
	return CLI_OK;
}

/* Returns why the page is incomplete, or NULL. */
static const char *add_page(struct cli *cli, const Weir__AuditEvents *page,
			    struct audit_matches *all)
{
	bool is_damaged = page->damaged_lines > 0;

	for (size_t i = 0; i < page->n_lines; i++) {
		const struct json_value *event =
			audit_line_parse(&cli->mem, str_of(page->lines[i]));

		is_damaged |= !event;
		if (!event)
			continue;
		all->v = cli_grow_array(cli, all->v, all->n, sizeof(*all->v));
		all->v[all->n++] = (struct audit_match){ page->lines[i], event };
	}
	all->n_gaps += page->gaps;
	return is_damaged ? "its files have damaged lines" : page->problem;
}

static int search_node(struct cli *cli, struct audited_node *node, Weir__SearchAudit query,
		       struct audit_matches *all)
{
	const char *problem = NULL;

	query.has_controller = node->controller != NULL;
	query.controller = node->controller ? node->controller->id : 0;
	while (query.before_seq > 0 && query.limit > 0) {
		Weir__Response *m = NULL;
		int code = read_page(cli, node, &query, &m);
		const char *why;

		if (code || !m)
			return code;
		if (m->audit_events->next_before_seq >= query.before_seq)
			return link_fail_unexpected(cli, "search the audit log");
		node->has_responded = true;
		why = add_page(cli, m->audit_events, all);
		problem = why ? why : problem;
		query.before_seq = m->audit_events->next_before_seq;
		query.limit -= (int32_t)m->audit_events->n_lines;
	}
	return problem ? fail_node(cli, node, CLI_FAILED, problem) : CLI_OK;
}

int audit_log_search(struct cli *cli, const struct view *v, const char *only,
		     const Weir__SearchAudit *query, struct audit_matches *all)
{
	const struct image *im = v->image;
	int32_t relay = CLUSTER_ANY_BROKER;
	int failure = CLI_OK, n_complete = 0;

	*all = (struct audit_matches){ 0 };
	if (cli_flag(cli, "saved") || link_is_to_kafka(cli))
		return cli_fail(cli, CLI_USAGE, "the audit log needs a running Weir cluster");
	for (int32_t i = 0; i < im->n_brokers + im->n_voters && failure != CLI_DENIED; i++) {
		const struct image_voter *c =
			i < im->n_brokers ? NULL : &im->voters[i - im->n_brokers];
		struct audited_node node = { .broker = c ? relay : im->brokers[i]->id,
					     .controller = c };
		int code;

		node.name = arena_printf(&cli->mem, "%s-%d", c ? "controller" : "broker",
					 c ? c->id : node.broker)
				    .at;
		if (only && strcmp(only, node.name) != 0)
			continue;
		code = search_node(cli, &node, *query, all);
		failure = code ? code : failure;
		n_complete += code == CLI_OK;
		if (node.has_responded)
			relay = node.broker;
	}
	if (im->n_voters == 0 && !only && failure != CLI_DENIED)
		failure = cli_fail(cli, CLI_UNREACHABLE,
				   "events of the controllers are missing: the metadata names "
				   "none; see: weir quorum describe");
	if (only && !failure && n_complete == 0)
		return cli_fail(cli, CLI_MISSING,
				"there is no node %s: write broker-ID or controller-ID", only);
	return failure && (n_complete > 0 || all->n > 0) ? CLI_PARTLY : failure;
}

int audit_log_find(struct cli *cli, const struct view *v, const char *id,
		   const struct json_value **event)
{
	Weir__SearchAudit query = WEIR__SEARCH_AUDIT__INIT;
	struct str number = str_of(id), node;
	struct audit_matches found;
	int64_t seq;
	int code;

	if (!str_cut(&number, ':', &node) || str_null(number) || parse_i64(number, &seq) ||
	    seq <= 0 || seq == INT64_MAX)
		return cli_fail(cli, CLI_USAGE,
				"%s is not an event id such as broker-1:42; see: weir audit", id);
	query.before_seq = seq + 1;
	query.limit = 1;
	code = audit_log_search(cli, v, cli_z(cli, node), &query, &found);
	if (found.n > 0 && audit_line_get_number(found.v->event, "seq") == seq) {
		*event = found.v->event;
		return CLI_OK;
	}
	return code ? code : cli_fail(cli, CLI_MISSING, "the audit log has no event %s", id);
}
