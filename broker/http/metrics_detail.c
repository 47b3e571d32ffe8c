/* metrics_detail.c - see metrics_detail.h.
 *
 *   detail_begin -> ask -> look (some; more after others had their turn) -> looked -> the next
 *   shard ... -> done */
#include "broker/http/metrics_detail.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/remote_range.h"
#include "common/meta/health/census.h"
#include "common/web/prom.h"

#define SLICE 128

struct row { /* a replica of this broker */
	const struct image_topic *topic;
	int32_t number, shard, min_isr;
	bool is_open;
	int64_t start, end, bytes;
};
struct detail {
	struct shard *from;
	struct image *image;
	struct row *rows;
	int32_t n, at;
	int asked; /* the shard that is at it */
	struct call call;
	struct timer more;
	void (*done)(void *arg);
	void *arg;
};

static void ask(struct detail *);

/* ---- on the partitions' shards --------------------------------------------------------------- */

static void look_at(struct row *r, const struct shard *s)
{
	const struct partition *p = partition_find(s, r->topic->id, r->number);

	r->is_open = p && p->state == PARTITION_OPEN;
	if (!r->is_open)
		return;
	r->start = partition_get_start(p);
	r->end = p->replica.high_watermark;
	r->bytes = plog_bytes(p->log);
}

static void look(void *arg)
{
	struct detail *d = arg;
	struct shard *s = d->call.to;

	for (int32_t left = SLICE; d->at < d->n && left > 0; d->at++)
		if (d->rows[d->at].shard == s->id) {
			look_at(&d->rows[d->at], s);
			left--;
		}
	if (d->at < d->n)
		timer_after_ms(s->env, &d->more, 0);
	else
		call_return(&d->call);
}

static void look_work(struct call *call)
{
	struct detail *d = CONTAINER_OF(call, struct detail, call);

	timer_init(&d->more, look, d);
	look(d);
}

static void looked(struct call *call)
{
	struct detail *d = CONTAINER_OF(call, struct detail, call);

	d->asked++;
	ask(d);
}

static void ask(struct detail *d)
{
	const struct broker *b = d->from->broker;

	if (d->asked == b->n_shards) {
		d->done(d->arg);
		return;
	}
	d->at = 0;
	d->call = (struct call){
		.from = d->from, .to = b->shards[d->asked], .work = look_work, .done = looked
	};
	call_send(&d->call);
}

/* ---- on the asker's -------------------------------------------------------------------------- */

static int32_t list_replicas(struct detail *d, struct row *to)
{
	const struct broker *b = d->from->broker;
	int32_t n = 0;

	for (int32_t i = 0; i < d->image->n_topics; i++) {
		const struct image_topic *t = image_topic_at(d->image, i);
		int32_t min_isr = to ? census_min_isr(d->image, t) : 0;

		for (int32_t j = 0; j < t->n_partitions; j++) {
			if (!image_ids_has(&image_partition(t, j)->replicas, b->conf->node_id))
				continue;
			if (to)
				to[n] = (struct row){ .topic = t,
						      .number = j,
						      .shard = broker_shard(b, t->id, j)->id,
						      .min_isr = min_isr };
			n++;
		}
	}
	return n;
}

void detail_begin(struct arena *mem, struct shard *s, struct detail **out, void (*done)(void *arg),
		  void *arg)
{
	struct detail *d = *out = arena_must(mem, sizeof(*d));

	*d = (struct detail){ .from = s, .done = done, .arg = arg };
	d->image = s->image ? image_get(s->image) : image_new();
	d->rows = arena_must(mem, ((size_t)list_replicas(d, NULL) + 1) * sizeof(*d->rows));
	d->n = list_replicas(d, d->rows);
	ask(d);
}

void detail_end(struct detail *d)
{
	image_put(d->image);
}

/* ---- metrics --------------------------------------------------------------------------------- */

enum what {
	END,
	START,
	LEADER,
	REPLICAS,
	IN_SYNC,
	PREFERRED,
	SHORT,
	UNDER_MIN,
	AT_MIN,
	REPLICAS_KAFKA,
	BYTES
};

static int64_t value_of(const struct row *r, enum what what)
{
	const struct image_partition *p = image_partition(r->topic, r->number);
	struct census c = { 0 };

	census_add(&c, p, r->min_isr);
	switch (what) {
	case END: return r->end;
	case START: return r->start;
	case LEADER: return p->leader;
	case REPLICAS:
	case REPLICAS_KAFKA: return p->replicas.n;
	case IN_SYNC: return p->isr.n;
	case PREFERRED: return census_is_preferred(p);
	case SHORT: return c.under_replicated - c.copying;
	case UNDER_MIN: return c.under_min;
	case AT_MIN: return c.at_min;
	case BYTES: return r->bytes;
	}
	return 0;
}

void detail_metrics(struct writer *w, const struct detail *d)
{
#define OF_TOPIC(name) "kafka_topic_partition_" name
	static const struct {
		const char *name, *help;
		enum what what;
	} families[] = {
		{ OF_TOPIC("current_offset"), "The end offset of the partition.", END },
		{ OF_TOPIC("oldest_offset"), "The start offset of the partition.", START },
		{ OF_TOPIC("leader"), "The id of the partition's leader.", LEADER },
		{ OF_TOPIC("replicas"), "Replicas of the partition.", REPLICAS },
		{ OF_TOPIC("in_sync_replica"), "In-sync replicas of the partition.", IN_SYNC },
		{ OF_TOPIC("leader_is_preferred"), "1 if the preferred replica is the leader.",
		  PREFERRED },
		{ OF_TOPIC("under_replicated_partition"),
		  "1 if a replica is out of sync, other than one that a move adds.", SHORT },
		{ "kafka_cluster_partition_underminisr",
		  "1 if the ISR is below min.insync.replicas, so that acks=all is refused.",
		  UNDER_MIN },
		{ "kafka_cluster_partition_atminisr",
		  "1 if the ISR is exactly at min.insync.replicas.", AT_MIN },
		{ "kafka_cluster_partition_replicascount", "Replicas of the partition.",
		  REPLICAS_KAFKA },
		{ "kafka_log_log_size", "Bytes of the replica's log on this broker.", BYTES },
	};
	int32_t self = d->from->broker->conf->node_id;

	for (size_t f = 0; f < ARRAY_LEN(families); f++) {
		enum what what = families[f].what;

		prom_family(w, families[f].name, "gauge", families[f].help);
		for (int32_t i = 0; i < d->n; i++) {
			const struct row *r = &d->rows[i];
			bool is_led = image_partition(r->topic, r->number)->leader == self;

			if (r->is_open && (is_led || what == BYTES))
				prom_sample(
					w, families[f].name,
					PROM_LABELS({ .name = "topic", .text = r->topic->name },
						    { .name = "partition", .number = r->number }),
					value_of(r, what));
		}
	}
}
