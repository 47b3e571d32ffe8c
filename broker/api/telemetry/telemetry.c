/* GetTelemetrySubscriptions(71), PushTelemetry(72) and WeirClientMetrics(10004).
 *
 * Each request calls shard 0.  A push calls it twice, and is decoded on its own shard in between,
 * because shard 0 also keeps the link to the controller. */
#include "broker/api/telemetry/telemetry.h"

#include "broker/api/handlers.h"
#include "broker/client/client.h"
#include "broker/client/client_label.h"
#include "common/base/log.h"
#include "common/wire/codec.h"
#include "kafka/get_telemetry_subscriptions.h"

#define SWEEP_MS 10000

struct telemetry {
	struct shard *shard;
	struct telemetry_registry registry;
	struct timer sweep; /* set while there are instances */
	bool is_stopping;
};
struct telemetry_call {
	struct call call;
	struct req *q;
	bool is_in_handler, is_done; /* on shard 0 itself, a call ends before the handler does */
	struct telemetry_client client;
	struct metrics_order order;
	struct telemetry_samples samples;
	enum kerr error;
};

/* ---- shard 0 --------------------------------------------------------------------------------- */

static void schedule_sweep(struct telemetry *t)
{
	if (!t->is_stopping && !t->sweep.set && t->registry.store.instances.n > 0)
		timer_after_ms(t->shard->env, &t->sweep, SWEEP_MS);
}

static struct telemetry_registry *refresh_registry(struct telemetry *t)
{
	registry_refresh(&t->registry, t->shard->image);
	return &t->registry;
}

static void on_sweep(void *arg)
{
	struct telemetry *t = arg;

	metrics_store_expire(&refresh_registry(t)->store, env_mono_ms(t->shard->env));
	schedule_sweep(t);
}

struct telemetry *telemetry_new(struct broker *b)
{
	struct telemetry *t = mem_alloc(sizeof(*t));
	uint64_t seed;

	memcpy(&seed, b->incarnation.b, sizeof(seed));
	t->shard = b->shards[0];
	registry_init(&t->registry, b->conf->telemetry_bytes_max, seed);
	timer_init(&t->sweep, on_sweep, t);
	return t;
}

void telemetry_stop(struct telemetry *t)
{
	t->is_stopping = true;
	timer_clear(t->shard->env, &t->sweep);
}

void telemetry_free(struct telemetry *t)
{
	registry_fini(&t->registry);
	mem_free(t);
}

void telemetry_copy_report(struct telemetry *t, const struct weir_client_metrics_request *filter,
			   struct arena *mem, struct telemetry_report *out)
{
	static const struct weir_client_metrics_request everything;
	const struct telemetry_registry *r = refresh_registry(t);

	*out = (struct telemetry_report){ .metrics.subscriptions = r->subscriptions.n,
					  .n_series = r->store.n_series,
					  .accepted_pushes = r->accepted_pushes,
					  .rejected_pushes = r->rejected_pushes };
	for (int k = 0; k < TELEMETRY_DROPS; k++)
		out->metrics.dropped += out->dropped[k] = r->store.dropped[k];
	if (r->subscriptions.n > 0)
		metrics_store_copy(&r->store, filter ? filter : &everything,
				   env_mono_ms(t->shard->env), mem, &out->metrics);
}

/* ---- calls ----------------------------------------------------------------------------------- */

static struct telemetry_call *unwrap_call(struct call *call)
{
	return CONTAINER_OF(call, struct telemetry_call, call);
}

static void send_call(struct telemetry_call *c, void (*work)(struct call *),
		      void (*done)(struct call *))
{
	struct shard *s = c->q->shard;

	c->call =
		(struct call){ .from = s, .to = s->broker->shards[0], .work = work, .done = done };
	call_send(&c->call);
}

static void finish_request(struct call *call)
{
	struct telemetry_call *c = unwrap_call(call);

	c->is_done = true;
	if (!c->is_in_handler)
		req_done(c->q);
}

/* The texts are copied, because the connection may close while the call is in flight. */
static struct telemetry_client describe_client(struct req *q, struct uuid instance_id)
{
	const struct client_label *label = q->client->label;
	struct telemetry_client c = { instance_id, q->caller->who.principal, { { 0 } } };
	char *id_text = ARENA_NEW(q, char, UUID_TEXT);

	uuid_text(instance_id, id_text);
	c.selectors[SELECTOR_INSTANCE_ID] = str_of(id_text);
	c.selectors[SELECTOR_CLIENT_ID] = q->head.client_id;
	c.selectors[SELECTOR_SOURCE_ADDRESS] = q->caller->who.host;
	c.selectors[SELECTOR_SOURCE_PORT] = arena_printf(&q->arena, "%d", q->client->port);
	if (label) {
		c.selectors[SELECTOR_SOFTWARE_NAME] = arena_str(&q->arena, label->software_name);
		c.selectors[SELECTOR_SOFTWARE_VERSION] =
			arena_str(&q->arena, label->software_version);
	}
	return c;
}

static enum api_ret start_request(struct req *q, struct uuid instance_id,
				  void (*work)(struct call *), void (*done)(struct call *))
{
	struct telemetry_call *c = ARENA_NEW(q, struct telemetry_call, 1);

	c->q = q;
	c->client = describe_client(q, instance_id);
	c->is_in_handler = true;
	send_call(c, work, done);
	c->is_in_handler = false;
	return c->is_done ? API_DONE : API_WAIT;
}

/* ---- GetTelemetrySubscriptions --------------------------------------------------------------- */

static void subscribe_client(struct call *call)
{
	static const int8_t codecs[] = { CODEC_ZSTD, CODEC_LZ4, CODEC_GZIP, CODEC_SNAPPY };
	struct telemetry_call *c = unwrap_call(call);
	struct telemetry *t = call->to->broker->telemetry;
	struct get_telemetry_subscriptions_response *out = c->q->out;

	out->error_code =
		(int16_t)registry_subscribe(refresh_registry(t), &c->client,
					    env_mono_ms(call->to->env), &c->q->arena, &c->order);
	/* Also after an error: a client that reads them regardless must get valid values. */
	out->client_instance_id = c->client.instance_id;
	out->subscription_id = c->order.subscription_id;
	out->push_interval_ms = c->order.interval_ms;
	out->telemetry_max_bytes = t->registry.push_bytes_max;
	out->delta_temporality = true;
	if (!out->error_code) {
		out->requested_metrics = c->order.prefixes;
		out->n_requested_metrics = c->order.n_prefixes;
		out->accepted_compression_types =
			memcpy(ARENA_NEW(c->q, int8_t, ARRAY_LEN(codecs)), codecs, sizeof(codecs));
		out->n_accepted_compression_types = (int32_t)ARRAY_LEN(codecs);
	}
	schedule_sweep(t);
	call_return(call);
}

enum api_ret handle_get_telemetry_subscriptions(struct req *q)
{
	const struct get_telemetry_subscriptions_request *in = q->in;
	struct uuid id = in->client_instance_id;

	if (uuid_is_zero(id))
		id = prng_uuid(&q->shard->env->prng);
	return start_request(q, id, subscribe_client, finish_request);
}

/* ---- PushTelemetry --------------------------------------------------------------------------- */

static void admit_push(struct call *call)
{
	struct telemetry_call *c = unwrap_call(call);
	struct telemetry *t = call->to->broker->telemetry;

	c->error = registry_admit_push(refresh_registry(t), &c->client, c->q->in,
				       env_mono_ms(call->to->env), &c->q->arena, &c->order);
	schedule_sweep(t);
	call_return(call);
}

static void store_push(struct call *call)
{
	struct telemetry_call *c = unwrap_call(call);

	registry_finish_push(&call->to->broker->telemetry->registry, &c->client,
			     c->error ? NULL : &c->samples, env_mono_ms(call->to->env));
	call_return(call);
}

static void decode_push(struct call *call)
{
	struct telemetry_call *c = unwrap_call(call);
	struct req *q = c->q;
	const struct push_telemetry_request *in = q->in;
	struct telemetry_payload payload = { in->metrics, in->compression_type,
					     q->shard->broker->conf->telemetry_bytes_max };
	bool is_admitted = c->error == KERR_NONE;

	if (is_admitted && c->order.n_prefixes > 0)
		c->error = samples_decode(&payload, &c->order, &q->arena, &c->samples);
	((struct push_telemetry_response *)q->out)->error_code = (int16_t)c->error;
	if (c->error == KERR_TELEMETRY_TOO_LARGE || c->error == KERR_INVALID_RECORD)
		log_warn("client", "rejected the metrics that a client pushed",
			 F_STR("client_id", q->head.client_id),
			 F_STR("principal", c->client.principal),
			 F_Z("why", c->error == KERR_INVALID_RECORD
					    ? "they are malformed"
					    : "they exceed telemetry.max.bytes: raise it, or "
					      "subscribe to fewer metrics"));
	if (is_admitted)
		send_call(c, store_push, finish_request);
	else
		finish_request(call);
}

enum api_ret handle_push_telemetry(struct req *q)
{
	const struct push_telemetry_request *in = q->in;

	return start_request(q, in->client_instance_id, admit_push, decode_push);
}

/* ---- WeirClientMetrics ----------------------------------------------------------------------- */

static void copy_metrics(struct call *call)
{
	struct req *q = unwrap_call(call)->q;
	struct telemetry_report report;

	telemetry_copy_report(call->to->broker->telemetry, q->in, &q->arena, &report);
	*(struct weir_client_metrics_response *)q->out = report.metrics;
	call_return(call);
}

enum api_ret handle_weir_client_metrics(struct req *q)
{
	return start_request(q, (struct uuid){ { 0 } }, copy_metrics, finish_request);
}
