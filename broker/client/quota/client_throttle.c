/* client_throttle.c - a connection whose quota is used up is answered, and then not read for a
 * while (KIP-219).  Clients that know of it hold back by themselves.
 *
 * A pause is looked at once a second: a quota that was changed meanwhile ends it. */
#include "broker/client/quota/charge.h"
#include "kafka/apis.h"

#define LOOK_MS 1000

static void on_timer(void *arg);

static void wait(struct client *c, int64_t now_ms)
{
	int64_t ms = i64_min(c->throttled_until_ms - now_ms, LOOK_MS);

	/* Answers to what it had sent before may each have made the pause longer. */
	charge_pause(c, i64_max(now_ms + ms - i64_max(c->counted_until_ms, now_ms), 0));
	c->counted_until_ms = i64_max(c->counted_until_ms, now_ms + ms);
	timer_init(&c->throttle, on_timer, c);
	timer_after_ms(c->home->shard->env, &c->throttle, ms);
}

static void on_timer(void *arg)
{
	struct client *c = arg;
	int64_t now_ms = env_mono_ms(c->home->shard->env);

	if (now_ms < c->throttled_until_ms && !charge_is_old(c)) {
		wait(c, now_ms);
		return;
	}
	c->throttled_until_ms = 0;
	LIST_FOR (q, &c->waiting, struct req, node)
		q->timing.throttled_us = now_ms * 1000 - q->at_us;
	c->heard_ms = now_ms; /* it could say nothing */
	client_resume(c);
}

int64_t client_throttle(struct client *c, int64_t ms)
{
	int64_t now_ms = env_mono_ms(c->home->shard->env);
	int64_t added_ms = now_ms + ms - i64_max(c->throttled_until_ms, now_ms);

	if (added_ms <= 0)
		return 0;
	if (c->throttled_until_ms)
		timer_clear(c->home->shard->env, &c->throttle);
	c->throttled_at_ms = now_ms;
	c->throttled_until_ms = now_ms + ms;
	wait(c, now_ms);
	return added_ms;
}

/* Every reply but a few has a place for it; the version decides whether it is sent. */
void client_tell_throttled(struct req *q, int64_t ms)
{
	const struct schema *s = q->wire->response;

	for (int i = 0; i < s->n_rows; i++)
		if (strcmp(s->rows[i].name, "throttle_time_ms") == 0)
			*(int32_t *)(void *)((uint8_t *)q->out + s->rows[i].at) =
				(int32_t)i64_min(ms, INT32_MAX);
}
