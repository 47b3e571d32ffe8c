/* cmd_backup_create.c - weir backup create: one more generation in a backup directory. */
#include "common/base/uuid_pb.h"
#include "common/meta/remote_log.h"
#include "common/meta/restoring.h"
#include "common/schema/registry.h"
#include "controller/cli/backup/backup_copy.h"
#include "controller/cli/backup/backup_offsets.h"
#include "controller/cli/backup/backup_prune.h"
#include "controller/cli/backup/backup_settings.h"
#include "controller/cli/commands.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"

#include <stdio.h>
#include <stdlib.h>

#define PASSES_EXACT 3 /* then partitions follow their compaction, each to its own end */
#define PASSES_MAX 8

struct create_run {
	struct cli *cli;
	struct backup_dir dir;
	struct backup_cluster cluster;
	struct backup_copy copy;
	Weir__BackupManifest *previous; /* NULL: this is the first run */
	Weir__BackupManifest next;
	struct backup_policy policy;
	struct config_list defaults;
};

static bool is_chosen(const struct cli *cli, struct str topic)
{
	for (int i = 1; i < cli->n_args; i++)
		if (str_eq(topic, str_of(cli->args[i])))
			return true;
	return cli->n_args == 1;
}

/* Throttles name brokers of this cluster, and the restore mark is not a setting. */
static bool is_portable(struct str config)
{
	return !str_eq(config, STR(RESTORE_CONFIG)) &&
	       !str_eq(config, STR("leader.replication.throttled.replicas")) &&
	       !str_eq(config, STR("follower.replication.throttled.replicas"));
}

/* Brokers ignore a default that would compact a tiered topic, so its restore must not compact. */
static void drop_unused_compaction(struct create_run *r, const struct image_topic *from,
				   struct config_list *own)
{
	const char *policy = backup_config_value(own->v, own->n, "cleanup.policy");

	if (!policy)
		policy = backup_config_value(r->defaults.v, r->defaults.n, "cleanup.policy");
	if (policy && strstr(policy, "compact") &&
	    remote_logs_have_open(r->cluster.view.image, from->id))
		backup_config_set(&r->cluster.mem, own, STR("cleanup.policy"),
				  topic_conf_drop_compaction(str_of(policy)));
}

static Weir__BackupTopic *describe_topic(struct create_run *r, const struct image_topic *from)
{
	struct arena *mem = &r->cluster.mem;
	Weir__BackupTopic *t = arena_must(mem, sizeof(*t));
	struct uuid *id = arena_must(mem, sizeof(*id));
	struct config_list own = { 0 };

	weir__backup_topic__init(t);
	t->name = (char *)(uintptr_t)cli_z(r->cli, from->name);
	*id = from->id;
	t->id = uuid_bytes(id);
	/* A mirror copies partitions independently, and no coordinator here knows its commits. */
	t->is_atomic = !from->mirror || !image_partition(from, 0)->mirroring.is_copy;
	t->replication_factor = image_factor(from);
	for (int32_t i = 0; i < from->n_configs; i++)
		if (is_portable(from->configs[i].name))
			backup_config_set(mem, &own, from->configs[i].name, from->configs[i].value);
	drop_unused_compaction(r, from, &own);
	t->configs = own.v;
	t->n_configs = own.n;
	for (size_t i = 0; i < r->defaults.n; i++)
		if (!backup_config_value(own.v, own.n, r->defaults.v[i]->name))
			BACKUP_PUSH(mem, t->inherited, t->n_inherited, r->defaults.v[i]);
	return t;
}

static void add_topic(struct create_run *r, const struct image_topic *from)
{
	Weir__BackupTopic *t = describe_topic(r, from);
	const Weir__BackupTopic *before = backup_topic_named(r->previous, t->name);
	const char *policy = backup_config_value(t->configs, t->n_configs, "cleanup.policy");
	bool is_recreated = before && !uuid_is(&before->id, from->id);

	if (!policy)
		policy = backup_config_value(t->inherited, t->n_inherited, "cleanup.policy");
	if (is_recreated || cli_switch(r->cli, "full"))
		before = NULL;
	for (int32_t i = 0; i < from->n_partitions; i++) {
		bool is_known = before && (size_t)i < before->n_partitions;
		struct copy_task *task =
			backup_copy_add(&r->copy, t, i, is_known ? before->partitions[i] : NULL,
					policy && strstr(policy, "compact"));

		if (is_recreated)
			task->note = "copied again: the topic was recreated";
		BACKUP_PUSH(&r->cluster.mem, t->partitions, t->n_partitions, task->saved);
	}
	BACKUP_PUSH(&r->cluster.mem, r->next.topics, r->next.n_topics, t);
}

static int check_source(struct create_run *r)
{
	const struct view *v = &r->cluster.view;
	struct cli *cli = r->cli;

	if (cli->unseen & WEIR__HIDDEN_PART__HIDDEN_GROUP_CONFIGS)
		return cli_fail(
			cli, CLI_DENIED,
			"a backup needs describe-configs for \"groups/*\"; see: weir acls allow");
	if (r->previous && strcmp(r->previous->cluster_id, v->controller->cluster_id) != 0)
		return cli_fail(
			cli, CLI_UNSAFE,
			"%s is a backup of cluster %s, and this is cluster %s; name another "
			"directory",
			r->dir.path, r->previous->cluster_id, v->controller->cluster_id);
	if (r->previous && backup_dir_check_newest(&r->dir, r->previous))
		return CLI_UNSAFE;
	for (int i = 1; i < cli->n_args; i++)
		if (compat_is_internal(str_of(cli->args[i])))
			return cli_fail(
				cli, CLI_USAGE,
				"%s is internal; committed offsets are saved with their topics",
				cli->args[i]);
	return view_has_topics(cli, v, cli->args + 1, cli->n_args - 1);
}

static void warn_of_missing_schemas(const struct create_run *r)
{
	if (image_topic_named(r->cluster.view.image, STR(SCHEMAS_TOPIC)) &&
	    !is_chosen(r->cli, STR(SCHEMAS_TOPIC)))
		fputs("warning: this run leaves out " SCHEMAS_TOPIC
		      ", the schema registry's topic. Restored records cannot be decoded without "
		      "their schemas: name it too\n",
		      stderr);
}

static int plan_generation(struct create_run *r)
{
	const struct view *v = &r->cluster.view;
	int code = check_source(r);

	if (!code && v->image->n_topics > 0)
		code = backup_read_defaults(&r->cluster,
					    cli_z(r->cli, image_topic_at(v->image, 0)->name),
					    &r->defaults);
	if (code || (code = check_source(r))) /* the view may be a new one */
		return code;
	r->next.cluster_id = (char *)(uintptr_t)cli_z(r->cli, str_of(v->controller->cluster_id));
	r->next.generation = r->previous ? r->previous->generation + 1 : 1;
	r->next.keep = r->policy.counts;
	r->next.n_keep = KEEP_RULES;
	r->copy = (struct backup_copy){ .cluster = &r->cluster,
					.dir = &r->dir,
					.generation = r->next.generation };
	warn_of_missing_schemas(r);
	backup_settings_save(&r->cluster, &r->next);
	for (int32_t i = 0; i < v->image->n_topics; i++) {
		const struct image_topic *t = image_topic_at(v->image, i);

		if (compat_is_internal(t->name) || !is_chosen(r->cli, t->name))
			continue;
		if (!restore_is_running(image_topic_config(t, STR(RESTORE_CONFIG)))) {
			add_topic(r, t);
			continue;
		}
		fprintf(stderr, "%s is left out: its restore has not finished\n",
			cli_z(r->cli, t->name));
		r->next.has_is_partial = r->next.is_partial = true;
	}
	return CLI_OK;
}

/* Offsets are read before the high watermarks, so a group is never ahead of the records. */
static int copy_records(struct create_run *r)
{
	int code = CLI_OK;

	backup_progress_begin(&r->copy.progress, r->cli, "copied");
	r->copy.needs_pass = true;
	for (int pass = 0; !code && r->copy.needs_pass && pass < PASSES_MAX; pass++) {
		r->copy.follows_compaction = pass >= PASSES_EXACT;
		code = backup_offsets_read(&r->cluster, &r->next);
		r->next.time_ms = time_now_ms();
		code = code ? code : backup_copy_pass(&r->copy);
	}
	backup_progress_end(&r->copy.progress);
	if (code || !r->copy.needs_pass)
		return code;
	return cli_fail(r->cli, CLI_FAILED,
			"records are deleted faster than they can be copied; raise the topics' "
			"retention, or name only the topics to back up");
}

static const struct out_column columns[] = {
	{ "TOPIC", "topic", OUT_LEFT },
	{ "PARTITIONS", "partitions", OUT_RIGHT },
	{ "SIZE", "bytes", OUT_RIGHT },
	{ "COPIED", "copied_bytes", OUT_RIGHT },
	{ "GENERATION", "generation", OUT_RIGHT | OUT_WIDE },
	{ "ATOMIC", "atomic", OUT_LEFT | OUT_WIDE },
	{ "NOTE", "note", OUT_LEFT },
};

static void limit_positions(const Weir__BackupTopic *t, Weir__BackupCommit **v, size_t n)
{
	for (size_t i = 0; i < n; i++)
		v[i]->offset = i64_min(v[i]->offset, t->partitions[v[i]->partition]->end_offset);
}

/* Completes a topic and adds its row.  False: it was deleted during the run. */
static bool finish_topic(struct create_run *r, Weir__BackupTopic *t, struct backup_task **tasks,
			 struct out *o)
{
	const char *note = NULL;
	int64_t copied = 0;

	for (size_t i = 0; i < t->n_partitions; i++) {
		const struct copy_task *task = CONTAINER_OF(tasks[i], struct copy_task, task);

		if (tasks[i]->is_deleted)
			return false;
		if (!task->saved->has_full_copy_bytes)
			task->saved->full_copy_bytes = backup_partition_bytes(task->saved);
		task->saved->has_full_copy_bytes = true;
		copied += task->copied_bytes;
		note = note ? note : task->note;
	}
	limit_positions(t, t->commits, t->n_commits);
	limit_positions(t, t->share_starts, t->n_share_starts);
	if (!t->is_atomic && !note)
		note = "a mirror's copy: a transaction may be partial";
	t->is_atomic = t->is_atomic && r->copy.is_atomic;
	out_z(o, t->name);
	out_i64(o, (int64_t)t->n_partitions);
	out_bytes(o, backup_topic_bytes(t));
	out_bytes(o, copied);
	out_i64(o, r->next.generation);
	out_bool(o, t->is_atomic);
	if (note)
		out_z(o, note);
	else
		out_none(o);
	return true;
}

static int compare_topics(const void *a, const void *b)
{
	return strcmp((*(Weir__BackupTopic *const *)a)->name,
		      (*(Weir__BackupTopic *const *)b)->name);
}

static void sort_topics(Weir__BackupManifest *m)
{
	if (m->n_topics > 0)
		qsort(m->topics, m->n_topics, sizeof(Weir__BackupTopic *), compare_topics);
}

/* A run of all topics may lose one as if it had been deleted before.  But a generation that lacks
 * a named topic, or one that exists again, must not replace the older ones. */
static void leave_out_deleted_topic(struct create_run *r, const char *name)
{
	bool is_missed =
		r->cli->n_args > 1 || image_topic_named(r->cluster.view.image, str_of(name));

	if (!is_missed) {
		fprintf(stderr, "note: %s was deleted during the backup\n", name);
		return;
	}
	fprintf(stderr, "%s is left out: it was deleted during the backup\n", name);
	r->next.has_is_partial = r->next.is_partial = true;
}

/* A partial generation lacks topics that earlier ones have.  Without them this run's generation
 * would count as complete, and replace their last copies. */
static void keep_left_out_topics(struct create_run *r)
{
	Weir__BackupManifest *m = r->previous;

	for (int n = r->dir.n_earlier; m && m->is_partial && n > 0; n--) {
		int64_t generation = r->dir.earlier[n - 1];
		const char *problem = backup_dir_read_manifest(&r->dir, generation, &m);
		const Weir__BackupManifest sorted = r->next;

		if (problem) {
			fprintf(stderr,
				"topics of generation %lld may be left out: %s; back up all "
				"topics\n",
				(long long)generation, problem);
			r->next.has_is_partial = r->next.is_partial = true;
			return;
		}
		for (size_t i = 0; i < m->n_topics; i++) {
			Weir__BackupTopic *t = m->topics[i];

			if (is_chosen(r->cli, str_of(t->name)) ||
			    backup_topic_named(&sorted, t->name))
				continue;
			fprintf(stderr, "note: %s is kept as generation %lld has it\n", t->name,
				(long long)generation);
			BACKUP_PUSH(&r->cluster.mem, r->next.topics, r->next.n_topics, t);
		}
		sort_topics(&r->next);
	}
}

/* Topics that this run did not name stay as the previous generation has them. */
static void finish_manifest(struct create_run *r, struct out *o)
{
	const Weir__BackupManifest planned = r->next;
	struct backup_task **tasks = r->cluster.tasks;
	struct arena *mem = &r->cluster.mem;

	r->next.n_topics = 0;
	for (size_t i = 0; i < planned.n_topics; tasks += planned.topics[i++]->n_partitions)
		if (finish_topic(r, planned.topics[i], tasks, o))
			BACKUP_PUSH(mem, r->next.topics, r->next.n_topics, planned.topics[i]);
		else
			leave_out_deleted_topic(r, planned.topics[i]->name);
	for (size_t i = 0; r->previous && i < r->previous->n_topics; i++) {
		Weir__BackupTopic *t = r->previous->topics[i];

		if (!is_chosen(r->cli, str_of(t->name)))
			BACKUP_PUSH(mem, r->next.topics, r->next.n_topics, t);
		else if (!backup_topic_named(&planned, t->name))
			fprintf(stderr,
				"note: %s is gone; generation %lld is the last that has it\n",
				t->name, (long long)r->previous->generation);
	}
	sort_topics(&r->next);
	if (r->cli->n_args > 1)
		keep_left_out_topics(r);
}

static int write_generation(struct create_run *r)
{
	struct out o;
	int code = copy_records(r);

	if (code)
		return code;
	out_begin(&o, r->cli, "BackupTopicList", columns, ARRAY_LEN(columns));
	finish_manifest(r, &o);
	if ((code = backup_dir_commit(&r->dir, r->previous, &r->next))) {
		out_drop(&o);
		return code;
	}
	out_end(&o);
	if (!r->copy.is_atomic)
		fputs("note: transactions were committing all the time; one that committed during "
		      "this run may be restored in only some of its partitions\n",
		      stderr);
	fflush(stdout);
	return CLI_OK;
}

/* Pruning may find damage, so it comes before the verdict. */
static int finish_run(struct create_run *r)
{
	bool is_partial = r->next.is_partial;
	int code = is_partial ? CLI_OK : backup_prune_after_run(&r->dir, &r->next, &r->policy);

	if (code)
		return code;
	if (out_is_for_people(r->cli)) {
		printf("generation %lld is %s in %s; %s copied\n", (long long)r->next.generation,
		       is_partial ? "partial" : "complete", text_of_user(r->cli, r->dir.path),
		       text_of_bytes(r->cli, r->copy.progress.bytes));
		if (!is_partial && !backup_retention_has_rules(&r->policy) && r->dir.n_earlier > 0)
			printf("all %d generations are kept; --keep sets a limit\n",
			       r->dir.n_earlier + 1);
	}
	return is_partial ? CLI_PARTLY : CLI_OK;
}

int cmd_backup_create(struct cli *cli)
{
	struct create_run r = { .cli = cli, .next = WEIR__BACKUP_MANIFEST__INIT };
	int code = backup_prune_read_policy(cli, NULL, &r.policy); /* reports bad flags early */

	if (code)
		return code;
	if ((code = backup_cluster_open(&r.cluster, cli))) {
		backup_cluster_close(&r.cluster);
		return code;
	}
	code = backup_dir_open(&r.dir, cli, cli->args[0], true);
	if (!code && !backup_dir_is_new(&r.dir))
		code = backup_dir_load(&r.dir, 0, &r.previous);
	code = code ? code : backup_prune_read_policy(cli, r.previous, &r.policy);
	if (!code && !(code = plan_generation(&r))) {
		backup_dir_remove_unused(&r.dir); /* the files of a run that was killed */
		if (!(code = write_generation(&r)))
			code = finish_run(&r);
		backup_dir_remove_unused(&r.dir);
	}
	backup_dir_close(&r.dir);
	backup_cluster_close(&r.cluster);
	return code;
}
