/* roll_checks.c - see roll_checks.h. */
#include "controller/cli/restart/roll_checks.h"

#include "common/base/text.h"
#include "controller/cli/base/times.h"
#include "controller/cli/client/link.h"
#include "controller/cli/model/health.h"
#include "controller/cli/model/restart.h"

#include <inttypes.h>
#include <stdio.h>

#define ASK_MS 2000
#define NO_PROBLEM ((struct roll_problem){ CLI_OK, NULL })
#define PROBLEM(r, code, ...)                                                                      \
	((struct roll_problem){ code, arena_printf(&(r)->cli->mem, __VA_ARGS__).at })
/* Marks of nodes without a known incarnation; no incarnation begins with '?'. */
#define MARK_DOWN "?down"
#define MARK_OLD "?old" /* a controller of 0.3.0 or older */
#define MARK_UNKNOWN "?"

static const struct listed_node *find_listed(const struct roll_view *v,
					     const struct roll_node *node)
{
	return node_list_find(&v->nodes, node->id, node->is_broker);
}

bool roll_is_node_down(const struct roll_view *v, const struct roll_node *node)
{
	const struct listed_node *listed = find_listed(v, node);

	return !listed || (listed->broker ? listed->broker->is_fenced && !listed->broker->is_held
					  : !listed->is_up);
}

static bool is_ignored(const struct cli *cli, const char *check)
{
	const char *name;

	for (int i = 0; (name = cli_flag_at(cli, "ignore-check", i)); i++)
		if (strcmp(name, check) == 0)
			return true;
	return false;
}

struct roll_problem roll_check_health(const struct roll *r, const struct roll_view *v)
{
	struct health_facts facts = health_get_facts(r->cli, &v->view);
	struct health health;

	health_of_cluster(&r->cli->mem, &facts, &health);
	for (int i = 0; i < health.n; i++) {
		const struct finding *f = &health.v[i];

		if (f->grade != GRADE_OK && !f->can_wait && !is_ignored(r->cli, f->check))
			return PROBLEM(r, f->grade == GRADE_UNKNOWN ? CLI_UNREACHABLE : CLI_FAILED,
				       "health check \"%s\": %s", f->check, f->detail);
	}
	return NO_PROBLEM;
}

struct roll_problem roll_check_finished(const struct roll *r, const struct roll_view *v)
{
	for (const struct roll_node *node = r->nodes; node < r->nodes + r->n_nodes; node++)
		if (node->phase > ROLL_RAN && !node_list_is_serving(&v->view, find_listed(v, node)))
			return PROBLEM(r, CLI_FAILED, "%s %d has restarted, but is not in service",
				       roll_format_role(node), node->id);
	return NO_PROBLEM;
}

static struct roll_problem check_partitions(const struct roll *r, const struct view *v, int step)
{
	int32_t *brokers = arena_must(&r->cli->mem, (size_t)r->n_nodes * sizeof(*brokers));
	int n_brokers = 0, harmed = 0, single = 0;
	const char *doubt = NULL;
	struct str first = { 0 };
	struct view_walk w;

	for (int i = 0; i < r->n_nodes; i++)
		if (r->nodes[i].step == step && r->nodes[i].is_broker)
			brokers[n_brokers++] = r->nodes[i].id;
	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		bool is_single = w.partition->replicas.n == 1;

		if (restart_judge_partition(&w, brokers, n_brokers) == HARM_NONE ||
		    (is_single && cli_switch(r->cli, "ignore-single")))
			continue;
		single += is_single;
		if (harmed++ == 0)
			first = arena_printf(&r->cli->mem, "%s-%d", cli_z(r->cli, w.topic->name),
					     w.number);
	}
	if (harmed > 0)
		return PROBLEM(r, CLI_UNSAFE,
			       "without %s, %d partition(s) would be offline or below "
			       "min.insync.replicas, such as %s; %s accepts that",
			       roll_format_step(r, step), harmed, first.at,
			       single == harmed ? "--ignore-single" : "--allow-downtime");
	for (int i = 0; i < n_brokers && !doubt; i++)
		doubt = restart_find_doubt(r->cli, v, brokers[i]);
	return (struct roll_problem){ doubt ? CLI_UNREACHABLE : CLI_OK, doubt };
}

struct roll_problem roll_check_safety(const struct roll *r, const struct roll_view *v, int step)
{
	int voters = 0, left = 0;

	if (cli_switch(r->cli, "allow-downtime"))
		return NO_PROBLEM;
	for (int i = 0; i < v->nodes.n; i++) {
		voters += v->nodes.v[i].role == LISTED_VOTER;
		left += v->nodes.v[i].role == LISTED_VOTER &&
			node_list_is_serving(&v->view, &v->nodes.v[i]);
	}
	for (int i = 0; i < r->n_nodes; i++) {
		const struct listed_node *listed = find_listed(v, &r->nodes[i]);

		left -= r->nodes[i].step == step && node_list_is_serving(&v->view, listed) &&
			listed->role == LISTED_VOTER;
	}
	if (left <= voters / 2)
		return PROBLEM(r, CLI_UNSAFE,
			       "without %s, %d of %d voters would be left, and metadata could not "
			       "change; --allow-downtime accepts that",
			       roll_format_step(r, step), left, voters);
	return check_partitions(r, &v->view, step);
}

bool roll_is_in_sync(const struct roll_view *v)
{
	struct view_walk w;

	for (int i = 0; i < v->nodes.n; i++)
		if (!node_list_is_serving(&v->view, &v->nodes.v[i]))
			return false;
	view_walk_init(&w, &v->view, NULL, 0);
	while (view_walk_partition(&w))
		if (w.partition->isr.n < w.partition->replicas.n)
			return false;
	return true;
}

/* ---- proof of a restart ---------------------------------------------------------------------- */

static void format_mark(const struct listed_node *node, char mark[ROLL_MARK_BYTES])
{
	if (node && node->broker)
		uuid_text(node->broker->incarnation, mark);
	else if (node && node->member && node->member->has_incarnation)
		snprintf(mark, ROLL_MARK_BYTES, "%" PRId64, node->member->incarnation);
	else if (node && node->is_up)
		snprintf(mark, ROLL_MARK_BYTES, "%s", node->version ? MARK_OLD : MARK_UNKNOWN);
	else
		snprintf(mark, ROLL_MARK_BYTES, MARK_DOWN);
}

void roll_mark_processes(struct roll *r, const struct roll_view *v)
{
	r->step_began_ms = time_now_ms();
	for (int i = 0; i < r->n_nodes; i++)
		format_mark(find_listed(v, &r->nodes[i]), r->nodes[i].mark);
}

/* -1: unknown.  The controller's port may be closed to this machine or these credentials. */
static int64_t request_uptime_ms(struct cli *cli, const struct view *v, const Weir__QuorumMember *m)
{
	Weir__DescribeController describe = WEIR__DESCRIBE_CONTROLLER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;

	if (m->id == v->controller->id)
		return v->controller->uptime_ms;
	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER;
	request.describe_controller = &describe;
	if (!m->host ||
	    link_ask(cli, (struct addr){ m->host, m->port }, &request, cli_now_ms() + ASK_MS,
		     &response) ||
	    response->body_case != WEIR__RESPONSE__BODY_CONTROLLER ||
	    response->controller->id != m->id ||
	    strcmp(response->controller->cluster_id, v->controller->cluster_id) != 0)
		return -1;
	return response->controller->uptime_ms;
}

/* Returns the next phase of a node that is up: ROLL_RAN while it has the old process. */
static enum roll_phase judge_process(const struct roll *r, const struct roll_view *v,
				     const struct roll_node *node, const struct listed_node *listed)
{
	char mark[ROLL_MARK_BYTES];
	int64_t uptime_ms;

	format_mark(listed, mark);
	if (strcmp(node->mark, MARK_DOWN) == 0)
		return ROLL_DONE;
	if (listed->broker || (*mark != '?' && strcmp(node->mark, MARK_UNKNOWN) != 0))
		return strcmp(mark, node->mark) != 0 ? ROLL_DONE : ROLL_RAN;
	uptime_ms = request_uptime_ms(r->cli, &v->view, listed->member);
	if (uptime_ms < 0)
		return ROLL_UNVERIFIED;
	return uptime_ms <= time_now_ms() - r->step_began_ms ? ROLL_DONE : ROLL_RAN;
}

struct roll_problem roll_verify_step(struct roll *r, const struct roll_view *v, int step)
{
	enum roll_phase *phases = arena_must(&r->cli->mem, (size_t)r->n_nodes * sizeof(*phases));

	for (int i = 0; i < r->n_nodes; i++) {
		const struct roll_node *node = &r->nodes[i];
		const struct listed_node *listed = find_listed(v, node);

		phases[i] = node->phase;
		if (node->step != step || node->phase != ROLL_RAN)
			continue;
		if (!node_list_is_serving(&v->view, listed))
			return PROBLEM(r, CLI_FAILED, "%s %d is not back in service",
				       roll_format_role(node), node->id);
		phases[i] = judge_process(r, v, node, listed);
		if (phases[i] == ROLL_RAN)
			return PROBLEM(r, CLI_FAILED, "%s %d has not restarted",
				       roll_format_role(node), node->id);
	}
	for (int i = 0; i < r->n_nodes; i++)
		r->nodes[i].phase = phases[i];
	return NO_PROBLEM;
}

struct roll_problem roll_check_others(const struct roll *r, const struct roll_view *v, int step)
{
	for (const struct roll_node *node = r->nodes; node < r->nodes + r->n_nodes; node++) {
		char mark[ROLL_MARK_BYTES];

		format_mark(find_listed(v, node), mark);
		if (node->step != step && *mark != '?' && *node->mark != '?' &&
		    strcmp(mark, node->mark) != 0)
			return PROBLEM(r, CLI_FAILED,
				       "%s %d restarted too, outside its step: see its log, or use "
				       "{unit} in the command if one machine has several names",
				       roll_format_role(node), node->id);
	}
	return NO_PROBLEM;
}

/* A controller's incarnation is its start time.  Comparing two clocks is the last resort. */
struct roll_problem roll_check_unverified(const struct roll *r, const struct roll_view *v)
{
	for (const struct roll_node *node = r->nodes; node < r->nodes + r->n_nodes; node++) {
		const struct listed_node *listed = find_listed(v, node);

		if (node->phase == ROLL_UNVERIFIED &&
		    !(listed && listed->member && listed->member->incarnation >= r->began_ms))
			return PROBLEM(
				r, CLI_UNREACHABLE,
				"all commands succeeded, but it is unknown whether controller "
				"%d has restarted: it reports no recent start, and does not "
				"respond to this client; see its log",
				node->id);
	}
	return NO_PROBLEM;
}
