/* registry.c - see registry.h. */
#include "broker/core/telemetry/registry.h"

#include "common/wire/codec.h"

#define LIFETIME_INTERVALS 3
#define LIFETIME_MS_MIN 60000 /* so that a scrape sees the last push of a client */

void registry_init(struct telemetry_registry *r, int32_t push_bytes_max, uint64_t seed)
{
	*r = (struct telemetry_registry){ .push_bytes_max = push_bytes_max };
	metrics_store_init(&r->store, seed);
}

void registry_fini(struct telemetry_registry *r)
{
	subscriptions_refresh(&r->subscriptions, NULL);
	metrics_store_fini(&r->store);
}

void registry_refresh(struct telemetry_registry *r, const struct image *im)
{
	subscriptions_refresh(&r->subscriptions, im);
	if (r->subscriptions.n == 0)
		metrics_store_expire(&r->store, INT64_MAX);
}

/* Finds or adds the instance, and extends its life.  A new order ends any throttling. */
static struct client_instance *open_instance(struct telemetry_registry *r,
					     const struct telemetry_client *c,
					     const struct metrics_order *order, int64_t now_ms)
{
	struct client_instance *in = metrics_store_open(&r->store, c);

	if (!in || in->push.is_terminated)
		return in;
	if (in->push.subscription_id != order->subscription_id)
		in->push = (struct push_state){ .subscription_id = order->subscription_id };
	in->expires_ms =
		now_ms + i64_max(LIFETIME_INTERVALS * (int64_t)order->interval_ms, LIFETIME_MS_MIN);
	return in;
}

/* A throttled push loses its deltas, so a client's clock is allowed to be a tenth too fast. */
static int64_t compute_next_request_ms(const struct metrics_order *order, int64_t now_ms)
{
	return now_ms + order->interval_ms - order->interval_ms / 10;
}

enum kerr registry_subscribe(struct telemetry_registry *r, const struct telemetry_client *c,
			     int64_t now_ms, struct arena *mem, struct metrics_order *order)
{
	struct client_instance *in;

	*order = subscriptions_resolve(&r->subscriptions, c, mem);
	if (r->subscriptions.n == 0)
		return KERR_NONE;
	if (!(in = open_instance(r, c, order, now_ms))) { /* it pushes nothing, and retries later */
		*order = subscriptions_resolve(&(struct subscriptions){ 0 }, c, mem);
		return KERR_NONE;
	}
	if (now_ms < in->push.next_get_ms)
		return KERR_THROTTLING_QUOTA_EXCEEDED;
	in->push.next_get_ms = compute_next_request_ms(order, now_ms);
	in->push.next_push_ms = now_ms; /* clients time their first push at random */
	return KERR_NONE;
}

/* Kafka reserves the ids 0 and 1. */
static bool is_reserved(struct uuid id)
{
	id.b[sizeof(id.b) - 1] &= 0xfe;
	return uuid_is_zero(id);
}

static enum kerr check_push(const struct telemetry_registry *r,
			    const struct push_telemetry_request *push,
			    const struct metrics_order *order)
{
	if (push->subscription_id != order->subscription_id)
		return KERR_UNKNOWN_SUBSCRIPTION_ID;
	if (push->compression_type < 0 || push->compression_type >= CODECS)
		return KERR_UNSUPPORTED_COMPRESSION_TYPE;
	return push->metrics.n > (size_t)r->push_bytes_max ? KERR_TELEMETRY_TOO_LARGE : KERR_NONE;
}

static enum kerr admit_to_instance(const struct telemetry_registry *r, struct client_instance *in,
				   const struct push_telemetry_request *push,
				   const struct metrics_order *order, int64_t now_ms)
{
	enum kerr e = check_push(r, push, order);

	if (in->push.is_terminated)
		return KERR_INVALID_REQUEST;
	if (push->terminating) {
		in->push.is_terminated = true;
		in->expires_ms = now_ms + LIFETIME_MS_MIN;
	} else if (now_ms < in->push.next_push_ms) {
		return KERR_THROTTLING_QUOTA_EXCEEDED;
	}
	in->push.next_get_ms = in->push.next_push_ms = compute_next_request_ms(order, now_ms);
	if (e == KERR_UNKNOWN_SUBSCRIPTION_ID || e == KERR_UNSUPPORTED_COMPRESSION_TYPE)
		in->push.next_get_ms = now_ms; /* the client requests its subscription at once */
	return e;
}

enum kerr registry_admit_push(struct telemetry_registry *r, const struct telemetry_client *c,
			      const struct push_telemetry_request *push, int64_t now_ms,
			      struct arena *mem, struct metrics_order *order)
{
	struct client_instance *in;
	enum kerr e;

	*order = subscriptions_resolve(&r->subscriptions, c, mem);
	if (is_reserved(c->instance_id))
		e = KERR_INVALID_REQUEST;
	else if (r->subscriptions.n == 0)
		e = check_push(r, push, order);
	else if ((in = open_instance(r, c, order, now_ms)))
		e = admit_to_instance(r, in, push, order, now_ms);
	else
		e = KERR_UNKNOWN_SUBSCRIPTION_ID; /* the client then gets an empty order */
	r->rejected_pushes += e != KERR_NONE;
	return e;
}

void registry_finish_push(struct telemetry_registry *r, const struct telemetry_client *c,
			  const struct telemetry_samples *samples, int64_t now_ms)
{
	if (!samples) {
		r->rejected_pushes++;
		return;
	}
	r->accepted_pushes++;
	metrics_store_add(&r->store, c, samples, now_ms);
}
