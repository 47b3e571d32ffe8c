#include "broker/api/envelope.h"

#include "broker/api/api.h"
#include "broker/api/forward.h"
#include "broker/api/authz_rules.h"
#include "broker/client/authz.h"
#include "broker/client/request_audit.h"
#include "common/base/log.h"
#include "common/meta/envelope_apis.h"
#include "common/rpc/rpc.h"
#include "kafka/apis.h"

#define DECODED_BYTES_MAX ((size_t)16 << 20)
#define RESPONSE_BYTES_MAX (RPC_FRAME_MAX - 1024)

/* A listener of this broker accepts a client that has a certificate, or one that has nothing. */
static bool has_listener_for(const struct broker_conf *c, bool has_certificate)
{
	for (int32_t i = 0; i < c->n_listeners; i++) {
		const struct broker_listener *l = &c->listener[i];

		if (str_eq(l->protocol, STR("PLAINTEXT")) ||
		    (str_eq(l->protocol, STR("SSL")) &&
		     (has_certificate || l->tls.client_auth != TLS_AUTH_REQUIRED)))
			return true;
	}
	return false;
}

/* The controller's port must not be a way around the broker's authentication.  Where all listeners
 * require SASL, a certificate will do only if its principal needs an ACL or super.users. */
static bool is_authenticated(const struct req *q, bool has_certificate)
{
	const struct broker_conf *c = q->shard->broker->conf;

	return has_listener_for(c, has_certificate) ||
	       (has_certificate && has_authorizer(q) && !c->allow_everyone &&
		!c->authz_report_only);
}

static void set_caller(struct req *q, const Weir__Envelope *m)
{
	struct who who = { CALLER_ANONYMOUS, str_of(m->host) };

	if (m->has_certificate_name)
		who.principal = arena_printf(&q->arena, "User:%.*s", (int)m->certificate_name.len,
					     (const char *)m->certificate_name.data);
	caller_put(q->caller);
	q->caller = caller_new(who);
}

static bool decode_request(struct req *q, ProtobufCBinaryData bytes)
{
	struct str frame =
		arena_str(&q->arena, (struct str){ (const char *)bytes.data, bytes.len });
	size_t bytes_max = q->arena.max_bytes;
	struct reader r;
	enum err e;

	reader_init(&r, (const uint8_t *)frame.at, frame.n);
	if (request_header_decode(&r, &q->head) ||
	    !envelope_api_find(q->head.api_key, q->head.api_version))
		return false;
	q->api = api_row(q->head.api_key);
	q->wire = api_find(q->head.api_key);
	q->in = arena_must(&q->arena, q->wire->request->size);
	q->out = arena_must(&q->arena, q->wire->response->size);
	schema_init(q->wire->response, q->out);
	q->arena.max_bytes = DECODED_BYTES_MAX;
	e = schema_decode(q->wire->request, q->head.api_version, &r, &q->arena, q->in);
	q->arena.max_bytes = bytes_max;
	return e == ERR_OK;
}

static struct refusal check_request(struct req *q, const Weir__Envelope *m)
{
	if (!is_authenticated(q, m->has_certificate_name)) {
		log_warn("rights",
			 "refused a client of the controller: brokers require authentication",
			 F_STR("principal", q->caller->who.principal),
			 F_STR("address", q->caller->who.host));
		request_audit_record_login(q, STR("Connect"), STR(""),
					   "brokers require authentication");
		return (struct refusal){ KERR_CLUSTER_AUTHORIZATION_FAILED,
					 STR("The brokers require authentication that this "
					     "connection to the controller lacks: use "
					     "--bootstrap-server.") };
	}
	if (!q->image)
		return (struct refusal){ KERR_BROKER_NOT_AVAILABLE,
					 STR("The broker has no metadata yet.") };
	if (!decode_request(q, m->request))
		return (struct refusal){
			KERR_INVALID_REQUEST,
			STR("The request is too large, or unknown to the broker.")
		};
	return (struct refusal){ KERR_NONE, { 0 } };
}

static void push_response(struct shard *s, Weir__EnvelopeResponse *m)
{
	Weir__Request request = WEIR__REQUEST__INIT;

	request.body_case = WEIR__REQUEST__BODY_ENVELOPE_RESPONSE;
	request.envelope_response = m;
	s->broker->ctl->push(s->broker->ctl, &request);
}

static void push_error(struct req *q, uint64_t id, struct refusal why)
{
	Weir__EnvelopeResponse m = WEIR__ENVELOPE_RESPONSE__INIT;

	m.id = id;
	m.has_code = true;
	m.code = why.error;
	m.message = forward_z(q, why.message);
	push_response(q->shard, &m);
}

static void on_request_done(struct req *q)
{
	uint64_t id = *(const uint64_t *)q->work; /* no handler of envelope_apis uses `work` */
	Weir__EnvelopeResponse m = WEIR__ENVELOPE_RESPONSE__INIT;
	struct writer w;
	struct buf *b;
	uint32_t end;

	if (authz_applies(q))
		authz_rules_complete(q);
	writer_init(&w, q->shard->env->bufs, 256);
	response_begin(&w, q->head.api_key, q->head.api_version, q->head.correlation_id);
	schema_encode(q->wire->response, q->head.api_version, q->out, &w);
	end = writer_at(&w);
	b = writer_take(&w);
	writer_fini(&w);
	if (b && end <= RESPONSE_BYTES_MAX) {
		m.id = id;
		m.has_response = true;
		m.response =
			(ProtobufCBinaryData){ end - sizeof(int32_t), b->at + sizeof(int32_t) };
		push_response(q->shard, &m);
	} else {
		push_error(q, id,
			   (struct refusal){ KERR_INVALID_REQUEST,
					     STR("The response is too large for the controller's "
						 "port: use --bootstrap-server.") });
	}
	buf_put(b);
}

void envelope_handle(struct shard *s, const Weir__Envelope *m)
{
	struct req *q = req_own(s, NULL);
	struct refusal why;

	set_caller(q, m);
	why = check_request(q, m);
	if (why.error) {
		push_error(q, m->id, why);
		req_done(q);
		return;
	}
	q->work = memcpy(ARENA_NEW(q, uint64_t, 1), &m->id, sizeof(m->id));
	q->release = on_request_done;
	request_audit_begin(q);
	if ((authz_applies(q) && !authz_rules_admit(q)) || q->api->handle(q) == API_DONE)
		req_done(q);
}
