/* cmd_partitions.c - weir partitions list and describe, weir isr list. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/json.h"
#include "controller/cli/client/link.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/visibility.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- partitions list, isr list --------------------------------------------------------------- */

static void leader_cell(struct out *o, const struct image_partition *p)
{
	o->color = p->leader < 0 ? OUT_RED : OUT_PLAIN;
	out_cell(o, p->leader < 0 ? "none" : arena_printf(&o->cli->mem, "%d", p->leader).at,
		 arena_printf(&o->cli->mem, "%d", p->leader).at);
}

static void partition_row(struct out *o, const struct view_walk *w)
{
	const struct image_partition *p = w->partition;
	struct image_ids out_of_sync;

	view_out_of_sync(p, &out_of_sync);
	out_str(o, w->topic->name);
	out_i64(o, w->number);
	leader_cell(o, p);
	out_i64(o, p->leader_epoch);
	out_ids(o, p->replicas.v, p->replicas.n);
	out_ids(o, p->isr.v, p->isr.n);
	o->color = OUT_YELLOW;
	out_ids(o, out_of_sync.v, out_of_sync.n);
	out_ids(o, p->elr.v, p->elr.n);
	out_i64(o, p->partition_epoch);
	out_bool(o, census_is_preferred(p));
	visibility_min_isr_cell(o, w->view->image, w->topic);
}

static int list_partitions(struct cli *cli, const char *kind, bool only_shrunk)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "P", "partition", OUT_RIGHT },
		{ "LEADER", "leader", OUT_RIGHT },
		{ "EPOCH", "leader_epoch", OUT_RIGHT },
		{ "REPLICAS", "replicas", OUT_LEFT },
		{ "ISR", "isr", OUT_LEFT },
		{ "OUT-OF-SYNC", "out_of_sync", OUT_LEFT },
		{ "ELR", "elr", OUT_WIDE },
		{ "PARTITION EPOCH", "partition_epoch", OUT_RIGHT | OUT_WIDE },
		{ "PREFERRED", "preferred", OUT_WIDE },
		{ "MIN ISR", "min_insync_replicas", OUT_RIGHT | OUT_WIDE },
	};
	struct view_walk w;
	struct view v;
	struct out o;
	int code = view_load_topics(cli, &v);

	if (code)
		goto out;
	out_begin(&o, cli, kind, columns, ARRAY_LEN(columns));
	view_walk_init(&w, &v, cli->args, cli->n_args);
	while (view_walk_partition(&w))
		if (!only_shrunk || w.partition->leader < 0 ||
		    w.partition->isr.n < w.partition->replicas.n)
			partition_row(&o, &w);
	out_end(&o);
	if (only_shrunk)
		view_require_controller(cli, &v);
out:
	view_fini(&v);
	return code;
}

static int cmd_partitions_list(struct cli *cli)
{
	return list_partitions(cli, "PartitionList", cli_switch(cli, "not-well"));
}

int cmd_isr_list(struct cli *cli)
{
	return list_partitions(cli, "IsrList", cli_switch(cli, "shrunk"));
}

/* ---- partitions describe --------------------------------------------------------------------- */

static void replica_row(struct out *o, const struct image *image, const struct image_partition *p,
			const struct replica_offsets *at, int32_t i)
{
	const struct image_broker *b = image_broker(image, p->replicas.v[i]);

	out_i64(o, p->replicas.v[i]);
	out_z(o, p->replicas.v[i] == p->leader ? "leader" : "follower");
	o->color = image_ids_has(&p->isr, p->replicas.v[i]) ? OUT_PLAIN : OUT_YELLOW;
	out_bool(o, image_ids_has(&p->isr, p->replicas.v[i]));
	out_z(o, b ? census_broker_text(b) : "unregistered");
	offsets_end_and_lag(o, p, at, i);
	out_bool(o, image_ids_has(&p->elr, p->replicas.v[i]));
}

/* Nothing is said when nothing is out of the ordinary. */
static void print_eligible(struct cli *cli, const struct view *v, const char *topic, int32_t number,
			   const struct image_partition *p)
{
	if (p->elr.n > 0 || p->last_known_elr.n > 0 || p->offline.n > 0)
		printf("ELR {%s}   last leader %s   failed directories {%s}\n",
		       text_of_ids(cli, p->elr.v, p->elr.n),
		       p->last_known_elr.n > 0
			       ? arena_printf(&cli->mem, "%d", p->last_known_elr.v[0]).at
			       : "-",
		       text_of_ids(cli, p->offline.v, p->offline.n));
	if (p->leader < 0)
		printf("%s\n", view_waits_for(cli, v, topic, number, p));
}

static void describe(struct cli *cli, const struct view *v, const struct image_topic *t,
		     int32_t number)
{
	static const struct out_column columns[] = {
		{ "REPLICA", "broker", OUT_RIGHT },   { "ROLE", "role", OUT_LEFT },
		{ "IN SYNC", "in_sync", OUT_LEFT },   { "BROKER", "broker_state", OUT_LEFT },
		{ "LEO", "leo", OUT_RIGHT },          { "LAG", "lag", OUT_RIGHT },
		{ "ELIGIBLE", "eligible", OUT_WIDE },
	};
	const struct image_partition *p = image_partition(t, number);
	const char *name = cli_z(cli, t->name);
	const struct replica_offsets *at;
	struct offsets offsets;
	struct out o;

	offsets_load(cli, v, &name, 1, &offsets);
	at = offsets_find_partition(&offsets, t, number);
	if (cli->format == FORMAT_TABLE || cli->format == FORMAT_WIDE) {
		printf("%s-%d   leader %s   leader epoch %d   partition epoch %d   ISR {%s}   "
		       "min.insync.replicas %s\n",
		       name, number,
		       p->leader < 0 ? "none" : arena_printf(&cli->mem, "%d", p->leader).at,
		       p->leader_epoch, p->partition_epoch, text_of_ids(cli, p->isr.v, p->isr.n),
		       visibility_min_isr_text(cli, v->image, t));
		print_eligible(cli, v, name, number, p);
		if (at->hw >= 0)
			printf("start %" PRId64 "   high watermark %" PRId64 "\n", at->start,
			       at->hw);
		else if (p->leader >= 0 && p->isr.n < census_min_isr(v->image, t))
			puts("offsets unknown: a new leader may wait for min.insync.replicas");
		else
			puts("offsets unknown: no leader responded");
	}
	out_begin(&o, cli, "ReplicaList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < p->replicas.n; i++)
		replica_row(&o, v->image, p, at, i);
	out_end(&o);
}

static int cmd_partitions_describe(struct cli *cli)
{
	struct topic_partition tp;
	struct view v;
	int code;

	if (cli->n_args == 2)
		return cli_fail(cli, CLI_USAGE, "one partition at a time: write %s-%s",
				cli->args[0], cli->args[1]);
	if (!cli_partition_arg(cli, cli->args[0], &tp))
		return CLI_USAGE;
	if ((code = view_load(cli, &v)))
		return code;
	if (!(code = view_require_partition(cli, &v, tp)))
		describe(cli, &v, image_topic_named(v.image, tp.topic), tp.partition);
	view_fini(&v);
	return code;
}

#define JSON_OFFSETS                                                                               \
	"topic:str partition:int broker:int role:str start:int? lso:int? hw:int? leo:int? "        \
	"lag:int?"

const struct cmd partitions_commands[] = {
	{ "partitions list", "[TOPIC...]", 0, CLI_ARGS_MAX,
	  "list the leader, replicas and ISR of every partition", NULL,
	  "weir partitions list orders\nweir partitions list --not-well",
	  .json = "PartitionList" JSON_PARTITIONS, .complete = COMPLETE_TOPICS, .can_watch = true,
	  .run = cmd_partitions_list,
	  .flags = { { "not-well", 0, NULL, "only offline or under-replicated partitions" } } },
	{ "partitions describe", "TOPIC-PARTITION", 1, 2,
	  "show a partition's replicas, epochs, offsets and lag", NULL,
	  "weir partitions describe orders-2",
	  .json = "ReplicaList[broker:int role:str in_sync:bool broker_state:str leo:int? lag:int? "
		  "eligible:bool]",
	  .complete = COMPLETE_PARTITIONS, .can_watch = true, .run = cmd_partitions_describe },
	{ "partitions epochs", "TOPIC-PARTITION", 1, 1,
	  "list a partition's leader epochs and the reason for each",
	  "The epochs come from the metadata log, and their start offsets from the leader. GAP\n"
	  "is how long the partition had no leader before the epoch: 0 if the new leader\n"
	  "replaced the old one directly.",
	  "weir partitions epochs orders-2",
	  .json = "EpochList[leader_epoch:int leader:int start_offset:int? since:str? gap_ms:int? "
		  "reason:str? isr:[int]? metadata_offset:int]",
	  .complete = COMPLETE_PARTITIONS, .can_watch = true, .run = cmd_partitions_epochs },
	{ "partitions offsets", "TOPIC|TOPIC-PARTITION...", 1, CLI_ARGS_MAX,
	  "show log start, LSO, high watermark and log end per replica",
	  "Only the leader reports the last stable offset (LSO) and the high watermark. --time\n"
	  "adds the offset of the first record at or after that time.",
	  "weir partitions offsets orders\nweir partitions offsets orders-2 --time 15m",
	  .json = "PartitionOffsetsList[" JSON_OFFSETS "] | PartitionOffsetsAtList[" JSON_OFFSETS
		  " at_time:int?]",
	  .complete = COMPLETE_PARTITIONS, .can_watch = true, .run = cmd_partitions_offsets,
	  .flags = { { "time", 0, "TIME",
		       "a time (2026-03-01T12:00:00Z) or an age (90s, 15m, 2h, 1d)" } } },
	{ "partitions verify", "[TOPIC|TOPIC-PARTITION...]", 0, CLI_ARGS_MAX,
	  "compare the replicas' logs below the high watermark",
	  "Reads the files of a local cluster and compares them byte by byte, up to the high\n"
	  "watermark that the leaders report. The brokers may be running. Exit code 1 if a byte\n"
	  "differs or a replica is missing. Replicas of a compacted topic must agree on the "
	  "latest\n"
	  "value of each key, and on the current leader's records in the last segment. A note\n"
	  "counts the older records that only some replicas still have. A replica that a move\n"
	  "is still copying is not compared.",
	  "weir partitions verify orders", .json = JSON_COMPARISONS, .complete = COMPLETE_TOPICS,
	  .run = cmd_partitions_verify, .flags = { FLAGS_LOCAL } },
	{ "partitions resolve", "[TOPIC-PARTITION...]", 0, CLI_ARGS_MAX,
	  "list or resolve conflicts between the replicas' acknowledged records",
	  "A leader that was restored from a backup may acknowledge new records before a\n"
	  "follower reveals that older ones are missing. Both logs are then kept. --keep chooses\n"
	  "one, and the differing records of the other go to the trash. weir events shows how\n"
	  "many records each side has.",
	  "weir partitions resolve\nweir partitions resolve orders-0 --keep follower",
	  .json = "ConflictList[topic:str partition:int leader:int follower:int result:str]",
	  .complete = COMPLETE_PARTITIONS, .run = cmd_partitions_resolve,
	  .flags = { { "keep", 0, "SIDE", "the log to keep: leader or follower" }, FLAG_YES } },
	{ 0 },
};
