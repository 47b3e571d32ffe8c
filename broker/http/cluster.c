/* cluster.c - see cluster.h.  What fills an answer may run in a job. */
#include "broker/http/cluster.h"

#include "broker/client/authz.h"
#include "broker/api/security/visibility.h"
#include "common/web/json_write.h"
#include "common/web/state.h"

static bool may_know(const void *q, enum acl_op op, enum acl_type type, struct str name)
{
	return authz_allows(q, op, type, name);
}

static const char *redact_text(const void *q, const char *text)
{
	return visibility_hides_text(q, str_of(text)) ? VISIBILITY_REDACTED : text;
}

static void fill_cluster(void *arg, struct writer *w)
{
	struct web_request *v = arg;

	state_cluster(w, &v->ask->mem, v->q->image, v->work);
}

static void fill_node(void *node, struct writer *w)
{
	state_node_only(w, node);
}

static struct state_node *describe_node(struct web_request *v)
{
	struct state_node *node = WEB_REQUEST_NEW(v, struct state_node);
	const struct broker *b = v->shard->broker;

	*node = (struct state_node){ .role = "broker",
				     .id = b->conf->node_id,
				     .cluster_id = arena_str(&v->ask->mem, str_of(b->cluster_id)),
				     .has_actions = b->conf->http_actions,
				     .has_messages = b->conf->http_messages,
				     .redact = redact_text,
				     .redact_arg = v->q };
	if (v->is_known)
		node->principal = v->q->caller->who.principal;
	return node;
}

static void described(struct web_request *v, const struct ctl_call *call)
{
	struct state_node *node = v->work = describe_node(v);
	const Weir__Response *m = call->response;

	if (m && m->body_case == WEIR__RESPONSE__BODY_CONTROLLER) {
		visibility_redact_findings(v->q, m->controller);
		node->controller = m->controller;
	}
	web_request_reply(v, JSON_TYPE, fill_cluster, v);
}

void cluster_answer(struct web_request *v)
{
	Weir__Request m = WEIR__REQUEST__INIT;

	if (!authz_allows(v->q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER)) {
		web_request_reply(v, JSON_TYPE, fill_node, describe_node(v));
		return;
	}
	m.body_case = WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER;
	m.describe_controller = WEB_REQUEST_NEW(v, Weir__DescribeController);
	weir__describe_controller__init(m.describe_controller);
	web_query_controller(v, &m, true, described);
}

static void fill_partitions(void *arg, struct writer *w)
{
	struct web_request *v = arg;

	state_partitions(w, v->q->image, &(struct state_sight){ may_know, v->q });
}

void cluster_answer_partitions(struct web_request *v)
{
	http_reply_long(v->ask, JSON_TYPE, fill_partitions, v);
}

static void fill_events(void *arg, struct writer *w)
{
	struct web_request *v = arg;
	const Weir__ReadLog *range = v->work;

	state_events(w, &v->ask->mem, v->q->image, v->question.response->log,
		     range->from + range->count, &(struct state_sight){ may_know, v->q });
}

static void read_log(struct web_request *v, const struct ctl_call *call)
{
	if (call->response && call->response->body_case == WEIR__RESPONSE__BODY_LOG)
		http_reply_long(v->ask, JSON_TYPE, fill_events, v);
	else
		http_say(v->ask, 503,
			 "no controller responds, and only controllers have the event history");
}

void cluster_answer_events(struct web_request *v)
{
	Weir__Request m = WEIR__REQUEST__INIT;

	if (http_refuses_numbers(v->ask, STATE_RANGE_NAMES))
		return;
	m.body_case = WEIR__REQUEST__BODY_READ_LOG;
	m.read_log = v->work = WEB_REQUEST_NEW(v, Weir__ReadLog);
	*m.read_log = state_range(v->ask->request.query, v->q->image->offset);
	web_query_controller(v, &m, true, read_log);
}
