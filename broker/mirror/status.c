/* status.c - see status.h.  The caller's shard makes a row for each partition that its image says
 * this broker leads.  The owners fill them, and the rows that none filled are dropped. */
#include "broker/mirror/status.h"

#include "broker/mirror/fetch_priv.h"
#include "broker/mirror/manager.h"
#include "broker/shard/partition/epoch_list.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/serve/append_mirrored.h"

#define TRANSACTIONS_MAX 1000 /* of a partition */
#define UNFILLED (-1)         /* as a row's leader epoch */

typedef struct weir_mirror_status_response_topic topic_row;
typedef struct weir_mirror_status_response_partition partition_row;

struct collection {
	struct call call;
	struct arena *mem;
	const struct weir_mirror_status_request *in;
	struct weir_mirror_status_response *out;
	int n_asked;
	void (*done)(void *arg);
	void *arg;
};

/* ---- on each shard --------------------------------------------------------------------------- */

static void add_transaction(partition_row *row, int32_t cap, int64_t producer_id,
			    int64_t first_offset, bool was_aborted)
{
	struct weir_mirror_status_response_transaction *t;

	if (row->n_transactions == cap)
		return;
	t = &row->transactions[row->n_transactions++];
	t->producer_id = producer_id;
	t->first_offset = first_offset;
	t->was_aborted = was_aborted;
}

static void fill_producers(struct arena *mem, partition_row *row, const struct partition *p)
{
	const struct mirror_partition *mp = p->mirror;
	int32_t n_aborted = mp ? mp->n_aborted : 0;
	int32_t cap = i32_min(n_aborted + p->producers.unstable.n, TRANSACTIONS_MAX);

	row->transactions = schema_new(&weir_mirror_status_response_transaction_schema, mem, cap);
	for (int32_t i = 0; i < n_aborted; i++)
		add_transaction(row, cap, mp->aborted[i].producer_id, mp->aborted[i].first_offset,
				true);
	row->highest_producer_id = mirrored_find_highest_producer(p);
	MAP_FOR (slot, &p->producers.by_id) {
		const struct producer_entry *e = slot->value;

		if (e->txn_first_offset >= 0 && p->is_read_only)
			add_transaction(row, cap, e->id, e->txn_first_offset, false);
	}
}

static void fill_copier(struct arena *mem, partition_row *row, struct mirror_partition *mp)
{
	struct copier_report r = fetch_describe(mp);
	char reason[COPIER_REASON_MAX];

	row->state = (int8_t)r.state;
	row->source_log_start = mp->copier.source_start;
	row->source_end = mp->copier.source_end;
	row->source_epoch = mp->copier.source_epoch;
	row->source_age_ms = r.source_age_ms;
	row->lag_records = r.lag_records;
	row->lag_bytes = r.lag_bytes;
	row->lag_ms = r.lag_ms;
	row->truncate_offset = r.truncate_offset;
	row->gap_end = r.gap_end;
	row->is_unchecked =
		mp->copier.phase != COPIER_COPYING && mp->copier.phase != COPIER_STOPPED;
	if (r.state < MIRROR_PARTITION_WAITING)
		return;
	fetch_explain(mp, reason, sizeof(reason));
	row->reason = arena_str(mem, str_of(reason));
}

static bool has_adopted(const struct mirror_partition *mp, int64_t generation)
{
	bool will_abort = mp->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER &&
			  (mp->is_copy || mp->place != PLACE_NONE);

	return mp->generation == generation && !will_abort;
}

static void fill_partition(struct arena *mem, const topic_row *topic, partition_row *row,
			   struct shard *s)
{
	struct partition *p = partition_find(s, topic->topic_id, row->partition);
	const struct image_topic *t = p ? image_topic_by_id(s->image, topic->topic_id) : NULL;

	if (!t || !t->mirror || p->state != PARTITION_OPEN || !partition_is_leader(p))
		return;
	row->leader_epoch = p->replica.leader_epoch;
	row->log_start = partition_get_start(p);
	row->high_watermark = p->replica.high_watermark;
	row->last_stable = partition_last_stable(p);
	row->log_end = plog_end(p->log);
	row->is_settled = t->mirror->generation == topic->generation &&
			  (!p->mirror || has_adopted(p->mirror, topic->generation)) &&
			  mirrored_is_settled(p);
	row->state = MIRROR_PARTITION_IDLE;
	row->source_log_start = row->source_end = row->source_age_ms = -1;
	row->lag_records = row->lag_bytes = row->lag_ms = row->truncate_offset = row->gap_end = -1;
	row->source_epoch = -1;
	if (p->mirror)
		fill_copier(mem, row, p->mirror);
	row->source_epoch =
		i32_max(row->source_epoch, p->mirroring.is_copy ? epoch_list_get_last(p) : -1);
	fill_producers(mem, row, p);
}

static void fill_rows(struct call *call)
{
	struct collection *c = CONTAINER_OF(call, struct collection, call);
	struct shard *s = call->to;

	for (int32_t i = 0; i < c->out->n_topics && !s->is_stopping; i++) {
		topic_row *t = &c->out->topics[i];

		for (int32_t j = 0; j < t->n_partitions; j++)
			if (broker_shard(s->broker, t->topic_id, t->partitions[j].partition) == s)
				fill_partition(c->mem, t, &t->partitions[j], s);
	}
	if (s->id == 0)
		mirror_managers_describe(s, c->in->mirror, c->mem, c->out);
	call_return(call);
}

/* ---- on the caller's ------------------------------------------------------------------------- */

static void drop_unfilled(struct weir_mirror_status_response *out)
{
	int32_t n_topics = 0;

	for (int32_t i = 0; i < out->n_topics; i++) {
		topic_row t = out->topics[i];
		int32_t n = 0;

		for (int32_t j = 0; j < t.n_partitions; j++)
			if (t.partitions[j].leader_epoch != UNFILLED)
				t.partitions[n++] = t.partitions[j];
		t.n_partitions = n;
		if (n > 0)
			out->topics[n_topics++] = t;
	}
	out->n_topics = n_topics;
}

static void ask_next_shard(struct call *call)
{
	struct collection *c = CONTAINER_OF(call, struct collection, call);
	struct shard *from = call->from;

	if (c->n_asked == from->broker->n_shards) {
		drop_unfilled(c->out);
		c->done(c->arg);
		return;
	}
	*call = (struct call){ .from = from,
			       .to = from->broker->shards[c->n_asked++],
			       .work = fill_rows,
			       .done = ask_next_shard };
	call_send(call);
}

static void add_topic(struct collection *c, const struct image_topic *t, int32_t self)
{
	topic_row *row;
	int32_t n = 0;

	for (int32_t i = 0; i < t->n_partitions; i++)
		n += image_partition(t, i)->leader == self;
	if (n == 0)
		return;
	row = &c->out->topics[c->out->n_topics++];
	row->name = arena_str(c->mem, t->name);
	row->topic_id = t->id;
	row->mirror = arena_str(c->mem, t->mirror->mirror);
	row->generation = t->mirror->generation;
	row->partitions = schema_new(&weir_mirror_status_response_partition_schema, c->mem, n);
	for (int32_t i = 0; i < t->n_partitions; i++)
		if (image_partition(t, i)->leader == self) {
			row->partitions[row->n_partitions].partition = i;
			row->partitions[row->n_partitions++].leader_epoch = UNFILLED;
		}
}

/* Each topic once, however often the request names it. */
static void add_topics(struct collection *c, const struct shard *s)
{
	const struct image *im = s->image;
	struct strmap wanted;

	strmap_init(&wanted, s->partitions.seed);
	for (int32_t i = 0; i < c->in->n_topics; i++)
		strmap_put(&wanted, c->in->topics[i].name, c);
	c->out->topics =
		schema_new(&weir_mirror_status_response_topic_schema, c->mem, im->n_topics);
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		if (t->mirror && (c->in->n_topics < 0 || strmap_find(&wanted, t->name)) &&
		    (str_null(c->in->mirror) || str_eq(c->in->mirror, t->mirror->mirror)))
			add_topic(c, t, s->broker->conf->node_id);
	}
	strmap_fini(&wanted);
}

void mirror_status_collect(struct shard *s, struct arena *mem,
			   const struct weir_mirror_status_request *in,
			   struct weir_mirror_status_response *out, void (*done)(void *arg),
			   void *arg)
{
	struct collection *c = arena_must(mem, sizeof(*c));

	*c = (struct collection){
		.call.from = s, .mem = mem, .in = in, .out = out, .done = done, .arg = arg
	};
	if (s->image)
		add_topics(c, s);
	ask_next_shard(&c->call);
}
