/* WeirCompaction(10001): `weir topics compact` and `compaction` ask each broker for its own
 * replicas, whoever leads.  The facts cross from the partition's shard on the heap. */
#include "broker/api/handlers.h"

#include "broker/api/fanout.h"
#include "broker/shard/tasks/compacting.h"
#include "kafka/weir_compaction.h"

#define PARTITIONS_MAX 100000

enum { IN_BEGIN = 0 }; /* in[] */
enum state { AT_REST, WAITING, AT_WORK };

struct facts {
	struct weir_compaction_response_partition row;
	char problem[160];
};

static void answer(struct query_op *, struct partition *);
static void fill(struct facts *, struct partition *);
static void done(struct req *, struct query_op *);

enum api_ret handle_weir_compaction(struct req *q)
{
	const struct weir_compaction_request *in = q->in;
	struct weir_compaction_response *out = q->out;
	struct fanout *f = fanout_new(q);
	int64_t n = 0;

	out->n_topics = in->n_topics;
	out->topics = schema_new(&weir_compaction_response_topic_schema, &q->arena, in->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct weir_compaction_request_topic *t = &in->topics[i];
		const struct image_topic *topic = api_topic(q, t->name, (struct uuid){ { 0 } });
		struct weir_compaction_response_topic *to = &out->topics[i];

		to->name = t->name;
		to->n_partitions = t->n_partitions;
		to->partitions = schema_new(&weir_compaction_response_partition_schema, &q->arena,
					    t->n_partitions);
		for (int32_t j = 0; j < t->n_partitions; j++) {
			struct weir_compaction_response_partition *slot = &to->partitions[j];
			enum kerr e = api_partition_known(topic, t->partitions[j], false);

			slot->partition_index = t->partitions[j];
			slot->error_code =
				(int16_t)(++n > PARTITIONS_MAX ? KERR_INVALID_REQUEST : e);
			if (slot->error_code == KERR_NONE)
				fanout_add(f, topic->id, slot->partition_index, slot)
					->in[IN_BEGIN] = in->begin;
		}
	}
	return fanout_go(f, answer, done);
}

static void answer(struct query_op *op, struct partition *p)
{
	struct facts *facts;

	op->error = !p                           ? KERR_NOT_LEADER_OR_FOLLOWER
		    : p->state != PARTITION_OPEN ? partition_refusal(p)
		    : !p->conf.is_compacted      ? KERR_POLICY_VIOLATION
						 : KERR_NONE;
	if (op->error == KERR_NONE && op->in[IN_BEGIN])
		compacting_want(p);
	if (op->error != KERR_NONE && op->error != KERR_POLICY_VIOLATION)
		return;
	facts = mem_alloc(sizeof(*facts));
	schema_init(&weir_compaction_response_partition_schema, &facts->row);
	facts->row.partition_index = p->number;
	facts->row.error_code = (int16_t)op->error;
	facts->row.compacted_to = p->compacted_to;
	if (op->error == KERR_NONE)
		fill(facts, p);
	op->data = facts;
}

static void fill(struct facts *f, struct partition *p)
{
	const struct compact_note *n = compacting_note(p);
	struct weir_compaction_response_partition *r = &f->row;
	struct compact_extent extent;

	r->ended_ms = n->ended_ms;
	r->done_bytes = n->counts.done;
	r->all_bytes = n->counts.all;
	r->bytes_before = n->bytes_then;
	r->bytes_after = plog_bytes(p->log);
	r->records_gone = n->records_gone;
	if (partition_last_stable(p) < i64_min(p->replica.high_watermark, n->end_then))
		r->open_from = partition_last_stable(p);
	if (compacting_trouble(p, f->problem, sizeof(f->problem)))
		r->problem = str_of(f->problem);
	if (compacting_extent(p, &extent) == ERR_IO)
		return;
	r->clean_bytes = extent.clean_bytes;
	r->dirty_bytes = extent.dirty_bytes;
	r->next_in_ms = compacting_next_ms(p, &extent);
	r->state = n->run ? AT_WORK : r->next_in_ms >= 0 ? WAITING : AT_REST;
	if (r->state == WAITING && p->shard->dynamic.cleaner_threads == 0)
		r->problem = STR("log.cleaner.threads is 0; enable compaction with weir configs "
				 "set brokers/ log.cleaner.threads=1");
}

static void done(struct req *q, struct query_op *op)
{
	struct weir_compaction_response_partition *slot = op->slot;
	struct facts *f = op->data;

	slot->error_code = (int16_t)op->error;
	if (!f)
		return;
	*slot = f->row;
	if (!str_null(f->row.problem))
		slot->problem = arena_str(&q->arena, f->row.problem);
	mem_free(f);
}
