/* txn_client_ask.c - what a transactional producer asks the coordinators of its id and of the group
 * whose offsets it commits. */
#include <stdio.h>

#include "common/wire/schema.h"
#include "kafka/add_offsets_to_txn.h"
#include "kafka/add_partitions_to_txn.h"
#include "kafka/end_txn.h"
#include "kafka/find_coordinator.h"
#include "kafka/init_producer_id.h"
#include "kafka/offset_fetch.h"
#include "kafka/txn_offset_commit.h"
#include "tests/sim/check/group.h"
#include "tests/sim/check/rules.h"
#include "tests/sim/workload/txn_client.h"

#define KEY_TRANSACTION 1

static void find(struct txn_client *, bool is_group);
static void ask_epoch(struct txn_client *), ask_place(struct txn_client *),
	add_partitions(struct txn_client *);
static void add_group(struct txn_client *), commit_offset(struct txn_client *),
	end(struct txn_client *);

/* Any version between these. */
static int version(struct txn_client *w, int low, int high)
{
	return low + (int)prng_below(&w->client.env->prng, (uint64_t)(high - low + 1));
}

void txn_client_ask_step(struct txn_client *w)
{
	static void (*const by_step[])(struct txn_client *) = {
		[STEP_INIT] = ask_epoch,        [STEP_PLACE] = ask_place,
		[STEP_ADD] = add_partitions,    [STEP_ADD_GROUP] = add_group,
		[STEP_OFFSETS] = commit_offset, [STEP_END] = end,
	};
	bool is_group = w->step == STEP_PLACE || w->step == STEP_OFFSETS;

	if ((is_group ? w->group : w->coordinator) < 0) {
		find(w, is_group);
		return;
	}
	by_step[w->step](w);
}

/* By the second connection: the answer may wait for what others have left open. */
static void ask(struct txn_client *w, enum api_key key, int v, const void *request, asked *done)
{
	bool is_group = key == API_OFFSET_FETCH || key == API_TXN_OFFSET_COMMIT;

	w->is_asking = true;
	client_ask(&w->client, (is_group ? w->group : w->coordinator) + SIM_BROKERS_MAX, key, v,
		   request, done, w);
}

/* ---- coordinators --------------------------------------------------------------------------- */

static void on_found(struct txn_client *w, enum err e, const struct find_coordinator_response *r,
		     int *coordinator)
{
	bool is_list = !e && r->n_coordinators > 0;
	int code = e ? 0 : is_list ? r->coordinators[0].error_code : r->error_code;

	w->is_asking = false;
	if (!e && code != KERR_NONE && code != KERR_COORDINATOR_NOT_AVAILABLE)
		story_fail(EXIT_SAFETY, "a coordinator is refused: %s", kerr_text(code));
	if (!e && code == KERR_NONE)
		*coordinator = (is_list ? r->coordinators[0].node_id : r->node_id) - 1;
	txn_client_later(w, *coordinator < 0 ? RETRY_MS : 0);
}

static void on_found_id(void *arg, enum err e, const void *reply)
{
	struct txn_client *w = arg;

	on_found(w, e, reply, &w->coordinator);
}

static void on_found_group(void *arg, enum err e, const void *reply)
{
	struct txn_client *w = arg;

	on_found(w, e, reply, &w->group);
}

static void find(struct txn_client *w, bool is_group)
{
	struct client *c = &w->client;
	struct str key = str_of(w->id->name);
	struct find_coordinator_request q;
	int api_version = version(w, 1, 6);

	schema_init(&find_coordinator_request_schema, &q);
	q.key = key;
	q.key_type = is_group ? 0 : KEY_TRANSACTION;
	q.coordinator_keys = &key;
	q.n_coordinator_keys = 1;
	w->is_asking = true;
	client_ask(c, (int)prng_below(&c->env->prng, (uint64_t)c->cluster->n_brokers),
		   API_FIND_COORDINATOR, api_version, &q, is_group ? on_found_group : on_found_id,
		   w);
}

/* ---- its epoch ------------------------------------------------------------------------------ */

static void on_epoch(void *arg, enum err e, const void *reply)
{
	const struct init_producer_id_response *r = reply;
	struct txn_client *w = arg;
	bool is_new = w->producer_id < 0;

	w->is_asking = false;
	w->id->n_open -= is_new;
	w->id->n_lost += e && is_new;
	if (txn_client_is_refused(w, e, e ? 0 : r->error_code, "InitProducerId")) {
		w->id->n_failed += is_new;
		return;
	}
	sim_id_is_given(w->id, r->producer_id, r->producer_epoch);
	w->asked_n = w->id->n_asked;
	w->producer_id = r->producer_id;
	w->epoch = r->producer_epoch;
	w->is_doubtful = false;
	w->is_fresh = true;
	txn_client_tell(w, "has an epoch");
	memset(w->next_sequence, 0, sizeof(w->next_sequence));
	txn_client_go(w, w->id->moves ? STEP_PLACE : STEP_BEGIN);
}

/* Who had one asks for the next (KIP-360), and is not its own successor if the answer is lost. */
static void ask_epoch(struct txn_client *w)
{
	struct init_producer_id_request q;

	schema_init(&init_producer_id_request_schema, &q);
	q.transactional_id = str_of(w->id->name);
	q.transaction_timeout_ms = w->id->timeout_ms;
	if (w->producer_id >= 0) {
		q.producer_id = w->producer_id;
		q.producer_epoch = w->epoch;
	} else {
		w->failed_n = w->id->n_failed;
		w->id->n_asked++;
		w->id->n_open++;
	}
	ask(w, API_INIT_PRODUCER_ID, version(w, 3, 5), &q, on_epoch);
}

/* ---- its place on the tape ------------------------------------------------------------------ */

/* Positions are committed as offsets of the first partition, and may lie beyond its end.  A cut
 * lowers those even if it loses nothing, so their metadata repeats them. */
static int64_t get_position(const struct cluster *c, int64_t offset, struct str metadata)
{
	const struct image_partition *p = cluster_decided(c, &c->topic[0], 0);
	int64_t position;

	if (!p || metadata.n == 0 || parse_i64(metadata, &position))
		return offset;
	return offset < position && offset >= log_cuts_lower(&p->cuts, 0, position) ? position
										    : offset;
}

static int64_t offset_in(const struct cluster *c, const struct offset_fetch_response *r,
			 int16_t *code)
{
	if (r->n_groups > 0) {
		const struct offset_fetch_response_group *g = &r->groups[0];

		*code = g->error_code;
		if (*code != KERR_NONE || g->n_topics == 0)
			return -1;
		*code = g->topics[0].partitions[0].error_code;
		return get_position(c, g->topics[0].partitions[0].committed_offset,
				    g->topics[0].partitions[0].metadata);
	}
	*code = r->error_code;
	if (*code != KERR_NONE || r->n_topics == 0)
		return -1;
	*code = r->topics[0].partitions[0].error_code;
	return get_position(c, r->topics[0].partitions[0].committed_offset,
			    r->topics[0].partitions[0].metadata);
}

static int32_t group_epoch(const struct txn_client *w)
{
	return w->group < 0 ? -1 : sim_coordinator_epoch(w->client.cluster, w->id->name, w->group);
}

static void on_place(void *arg, enum err e, const void *reply)
{
	struct txn_client *w = arg;
	int16_t code = 0;
	int64_t offset = e ? -1 : offset_in(w->client.cluster, reply, &code);

	w->is_asking = false;
	if (e || code == KERR_NOT_COORDINATOR || code == KERR_COORDINATOR_NOT_AVAILABLE ||
	    code == KERR_COORDINATOR_LOAD_IN_PROGRESS || code == KERR_UNSTABLE_OFFSET_COMMIT ||
	    code == KERR_UNKNOWN_TOPIC_OR_PARTITION || code == KERR_UNKNOWN_TOPIC_ID) {
		w->group = -1;
		txn_client_later(w, RETRY_MS);
		return;
	}
	/* One that was deposed and does not know it says what was so. */
	if (code == KERR_NONE && (w->group_epoch < 0 || w->group_epoch != group_epoch(w))) {
		w->group = -1;
		txn_client_later(w, RETRY_MS);
		return;
	}
	if (code != KERR_NONE)
		story_fail(EXIT_SAFETY, "an offset is refused: %s", kerr_text(code));
	if (!txn_client_is_last(w)) { /* somebody takes its place just now */
		w->producer_id = -1;
		w->step = STEP_INIT;
		txn_client_later(w, (int64_t)prng_below(&w->client.env->prng, 1000));
		return;
	}
	w->place = i64_max(offset, 0);
	txn_client_tell(w, "finds its place");
	sim_id_fetched(w->id, offset);
	txn_client_go(w, STEP_BEGIN);
}

static void ask_place(struct txn_client *w)
{
	struct offset_fetch_request q;
	struct offset_fetch_request_topic topic;
	struct offset_fetch_request_group group;
	struct offset_fetch_request_group_topic by_group;
	int32_t partition = 0;

	schema_init(&offset_fetch_request_schema, &q);
	schema_init(&offset_fetch_request_group_schema, &group);
	topic = (struct offset_fetch_request_topic){ str_of(w->client.cluster->topic[0].name),
						     &partition, 1 };
	by_group = (struct offset_fetch_request_group_topic){ topic.name,
							      w->client.cluster->topic[0].id,
							      &partition, 1 };
	q.group_id = group.group_id = str_of(w->id->name);
	q.topics = &topic;
	q.n_topics = 1;
	group.topics = &by_group;
	group.n_topics = 1;
	q.groups = &group;
	q.n_groups = 1;
	q.require_stable = true;
	w->group_epoch = group_epoch(w);
	ask(w, API_OFFSET_FETCH, version(w, 7, 10), &q, on_place);
}

/* ---- its transaction ------------------------------------------------------------------------ */

static void on_added(void *arg, enum err e, const void *reply)
{
	const struct add_partitions_to_txn_response *r = reply;
	struct txn_client *w = arg;
	int16_t code = 0;

	w->is_asking = false;
	for (int32_t i = 0; !e && i < r->n_results_by_topic_v3_and_below; i++)
		for (int32_t k = 0; k < r->results_by_topic_v3_and_below[i].n_results_by_partition;
		     k++) {
			int16_t one = r->results_by_topic_v3_and_below[i]
					      .results_by_partition[k]
					      .partition_error_code;

			if (one != KERR_NONE && one != KERR_OPERATION_NOT_ATTEMPTED)
				code = one;
		}
	if (!txn_client_is_refused(w, e, code, "AddPartitionsToTxn"))
		txn_client_go(w, STEP_SEND);
}

static void add_partitions(struct txn_client *w)
{
	struct add_partitions_to_txn_request_topic topic[PARCELS_MAX];
	struct add_partitions_to_txn_request q;
	int32_t partition[PARCELS_MAX];

	schema_init(&add_partitions_to_txn_request_schema, &q);
	q.v3_and_below_transactional_id = str_of(w->id->name);
	q.v3_and_below_producer_id = w->producer_id;
	q.v3_and_below_producer_epoch = w->epoch;
	q.v3_and_below_topics = topic;
	q.n_v3_and_below_topics = w->n_parcels;
	for (int i = 0; i < w->n_parcels; i++) {
		partition[i] = w->parcel[i].partition;
		topic[i] = (struct add_partitions_to_txn_request_topic){
			str_of(w->client.cluster->topic[w->parcel[i].topic].name), &partition[i], 1
		};
	}
	ask(w, API_ADD_PARTITIONS_TO_TXN, version(w, 0, 3), &q, on_added);
}

static void on_group_added(void *arg, enum err e, const void *reply)
{
	const struct add_offsets_to_txn_response *r = reply;
	struct txn_client *w = arg;

	w->is_asking = false;
	if (!txn_client_is_refused(w, e, e ? 0 : r->error_code, "AddOffsetsToTxn"))
		txn_client_go(w, STEP_OFFSETS);
}

static void add_group(struct txn_client *w)
{
	struct add_offsets_to_txn_request q;

	schema_init(&add_offsets_to_txn_request_schema, &q);
	q.transactional_id = q.group_id = str_of(w->id->name);
	q.producer_id = w->producer_id;
	q.producer_epoch = w->epoch;
	ask(w, API_ADD_OFFSETS_TO_TXN, version(w, 0, 4), &q, on_group_added);
}

static void on_offset_committed(void *arg, enum err e, const void *reply)
{
	const struct txn_offset_commit_response *r = reply;
	struct txn_client *w = arg;

	w->is_asking = false;
	if (!txn_client_is_refused(w, e, e ? 0 : r->topics[0].partitions[0].error_code,
				   "TxnOffsetCommit"))
		txn_client_go(w, STEP_END);
}

static void commit_offset(struct txn_client *w)
{
	struct txn_offset_commit_request_partition partition;
	struct txn_offset_commit_request_topic topic;
	struct txn_offset_commit_request q;
	char position[24];

	schema_init(&txn_offset_commit_request_schema, &q);
	schema_init(&txn_offset_commit_request_topic_schema, &topic);
	schema_init(&txn_offset_commit_request_partition_schema, &partition);
	partition.committed_offset = w->id->v[w->txn].to;
	snprintf(position, sizeof(position), "%lld", (long long)partition.committed_offset);
	if (partition.committed_offset > w->client.cluster->topic[0].truth[0].high_watermark)
		partition.committed_metadata = str_of(position);
	topic.name = str_of(w->client.cluster->topic[0].name);
	topic.topic_id = w->client.cluster->topic[0].id;
	topic.partitions = &partition;
	topic.n_partitions = 1;
	q.transactional_id = q.group_id = str_of(w->id->name);
	q.producer_id = w->producer_id;
	q.producer_epoch = w->epoch;
	q.topics = &topic;
	q.n_topics = 1;
	ask(w, API_TXN_OFFSET_COMMIT,
	    w->generation == 1 ? version(w, 0, 4) : (int16_t)(5 + w->txn % 2), &q,
	    on_offset_committed);
}

/* 60: who had a successor when it first asked has nothing to commit. */
static void on_ended(void *arg, enum err e, const void *reply)
{
	const struct end_txn_response *r = reply;
	struct txn_client *w = arg;

	w->is_asking = false;
	if (txn_client_is_refused(w, e, e ? 0 : r->error_code, "EndTxn"))
		return;
	if (w->commits && w->had_successor)
		rule_broken(60, "%s: %s has a successor, and commits transaction %d", w->id->name,
			    w->client.machine->name, w->txn);
	txn_client_tell(w, w->commits ? "has committed" : "has aborted");
	if (w->commits) {
		sim_txn_committed(w->id, w->txn);
		w->place = w->id->v[w->txn].to;
	} else {
		sim_txn_aborted(w->id, w->txn);
	}
	w->is_doubtful |= w->is_hasty && w->generation == 1;
	if (w->generation == 2) {
		w->producer_id = r->producer_id;
		w->epoch = r->producer_epoch;
		sim_id_is_given(w->id, w->producer_id, w->epoch);
		memset(w->next_sequence, 0, sizeof(w->next_sequence));
	}
	w->txn = -1;
	w->n_parcels = 0;
	w->round++;
	txn_client_go(w, STEP_BEGIN);
}

static void end(struct txn_client *w)
{
	struct sim_txn *t = &w->id->v[w->txn];
	struct end_txn_request q;

	if (w->commits && t->fate == FATE_OPEN) {
		t->fate = FATE_ASKED;
		w->had_successor = txn_client_has_successor(w);
	}
	schema_init(&end_txn_request_schema, &q);
	q.transactional_id = str_of(w->id->name);
	q.producer_id = w->producer_id;
	q.producer_epoch = w->epoch;
	q.committed = w->commits;
	ask(w, API_END_TXN, w->generation == 1 ? version(w, 0, 4) : 5, &q, on_ended);
}
