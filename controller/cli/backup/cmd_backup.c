/* cmd_backup.c - weir backup list, and the table of the family. */
#include "controller/cli/backup/backup_dir.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/out.h"

static const struct out_column columns[] = {
	{ "GENERATION", "generation", OUT_RIGHT }, { "TIME", "time", OUT_LEFT },
	{ "CLUSTER", "cluster_id", OUT_LEFT },     { "TOPICS", "topics", OUT_RIGHT },
	{ "PARTITIONS", "partitions", OUT_RIGHT }, { "SIZE", "bytes", OUT_RIGHT },
	{ "PARTIAL", "partial", OUT_LEFT },
};

static void add_row(struct out *o, const Weir__BackupManifest *m)
{
	int64_t partitions = 0;

	for (size_t i = 0; i < m->n_topics; i++)
		partitions += (int64_t)m->topics[i]->n_partitions;
	out_i64(o, m->generation);
	out_z(o, text_of_time(o->cli, m->time_ms));
	out_z(o, m->cluster_id);
	out_i64(o, (int64_t)m->n_topics);
	out_i64(o, partitions);
	out_bytes(o, backup_manifest_bytes(m));
	out_bool(o, m->is_partial);
}

/* An interrupted commit may have left the newest generation under both names. */
static int list_generations(struct backup_dir *d)
{
	Weir__BackupManifest *newest, *m;
	int code = backup_dir_load(d, 0, &newest);
	bool has_newest = !code;
	struct out o;

	if (code && d->n_earlier == 0)
		return code;
	out_begin(&o, d->cli, "BackupList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < d->n_earlier; i++) {
		if (has_newest && d->earlier[i] == newest->generation)
			continue;
		if (backup_dir_load(d, d->earlier[i], &m))
			code = CLI_FAILED;
		else
			add_row(&o, m);
	}
	if (has_newest)
		add_row(&o, newest);
	out_end(&o);
	if (has_newest && backup_dir_check_newest(d, newest))
		return CLI_FAILED;
	return !code && d->damaged_commit ? CLI_FAILED : code;
}

static int cmd_backup_list(struct cli *cli)
{
	struct backup_dir dir;
	int code = backup_dir_open(&dir, cli, cli->args[0], false);

	code = code ? code : list_generations(&dir);
	backup_dir_close(&dir);
	return code;
}

#define FLAGS_KEEP                                                                                 \
	{ "keep", 0, "N", "keep the last N generations" },                                         \
		{ "keep-daily", 0, "N", "keep the last generation of each of N days" },            \
		{ "keep-weekly", 0, "N", "keep the last generation of each of N weeks" },          \
		{ "keep-monthly", 0, "N", "keep the last generation of each of N months" },        \
		{ "keep-all", 0, NULL, "remove the stored policy, and keep every generation" }
#define FLAG_GENERATION { "generation", 0, "N", "the generation to use (default: the newest)" }
#define FLAG_STORE { "store-config", 0, "FILE", "remote.storage.* options, if DIR is an s3:// URL" }

const struct cmd backup_commands[] = {
	{ "backup list", "DIR", 1, 1, "list the generations in a backup directory", NULL,
	  "weir backup list /backup/weir",
	  .json = "BackupList[generation:int time:str cluster_id:str topics:int partitions:int "
		  "bytes:int partial:bool]",
	  .complete = COMPLETE_FILES, .run = cmd_backup_list, .flags = { FLAG_STORE } },
	{ "backup create", "DIR [TOPIC...]", 1, CLI_ARGS_MAX,
	  "back up a running cluster incrementally",
	  "Copies records, topic configs, committed offsets, ACLs and quotas, but no passwords.\n"
	  "Each run adds a generation and copies only new data. An interrupted run leaves the\n"
	  "earlier generations valid. DIR stores the --keep flags as its policy, and a complete\n"
	  "run applies it; see weir help backup prune. Without a policy, nothing is deleted.\n"
	  "In every backup command, DIR may also be s3://BUCKET/PREFIX or file:///PATH.",
	  "weir backup create /backup/weir\nweir backup create /backup/weir orders --keep 30",
	  .json = "BackupTopicList[topic:str partitions:int bytes:int copied_bytes:int "
		  "generation:int atomic:bool note:str?]",
	  .complete = COMPLETE_FILES,
	  .sight = VISIBILITY_ALL | VISIBILITY_QUOTAS | VISIBILITY_PLANS, .run = cmd_backup_create,
	  .flags = { FLAGS_KEEP, { "full", 0, NULL, "copy all records again" }, FLAG_STORE } },
	{ "backup prune", "DIR", 1, 1, "delete old generations of a backup; needs no server",
	  "Deletes the generations that no rule keeps. DIR stores the rules for later runs of\n"
	  "create and prune. A flag changes only its own rule; 0 turns off a daily, weekly or\n"
	  "monthly one. Periods are in UTC, and only those that have a generation count.",
	  "weir backup prune /backup/weir --keep-daily 7 --keep-monthly 12 --dry-run",
	  .json = "BackupPruneList[generation:int time:str result:str rules:str?]",
	  .complete = COMPLETE_FILES, .run = cmd_backup_prune,
	  .flags = { FLAGS_KEEP, FLAG_STORE, FLAG_DRY_RUN } },
	{ "backup verify", "DIR", 1, 1, "check every file of a backup; needs no server",
	  "Exit code 1 if a file is corrupt or missing. With --all, the JSON has the problems of\n"
	  "all generations and the totals of the newest.",
	  "weir backup verify /backup/weir --all",
	  .json = "BackupCheck{generation:int time:str cluster_id:str topics:int files:int "
		  "bytes:int records:int problems:[{file:str problem:str}] "
		  "generations:[{generation:int intact:bool}]}",
	  .complete = COMPLETE_FILES, .run = cmd_backup_verify,
	  .flags = { FLAG_GENERATION, { "all", 0, NULL, "check every generation" }, FLAG_STORE } },
	{ "backup restore", "DIR [TOPIC...]", 1, CLI_ARGS_MAX, "restore a backup into a cluster",
	  "Records keep their offsets and timestamps. An existing topic is never written to\n"
	  "(exit code 6). ACLs and quotas are restored only if no topic is named. Run an\n"
	  "interrupted restore again to complete it. With --until, groups get the offsets of the\n"
	  "last generation before that time, or else start at the first record.",
	  "weir backup restore /backup/weir\nweir backup restore /backup/weir orders --as "
	  "orders-old --until 2026-03-01T12:00",
	  .json = "RestoredTopicList[topic:str source:str result:str partitions:int "
		  "replication_factor:int records:int bytes:int open_transactions:int note:str?]",
	  .complete = COMPLETE_FILES,
	  .sight = VISIBILITY_ALL | VISIBILITY_QUOTAS | VISIBILITY_PLANS, .run = cmd_backup_restore,
	  .flags = { { "as", 0, "NAME", "restore a single topic under this name" },
		     { "until", 0, "TIME", "stop each partition at its first record after TIME" },
		     FLAG_GENERATION,
		     { "replication-factor", 0, "N",
		       "default: as in the backup, at most one replica per broker" },
		     { "keep-retention", 0, NULL,
		       "keep the retention configs even if they delete restored records" },
		     { "no-offsets", 0, NULL, "do not restore committed offsets" },
		     { "no-acls", 0, NULL, "do not restore ACLs" },
		     { "force", 0, NULL, "restore ACLs even if they lock out every administrator" },
		     FLAG_STORE,
		     FLAG_DRY_RUN } },
	{ 0 },
};
