/* node_list.c - see node_list.h. */
#include "controller/cli/model/node_list.h"

#include "common/meta/health/evidence.h"
#include "common/meta/security/hosts.h"
#include "controller/cli/base/times.h"
#include "controller/cli/model/quorum_view.h"

#include <stdlib.h>

#define LAG_MAX_MS 1000

const Weir__HostRecord *node_list_find_host(const struct image *image, int32_t id, bool is_broker)
{
	HOSTS_FOR (h, image->hosts)
		if (!h->has_left && (is_broker ? h->broker : h->controller) == id)
			return h;
	return NULL;
}

const struct listed_node *node_list_find(const struct node_list *list, int32_t id, bool is_broker)
{
	for (int i = 0; i < list->n; i++)
		if (list->v[i].id == id && (list->v[i].role == LISTED_BROKER) == is_broker)
			return &list->v[i];
	return NULL;
}

const char *node_list_format_version(const struct listed_node *node)
{
	return !node->version ? "unknown" : *node->version ? node->version : "0.3.0 or older";
}

static struct listed_node describe_broker(struct cli *cli, const struct view *v,
					  const struct image_broker *b)
{
	const Weir__BrokerState *report = evidence_find_report(v->controller, b->id);
	struct listed_node node = { b->id, LISTED_BROKER, .broker = b };

	node.host = b->n_endpoints > 0 ? cli_z(cli, b->endpoints[0].host) : "";
	if (!report) {
		node.state = b->is_fenced ? "down" : "unknown";
		return node;
	}
	node.state = census_broker_text(b);
	node.is_up = image_broker_active(v->image, b->id);
	node.version = report->version;
	if (report->condition) {
		node.has_certificate = report->condition->has_certificate_left_ms;
		node.certificate_left_ms = report->condition->certificate_left_ms;
	}
	return node;
}

static struct listed_node describe_controller(const struct view *v, const Weir__Quorum *quorum,
					      const Weir__QuorumMember *m)
{
	struct listed_node node = { m->id, m->is_voter ? LISTED_VOTER : LISTED_OBSERVER,
				    m->host ? m->host : "", .member = m };

	node.is_up = quorum_is_up(quorum, m);
	for (size_t i = 0; m->is_voter && i < v->controller->n_silent_voters; i++)
		node.is_up &= v->controller->silent_voters[i] != m->id;
	node.state = node.is_up ? "up" : "down";
	node.version = !m->version && m->id == quorum->answered_by ? "" : m->version;
	node.has_certificate = m->certificate_end_ms > 0;
	if (node.has_certificate)
		node.certificate_left_ms = m->certificate_end_ms - time_now_ms();
	return node;
}

static void add_node(struct cli *cli, const struct view *v, struct node_list *list,
		     struct listed_node node)
{
	const Weir__HostRecord *host =
		node_list_find_host(v->image, node.id, node.role == LISTED_BROKER);

	if (host)
		node.host = host->name;
	if (host && host->applied == 0 && !node.is_up)
		node.state = "joining";
	list->v = cli_grow_array(cli, list->v, list->n, sizeof(node));
	list->v[list->n++] = node;
}

static void add_if_missing(struct cli *cli, const struct view *v, struct node_list *list,
			   int32_t id, enum listed_role role)
{
	if (id >= 0 && !node_list_find(list, id, role == LISTED_BROKER))
		add_node(cli, v, list, (struct listed_node){ id, role, "", .state = "down" });
}

static int compare_nodes(const void *left, const void *right)
{
	const struct listed_node *a = left, *b = right;
	int by_host = strverscmp(a->host, b->host);

	if (by_host != 0)
		return by_host;
	return a->id == b->id ? (int)a->role - (int)b->role : a->id < b->id ? -1 : 1;
}

int node_list_load(struct cli *cli, const struct view *v, struct node_list *list)
{
	const Weir__Quorum *quorum = NULL;
	int code;

	*list = (struct node_list){ 0 };
	if (view_is_complete(v) && (code = quorum_load(cli, &quorum)))
		return code;
	for (int32_t i = 0; i < v->image->n_brokers; i++)
		add_node(cli, v, list, describe_broker(cli, v, v->image->brokers[i]));
	for (size_t i = 0; quorum && i < quorum->n_members; i++)
		add_node(cli, v, list, describe_controller(v, quorum, quorum->members[i]));
	HOSTS_FOR (h, v->image->hosts) {
		if (h->has_left)
			continue;
		add_if_missing(cli, v, list, h->broker, LISTED_BROKER);
		add_if_missing(cli, v, list, h->controller, LISTED_OBSERVER);
	}
	list->is_current =
		quorum && quorum_is_from_leader(quorum) && quorum->leader == v->controller->id;
	for (int i = 0; !list->is_current && i < list->n; i++) {
		list->v[i].state = "unknown";
		list->v[i].is_up = false;
	}
	if (list->n > 0)
		qsort(list->v, (size_t)list->n, sizeof(*list->v), compare_nodes);
	return CLI_OK;
}

bool node_list_is_serving(const struct view *v, const struct listed_node *node)
{
	const Weir__QuorumMember *m;

	if (!node || !node->is_up)
		return false;
	m = node->member;
	return !m || m->log_end >= v->controller->committed ||
	       m->last_fetch_ms - m->last_caught_up_ms <= LAG_MAX_MS;
}
