/* WriteTxnMarkers(27): from a transaction's coordinator, or from an operator who ends one that
 * hangs, to the leaders on this broker. */
#include "broker/api/handlers.h"
#include "broker/shard/serve/txn_marker.h"
#include "kafka/write_txn_markers.h"

#define COORDINATOR_VERSION 2
#define MARKER_MS 5000       /* request.timeout.ms of a coordinator is longer */
#define PARTITIONS_MAX 10000 /* a coordinator sends fewer: marker_channel.c */

struct markers_work {
	int32_t n_out; /* not yet back, and one for the walk */
	bool is_too_large;
};
struct one {
	struct marker_call call;
	struct req *q;
	struct write_txn_markers_response_partition *slot;
};

static void ask(struct req *, const struct write_txn_markers_request_marker *,
		const struct image_topic *, struct write_txn_markers_response_partition *);
static void back(struct call *);

static int64_t count_partitions(const struct write_txn_markers_request *in)
{
	int64_t n = 0;

	for (int32_t i = 0; i < in->n_markers; i++)
		for (int32_t j = 0; j < in->markers[i].n_topics; j++)
			n += i32_max(in->markers[i].topics[j].n_partition_indexes, 0);
	return n;
}

enum api_ret handle_write_txn_markers(struct req *q)
{
	const struct write_txn_markers_request *in = q->in;
	struct write_txn_markers_response *out = q->out;
	struct markers_work *w = q->work = ARENA_NEW(q, struct markers_work, 1);

	w->n_out = 1;
	w->is_too_large = count_partitions(in) > PARTITIONS_MAX;
	out->n_markers = in->n_markers;
	out->markers =
		schema_new(&write_txn_markers_response_marker_schema, &q->arena, in->n_markers);
	for (int32_t i = 0; i < in->n_markers; i++) {
		const struct write_txn_markers_request_marker *m = &in->markers[i];
		struct write_txn_markers_response_marker *to = &out->markers[i];
		to->producer_id = m->producer_id;
		to->n_topics = m->n_topics;
		to->topics = schema_new(&write_txn_markers_response_topic_schema, &q->arena,
					m->n_topics);
		for (int32_t j = 0; j < m->n_topics; j++) {
			const struct write_txn_markers_request_topic *t = &m->topics[j];
			const struct image_topic *known =
				api_topic(q, t->name, (struct uuid){ { 0 } });
			to->topics[j].name = t->name;
			to->topics[j].n_partitions = t->n_partition_indexes;
			to->topics[j].partitions =
				schema_new(&write_txn_markers_response_partition_schema, &q->arena,
					   t->n_partition_indexes);
			for (int32_t k = 0; k < t->n_partition_indexes; k++) {
				to->topics[j].partitions[k].partition_index =
					t->partition_indexes[k];
				ask(q, m, known, &to->topics[j].partitions[k]);
			}
		}
	}
	return --w->n_out == 0 ? API_DONE : API_WAIT;
}

static void ask(struct req *q, const struct write_txn_markers_request_marker *m,
		const struct image_topic *t, struct write_txn_markers_response_partition *slot)
{
	struct markers_work *w = q->work;
	enum kerr e = w->is_too_large ? KERR_INVALID_REQUEST
				      : api_partition_known(t, slot->partition_index, false);
	struct one *one;

	slot->error_code = (int16_t)e;
	if (e != KERR_NONE)
		return;
	one = ARENA_NEW(q, struct one, 1);
	*one = (struct one){ .call = { .call = { .from = q->shard,
						 .to = broker_shard(q->shard->broker, t->id,
								    slot->partition_index),
						 .work = marker_work,
						 .done = back },
				       .topic_id = t->id,
				       .partition = slot->partition_index,
				       .producer_id = m->producer_id,
				       .producer_epoch = m->producer_epoch,
				       .version = m->transaction_version,
				       .marker = { m->transaction_result, m->coordinator_epoch },
				       .is_from_operator =
					       q->head.api_version < COORDINATOR_VERSION,
				       .timeout_ms = MARKER_MS },
			     .q = q,
			     .slot = slot };
	w->n_out++;
	call_send(&one->call.call);
}

static void back(struct call *call)
{
	struct marker_call *c = CONTAINER_OF(call, struct marker_call, call);
	struct one *one = CONTAINER_OF(c, struct one, call);
	struct markers_work *w = one->q->work;

	one->slot->error_code = (int16_t)c->error;
	if (--w->n_out == 0)
		req_done(one->q);
}
