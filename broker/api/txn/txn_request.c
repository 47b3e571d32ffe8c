/* txn_request.c - from a transactional id to the shard that coordinates it, and back. */
#include "broker/api/txn/txn_request.h"

static void ask(struct txn_request *);
static void answered(struct coord_request *);
static void id_came(struct producer_id_wait *, int64_t id);

void txn_request_send(struct txn_request *t)
{
	t->question.fresh_id = t->question.init.fresh_id = -1;
	ask(t);
}

static void ask(struct txn_request *t)
{
	const struct image_topic *topic = api_topic(t->q, TXN_TOPIC, (struct uuid){ { 0 } });

	if (!topic) {
		t->question.error = KERR_COORDINATOR_NOT_AVAILABLE;
		t->done(t);
		return;
	}
	t->ask = (struct coord_request){ .topic_id = topic->id,
					 .partition = coord_partition_of(t->id, topic),
					 .work = coord_txn_ask,
					 .group = t->id,
					 .version = t->q->head.api_version,
					 .in = &t->question,
					 .out = &t->question,
					 .arena = &t->q->arena,
					 .done = answered,
					 .arg = t };
	coord_ask(&t->ask, t->q->shard,
		  broker_shard(t->q->shard->broker, topic->id, t->ask.partition));
}

static void answered(struct coord_request *a)
{
	struct txn_request *t = a->arg;
	int64_t id;

	request_time_note_partition(&t->q->timing, a->delay);
	if (a->error != KERR_NONE) {
		t->question.error = a->error;
	} else if (t->question.needs_id) {
		t->wait.done = id_came;
		if (producer_ids_next(t->q->shard->api->producer_ids, &t->wait, &id))
			id_came(&t->wait, id);
		return;
	}
	t->done(t);
}

static void id_came(struct producer_id_wait *w, int64_t id)
{
	struct txn_request *t = CONTAINER_OF(w, struct txn_request, wait);

	t->question.fresh_id = t->question.init.fresh_id = id;
	if (id >= 0) {
		ask(t);
		return;
	}
	t->question.error = KERR_COORDINATOR_LOAD_IN_PROGRESS; /* the client comes again */
	t->done(t);
}

int16_t txn_error(enum kerr e, bool knows_fenced)
{
	return (int16_t)(e == KERR_PRODUCER_FENCED && !knows_fenced ? KERR_INVALID_PRODUCER_EPOCH
								    : e);
}
