/* cmd_tier.c - weir tier status, and the table of the family. */
#include "controller/cli/commands.h"
#include "controller/cli/model/tiered.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/tier/catalog.h"

#include <stdio.h>

/* ---- of a cluster ---------------------------------------------------------------------------- */

static const char *get_state(const struct tiered_partition *p)
{
	bool is_open = p->log && p->log->is_open;

	if (!p->topic)
		return is_open ? "deleted" : "purging";
	if (!is_open)
		return p->is_enabled ? "not started" : "off";
	return tiered_is_switched_on(p->topic, "remote.log.copy.disable") ? "stopped" : "on";
}

static void add_partition_row(struct out *o, const struct tiered_partition *p, int64_t local_start,
			      int64_t end)
{
	static const struct remote_log none;
	const struct remote_log *log = p->log ? p->log : &none;
	int64_t pending_from = log->is_open ? log->end : local_start;
	bool is_known = end >= 0 && pending_from >= 0 && (log->is_open || p->is_enabled);
	char id[UUID_TEXT];

	uuid_text(p->topic_id, id);
	out_z(o, p->name);
	out_i64(o, p->number);
	out_z(o, get_state(p));
	out_known(o, log->is_open ? log->start : -1);
	out_known(o, log->is_open ? log->end : -1);
	out_bytes(o, log->bytes);
	out_i64(o, log->n_segments);
	out_known(o, local_start);
	out_known(o, is_known ? i64_max(end - pending_from, 0) : -1);
	tiered_add_time_cell(o, log->n_segments > 0 ? log->uploaded_ms : -1);
	out_i64(o, log->n_garbage);
	out_z(o, id);
}

static int print_cluster(struct cli *cli, const struct view *v)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },        { "P", "partition", OUT_RIGHT },
		{ "STATE", "state", OUT_LEFT },        { "START", "start", OUT_RIGHT },
		{ "END", "end", OUT_RIGHT },           { "SIZE", "bytes", OUT_RIGHT },
		{ "SEGMENTS", "segments", OUT_RIGHT }, { "LOCAL START", "local_start", OUT_RIGHT },
		{ "PENDING", "pending", OUT_RIGHT },   { "LAST UPLOAD", "last_upload", OUT_LEFT },
		{ "GARBAGE", "garbage", OUT_RIGHT },   { "ID", "topic_id", OUT_WIDE },
	};
	struct tiered_partitions all = tiered_list_partitions(cli, v->image);
	const struct partition_task *starts = tiered_query_offsets(cli, all, LIST_EARLIEST_LOCAL);
	const struct partition_task *ends = tiered_query_offsets(cli, all, LIST_LATEST);
	struct out o;

	if (all.n == 0 && cli->n_args > 0)
		return tiered_report_missing(cli, cli->args[0]);
	out_begin(&o, cli, "TierList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < all.n; i++)
		add_partition_row(&o, &all.v[i], dispatch_get_offset(&starts[i]),
				  dispatch_get_offset(&ends[i]));
	out_end(&o);
	tiered_warn_of_store_problems(cli, v);
	return CLI_OK;
}

/* ---- of a store ------------------------------------------------------------------------------ */

static void add_stored_row(struct out *o, const struct stored_topic *t,
			   const struct stored_partition *p)
{
	const char *state = t->is_deleted ? "deleted" : "stored";

	if (p->problem || !p->head)
		state = p->problem ? "damaged" : "missing";
	if (p->problem)
		fprintf(stderr, "warning: %s\n", text_of_user(o->cli, p->problem));
	out_z(o, t->name);
	out_i64(o, p->name.partition);
	out_z(o, state);
	out_known(o, p->head ? p->head->log_start : -1);
	out_known(o, p->head ? p->head->log_end : -1);
	out_bytes(o, catalog_sum_bytes(p));
	tiered_add_time_cell(o, p->head ? p->head->time_ms : -1);
	out_z(o, t->id_text);
	out_z(o, t->cluster_id);
}

static int print_store(struct cli *cli, struct bucket *b)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "P", "partition", OUT_RIGHT },
		{ "STATE", "state", OUT_LEFT },
		{ "START", "start", OUT_RIGHT },
		{ "END", "end", OUT_RIGHT },
		{ "SIZE", "bytes", OUT_RIGHT },
		{ "LAST UPLOAD", "last_upload", OUT_LEFT },
		{ "ID", "topic_id", OUT_LEFT },
		{ "CLUSTER", "cluster_id", OUT_LEFT },
	};
	struct catalog c = catalog_load(b, cli_flag(cli, "cluster-id"));
	struct out o;

	if (b->failure)
		return bucket_report_failure(b);
	if (c.n_topics == 0)
		fprintf(stderr, "note: found no tiered topic in %s; check the prefix\n",
			text_of_user(cli, b->store->url));
	out_begin(&o, cli, "StoredPartitionList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < c.n_topics; i++)
		if (cli->n_args == 0 || catalog_is_named(&c.topics[i], cli->args[0]))
			for (int32_t k = 0; k < c.topics[i].n_partitions; k++)
				add_stored_row(&o, &c.topics[i], &c.topics[i].partitions[k]);
	if (o.n_cells == 0 && cli->n_args > 0) {
		out_drop(&o);
		return tiered_report_missing(cli, cli->args[0]);
	}
	out_end(&o);
	return CLI_OK;
}

static int cmd_tier_status(struct cli *cli)
{
	bool names_store = cli_flag(cli, "store") || cli_flag(cli, "store-config");
	struct view v = { 0 };
	struct bucket b;
	int code = names_store ? CLI_OK : view_load(cli, &v);

	if (code)
		return code;
	if (names_store || cli_flag(cli, "cluster-id")) {
		code = bucket_open(&b, cli, &v);
		code = code ? code : print_store(cli, &b);
		bucket_close(&b);
	} else if (!view_is_complete(&v)) {
		code = cli_fail(cli, CLI_UNREACHABLE,
				"only a controller describes remote logs: start one, or read the "
				"store with --store or --store-config");
	} else {
		code = print_cluster(cli, &v);
	}
	view_fini(&v);
	return code;
}

#define FLAGS_STORE                                                                                \
	{ "store", 0, "STORE", "s3://BUCKET/PREFIX or file:///PATH (default: the cluster's)" },    \
		{ "store-config", 0, "FILE",                                                       \
		  "properties with remote.storage.*, such as a broker's" },                        \
		{ "cluster-id", 0, "NAME", "only the objects that this cluster wrote" }

const struct cmd tier_commands[] = {
	{ "tier status", "[TOPIC]", 0, 1, "show what tiered storage holds of each partition",
	  "The store has the offsets from START to below END. PENDING counts the later ones, and\n"
	  "GARBAGE the objects that await deletion. With --store or --store-config it lists the\n"
	  "store itself, and needs no cluster.",
	  "weir tier status\nweir tier status --store s3://archive/weir",
	  .json = "TierList[topic:str partition:int state:str start:int? end:int? bytes:int "
		  "segments:int local_start:int? pending:int? last_upload:str? garbage:int "
		  "topic_id:str] | StoredPartitionList[topic:str partition:int state:str "
		  "start:int? end:int? bytes:int last_upload:str? topic_id:str cluster_id:str]",
	  .complete = COMPLETE_TOPICS, .can_watch = true, .run = cmd_tier_status,
	  .flags = { FLAGS_STORE } },
	{ "tier verify", "[TOPIC]", 0, 1, "check the objects of tiered storage",
	  "Reads every segment that the metadata names, and checks that the store alone could be\n"
	  "restored. With --store and without -b, --controller or --profile it needs no cluster.\n"
	  "It changes nothing. Exit code 1: an object is missing, damaged or unowned; 3: unknown.",
	  "weir tier verify orders\nweir tier verify --store s3://archive/weir --quick",
	  .json = "TierCheck{verdict:str against:str skipped:str? partitions:int segments:int "
		  "bytes:int problems:[{partition:str? verdict:str problem:str}] unowned:[str]?}",
	  .complete = COMPLETE_TOPICS, .sight = VISIBILITY_ALL | VISIBILITY_PLANS,
	  .run = cmd_tier_verify,
	  .flags = { FLAGS_STORE,
		     { "quick", 0, NULL, "check indexes and sizes, but download no records" } } },
	{ "tier restore", "[TOPIC...]", 0, CLI_ARGS_MAX, "restore tiered topics from their store",
	  "TOPIC is a name or an id. Records keep their offsets and timestamps, and are checked\n"
	  "before anything changes. A transaction that is not whole is aborted. An existing\n"
	  "topic is never written to. Run an interrupted restore again to complete it.",
	  "weir tier restore --store s3://archive/weir --dry-run\n"
	  "weir tier restore orders --trimmed --as orders-old",
	  .json = "TierRestoreList[topic:str partition:int source_id:str result:str start:int? "
		  "end:int? newest_record:str? bytes:int missing_offsets:int? "
		  "cut_transactions:int note:str?]",
	  .sight = VISIBILITY_ALL | VISIBILITY_PLANS, .run = cmd_tier_restore,
	  .flags = { FLAGS_STORE,
		     { "deleted", 0, NULL, "choose among the deleted topics instead" },
		     { "trimmed", 0, NULL, "include deleted records whose objects still exist" },
		     { "unowned", 0, NULL,
		       "end with the last upload that recovered metadata lacks" },
		     { "replication-factor", 0, "N",
		       "default: as before, at most one replica per broker" },
		     { "keep-retention", 0, NULL,
		       "keep the retention configs even if they delete restored records" },
		     { "backlog", 0, "SIZE",
		       "pause while this much awaits the target's uploads (default: 1GiB)" },
		     FLAGS_RESTORE } },
	{ 0 },
};
