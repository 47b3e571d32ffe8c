/* txn_offsets.c - TxnOffsetCommit: offsets that take effect only if their transaction commits.
 *
 * The group's partition takes part in the transaction like any other: the first commit is verified
 * (txn_verify.h), and the transaction's marker decides (commits.c). */
#include "broker/coord/group/offsets.h"

#include "broker/coord/group/commits.h"
#include "broker/core/group/consumer_group.h"
#include "broker/shard/serve/txn_orphans.h"
#include "broker/shard/serve/txn_verify.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "kafka/txn_offset_commit.h"

#define KNOWS_ABORTABLE 4 /* version */
#define ADDS_PARTITIONS 5
#define KNOWS_EPOCHS 6
#define HAS_TOPIC_IDS 6

struct asked {
	struct txn_verify_waiter waiter;
	struct coord_request *ask;
};

static void commit(struct coord *, struct coord_request *);
static void answer(struct coord_request *, enum kerr);

/* Another coordinator may be in charge by now. */
static void passed(struct txn_verify_waiter *w, enum kerr e)
{
	struct coord_request *a = CONTAINER_OF(w, struct asked, waiter)->ask;
	struct coord *c = a->at = coord_find(a);

	if (e == KERR_PRODUCER_FENCED)
		e = KERR_INVALID_PRODUCER_EPOCH;
	else if (e == KERR_TRANSACTION_ABORTABLE && a->version < KNOWS_ABORTABLE)
		e = KERR_INVALID_TXN_STATE;
	else if (e == KERR_NOT_COORDINATOR || e == KERR_CONCURRENT_TRANSACTIONS)
		e = KERR_COORDINATOR_LOAD_IN_PROGRESS; /* that of the transaction */
	else if (e == KERR_NOT_LEADER_OR_FOLLOWER || e == KERR_KAFKA_STORAGE_ERROR ||
		 e == KERR_UNKNOWN_TOPIC_OR_PARTITION)
		e = KERR_NOT_COORDINATOR; /* the gate was closed */
	if (e == KERR_NONE && (!c || c->state != COORD_READY))
		e = KERR_NOT_COORDINATOR;
	if (e == KERR_NONE)
		commit(c, a);
	else
		answer(a, e);
}

void coord_txn_commit(struct coord *c, struct coord_request *a)
{
	const struct txn_offset_commit_request *in = a->in;
	const struct producer_entry *e = producers_find(&c->p->producers, in->producer_id);
	struct asked *asked;

	if (e && e->txn_first_offset >= 0 && e->epoch == in->producer_epoch &&
	    !txn_orphans_block(c->p, e->id)) {
		commit(c, a);
		return;
	}
	if (in->producer_id < 0 || (e && in->producer_epoch < e->epoch)) {
		answer(a, KERR_INVALID_PRODUCER_EPOCH);
		return;
	}
	asked = arena_must(a->arena, sizeof(*asked));
	asked->ask = a;
	asked->waiter = (struct txn_verify_waiter){ .transactional_id = in->transactional_id,
						    .epoch = in->producer_epoch,
						    .adds = a->version >= ADDS_PARTITIONS,
						    .pass = passed };
	txn_verify_wait(c->p, in->producer_id, &asked->waiter);
}

static const struct image_topic *find_topic(const struct coord *c, const struct coord_request *a,
					    const struct txn_offset_commit_request_topic *t)
{
	return a->version >= HAS_TOPIC_IDS ? image_topic_by_id(c->p->shard->image, t->topic_id)
					   : image_topic_named(c->p->shard->image, t->name);
}

static struct consumer_place *list_partitions(const struct coord_request *a, int32_t *n)
{
	const struct txn_offset_commit_request *in = a->in;
	struct consumer_place *v;
	size_t cap = 1;

	for (int32_t i = 0; i < in->n_topics; i++)
		cap += (size_t)in->topics[i].n_partitions;
	v = arena_must(a->arena, sizeof(*v) * cap);
	*n = 0;
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct image_topic *t = find_topic(a->at, a, &in->topics[i]);
		for (int32_t k = 0; t && k < in->topics[i].n_partitions; k++)
			v[(*n)++] = (struct consumer_place){
				t->id, in->topics[i].partitions[k].partition_index
			};
	}
	return v;
}

static enum kerr may_commit(struct coord *c, const struct coord_request *a)
{
	const struct txn_offset_commit_request *in = a->in;
	struct coord_group *g = coord_group_visible(c, a->group);
	struct group_commit offsets = { .request = a,
					.member_id = in->member_id,
					.instance = in->group_instance_id,
					.generation = in->generation_id,
					.is_transactional = true,
					.list_partitions = list_partitions };

	if (g && (in->generation_id >= 0 || in->member_id.n > 0 || g->type->lacks_offsets)) {
		enum kerr e = g->type->may_commit(g, &offsets);

		return e == KERR_STALE_MEMBER_EPOCH && a->version < KNOWS_EPOCHS
			       ? KERR_ILLEGAL_GENERATION
			       : e;
	}
	if (in->generation_id < 0)
		return KERR_NONE;
	return a->version >= KNOWS_EPOCHS ? KERR_GROUP_ID_NOT_FOUND : KERR_ILLEGAL_GENERATION;
}

static void fill(struct coord_request *a, int32_t *n, size_t *texts)
{
	const struct txn_offset_commit_request *in = a->in;
	struct txn_offset_commit_response *out = a->out;

	out->topics = schema_new(&txn_offset_commit_response_topic_schema, a->arena, in->n_topics);
	out->n_topics = in->n_topics;
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct txn_offset_commit_request_topic *t = &in->topics[i];
		struct txn_offset_commit_response_topic *to = &out->topics[i];
		to->name = t->name;
		to->topic_id = t->topic_id;
		to->n_partitions = t->n_partitions;
		to->partitions = schema_new(&txn_offset_commit_response_partition_schema, a->arena,
					    t->n_partitions);
		*n += t->n_partitions;
		for (int32_t j = 0; j < t->n_partitions; j++) {
			to->partitions[j].partition_index = t->partitions[j].partition_index;
			*texts += t->partitions[j].committed_metadata.n;
		}
	}
}

static void commit(struct coord *c, struct coord_request *a)
{
	const struct txn_offset_commit_request *in = a->in;
	struct txn_offset_commit_response *out = a->out;
	struct coord_change *change;
	struct coord_batch aside;
	size_t texts = 0, record_bytes = 0;
	int32_t n = 0;
	enum kerr e;

	if (coord_rekey_delays(c, a, ACCESS_TRANSACTION))
		return;
	e = may_commit(c, a);
	fill(a, &n, &texts);
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct image_topic *known = find_topic(c, a, &in->topics[i]);

		if (!known)
			continue;
		texts += known->name.n;
		record_bytes +=
			coord_change_measure(a->group, known->name, in->topics[i].n_partitions);
	}
	if (e != KERR_NONE || (e = coord_change_check_size(c, record_bytes + texts)) != KERR_NONE) {
		answer(a, e);
		return;
	}
	change = coord_change_new(coord_group_make(c, a->group), n, texts);
	coord_batch_begin(c, &aside);
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct txn_offset_commit_request_topic *t = &in->topics[i];
		const struct image_topic *known = find_topic(c, a, t);
		struct str name =
			known ? coord_change_text(change, known->name) : (struct str){ 0 };
		for (int32_t j = 0; j < t->n_partitions; j++) {
			const struct txn_offset_commit_request_partition *p = &t->partitions[j];
			e = coord_check_offset(c, known, a->version >= HAS_TOPIC_IDS,
					       p->partition_index, p->committed_metadata);
			out->topics[i].partitions[j].error_code = (int16_t)e;
			if (e != KERR_NONE)
				continue;
			coord_change_commit(
				change, known, name, p->partition_index,
				&(struct offset_entry){
					.offset = p->committed_offset,
					.leader_epoch = p->committed_leader_epoch,
					.committed_ms = env_wall_ms(c->env),
					.expires_ms = -1,
					.topic_id = known->id,
					.is_local = image_partition(known, 0)->mirroring.is_copy,
					.metadata = str_null(p->committed_metadata)
							    ? STR("")
							    : p->committed_metadata });
		}
	}
	coord_change_go_in_txn(change, &aside, in->producer_id, in->producer_epoch, a, answer);
}

/* One outcome for all that were written; the others have theirs. */
static void answer(struct coord_request *a, enum kerr e)
{
	struct txn_offset_commit_response *out = a->out;
	size_t texts = 0;
	int32_t n = 0;

	if (out->n_topics == 0)
		fill(a, &n, &texts);
	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t j = 0; j < out->topics[i].n_partitions; j++)
			if (out->topics[i].partitions[j].error_code == KERR_NONE)
				out->topics[i].partitions[j].error_code = (int16_t)e;
	coord_respond(a, KERR_NONE);
}
