/* cmd_backup.c - weir backup list and verify, which need no cluster. */
#include "controller/cli/backup/backup_read.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"

#include <stdio.h>

/* ---- list ------------------------------------------------------------------------------------ */

static const struct out_column columns[] = {
	{ "GENERATION", "generation", OUT_RIGHT }, { "TIME", "time", OUT_LEFT },
	{ "CLUSTER", "cluster_id", OUT_LEFT },     { "TOPICS", "topics", OUT_RIGHT },
	{ "PARTITIONS", "partitions", OUT_RIGHT }, { "SIZE", "bytes", OUT_RIGHT },
};

static int64_t manifest_bytes(const Weir__BackupManifest *m)
{
	int64_t bytes = 0;

	for (size_t i = 0; i < m->n_topics; i++)
		bytes += backup_topic_bytes(m->topics[i]);
	return bytes;
}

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
	out_bytes(o, manifest_bytes(m));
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
	return code;
}

static int cmd_backup_list(struct cli *cli)
{
	struct backup_dir dir;
	int code = backup_dir_open(&dir, cli, cli->args[0], false);

	code = code ? code : list_generations(&dir);
	backup_dir_close(&dir);
	return code;
}

/* ---- verify ---------------------------------------------------------------------------------- */

struct file_problem {
	const char *path, *text;
};
struct verify_run {
	struct backup_dir dir;
	struct backup_scan scan;
	int64_t files, records;
	struct file_problem **problems;
	size_t n_problems;
};

static void count_records(void *arg, const struct batch *b)
{
	struct verify_run *r = arg;

	r->records += b->attributes & BATCH_CONTROL ? 0 : b->n_records;
}

static void verify_partition(struct verify_run *r, const Weir__BackupTopic *t, size_t number)
{
	const Weir__BackupPartition *p = t->partitions[number];
	struct cli *cli = r->dir.cli;
	char path[BACKUP_PATH_BYTES];

	for (size_t i = 0; i < p->n_files; i++, r->files++) {
		struct file_problem *problem;
		const char *text;

		backup_file_path(&r->dir, t->name, (int32_t)number, p->files[i], path);
		if (!(text = backup_scan_file(&r->scan, path, p->files[i])))
			continue;
		problem = arena_must(&cli->mem, sizeof(*problem));
		*problem =
			(struct file_problem){ cli_z(cli, str_of(path)), cli_z(cli, str_of(text)) };
		BACKUP_PUSH(&cli->mem, r->problems, r->n_problems, problem);
	}
}

static void print_json(const struct verify_run *r, const Weir__BackupManifest *m)
{
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("BackupCheck"));
	json_i64(&j, "version", 1);
	json_i64(&j, "generation", m->generation);
	json_str(&j, "time", str_of(text_of_time(r->dir.cli, m->time_ms)));
	json_str(&j, "cluster_id", str_of(m->cluster_id));
	json_i64(&j, "topics", (int64_t)m->n_topics);
	json_i64(&j, "files", r->files);
	json_i64(&j, "bytes", manifest_bytes(m));
	json_i64(&j, "records", r->records);
	json_array(&j, "problems");
	for (size_t i = 0; i < r->n_problems; i++) {
		json_object(&j, NULL);
		json_str(&j, "file", str_of(r->problems[i]->path));
		json_str(&j, "problem", str_of(r->problems[i]->text));
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
	json_end(&j);
}

static int verify_generation(struct verify_run *r, const Weir__BackupManifest *m)
{
	struct cli *cli = r->dir.cli;

	r->scan = (struct backup_scan){ .each = count_records, .arg = r };
	backup_buffer_init(&r->scan.buffer);
	backup_progress_begin(&r->scan.progress, cli, "verified");
	r->scan.progress.total = manifest_bytes(m);
	for (size_t i = 0; i < m->n_topics; i++)
		for (size_t k = 0; k < m->topics[i]->n_partitions; k++)
			verify_partition(r, m->topics[i], k);
	backup_progress_end(&r->scan.progress);
	codec_buf_fini(&r->scan.buffer);
	if (cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL) {
		print_json(r, m);
	} else {
		for (size_t i = 0; i < r->n_problems; i++)
			printf("%s: %s\n", text_of_user(cli, r->problems[i]->path),
			       r->problems[i]->text);
		printf("generation %lld of %s: topics %zu, files %lld, records %lld, %s: %s\n",
		       (long long)m->generation, text_of_time(cli, m->time_ms), m->n_topics,
		       (long long)r->files, (long long)r->records,
		       text_of_bytes(cli, manifest_bytes(m)), r->n_problems ? "DAMAGED" : "intact");
	}
	if (r->n_problems == 0)
		return CLI_OK;
	return cli_fail(cli, CLI_FAILED,
			"damaged or missing files: %zu. While the cluster has the records: weir "
			"backup create %s --full",
			r->n_problems, r->dir.path);
}

static int cmd_backup_verify(struct cli *cli)
{
	struct verify_run r = { 0 };
	Weir__BackupManifest *m;
	int64_t generation;
	int code;

	if (!cli_number(cli, "generation", 0, &generation))
		return CLI_USAGE;
	if (!(code = backup_dir_open(&r.dir, cli, cli->args[0], false)) &&
	    !(code = backup_dir_load(&r.dir, generation, &m)))
		code = verify_generation(&r, m);
	backup_dir_close(&r.dir);
	return code;
}

#define FLAG_GENERATION { "generation", 0, "N", "the generation to use (default: the newest)" }

const struct cmd backup_commands[] = {
	{ "backup list", "DIR", 1, 1, "list the generations in a backup directory", NULL,
	  "weir backup list /backup/weir",
	  .json = "BackupList[generation:int time:str cluster_id:str topics:int partitions:int "
		  "bytes:int]",
	  .complete = COMPLETE_FILES, .run = cmd_backup_list },
	{ "backup create", "DIR [TOPIC...]", 1, CLI_ARGS_MAX,
	  "back up a running cluster incrementally",
	  "Copies records, topic configs, committed offsets, ACLs and quotas, but no passwords.\n"
	  "Each run adds a generation and copies only new data. An interrupted run leaves the\n"
	  "earlier generations valid.",
	  "weir backup create /backup/weir\nweir backup create /backup/weir orders --keep 30",
	  .json = "BackupTopicList[topic:str partitions:int bytes:int copied_bytes:int "
		  "generation:int atomic:bool note:str?]",
	  .complete = COMPLETE_FILES,
	  .sight = VISIBILITY_ALL | VISIBILITY_QUOTAS | VISIBILITY_PLANS, .run = cmd_backup_create,
	  .flags = { { "keep", 0, "N", "number of generations to keep in DIR (default: 7)" },
		     { "full", 0, NULL, "copy all records again" } } },
	{ "backup verify", "DIR", 1, 1, "check every file of a backup; needs no server",
	  "Exit code 1 if a file is corrupt or missing.", "weir backup verify /backup/weir",
	  .json = "BackupCheck{generation:int time:str cluster_id:str topics:int files:int "
		  "bytes:int records:int problems:[{file:str problem:str}]}",
	  .complete = COMPLETE_FILES, .run = cmd_backup_verify, .flags = { FLAG_GENERATION } },
	{ "backup restore", "DIR [TOPIC...]", 1, CLI_ARGS_MAX, "restore a backup into a cluster",
	  "Records keep their offsets and timestamps. An existing topic is never written to\n"
	  "(exit code 6). ACLs and quotas are restored only if no topic is named. Run an\n"
	  "interrupted restore again to complete it.",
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
		     FLAG_DRY_RUN } },
	{ 0 },
};
