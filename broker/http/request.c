/* request.c - see request.h. */
#include "broker/http/request.h"

#include "broker/api/forward.h"
#include "broker/client/authz.h"
#include "broker/client/request_audit.h"
#include "broker/peer/peer_client.h"
#include "kafka/apis.h"

#define JSON_VALUES_MAX 1000
#define LOOK_MS 2000
#define CHANGE_MS 20000
#define BROKER_MS 10000                   /* a busy broker pauses between slices of its groups */
#define KEPT_BYTES_MAX ((size_t)96 << 20) /* of responses, well below the arena's limit */
#define AT_ONCE_MAX 10000                 /* partitions */
#define TOPIC_WEIGHT 50                   /* its samples take as long as so many partitions */

struct line {
	struct list node;
	struct web_request *visit;
	struct peer_client *remote;
	int32_t broker;
};
struct pending_call {
	struct web_call result;
	struct peer_call call;
	struct web_request *visit;
	const struct schema *schema; /* of the response */
	int version;
};

static void release(struct http_ask *a)
{
	struct web_request *v = a->work;

	if (v->end)
		v->end(v);
	LIST_FOR (l, &v->lines, struct line, node)
		peer_client_free(l->remote);
	request_audit_end_http(v->q, a->status);
	req_done(v->q);
}

struct web_request *web_request_new(struct http_ask *a, struct shard *s)
{
	static const struct kafka_api http = { .name = "HTTP" }; /* for the log */
	struct web_request *v = arena_must(&a->mem, sizeof(*v));

	*v = (struct web_request){ .ask = a, .shard = s, .q = req_own(s, NULL) };
	list_init(&v->lines);
	caller_put(v->q->caller);
	v->q->caller = caller_from(a->env, a->conn, (struct str){ 0 });
	v->q->wire = &http;
	v->q->head.client_id = STR("console");
	request_audit_begin_http(v->q, a->request.path, a->request.query,
				 a->request.method == HTTP_POST);
	a->work = v;
	a->release = release;
	return v;
}

void web_request_is(struct web_request *v, struct str user)
{
	struct caller *was = v->q->caller;
	struct str principal = arena_printf(&v->ask->mem, "User:%.*s", (int)user.n, user.at);

	v->q->caller = caller_new((struct who){ principal, was->who.host });
	v->is_known = true;
	caller_put(was);
	request_audit_record_login(v->q, STR("HTTP"), user, NULL);
}

bool web_request_may(struct web_request *v, enum acl_op op, enum acl_type type, struct str name)
{
	struct who who = v->q->caller->who;
	struct authz_ask ask = { who.principal, who.host, op, type, name };

	if (authz_authorize(v->q, op, type, name))
		return true;
	if (authz_decide(v->q, &ask).why == AUTHZ_ACL)
		http_say(v->ask, 403, "%s An administrator can find the denial: weir acls list",
			 authz_refusal(v->q, op, type, name).message.at);
	else
		http_say(v->ask, 403, "%s An administrator can allow it: %s",
			 authz_refusal(v->q, op, type, name).message.at,
			 authz_remedy(&v->ask->mem, &ask).at);
	return false;
}

const struct image_topic *web_request_topic(struct web_request *v, enum acl_op op)
{
	struct str name = http_text(&v->ask->mem, v->ask->request.query, "topic");
	const struct image_topic *t;

	if (name.n == 0) {
		http_say(v->ask, 400, "the request must name a topic: ?topic=NAME");
		return NULL;
	}
	if (!web_request_may(v, op, ACL_TOPIC, name))
		return NULL;
	if (!(t = image_topic_named(v->q->image, name)))
		http_say(v->ask, 404, "There is no such topic.");
	return t;
}

const struct json_value *web_request_read_json(struct web_request *v)
{
	struct str text = v->ask->content.n > 0 ? v->ask->content : STR("{}");
	struct json_value *body;
	size_t at = 0;
	enum err e = json_read_data(&v->ask->mem, text, JSON_VALUES_MAX, &body, &at);

	if (!str_null(v->ask->request.transfer_encoding)) {
		http_say(v->ask, 400, "A chunked body is not read: send it with a Content-Length.");
		return NULL;
	}
	if (!e && body->kind == JSON_OBJECT)
		return body;
	if (e == ERR_LIMIT)
		http_say(v->ask, 400, "The body has more than %d JSON values.", JSON_VALUES_MAX);
	else
		http_say(v->ask, 400, "The body is not a JSON object: see byte %zu.", e ? at : 0);
	return NULL;
}

void web_request_refuse(struct web_request *v, int32_t code, struct str message)
{
	if (message.n == 0)
		message = str_of(kerr_text(code));
	http_say(v->ask, 409, "%.*s", (int)message.n, message.at);
}

bool web_request_wants_visible(struct web_request *v)
{
	return str_eq(http_text(&v->ask->mem, v->ask->request.query, "visible"), STR("true"));
}

/* His right comes first: whether there is such a topic is not for everybody to know. */
const struct image_topic *web_request_partition(struct web_request *v, enum acl_op op,
						int32_t *number)
{
	struct http_ask *a = v->ask;
	struct str name = http_text(&a->mem, a->request.query, "topic");
	int64_t n = http_number(a->request.query, "partition", -1);
	const struct image_topic *t;

	if (name.n == 0 || n < 0) {
		http_say(a, 400, "the request must name a partition: ?topic=NAME&partition=NUMBER");
		return NULL;
	}
	if (!web_request_may(v, op, ACL_TOPIC, name))
		return NULL;
	t = image_topic_named(v->q->image, name);
	if (!t || n >= t->n_partitions) {
		http_say(a, 404, "there is no such partition: /v1/partitions lists all partitions");
		return NULL;
	}
	*number = (int32_t)n;
	return t;
}

void web_request_reply(struct web_request *v, const char *type,
		       void (*fill)(void *arg, struct writer *), void *arg)
{
	const struct image *im = v->q->image;
	struct writer w;
	int64_t n = 0;

	for (int32_t i = 0; im && i < im->n_topics && n <= AT_ONCE_MAX; i++)
		n += TOPIC_WEIGHT + image_topic_at(im, i)->n_partitions;
	if (n > AT_ONCE_MAX) {
		http_reply_long(v->ask, type, fill, arg);
		return;
	}
	writer_init(&w, v->ask->env->bufs, 1 << 16);
	fill(arg, &w);
	http_reply(v->ask, type, &w);
}

/* ---- the controller -------------------------------------------------------------------------- */

static void on_decided(struct ctl_call *call)
{
	struct web_request *v = call->arg;

	req_new_image(v->q);
	v->decided(v, call);
}

void web_query_controller(struct web_request *v, const Weir__Request *request, bool is_look,
			  void (*decided)(struct web_request *, const struct ctl_call *))
{
	Weir__Request *m = WEB_REQUEST_NEW(v, Weir__Request);

	*m = *request;
	m->caller = is_look ? NULL : forward_caller(v->q);
	v->decided = decided;
	v->question = (struct ctl_call){ .request = m,
					 .timeout_ms = is_look ? LOOK_MS : CHANGE_MS,
					 .is_look = is_look,
					 .arena = &v->ask->mem,
					 .done = on_decided,
					 .arg = v };
	ctl_ask(v->shard, &v->question);
}

/* ---- brokers --------------------------------------------------------------------------------- */

static bool find(void *arg, struct peer_addr *at)
{
	const struct line *l = arg;

	return broker_addr(l->visit->shard->broker, l->visit->q->image, l->broker, at);
}

/* A decoded message points into its frame, so the frame is copied first. */
static void *decode_response(const struct pending_call *p, const struct reader *frame)
{
	struct arena *mem = &p->visit->ask->mem;
	struct str bytes = { (const char *)frame->at, reader_left(frame) };
	struct reader r;
	void *out;

	if (mem->used_bytes + bytes.n > KEPT_BYTES_MAX)
		return NULL;
	bytes = arena_str(mem, bytes);
	reader_init(&r, bytes.at, bytes.n);
	out = schema_new(p->schema, mem, 1);
	return schema_decode(p->schema, p->version, &r, mem, out) ? NULL : out;
}

static void on_response(struct peer_call *call, enum err e, struct reader *frame)
{
	struct pending_call *p = CONTAINER_OF(call, struct pending_call, call);
	struct web_request *v = p->visit;

	p->result.response = e ? NULL : decode_response(p, frame);
	if (--v->n_calls == 0)
		v->on_responses(v);
}

static struct line *line_to(struct web_request *v, int32_t broker)
{
	struct peer_conf conf = { .broker = broker,
				  .area = "http",
				  .name = STR("console"),
				  .patience_ms = BROKER_MS,
				  .find = find };
	struct line *l;

	LIST_FOR (have, &v->lines, struct line, node)
		if (have->broker == broker)
			return have;
	l = WEB_REQUEST_NEW(v, struct line);
	l->visit = v;
	l->broker = broker;
	l->remote = peer_client_new(v->ask->env, &conf, l);
	list_push_back(&v->lines, &l->node);
	return l;
}

struct web_call *web_call_broker(struct web_request *v, int32_t broker, int key, int version,
				 const void *in)
{
	struct pending_call *p = WEB_REQUEST_NEW(v, struct pending_call);

	*p = (struct pending_call){
		.result = { .broker = broker },
		.call = { .done = on_response, .timeout_ms = BROKER_MS, .who = v->q->caller->who },
		.visit = v,
		.schema = api_find(key)->response,
		.version = version
	};
	v->n_calls++;
	peer_send(line_to(v, broker)->remote, &p->call, key, version, in);
	return &p->result;
}

struct web_call **web_call_brokers(struct web_request *v, int key, int version, const void *in)
{
	const struct image *im = v->q->image;
	struct web_call **calls =
		arena_must(&v->ask->mem, ((size_t)im->n_brokers + 1) * sizeof(*calls));

	for (int32_t i = 0, n = 0; i < im->n_brokers; i++)
		if (image_broker_active(im, im->brokers[i]->id))
			calls[n++] = web_call_broker(v, im->brokers[i]->id, key, version, in);
	return calls;
}

void web_await_calls(struct web_request *v, void (*then)(struct web_request *))
{
	v->on_responses = then;
	if (v->n_calls == 0)
		then(v);
}
