/* WeirStorage(10002): `weir storage usage` and the console ask each broker for its replicas. */
#include "broker/api/handlers.h"

#include <stdatomic.h>

#include "broker/api/fanout.h"
#include "broker/log/lookup.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/disk_forecast.h"
#include "kafka/weir_storage.h"

enum { IN_OLDER_THAN = 0 }; /* in[] */
enum { OUT_DIR = 0 };       /* out[] */

static void fill_dirs(struct req *);
static void fill_broker_traffic(struct req *);
static void fill_topic_traffic(struct req *);
static int32_t add_topic(struct req *, struct fanout *, const struct image_topic *);
static void answer(struct query_op *, struct partition *);
static void done(struct req *, struct query_op *);

enum api_ret handle_weir_storage(struct req *q)
{
	const struct weir_storage_request *in = q->in;
	struct weir_storage_response *out = q->out;
	struct fanout *f;
	int32_t n = 0;

	if (!in->only_topics) {
		fill_dirs(q);
		fill_broker_traffic(q);
	}
	if (!q->image)
		return API_DONE;
	f = fanout_new(q);
	out->topics =
		schema_new(&weir_storage_response_topic_schema, &q->arena, q->image->n_topics);
	for (int32_t i = 0; i < q->image->n_topics; i++)
		if (str_null(in->topic_name) ||
		    str_eq(in->topic_name, image_topic_at(q->image, i)->name))
			n += add_topic(q, f, image_topic_at(q->image, i));
	fill_topic_traffic(q);
	return n == 0 ? API_DONE : fanout_go(f, answer, done);
}

static void fill_dirs(struct req *q)
{
	struct weir_storage_response *out = q->out;
	const struct dirs *dirs = q->shard->broker->dirs;
	int64_t now_ms = env_wall_ms(q->shard->env);

	out->n_dirs = dirs->n;
	out->dirs = schema_new(&weir_storage_response_dir_schema, &q->arena, dirs->n);
	for (int i = 0; i < dirs->n; i++) {
		struct weir_storage_response_dir *to = &out->dirs[i];
		const struct dir *d = &dirs->v[i];
		int64_t full_at_ms = atomic_load(&d->full_at_ms);

		to->path = str_of(d->path);
		if (atomic_load(&d->offline)) {
			to->error_code = KERR_KAFKA_STORAGE_ERROR;
			continue;
		}
		if (atomic_load(&d->total_bytes) <= 0)
			continue;
		to->total_bytes = atomic_load(&d->total_bytes);
		to->free_bytes = atomic_load(&d->free_bytes);
		if (atomic_load(&d->is_full))
			to->full_in_ms = 0;
		else if (full_at_ms > 0)
			to->full_in_ms = i64_max(full_at_ms - now_ms, 0);
	}
}

static void fill_broker_traffic(struct req *q)
{
	struct weir_storage_response *out = q->out;
	const struct broker *b = q->shard->broker;

	out->bytes_in = out->records_in = out->bytes_out = 0;
	for (int i = 0; i < b->n_shards; i++) {
		const struct metric *sums = b->shards[i]->counts.sums;

		out->bytes_in += metric_read(&sums[COUNT_BYTES_IN]);
		out->records_in += metric_read(&sums[COUNT_RECORDS_IN]);
		out->bytes_out += metric_read(&sums[COUNT_BYTES_OUT]);
	}
}

static void add_traffic(void *by_name, struct str name, const int64_t *counts)
{
	struct weir_storage_response_topic *t = strmap_find(by_name, name);

	if (!t)
		return;
	t->bytes_in += counts[COUNT_BYTES_IN];
	t->records_in += counts[COUNT_RECORDS_IN];
	t->bytes_out += counts[COUNT_BYTES_OUT];
}

static void fill_topic_traffic(struct req *q)
{
	struct weir_storage_response *out = q->out;
	const struct broker *b = q->shard->broker;
	struct strmap by_name;

	strmap_init(&by_name, 1);
	for (int32_t i = 0; i < out->n_topics; i++) {
		struct weir_storage_response_topic *t = &out->topics[i];

		t->bytes_in = t->records_in = t->bytes_out = 0;
		strmap_put(&by_name, t->name, t);
	}
	for (int i = 0; i < b->n_shards; i++)
		metric_table_read(&b->shards[i]->counts.topics, add_traffic, &by_name);
	strmap_fini(&by_name);
}

/* This broker's replicas of it; how many. */
static int32_t add_topic(struct req *q, struct fanout *f, const struct image_topic *t)
{
	const struct weir_storage_request *in = q->in;
	struct weir_storage_response *out = q->out;
	struct weir_storage_response_topic *to = &out->topics[out->n_topics];
	int32_t self = q->shard->broker->conf->node_id, n = 0;

	for (int32_t p = 0; p < t->n_partitions; p++)
		n += image_ids_has(&image_partition(t, p)->replicas, self);
	if (n == 0)
		return 0;
	out->n_topics++;
	to->name = t->name;
	to->partitions = schema_new(&weir_storage_response_partition_schema, &q->arena, n);
	for (int32_t p = 0; p < t->n_partitions; p++) {
		struct weir_storage_response_partition *slot = &to->partitions[to->n_partitions];

		if (!image_ids_has(&image_partition(t, p)->replicas, self))
			continue;
		to->n_partitions++;
		slot->partition_index = p;
		fanout_add(f, t->id, p, slot)->in[IN_OLDER_THAN] = in->older_than_ms;
	}
	return n;
}

static void answer(struct query_op *op, struct partition *p)
{
	struct disk_forecast_log *found;
	enum err e;

	op->error = !p                           ? KERR_NOT_LEADER_OR_FOLLOWER
		    : p->state != PARTITION_OPEN ? partition_refusal(p)
						 : KERR_NONE;
	if (op->error != KERR_NONE)
		return;
	if ((e = plog_load_times(p->log))) {
		op->is_pending = e == ERR_PENDING;
		op->error = KERR_KAFKA_STORAGE_ERROR;
		return;
	}
	found = mem_alloc(sizeof(*found));
	disk_forecast_of(p, op->in[IN_OLDER_THAN], found);
	op->out[OUT_DIR] = p->dir;
	op->data = found;
}

static void done(struct req *q, struct query_op *op)
{
	struct weir_storage_response_partition *slot = op->slot;
	const struct weir_storage_request *in = q->in;
	struct disk_forecast_log *found = op->data;

	slot->error_code = (int16_t)op->error;
	if (!found)
		return;
	slot->bytes = found->bytes;
	if (!in->only_topics) { /* the rest reveals directories and retention configs */
		slot->dir = (int32_t)op->out[OUT_DIR];
		slot->hourly_bytes = found->hourly_bytes;
		slot->next_in_ms = found->next_ms;
		slot->day_bytes = found->day_bytes;
		slot->older_bytes = found->older_bytes;
	}
	mem_free(found);
}
