#include "broker/api/admin/stalled_producers.h"

#include "broker/client/client.h"
#include "broker/coord/coord.h"
#include "common/base/log.h"
#include "common/base/text.h"

#define SWEEP_MS 500
#define STALLED_MS 1000

static void sweep_connections(void *arg);

uint32_t stalled_producers_sum_epochs(const struct image *im)
{
	const struct image_topic *t = im ? image_topic_named(im, COORD_TOPIC) : NULL;
	uint32_t sum = 0;

	for (int32_t i = 0; t && i < t->n_partitions; i++)
		sum += (uint32_t)image_partition(t, i)->leader_epoch;
	return sum;
}

/* Bindings report their own names: rust-rdkafka, confluent-kafka-python and so on. */
void stalled_producers_note_software(struct req *q, struct str name)
{
	if (q->client &&
	    (str_contains(name, STR("rdkafka")) || str_contains(name, STR("confluent-kafka"))))
		q->client->stall.is_librdkafka = true;
}

void stalled_producers_watch(struct req *q, uint32_t epochs)
{
	struct client *c = q->client;
	struct env *env = q->shard->env;

	if (!c || !c->stall.is_librdkafka)
		return;
	c->stall.epochs = epochs;
	c->stall.is_watched = true;
	c->stall.since_ms = env_mono_ms(env);
	if (c->home->stall_timer.set)
		return;
	timer_init(&c->home->stall_timer, sweep_connections, c->home);
	timer_after_ms(env, &c->home->stall_timer, SWEEP_MS);
}

void stalled_producers_unwatch(struct req *q)
{
	if (q->client)
		q->client->stall.is_watched = false;
}

/* A producer is woken only once, so not while coordinators are still moving. */
static void sweep_connections(void *arg)
{
	struct clients *all = arg;
	struct env *env = all->shard->env;
	uint32_t epochs = stalled_producers_sum_epochs(all->shard->image);
	bool is_settled = epochs == all->stall_epochs, has_watched = false;
	int64_t stalled_before_ms = env_mono_ms(env) - STALLED_MS;

	all->stall_epochs = epochs;
	LIST_FOR (c, &all->all, struct client, node) {
		has_watched |= c->stall.is_watched;
		if (!c->stall.is_watched || !is_settled || c->stall.epochs == epochs ||
		    c->stall.since_ms > stalled_before_ms || c->state != CLIENT_AT_HOME)
			continue;
		log_info("txn",
			 "closing a producer's connection so that it looks up its group "
			 "coordinator again",
			 F_STR("address", c->caller->who.host));
		c->stall.is_watched = false;
		client_end(c);
	}
	if (has_watched)
		timer_after_ms(env, &all->stall_timer, SWEEP_MS);
}
