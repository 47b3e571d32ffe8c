/* weir_audit.c - see weir_audit.h. */
#include "broker/api/weir/weir_audit.h"

#include <stdio.h>

#include "common/audit/search.h"
#include "common/rpc/rpc.h"
#include "kafka/weir_control.h"

struct pending_search {
	struct audit_search *local;
	struct rpc *rpc;
	struct rpc_self self;
};

static void end_request(struct req *q)
{
	struct pending_search *s = q->work;

	audit_search_cancel(s->local);
	rpc_close(s->rpc);
	req_done(q);
}

static void send_response(void *arg, const Weir__Response *m)
{
	struct req *q = arg;
	struct weir_control_response *out = q->out;
	uint8_t *at = arena_must(&q->arena, weir__response__get_packed_size(m));

	out->payload = (struct str){ (char *)at, weir__response__pack(m, at) };
	((struct pending_search *)q->work)->local = NULL;
	end_request(q);
}

static void on_reply(void *arg, enum err e, const ProtobufCMessage *m)
{
	struct req *q = arg;
	struct weir_control_response *out = q->out;

	if (!e) {
		send_response(q, (const Weir__Response *)(const void *)m);
		return;
	}
	out->error_code = KERR_NETWORK_EXCEPTION;
	out->error_message = arena_printf(&q->arena, "it does not respond to broker %d",
					  q->shard->broker->conf->node_id);
	end_request(q);
}

static void on_down(void *arg, struct rpc *rpc, enum err why)
{
	(void)arg;
	(void)rpc;
	(void)why;
	UNREACHABLE(); /* on_reply comes first, and closes the connection */
}

static void cancel_if_abandoned(struct req *q)
{
	if (q->client)
		q->hurry = cancel_if_abandoned;
	else
		end_request(q);
}

static bool find_voter(const struct req *q, int32_t id, struct peer_addr *at)
{
	const struct broker_conf *conf = q->shard->broker->conf;
	const struct image *im = q->image;

	for (int32_t i = 0; i < im->n_voters; i++) {
		const struct image_voter *v = &im->voters[i];

		if (v->id != id)
			continue;
		(void)snprintf(at->host, sizeof(at->host), "%s", v->host);
		at->port = v->port;
		/* A sole controller may know only the address that it binds, such as 0.0.0.0. */
		if (im->n_voters == 1 && conf->n_controllers == 1)
			*at = conf->controller[0];
		return true;
	}
	return false;
}

enum api_ret weir_audit_search(struct req *q, const Weir__Request *m)
{
	static const struct rpc_events events = { .down = on_down };
	struct pending_search *s = q->work = ARENA_NEW(q, struct pending_search, 1);
	struct weir_control_response *out = q->out;
	struct shard *shard = q->shard;
	struct peer_addr at;

	if (!m->search_audit->has_controller) {
		s->local = audit_search_start(shard->env, m->search_audit, send_response, q);
	} else if (find_voter(q, m->search_audit->controller, &at)) {
		s->self = (struct rpc_self){ &shard->secret, shard->broker->conf->node_id, false };
		s->rpc = rpc_dial(shard->env, &at, &weir__response__descriptor, &events, q);
		rpc_prove(s->rpc, &s->self);
		rpc_call(s->rpc, &m->base, AUDIT_SEARCH_MS + 1000, on_reply, q);
	} else {
		out->error_code = KERR_VOTER_NOT_FOUND;
		return API_DONE;
	}
	q->timing.idle_max_us = INT64_MAX;
	q->hurry = cancel_if_abandoned;
	return API_WAIT;
}
