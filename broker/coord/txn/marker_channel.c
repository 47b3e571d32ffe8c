/* marker_channel.c - one request at a time to each broker, with all queued markers. */
#include "broker/coord/txn/marker_channel.h"

#include "kafka/write_txn_markers.h"

#define WRITE_TXN_MARKERS 27
#define VERSION 2
#define TIMEOUT_MS 6000
#define ITEMS_MAX 2000 /* of one request */
#define ARENA_BYTES_MAX ((size_t)16 << 20)

enum bag_state {
	BAG_RESTS,
	BAG_GATHERS, /* until the end of the turn: more may come */
	BAG_IS_OUT,  /* its request is on its way */
};
struct marker_channel {
	struct list node;
	struct marker_channels *all;
	int32_t broker;
	struct list waiting, out; /* struct queued_marker */
	struct peer_call call;
	enum bag_state state;
	struct mail posted;
};
struct marker_channels {
	struct env *env;
	struct connections *lines;
	struct list bags;
};

static void answered(struct peer_call *, enum err, struct reader *);

struct marker_channels *marker_channels_new(struct env *env, struct connections *lines)
{
	struct marker_channels *all = mem_alloc(sizeof(*all));

	*all = (struct marker_channels){ .env = env, .lines = lines };
	list_init(&all->bags);
	return all;
}

static void tell(struct list *l, enum kerr e)
{
	struct queued_marker *item;

	while ((item = LIST_FIRST(l, struct queued_marker, node))) {
		list_remove(&item->node);
		item->done(item, e);
	}
}

void marker_channels_free(struct marker_channels *all)
{
	LIST_FOR (b, &all->bags, struct marker_channel, node) {
		tell(&b->out, KERR_NOT_COORDINATOR);
		tell(&b->waiting, KERR_NOT_COORDINATOR);
		mem_free(b);
	}
	mem_free(all);
}

static void fill(struct arena *a, const struct queued_marker *item,
		 struct write_txn_markers_request_marker *to)
{
	to->producer_id = item->producer_id;
	to->producer_epoch = item->producer_epoch;
	to->transaction_result = item->marker.is_commit;
	to->coordinator_epoch = item->marker.coordinator_epoch;
	to->transaction_version = (int8_t)item->version;
	to->topics = schema_new(&write_txn_markers_request_topic_schema, a, 1);
	to->n_topics = 1;
	to->topics->name = item->topic;
	to->topics->partition_indexes = arena_must(a, sizeof(int32_t));
	to->topics->partition_indexes[0] = item->partition;
	to->topics->n_partition_indexes = 1;
}

/* One entry for each partition: the answers come in the same order. */
static void send(struct marker_channel *b)
{
	struct write_txn_markers_request in = { 0 };
	struct queued_marker *item;
	struct arena a;
	int32_t n = 0;

	arena_init(&a, ARENA_BYTES_MAX);
	LIST_FOR (each, &b->waiting, struct queued_marker, node)
		if (++n == ITEMS_MAX)
			break;
	in.markers = schema_new(&write_txn_markers_request_marker_schema, &a, n);
	while (in.n_markers < n && (item = LIST_FIRST(&b->waiting, struct queued_marker, node))) {
		fill(&a, item, &in.markers[in.n_markers++]);
		list_remove(&item->node);
		list_push_back(&b->out, &item->node);
	}
	b->state = BAG_IS_OUT;
	b->call = (struct peer_call){ .done = answered, .timeout_ms = TIMEOUT_MS };
	peer_send(connections_get(b->all->lines, b->broker, LINE_OF_MARKERS), &b->call,
		  WRITE_TXN_MARKERS, VERSION, &in);
	arena_fini(&a);
}

static void leave(struct mail *m)
{
	struct marker_channel *b = CONTAINER_OF(m, struct marker_channel, posted);

	b->state = BAG_RESTS;
	if (!list_empty(&b->waiting))
		send(b);
}

void marker_channel_put(struct marker_channels *all, int32_t broker, struct queued_marker *item)
{
	struct marker_channel *b = NULL;

	LIST_FOR (have, &all->bags, struct marker_channel, node)
		if (have->broker == broker)
			b = have;
	if (!b) {
		b = mem_alloc(sizeof(*b));
		*b = (struct marker_channel){ .all = all,
					      .broker = broker,
					      .posted = { .fn = leave } };
		list_init(&b->waiting);
		list_init(&b->out);
		list_push_back(&all->bags, &b->node);
	}
	list_push_back(&b->waiting, &item->node);
	if (b->state != BAG_RESTS)
		return;
	b->state = BAG_GATHERS;
	env_post(all->env, &b->posted);
}

/* Who is told may put the next one into this bag: that one waits for its own request. */
static void take(struct marker_channel *b, const struct write_txn_markers_response *out)
{
	struct queued_marker *item;

	for (int32_t i = 0; i < out->n_markers; i++) {
		const struct write_txn_markers_response_marker *m = &out->markers[i];

		if (m->n_topics != 1 || m->topics->n_partitions != 1 ||
		    !(item = LIST_FIRST(&b->out, struct queued_marker, node)))
			return;
		list_remove(&item->node);
		item->done(item, (enum kerr)m->topics->partitions->error_code);
	}
}

static void answered(struct peer_call *call, enum err e, struct reader *r)
{
	struct marker_channel *b = CONTAINER_OF(call, struct marker_channel, call);
	struct write_txn_markers_response *out;
	struct arena a;

	arena_init(&a, ARENA_BYTES_MAX);
	out = schema_new(&write_txn_markers_response_schema, &a, 1);
	b->state = BAG_RESTS;
	if (!e && !schema_decode(&write_txn_markers_response_schema, VERSION, r, &a, out))
		take(b, out);
	arena_fini(&a);
	tell(&b->out, KERR_NETWORK_EXCEPTION);
	if (b->state == BAG_RESTS && !list_empty(&b->waiting))
		send(b);
}
