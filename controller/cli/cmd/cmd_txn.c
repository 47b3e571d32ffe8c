/* cmd_txn.c - weir txn list, describe, abort, producers: transactional ids, and what is open. */
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/listing_check.h"
#include "controller/cli/model/producers.h"
#include "controller/cli/client/visibility.h"
#include "controller/cli/model/txns.h"

#include <stdio.h>

/* ---- list ------------------------------------------------------------------------------------ */

static int cmd_txn_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "ID", "id", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		{ "OPEN FOR", "open_ms", OUT_RIGHT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "PRODUCER", "producer_id", OUT_RIGHT },
		{ "COORDINATOR", "coordinator", OUT_RIGHT },
	};
	struct txn_listing l;
	struct listing_check check;
	struct view v;
	struct out o;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	if (v.controller->transactions_hidden_from)
		visibility_note_partial(cli, v.controller->transactions_hidden_from);
	out_begin(&o, cli, "TransactionList", columns, ARRAY_LEN(columns));
	check = listing_check_begin(cli, v.image, COORDINATOR_OF_TRANSACTION);
	do
		l = txns_describe_all(cli, -1, CLUSTER_REQUEST_MS);
	while (listing_check_needs_retry(&check, &l.parts));
	for (int i = 0; i < l.n; i++) {
		const txn_said *t = l.v[i].said;

		out_str(&o, t->transactional_id);
		out_str(&o, t->transaction_state);
		if (txn_open_ms(t) >= 0)
			out_duration(&o, txn_open_ms(t));
		else
			out_none(&o);
		out_i64(&o, txn_partitions(t));
		out_i64(&o, t->producer_id);
		out_i64(&o, l.v[i].coordinator);
	}
	out_end(&o);
	if (check.missing)
		code = cli_fail(cli, CLI_PARTLY,
				"%s: transactions that are coordinated there may be missing",
				check.missing);
	view_fini(&v);
	return code;
}

/* ---- describe -------------------------------------------------------------------------------- */

static int cmd_txn_describe(struct cli *cli)
{
	static const struct out_column columns[] = { { "TOPIC", "topic", OUT_LEFT },
						     { "P", "partition", OUT_RIGHT } };
	const txn_said *t;
	struct coordinator *b;
	struct view v;
	struct out o;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	if (!(code = txn_find(cli, cli->args[0], &b, &t))) {
		if (out_is_for_people(cli)) {
			printf("%s   %s   producer %lld epoch %d   timeout %s   coordinator %d\n",
			       text_of_user(cli, cli->args[0]),
			       text_of_user_str(cli, t->transaction_state),
			       (long long)t->producer_id, t->producer_epoch,
			       text_of_duration(cli, t->transaction_timeout_ms), b->id);
			if (txn_open_ms(t) >= 0)
				printf("  open for %s: read_committed consumers wait behind it\n",
				       text_of_duration(cli, txn_open_ms(t)));
		}
		out_begin(&o, cli, "TransactionPartitionList", columns, ARRAY_LEN(columns));
		for (int32_t i = 0; i < t->n_topics; i++)
			for (int32_t j = 0; j < t->topics[i].n_partitions; j++) {
				out_str(&o, t->topics[i].topic);
				out_i64(&o, t->topics[i].partitions[j]);
			}
		out_end(&o);
	}
	view_fini(&v);
	return code;
}

/* ---- abort ----------------------------------------------------------------------------------- */

static int find_open_transaction(struct cli *cli, struct coordinator **c, const txn_said **t)
{
	int code = txn_find(cli, cli->args[0], c, t);

	if (code || txn_open_ms(*t) >= 0)
		return code;
	return cli_fail(cli, CLI_FAILED, "%s has no open transaction: it is %s", cli->args[0],
			cli_z(cli, (*t)->transaction_state));
}

/* The producer may commit, and begin another transaction, during the prompt. */
static int abort_transaction(struct cli *cli)
{
	const txn_said *shown, *now;
	struct coordinator *c;
	int code;

	if ((code = find_open_transaction(cli, &c, &shown)) ||
	    (code = confirm(cli, "abort the open transaction of", cli->args[0], NULL)))
		return code;
	if (cli_switch(cli, "yes"))
		return txn_take_over(cli, c, shown);
	if ((code = find_open_transaction(cli, &c, &now)))
		return code;
	if (now->transaction_start_time_ms != shown->transaction_start_time_ms)
		return cli_fail(
			cli, CLI_UNSAFE,
			"%s began another transaction during the prompt, so its producer is "
			"alive; nothing was changed",
			cli->args[0]);
	return txn_take_over(cli, c, now);
}

static int cmd_txn_abort(struct cli *cli)
{
	static const struct out_column columns[] = { { "ID", "id", OUT_LEFT },
						     { "RESULT", "result", OUT_LEFT } };
	struct view v;
	struct out o;
	int code;

	if ((code = view_load(cli, &v)))
		return code;
	if (!(code = abort_transaction(cli))) {
		out_begin(&o, cli, "TransactionChangeList", columns, ARRAY_LEN(columns));
		out_z(&o, cli->args[0]);
		out_z(&o, "aborted");
		out_end(&o);
	}
	view_fini(&v);
	return code;
}

/* ---- producers ------------------------------------------------------------------------------- */

static void producer_row(struct out *o, const struct known_producer *p)
{
	out_str(o, p->topic);
	out_i64(o, p->partition);
	out_i64(o, p->said.producer_id);
	out_i64(o, p->said.producer_epoch);
	out_known(o, p->said.last_sequence);
	if (p->said.last_timestamp >= 0)
		out_z(o, text_of_time(o->cli, p->said.last_timestamp));
	else
		out_none(o);
	out_known(o, p->said.current_txn_start_offset);
}

static int cmd_txn_producers(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "P", "partition", OUT_RIGHT },
		{ "PRODUCER", "producer_id", OUT_RIGHT },
		{ "EPOCH", "producer_epoch", OUT_RIGHT },
		{ "SEQUENCE", "last_sequence", OUT_RIGHT },
		{ "LAST WRITE", "last_write", OUT_LEFT },
		{ "OPEN FROM", "open_from", OUT_RIGHT },
	};
	struct producers_search search = { cli->args, cli->n_args, .partition = -1, .broker = -1 };
	struct known_producers found;
	struct view v;
	struct out o;
	int code;

	if ((code = view_load_topics(cli, &v)))
		return code;
	code = producers_ask(cli, &v, &search, &found);
	out_begin(&o, cli, "ProducerList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < found.n; i++)
		if (found.v[i].said.current_txn_start_offset >= 0 || !cli_switch(cli, "open"))
			producer_row(&o, &found.v[i]);
	out_end(&o);
	view_fini(&v);
	return code;
}

const struct cmd txn_commands[] = {
	{ "txn list", "", 0, 0, "list the transactional ids and their open transactions",
	  "An open transaction blocks read_committed consumers until it ends or times out.",
	  "weir txn list",
	  .json = "TransactionList[id:str state:str open_ms:int? partitions:int producer_id:int "
		  "coordinator:int]",
	  .can_watch = true, .run = cmd_txn_list },
	{ "txn describe", "ID", 1, 1, "show the producer and partitions of a transactional id",
	  NULL, "weir txn describe payments",
	  .json = "TransactionPartitionList[topic:str partition:int]", .can_watch = true,
	  .run = cmd_txn_describe },
	{ "txn abort", "ID", 1, 1, "abort the open transaction of a producer that is gone",
	  "This fences the producer: it cannot write again until it is restarted.",
	  "weir txn abort payments --yes", .json = "TransactionChangeList[id:str result:str]",
	  .run = cmd_txn_abort, .flags = { FLAG_YES } },
	{ "txn producers", "[TOPIC...]", 0, CLI_ARGS_MAX,
	  "list each partition's producers and their open transactions", NULL,
	  "weir txn producers orders\nweir txn producers --open",
	  .json = "ProducerList[topic:str partition:int producer_id:int producer_epoch:int "
		  "last_sequence:int? last_write:str? open_from:int?]",
	  .complete = COMPLETE_TOPICS, .can_watch = true, .run = cmd_txn_producers,
	  .flags = { { "open", 0, NULL, "only producers with an open transaction" } } },
	{ 0 },
};
