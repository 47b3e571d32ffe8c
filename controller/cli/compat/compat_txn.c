/* compat_txn.c - kafka-transactions.sh (KIP-664). */
#include <stdio.h>

#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/producers.h"
#include "controller/cli/base/times.h"
#include "controller/cli/client/listing_check.h"
#include "controller/cli/model/txns.h"
#include "kafka/write_txn_markers.h"

#define MINUTE_MS 60000
#define HANGS_AFTER_MINUTES 15
#define COLUMNS_MAX 9

const struct flag compat_txn_flags[COMPAT_TXN_FLAGS] = {
	{ "duration-filter", 0, "MS", "list: only transactions that have been open for longer" },
	{ "transactional-id-pattern", 0, "REGEX", "list: only these ids" },
	{ "transactional-id", 0, "ID", "describe: the transactional id" },
	{ "transactionalId", 0, "ID", "forceTerminateTransaction: the transactional id" },
	{ "topic", 0, "TOPIC", "describe-producers, abort, find-hanging: the topic" },
	{ "partition", 0, "N", "the partition of that topic" },
	{ "broker-id", 0, "ID", "query this broker's replicas instead of the leaders" },
	{ "start-offset", 0, "OFFSET", "abort: the transaction that starts at this offset" },
	{ "producer-id", 0, "ID", "abort: the transaction of this producer" },
	{ "producer-epoch", 0, "N", "with --producer-id" },
	{ "coordinator-epoch", 0, "N", "with --producer-id" },
	{ "max-transaction-timeout", 0, "MINUTES",
	  "find-hanging: only older transactions; default 15" },
};

/* ---- tables and flags ------------------------------------------------------------------------ */

/* The titles are its first row. */
static void table_begin(struct out *o, struct cli *cli, struct str titles)
{
	static const struct out_column untitled[COLUMNS_MAX];
	struct str one;

	out_begin(o, cli, NULL, untitled, COLUMNS_MAX);
	while (str_cut(&titles, ' ', &one))
		out_str(o, one);
	o->n_columns = o->n_cells;
}

/* Each cell as wide as its column, and a tab behind it. */
static int table_end(struct out *o, int code)
{
	int width[COLUMNS_MAX] = { 0 }, n = o->n_columns;

	for (int i = 0; i < o->n_cells; i++)
		width[i % n] = i32_max(width[i % n], (int)strlen(o->cells[i].text));
	for (int i = 0; i < o->n_cells && !code; i++)
		printf("%-*s\t%s", width[i % n], o->cells[i].text, (i + 1) % n ? "" : "\n");
	out_drop(o);
	return code;
}

static void number_or_none(struct out *o, int64_t v)
{
	if (v < 0)
		out_z(o, "None");
	else
		out_i64(o, v);
}

/* -1: not given. */
static bool number(struct cli *cli, const char *name, int32_t least, int32_t most, int32_t *out)
{
	int64_t v;

	if (!cli_number(cli, name, -1, &v))
		return false;
	*out = (int32_t)v;
	if (!cli_flag(cli, name) || (v >= least && v <= most))
		return true;
	compat_refuse(cli, "--%s is a number from %d to %d", name, least, most);
	return false;
}

/* Those of --topic, --partition and --broker-id. */
static int find_producers(struct cli *cli, const struct view *v, struct known_producers *found)
{
	const char *topic = cli_flag(cli, "topic");
	struct producers_search s = { .topics = &topic, .n_topics = topic != NULL };

	*found = (struct known_producers){ 0 };
	if (!number(cli, "partition", 0, INT32_MAX, &s.partition) ||
	    !number(cli, "broker-id", 0, INT32_MAX, &s.broker) ||
	    view_has_topics(cli, v, s.topics, s.n_topics))
		return CLI_FAILED;
	if (!topic && (s.broker < 0 || s.partition >= 0))
		return compat_refuse(
			cli, "specify --topic, with or without --partition, or --broker-id");
	if (topic && s.partition >= image_topic_named(v->image, str_of(topic))->n_partitions)
		return compat_refuse(cli, "%s has no partition %d", topic, s.partition);
	if (s.broker >= 0 && !image_broker(v->image, s.broker))
		return compat_refuse(cli, "there is no broker %d", s.broker);
	return producers_ask(cli, v, &s, found);
}

/* ---- what coordinators know ------------------------------------------------------------------ */

/* Fails unless every coordinator responds. */
static int list_ids(struct cli *cli, const struct view *v,
		    const struct list_transactions_request *in, struct cluster_parts *all)
{
	struct listing_check check = listing_check_begin(cli, v->image, COORDINATOR_OF_TRANSACTION);

	do
		*all = txns_list_ids(cli, in, CLUSTER_REQUEST_MS);
	while (listing_check_needs_retry(&check, all));
	for (int i = 0; i < all->n; i++) {
		const struct list_transactions_response *out = all->v[i].call.out;

		if (all->v[i].err == ERR_INVALID && out->error_code)
			return cli_fail_code(cli, out->error_code, (struct str){ 0 },
					     "broker %d does not list its transactions",
					     all->v[i].broker);
	}
	return check.missing ? compat_refuse(cli, "%s", check.missing) : CLI_OK;
}

static int list(struct cli *cli, const struct view *v)
{
	struct list_transactions_request in = { .transactional_id_pattern = str_of(cli_flag(
							cli, "transactional-id-pattern")) };
	struct cluster_parts all;
	struct out o;

	if (!cli_number(cli, "duration-filter", -1, &in.duration_filter) ||
	    list_ids(cli, v, &in, &all))
		return CLI_FAILED;
	table_begin(&o, cli, STR("TransactionalId Coordinator ProducerId TransactionState"));
	for (int i = 0; i < all.n; i++) {
		const struct list_transactions_response *out = all.v[i].call.out;

		for (int32_t k = 0; k < out->n_transaction_states; k++) {
			out_str(&o, out->transaction_states[k].transactional_id);
			out_i64(&o, all.v[i].broker);
			out_i64(&o, out->transaction_states[k].producer_id);
			out_str(&o, out->transaction_states[k].transaction_state);
		}
	}
	return table_end(&o, CLI_OK);
}

static const char *partitions_text(struct cli *cli, const txn_said *t)
{
	size_t cap = 1, n = 0;
	char *text;

	for (int32_t i = 0; i < t->n_topics; i++)
		cap += (t->topics[i].topic.n + sizeof(",--2147483648")) *
		       (size_t)t->topics[i].n_partitions;
	text = arena_must(&cli->mem, cap);
	for (int32_t i = 0; i < t->n_topics; i++)
		for (int32_t k = 0; k < t->topics[i].n_partitions; k++)
			n += (size_t)snprintf(text + n, cap - n, "%s%.*s-%d", n ? "," : "",
					      (int)t->topics[i].topic.n, t->topics[i].topic.at,
					      t->topics[i].partitions[k]);
	return text;
}

static int describe(struct cli *cli, const struct view *v)
{
	struct coordinator *b;
	const txn_said *t;
	struct out o;
	int64_t from_ms;

	(void)v;
	if (txn_find(cli, cli_flag(cli, "transactional-id"), &b, &t))
		return CLI_FAILED;
	from_ms = t->transaction_start_time_ms;
	table_begin(&o, cli,
		    STR("CoordinatorId TransactionalId ProducerId ProducerEpoch TransactionState "
			"TransactionTimeoutMs CurrentTransactionStartTimeMs TransactionDurationMs "
			"TopicPartitions"));
	out_i64(&o, b->id);
	out_str(&o, t->transactional_id);
	out_i64(&o, t->producer_id);
	out_i64(&o, t->producer_epoch);
	out_str(&o, t->transaction_state);
	out_i64(&o, t->transaction_timeout_ms);
	number_or_none(&o, from_ms);
	number_or_none(&o, from_ms < 0 ? -1 : i64_max(time_now_ms() - from_ms, 0));
	out_cell(&o, partitions_text(cli, t), "null");
	return table_end(&o, CLI_OK);
}

static int terminate(struct cli *cli, const struct view *v)
{
	const char *name = cli_flag(cli, "transactionalId");
	struct coordinator *b;
	const txn_said *t;

	(void)v;
	return txn_find(cli, name, &b, &t) ? CLI_FAILED : txn_take_over(cli, b, t);
}

/* ---- what replicas know ---------------------------------------------------------------------- */

static int describe_producers(struct cli *cli, const struct view *v)
{
	struct known_producers found;
	int code = find_producers(cli, v, &found);
	struct out o;

	table_begin(&o, cli,
		    STR("ProducerId ProducerEpoch LatestCoordinatorEpoch LastSequence "
			"LastTimestamp CurrentTransactionStartOffset"));
	for (int32_t i = 0; i < found.n; i++) {
		out_i64(&o, found.v[i].said.producer_id);
		out_i64(&o, found.v[i].said.producer_epoch);
		out_i64(&o, found.v[i].said.coordinator_epoch);
		out_i64(&o, found.v[i].said.last_sequence);
		out_i64(&o, found.v[i].said.last_timestamp);
		number_or_none(&o, found.v[i].said.current_txn_start_offset);
	}
	return table_end(&o, code);
}

static bool has_partition(const txn_said *t, const struct known_producer *p)
{
	for (int32_t i = 0; i < t->n_topics; i++)
		for (int32_t k = 0; k < t->topics[i].n_partitions; k++)
			if (t->topics[i].partitions[k] == p->partition &&
			    str_eq(t->topics[i].topic, p->topic))
				return true;
	return false;
}

/* It hangs when no coordinator is going to send a marker there. */
static int judge(struct cli *cli, const struct view *v, struct known_producer *p, bool *hangs)
{
	struct list_transactions_request in = { .producer_id_filters = &p->said.producer_id,
						.n_producer_id_filters = 1,
						.duration_filter = -1 };
	struct cluster_parts all;
	struct coordinator *b;
	const txn_said *t = NULL;

	if (list_ids(cli, v, &in, &all))
		return CLI_FAILED;
	for (int i = 0; i < all.n && !t; i++) {
		const struct list_transactions_response *out = all.v[i].call.out;

		if (out->n_transaction_states > 0 &&
		    txn_find(cli, cli_z(cli, out->transaction_states->transactional_id), &b, &t))
			return CLI_FAILED;
	}
	*hangs = !t || !has_partition(t, p);
	return CLI_OK;
}

/* The coordinator of a transaction in a mirror's copy is in the source cluster. */
static bool is_copied(const struct view *v, const struct known_producer *p)
{
	const struct image_topic *t = image_topic_named(v->image, p->topic);
	const struct image_partition *ip = t ? image_partition(t, p->partition) : NULL;

	return ip && ip->mirroring.is_copy;
}

/* A coordinator that is away would make all its transactions look forgotten. */
static int check_coordinators(struct cli *cli, const struct view *v)
{
	const struct image_topic *t = image_topic_named(v->image, STR("__transaction_state"));

	for (int32_t i = 0; t && i < t->n_partitions; i++)
		if (image_partition(t, i)->leader < 0)
			return compat_refuse(
				cli,
				"__transaction_state-%d has no leader, so hanging transactions "
				"cannot be identified; see weir cluster health",
				i);
	return CLI_OK;
}

static int find_hanging(struct cli *cli, const struct view *v)
{
	struct known_producers found;
	int code = CLI_OK;
	int32_t minutes;
	struct out o;

	if (!number(cli, "max-transaction-timeout", 0, INT32_MAX, &minutes) ||
	    find_producers(cli, v, &found) || check_coordinators(cli, v))
		return CLI_FAILED;
	minutes = minutes < 0 ? HANGS_AFTER_MINUTES : minutes;
	table_begin(&o, cli,
		    STR("Topic Partition ProducerId ProducerEpoch CoordinatorEpoch StartOffset "
			"LastTimestamp Duration(min)"));
	for (int32_t i = 0; i < found.n && !code; i++) {
		struct known_producer *p = &found.v[i];
		int64_t age = (time_now_ms() - i64_max(p->said.last_timestamp, 0)) / MINUTE_MS;
		bool hangs = false;

		if (p->said.current_txn_start_offset >= 0 && age >= minutes && !is_copied(v, p))
			code = judge(cli, v, p, &hangs);
		if (!hangs)
			continue;
		out_str(&o, p->topic);
		out_i64(&o, p->partition);
		out_i64(&o, p->said.producer_id);
		out_i64(&o, p->said.producer_epoch);
		out_i64(&o, p->said.coordinator_epoch);
		out_i64(&o, p->said.current_txn_start_offset);
		out_i64(&o, p->said.last_timestamp);
		out_i64(&o, age);
	}
	return table_end(&o, code);
}

static int write_abort(struct cli *cli, struct known_producer *p)
{
	int64_t deadline_ms = cli_now_ms() + i64_min(CLUSTER_REQUEST_MS, cli->timeout_ms);
	const char *name = cli_z(cli, p->topic);
	struct write_txn_markers_request_topic topic = { .name = p->topic,
							 .partition_indexes = &p->partition,
							 .n_partition_indexes = 1 };
	struct write_txn_markers_request_marker marker = {
		.producer_id = p->said.producer_id,
		.producer_epoch = (int16_t)p->said.producer_epoch,
		.coordinator_epoch = i32_max(p->said.coordinator_epoch, 0),
		.topics = &topic,
		.n_topics = 1
	};
	struct write_txn_markers_request in = { .markers = &marker, .n_markers = 1 };
	struct write_txn_markers_response out;
	int error;

	do {
		int32_t leader = cluster_find_leader(cli, p->topic, p->partition);

		if (cluster_request(cli, leader,
				    requests_make_call(API_WRITE_TXN_MARKERS, 1, &in, &out),
				    CLUSTER_REQUEST_MS) ||
		    out.n_markers != 1 || out.markers->n_topics != 1 ||
		    out.markers->topics->n_partitions != 1)
			return compat_refuse(cli, "the partition's leader does not respond");
		error = out.markers->topics->partitions->error_code;
	} while (error == KERR_NOT_LEADER_OR_FOLLOWER &&
		 cluster_await_retry(API_WRITE_TXN_MARKERS, error, deadline_ms) &&
		 !cluster_load_metadata(cli, &name, 1, CLUSTER_REQUEST_MS).err);
	if (error)
		return cli_fail_code(cli, error, (struct str){ 0 },
				     "the transaction was not aborted");
	return CLI_OK;
}

/* In this partition alone, without its coordinator. */
static int abort_one(struct cli *cli, const struct view *v)
{
	int32_t epoch, coordinator_epoch;
	struct known_producers found;
	int64_t offset, id;

	if (!cli_number(cli, "start-offset", -1, &offset) ||
	    !cli_number(cli, "producer-id", -1, &id) ||
	    !number(cli, "producer-epoch", 0, INT16_MAX, &epoch) ||
	    !number(cli, "coordinator-epoch", -1, INT32_MAX, &coordinator_epoch) ||
	    find_producers(cli, v, &found))
		return CLI_FAILED;
	if (offset < 0 && (id < 0 || epoch < 0 || !cli_flag(cli, "coordinator-epoch")))
		return compat_refuse(cli,
				     "specify the transaction: --start-offset, or --producer-id "
				     "with --producer-epoch and --coordinator-epoch");
	for (int32_t i = 0; i < found.n; i++) {
		struct known_producer *p = &found.v[i];

		if (offset >= 0 ? p->said.current_txn_start_offset != offset
				: p->said.producer_id != id)
			continue;
		if (offset < 0) {
			p->said.producer_epoch = epoch;
			p->said.coordinator_epoch = coordinator_epoch;
		}
		return write_abort(cli, p);
	}
	return compat_refuse(cli, "the partition has no such open transaction; describe-producers "
				  "lists the open ones");
}

/* ---- the command line ------------------------------------------------------------------------ */

static const struct verb {
	const char *name;
	int (*run)(struct cli *, const struct view *);
	const char *needs[2];
} verbs[] = {
	{ "list", list, { NULL } },
	{ "describe", describe, { "transactional-id" } },
	{ "describe-producers", describe_producers, { "topic", "partition" } },
	{ "abort", abort_one, { "topic", "partition" } },
	{ "find-hanging", find_hanging, { NULL } },
	{ "forceTerminateTransaction", terminate, { "transactionalId" } },
};

static int run(struct cli *cli, const struct verb *verb)
{
	struct view v;
	int code;

	if (!cli_flag(cli, "bootstrap"))
		return compat_usage(cli, "%s needs --bootstrap-server", verb->name);
	for (size_t i = 0; i < ARRAY_LEN(verb->needs) && verb->needs[i]; i++)
		if (!cli_flag(cli, verb->needs[i]))
			return compat_usage(cli, "%s needs --%s", verb->name, verb->needs[i]);
	if (view_load(cli, &v))
		return CLI_FAILED;
	code = verb->run(cli, &v);
	view_fini(&v);
	return code ? CLI_FAILED : CLI_OK;
}

int compat_txn(struct cli *cli)
{
	for (size_t i = 0; i < ARRAY_LEN(verbs) && cli->n_args == 1; i++)
		if (strcmp(cli->args[0], verbs[i].name) == 0)
			return run(cli, &verbs[i]);
	return compat_usage(cli, "specify one of list, describe, describe-producers, abort, "
				 "find-hanging, forceTerminateTransaction");
}
