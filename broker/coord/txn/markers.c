/* markers.c - writes the markers of a decided transaction to all its partitions, with retries.
 *
 *   coord_txn_end -> one `due` for each partition -> go: its leader is
 *     this broker      marker_call to the owner's shard
 *     another one      its marker channel, which batches the markers for one broker
 *     nobody           again after a pause
 *   the last one is back -> coord_txn_ended */
#include "broker/coord/txn/marker_channel.h"
#include "broker/coord/txn/txns_priv.h"

#include "broker/shard/serve/txn_marker.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"

#define AGAIN_MS 20
#define MARKER_MS 5000 /* until a marker is committed */

struct due {
	struct ending *of;
	struct txn_partition at;
	struct queued_marker item;
	struct marker_call call;
	struct timer again;
	bool is_out; /* its memory is in others' hands */
};
struct ending { /* with its texts; freed when it is over, or stopped, and nothing of it is out */
	struct coord_txn *txn; /* NULL: stopped */
	struct shard *shard;
	struct marker_channels *bags;
	int32_t n, n_left, n_out;
	struct marker marker;
	int64_t producer_id;
	int16_t producer_epoch, version;
	struct due v[];
};

static void again(void *arg);

static void release(struct ending *e)
{
	struct coord_txn *t = e->txn;

	if (t ? e->n_left > 0 : e->n_out > 0)
		return;
	mem_free(e);
	if (!t)
		return;
	t->work->ending = NULL;
	coord_txn_ended(t);
}

static void back(struct due *d, enum kerr e)
{
	struct ending *end = d->of;

	d->is_out = false;
	end->n_out--;
	if (e == KERR_INVALID_PRODUCER_EPOCH) {
		/* A later transaction was written there, so this one was ended before. */
		log_warn("txn",
			 "a transaction marker was skipped, because the partition has a later "
			 "producer epoch",
			 F_I64("producer_id", end->producer_id), F_STR("topic", d->at.topic),
			 F_I64("partition", d->at.number));
		e = KERR_NONE;
	}
	/* The partition has become a mirror's copy: the source ends the transactions in it. */
	if (e == KERR_NONE || e == KERR_READ_ONLY)
		end->n_left--;
	else if (end->txn)
		timer_after_ms(end->shard->env, &d->again, AGAIN_MS);
	release(end);
}

static void local_back(struct call *call)
{
	struct marker_call *c = CONTAINER_OF(call, struct marker_call, call);

	back(CONTAINER_OF(c, struct due, call), c->error);
}

static void go_local(struct due *d, const struct image_topic *t)
{
	struct ending *e = d->of;

	d->call = (struct marker_call){
		.call = { .from = e->shard,
			  .to = broker_shard(e->shard->broker, t->id, d->at.number),
			  .work = marker_work,
			  .done = local_back },
		.topic_id = t->id,
		.partition = d->at.number,
		.producer_id = e->producer_id,
		.producer_epoch = e->producer_epoch,
		.version = e->version,
		.marker = e->marker,
		.timeout_ms = MARKER_MS,
	};
	call_send(&d->call.call);
}

static void remote_back(struct queued_marker *item, enum kerr e)
{
	back(CONTAINER_OF(item, struct due, item), e);
}

/* The topic may have been deleted meanwhile: then there is nothing to end. */
static void go(struct due *d)
{
	struct ending *e = d->of;
	const struct image *im = e->shard->image;
	const struct image_topic *t = image_topic_named(im, d->at.topic);
	int32_t leader;

	if (!t || d->at.number >= t->n_partitions) {
		e->n_left--;
		return;
	}
	leader = image_partition(t, d->at.number)->leader;
	if (leader < 0) {
		timer_after_ms(e->shard->env, &d->again, AGAIN_MS);
		return;
	}
	d->is_out = true;
	e->n_out++;
	if (leader == e->shard->broker->conf->node_id) {
		go_local(d, t);
		return;
	}
	d->item = (struct queued_marker){ .topic = d->at.topic,
					  .partition = d->at.number,
					  .producer_id = e->producer_id,
					  .producer_epoch = e->producer_epoch,
					  .version = e->version,
					  .marker = e->marker,
					  .done = remote_back };
	marker_channel_put(e->bags, leader, &d->item);
}

/* While markers are sent: a leader on this shard answers at once, and the last answer frees it. */
static void hold(struct ending *e)
{
	e->n_left++;
	e->n_out++;
}

static void let_go(struct ending *e)
{
	e->n_left--;
	e->n_out--;
	release(e);
}

void coord_txn_end(struct coord_txn *t)
{
	const struct txn *core = &t->core;
	size_t n_texts = 0;
	struct ending *e;
	char *texts;

	for (int32_t i = 0; i < core->n; i++)
		n_texts += core->v[i].topic.n;
	e = mem_alloc(sizeof(*e) + sizeof(e->v[0]) * (size_t)core->n + n_texts);
	texts = (char *)&e->v[core->n];
	*e = (struct ending){ .txn = t,
			      .shard = t->at->p->shard,
			      .bags = ((struct txn_shard *)t->at->shared)->channels,
			      .n = core->n,
			      .n_left = core->n,
			      .marker = { .is_commit = core->now.state == TXN_PREPARE_COMMIT,
					  .coordinator_epoch = t->at->p->replica.leader_epoch },
			      .producer_id = core->now.producer_id,
			      .producer_epoch = core->now.epoch,
			      .version = core->now.version };
	t->work->ending = e;
	hold(e);
	for (int32_t i = 0; i < e->n; i++) {
		struct str topic = core->v[i].topic;
		memcpy(texts, topic.at, topic.n);
		e->v[i] = (struct due){ .of = e, .at = { { texts, topic.n }, core->v[i].number } };
		texts += topic.n;
		timer_init(&e->v[i].again, again, &e->v[i]);
		go(&e->v[i]);
	}
	let_go(e);
}

static void again(void *arg)
{
	struct due *d = arg;
	struct ending *e = d->of;

	hold(e);
	go(d);
	let_go(e);
}

/* The next coordinator finds the same decision, and ends it. */
void coord_txn_end_stop(struct coord_txn *t)
{
	struct ending *e = t->work->ending;

	if (!e)
		return;
	for (int32_t i = 0; i < e->n; i++)
		timer_clear(e->shard->env, &e->v[i].again);
	e->txn = NULL;
	t->work->ending = NULL;
	release(e);
}
