/* repair_fetch.c - see repair_fetch.h. */
#include "broker/shard/tasks/repair_fetch.h"

#include "broker/peer/peer_client.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/serve/read.h"
#include "kafka/apis.h"
#include "kafka/fetch.h"

#define FETCH_VERSION 13 /* topic ids, and any replica answers */
#define PIECE_BYTES (4 << 20)
#define TIMEOUT_MS 10000
#define ARENA_BYTES_MAX ((size_t)256 << 20)

struct repair_fetch {
	struct partition *p;
	void (*done)(void *arg);
	void *arg;
	struct image_ids brokers; /* in the order to be asked */
	int32_t at;               /* -1: none yet */
	struct peer_client *remote;
	struct peer_call call;
	struct arena arena; /* of the last answer */
	struct repair_fetch_response answer;
};

static void add(struct repair_fetch *c, int32_t broker)
{
	if (broker >= 0 && broker != c->p->shard->broker->conf->node_id &&
	    c->brokers.n < IMAGE_REPLICAS_MAX && !image_ids_has(&c->brokers, broker))
		c->brokers.v[c->brokers.n++] = broker;
}

static const struct image_partition *find_metadata(const struct partition *p)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);

	return t ? image_partition(t, p->number) : NULL;
}

static bool may_predate_loss(const struct image_partition *ip, int32_t broker)
{
	return !ip || (ip->loss_epoch > 0 && !image_ids_has(&ip->isr, broker) &&
		       !image_ids_has(&ip->elr, broker));
}

struct repair_fetch *repair_fetch_new(struct partition *p, void (*done)(void *arg), void *arg)
{
	const struct image_partition *ip = find_metadata(p);
	struct repair_fetch *c = mem_alloc(sizeof(*c));

	c->p = p;
	c->done = done;
	c->arg = arg;
	c->at = -1;
	arena_init(&c->arena, ARENA_BYTES_MAX);
	if (!ip)
		return c;
	add(c, ip->leader);
	for (int32_t i = 0; i < ip->isr.n; i++)
		add(c, ip->isr.v[i]);
	for (int32_t i = 0; i < ip->replicas.n; i++)
		add(c, ip->replicas.v[i]);
	return c;
}

void repair_fetch_free(struct repair_fetch *c)
{
	if (!c)
		return;
	peer_client_free(c->remote);
	arena_fini(&c->arena);
	mem_free(c);
}

static bool find(void *arg, struct peer_addr *at)
{
	const struct repair_fetch *c = arg;
	const struct shard *s = c->p->shard;

	return broker_addr(s->broker, s->image, c->brokers.v[c->at], at);
}

bool repair_fetch_next(struct repair_fetch *c)
{
	struct peer_conf conf = {
		.area = "scrub", .name = STR("scrub"), .patience_ms = TIMEOUT_MS, .find = find
	};

	peer_client_free(c->remote);
	c->remote = NULL;
	if (c->at + 1 >= c->brokers.n)
		return false;
	conf.broker = c->brokers.v[++c->at];
	c->remote = peer_client_new(c->p->shard->env, &conf, c);
	return true;
}

static void take(struct repair_fetch *c, struct reader *r)
{
	struct fetch_response *out = arena_must(&c->arena, sizeof(*out));
	const struct records *records;

	c->answer.error = KERR_NETWORK_EXCEPTION;
	if (schema_decode(&fetch_response_schema, FETCH_VERSION, r, &c->arena, out) ||
	    out->error_code != KERR_NONE || out->n_responses != 1 ||
	    out->responses->n_partitions != 1)
		return;
	records = &out->responses->partitions->records;
	c->answer.error = (enum kerr)out->responses->partitions->error_code;
	c->answer.end = out->responses->partitions->high_watermark;
	c->answer.compacted_to = out->responses->partitions->compacted_to;
	c->answer.may_predate_loss = may_predate_loss(find_metadata(c->p), c->answer.broker);
	c->answer.has_only_superseded_holes =
		!c->answer.may_predate_loss && out->responses->partitions->has_holes &&
		out->responses->partitions->tombstones_removed_to <= 0;
	/* The reader's bytes are gone when this returns. */
	if (records->n > 0)
		c->answer.records = arena_str(
			&c->arena, (struct str){ (const char *)records->at, (size_t)records->n });
}

static void answered(struct peer_call *call, enum err e, struct reader *r)
{
	struct repair_fetch *c = CONTAINER_OF(call, struct repair_fetch, call);

	if (!e)
		take(c, r);
	c->done(c->arg);
}

void repair_fetch_send(struct repair_fetch *c, int64_t offset)
{
	struct fetch_request in;
	struct fetch_request_topic t;
	struct fetch_request_partition one;

	schema_init(&fetch_request_schema, &in);
	schema_init(&fetch_request_topic_schema, &t);
	schema_init(&fetch_request_partition_schema, &one);
	in.replica_id = REPAIR_REPLICA_ID;
	in.min_bytes = 1;
	in.max_bytes = PIECE_BYTES;
	in.rack_id = STR("");
	in.topics = &t;
	in.n_topics = 1;
	t.topic_id = c->p->topic_id;
	t.partitions = &one;
	t.n_partitions = 1;
	one.partition = c->p->number;
	one.fetch_offset = offset;
	one.partition_max_bytes = PIECE_BYTES;
	arena_reset(&c->arena);
	c->answer = (struct repair_fetch_response){ .error = KERR_NETWORK_EXCEPTION,
						    .broker = c->brokers.v[c->at] };
	c->call = (struct peer_call){ .done = answered, .timeout_ms = TIMEOUT_MS };
	peer_send(c->remote, &c->call, API_FETCH, FETCH_VERSION, &in);
}

const struct repair_fetch_response *repair_fetch_response(const struct repair_fetch *c)
{
	return &c->answer;
}
