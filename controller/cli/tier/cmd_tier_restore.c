/* cmd_tier_restore.c - weir tier restore.
 *
 * It chooses topics in the store and checks all of their records.  Then it creates and fills them
 * as a backup's restore does (backup_restore.h).  It never writes to the store. */
#include "common/meta/restoring.h"
#include "controller/cli/backup/backup_restore.h"
#include "controller/cli/base/config_units.h"
#include "controller/cli/base/out.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/restore_name.h"
#include "controller/cli/model/tiered.h"
#include "controller/cli/tier/owners.h"
#include "controller/cli/tier/restore_source.h"

#include <stdio.h>

#define BACKLOG_BYTES (INT64_C(1) << 30)
#define LOSSES_SHOWN 100

/* While the target is filled, it uploads soon and keeps only the active segment. */
static const char *const tiering_configs[][2] = {
	{ "local.retention.ms", "-1" },       { "local.retention.bytes", "1" },
	{ "remote.copy.lag.ms", "0" },        { "remote.copy.lag.bytes", "0" },
	{ "remote.copy.interval.ms", "500" },
};

struct chosen_topic {
	const struct stored_topic *stored;
	struct restore_source *sources; /* by partition */
};

struct tier_restore {
	struct cli *cli;
	struct restore_run run;
	struct restore_context context;
	struct catalog catalog;
	struct image *owners; /* with --unowned; else NULL */
	const char *cluster_id;
	struct chosen_topic *topics; /* as run.targets */
	int n_topics, n_losses;
};

static void report_loss(struct tier_restore *r, const struct stored_topic *t, int32_t number,
			const char *problem)
{
	if (r->n_losses++ < LOSSES_SHOWN)
		fprintf(stderr, "%s: %s-%d: %s\n",
			cli_switch(r->cli, "accept-loss") ? "warning" : "error",
			text_of_user(r->cli, t->name), number, text_of_user(r->cli, problem));
}

/* ---- choosing -------------------------------------------------------------------------------- */

/* The target may share the store, and then its unfinished topics must not pass for sources. */
static bool is_half_restored(const struct stored_topic *t)
{
	for (size_t i = 0; t->description && i < t->description->n_configs; i++)
		if (strcmp(t->description->configs[i]->name, RESTORE_CONFIG) == 0)
			return restore_is_running(str_of(t->description->configs[i]->value));
	return false;
}

/* The store learns of a trim, a deletion or a new name seconds later than the metadata, and cannot
 * show that its newest objects are lost.  The image is older than the listing, so every upload that
 * it has committed must be there. */
static void update_from_metadata(struct stored_topic *t, const struct image *image, struct cli *cli)
{
	REMOTE_LOGS_FOR (log, image, t->id) {
		Weir__TierIndex *head = log->partition < t->n_partitions
						? t->partitions[log->partition].head
						: NULL;
		struct str name = remote_logs_get_topic_name(image, t->id);

		if (!head || str_null(name))
			continue;
		t->name = cli_z(cli, name);
		t->is_deleted = log->deleted_ms != 0 || !log->is_open;
		if (log->is_open) {
			head->log_start = i64_max(head->log_start, log->start);
			head->log_end = i64_max(head->log_end, i64_max(log->start, log->end));
		}
	}
}

static int choose_cluster(struct tier_restore *r)
{
	for (int i = 0; i < r->catalog.n_topics; i++) {
		const struct stored_topic *t = &r->catalog.topics[i];

		if (is_half_restored(t))
			continue;
		if (r->cluster_id && strcmp(r->cluster_id, t->cluster_id) != 0)
			return cli_fail(r->cli, CLI_USAGE,
					"the store has topics of the clusters %s and %s; choose "
					"one with --cluster-id",
					r->cluster_id, t->cluster_id);
		r->cluster_id = t->cluster_id;
	}
	return CLI_OK;
}

static int add_topic(struct tier_restore *r, const struct stored_topic *t)
{
	struct chosen_topic chosen = { .stored = t };

	for (int i = 0; i < r->n_topics; i++) {
		const struct stored_topic *other = r->topics[i].stored;

		if (other == t)
			return CLI_OK;
		if (strcmp(other->name, t->name) == 0)
			return cli_fail(r->cli, CLI_USAGE,
					"the topics %s and %s are both named %s; give the id of "
					"one instead of the name",
					other->id_text, t->id_text, t->name);
	}
	if (!t->description) {
		report_loss(r, t, 0,
			    t->partitions[0].problem ? t->partitions[0].problem
						     : "no index describes its topic");
		return CLI_OK;
	}
	chosen.sources =
		arena_must(&r->cli->mem, (size_t)t->n_partitions * sizeof(*chosen.sources));
	BUCKET_PUSH(&r->context.bucket, r->topics, r->n_topics, chosen);
	return CLI_OK;
}

/* NULL: the topic is a candidate. */
static const char *find_exclusion(const struct tier_restore *r, const struct stored_topic *t)
{
	if (is_half_restored(t))
		return "is the target of an unfinished restore";
	if (r->owners)
		return owners_lack_segment(r->owners, t) ? NULL : "has no unowned segment";
	if (t->is_deleted == cli_switch(r->cli, "deleted"))
		return NULL;
	return t->is_deleted ? "was deleted or is no longer tiered; --deleted restores it"
			     : "is not deleted";
}

static bool is_own_target(const struct tier_restore *r, const struct stored_topic *t)
{
	return is_half_restored(t) && image_topic_by_id(r->run.cluster.view.image, t->id);
}

/* name: NULL for all. */
static int choose_topics(struct tier_restore *r, const char *name)
{
	const char *url = r->context.bucket.store->url;
	int code = CLI_OK, n = 0;

	for (int i = 0; !code && i < r->catalog.n_topics; i++) {
		const struct stored_topic *t = &r->catalog.topics[i];
		const char *exclusion = find_exclusion(r, t);

		if ((name && !catalog_is_named(t, name)) || is_own_target(r, t))
			continue;
		if (exclusion)
			fprintf(stderr, "note: skipping %s with id %s, which %s\n",
				text_of_user(r->cli, t->name), t->id_text, exclusion);
		else
			code = add_topic(r, t);
		n += !exclusion;
	}
	if (n > 0)
		return code;
	return cli_fail(r->cli, CLI_MISSING,
			"there is no topic %s%sto restore; see weir tier status --store %s",
			name ? name : "", name ? " " : "", url);
}

/* ---- planning -------------------------------------------------------------------------------- */

static void copy_configs(struct tier_restore *r, const Weir__TierIndex *from,
			 struct restore_target *t)
{
	bool can_tier = backup_restore_can_tier(r->run.cluster.view.image);
	struct arena *mem = &r->cli->mem;
	struct config_list own = { 0 };

	for (size_t i = 0; i < from->n_configs; i++) {
		struct str name = str_of(from->configs[i]->name),
			   value = str_of(from->configs[i]->value);
		bool is_tiering = str_has_prefix(name, STR("remote.")) ||
				  str_has_prefix(name, STR("local.retention."));

		/* A mirror's tiered copy has its source's policy, and ignores compaction. */
		if (str_eq(name, STR("cleanup.policy")))
			value = topic_conf_drop_compaction(value);
		if (str_eq(name, STR("remote.log.copy.disable")) && can_tier)
			restore_add_note(&r->run, t,
					 STR("remote.log.copy.disable is not restored"));
		else if ((can_tier || !is_tiering) &&
			 !str_has_suffix(name, STR(".throttled.replicas")))
			backup_config_set(mem, &own, name, value);
	}
	t->source->configs = own.v;
	t->source->n_configs = own.n;
	const char *enabled = backup_config_value(own.v, own.n, "remote.storage.enable");

	if (!enabled || !str_same(str_trim(str_of(enabled)), STR("true"))) {
		restore_add_note(
			&r->run, t,
			STR("it is not tiered here, so the brokers' disks must hold all of it"));
		return;
	}
	for (size_t i = 0; i < ARRAY_LEN(tiering_configs); i++)
		backup_config_set(mem, &t->held, str_of(tiering_configs[i][0]),
				  str_of(tiering_configs[i][1]));
}

/* The store lacks the old brokers' defaults, and this cluster's could delete the records. */
static void replace_defaults(struct tier_restore *r, struct restore_target *t)
{
	static const char *const safe[][2] = { { "cleanup.policy", "delete" },
					       { "retention.ms", "-1" },
					       { "retention.bytes", "-1" } };
	size_t n = cli_switch(r->cli, "keep-retention") ? 1 : ARRAY_LEN(safe);
	struct config_list list = { 0 };

	for (size_t i = 0; i < n; i++) {
		if (backup_config_value(t->source->configs, t->source->n_configs, safe[i][0]))
			continue;
		backup_config_set(&r->cli->mem, &list, str_of(safe[i][0]), str_of(safe[i][1]));
		if (i > 0)
			restore_add_note(&r->run, t,
					 arena_printf(&r->cli->mem,
						      "it had no %s of its own, and gets no limit",
						      safe[i][0]));
	}
	t->source->inherited = list.v;
	t->source->n_inherited = list.n;
}

static int64_t count_missing(const struct restore_source *s)
{
	int64_t n = 0;

	for (int i = 0; i < s->extents.n; i++)
		n += s->extents.v[i].problem ? s->extents.v[i].end - s->extents.v[i].base : 0;
	return n;
}

static bool was_trimmed_before_upload(const struct stored_partition *p, const struct extent *e)
{
	return e->is_unclaimed && p->head && e->end <= p->head->log_start;
}

static void report_losses(struct tier_restore *r, const struct chosen_topic *c, int32_t number)
{
	const struct stored_partition *p = &c->stored->partitions[number];
	const struct extents *list = &c->sources[number].extents;
	struct bucket *b = &r->context.bucket;

	if (p->problem || !p->head)
		report_loss(r, c->stored, number, p->problem ? p->problem : CATALOG_NO_INDEX);
	else
		catalog_warn_of_unindexed_log(b, p, "restored");
	for (int i = 0; i < list->n; i++)
		if (was_trimmed_before_upload(p, &list->v[i]))
			fprintf(stderr,
				"warning: %s-%d: %s; weir trash restore may have those that were "
				"not uploaded\n",
				text_of_user(r->cli, c->stored->name), number,
				extent_describe_gap(b, &list->v[i]));
		else if (list->v[i].problem)
			report_loss(r, c->stored, number, extent_describe_gap(b, &list->v[i]));
}

static void plan_partition(struct tier_restore *r, int place, int32_t number,
			   struct backup_progress *progress)
{
	struct stored_partition *p = &r->topics[place].stored->partitions[number];
	struct restore_source *s = &r->topics[place].sources[number];
	struct restore_target *t = &r->run.targets[place];
	Weir__BackupPartition *saved = arena_must(&r->cli->mem, sizeof(*saved));

	catalog_load_indexes(&r->context.bucket, p);
	if (r->owners)
		owners_rewind_head(&r->context.bucket, r->owners, p);
	s->context = &r->context;
	s->is_paced = t->held.n > 0;
	s->extents = extents_follow_chain(&r->context.bucket, p,
					  r->owners || cli_switch(r->cli, "trimmed"));
	s->end = p->head ? p->head->log_end : 0;
	s->start = saved->start_offset = s->extents.n > 0 ? s->extents.v[0].base : s->end;
	BACKUP_PUSH(&r->cli->mem, t->source->partitions, t->source->n_partitions, saved);
	t->tasks[number] = (struct append_task){ .task = { .topic = t->name, .number = number },
						 .source = t->source,
						 .reader = &s->append };
	restore_source_plan(s, &t->tasks[number].plan, progress);
	if (!r->context.bucket.failure)
		report_losses(r, &r->topics[place], number);
}

static void plan_topic(struct tier_restore *r, int place, struct backup_progress *progress)
{
	const struct stored_topic *stored = r->topics[place].stored;
	struct restore_target *t = &r->run.targets[place];
	struct arena *mem = &r->cli->mem;
	bool has_transactions = false;
	int64_t n_missing = 0;

	t->tasks = arena_must(mem, (size_t)stored->n_partitions * sizeof(*t->tasks));
	t->source = arena_must(mem, sizeof(*t->source));
	t->source->name = arena_c_string(mem, str_of(stored->name));
	t->source->replication_factor = stored->description->replication_factor;
	t->source->is_atomic = true; /* it has a note of its own below */
	copy_configs(r, stored->description, t);
	replace_defaults(r, t);
	for (int32_t i = 0; i < stored->n_partitions; i++) {
		plan_partition(r, place, i, progress);
		n_missing += count_missing(&r->topics[place].sources[i]);
		has_transactions |= r->topics[place].sources[i].has_transactions;
	}
	if (has_transactions)
		restore_add_note(&r->run, t,
				 STR("partitions end at different times, so a transaction across "
				     "several may be in only some"));
	/* An attempt that left other gaps must not be resumed. */
	t->origin =
		arena_printf(mem, "tiered topic %s%s with %d partitions and %lld missing offsets",
			     stored->id_text,
			     r->owners                       ? " --unowned"
			     : cli_switch(r->cli, "trimmed") ? " --trimmed"
							     : "",
			     stored->n_partitions, (long long)n_missing)
			.at;
}

/* A name that is taken is refused before the records are read, which can take hours. */
static int name_targets(struct tier_restore *r)
{
	const char *as = cli_flag(r->cli, "as");

	r->run.n_targets = (size_t)r->n_topics;
	r->run.targets = arena_must(&r->cli->mem, r->run.n_targets * sizeof(*r->run.targets));
	for (int i = 0; i < r->n_topics; i++) {
		const char *name = as ? as : r->topics[i].stored->name;
		const struct image_topic *topic =
			image_topic_named(r->run.cluster.view.image, str_of(name));
		int code = restore_name_check(r->cli, r->topics[i].stored->name, name);

		if (code)
			return code;
		if (topic && image_topic_config(topic, STR(RESTORE_CONFIG)).n == 0)
			return backup_restore_refuse_name(r->cli, name);
		r->run.targets[i].name = name;
	}
	return CLI_OK;
}

static int plan_topics(struct tier_restore *r)
{
	struct backup_progress progress;
	int64_t n_partitions = 0;

	backup_progress_begin(&progress, r->cli, "verified");
	for (int i = 0; i < r->n_topics; i++)
		for (int32_t k = 0; k < r->topics[i].stored->n_partitions; k++, n_partitions++)
			progress.total += catalog_sum_bytes(&r->topics[i].stored->partitions[k]);
	r->context.backlog_bytes /= i64_max(n_partitions, 1);
	for (int i = 0; i < r->n_topics; i++)
		plan_topic(r, i, &progress);
	backup_progress_end(&progress);
	if (r->context.bucket.failure)
		return bucket_report_failure(&r->context.bucket);
	if (r->n_losses > LOSSES_SHOWN)
		fprintf(stderr, "and %d more; weir tier verify lists all\n",
			r->n_losses - LOSSES_SHOWN);
	if (r->n_topics == 0)
		return cli_fail(r->cli, CLI_FAILED, "no topic can be restored");
	if (r->n_losses > 0 && !cli_switch(r->cli, "accept-loss"))
		return cli_fail(r->cli, CLI_UNSAFE,
				"the store lacks records; --accept-loss restores the rest. Nothing "
				"was changed");
	return CLI_OK;
}

/* ---- the command ----------------------------------------------------------------------------- */

static void add_row(struct out *o, const struct restore_target *t, const struct chosen_topic *c,
		    int32_t number)
{
	const struct stored_partition *p = &c->stored->partitions[number];
	const struct restore_source *s = &c->sources[number];
	bool is_new = t->state != TARGET_DONE; /* otherwise the source may have grown since */
	const char *result = cli_switch(o->cli, "dry-run") ? "would be restored" : "restored";

	out_z(o, t->name);
	out_i64(o, number);
	out_z(o, c->stored->id_text);
	out_z(o, is_new ? result : "already restored");
	out_known(o, is_new ? s->start : -1);
	out_known(o, is_new ? s->end : -1);
	tiered_add_time_cell(o, is_new ? s->newest_ms : -1);
	out_bytes(o, t->tasks[number].plan.bytes);
	if (p->head && !p->problem)
		out_i64(o, count_missing(s));
	else
		out_cell(o, "unknown", "null");
	out_i64(o, (int64_t)t->tasks[number].plan.n_open + s->n_cut_commits);
	if (t->note)
		out_z(o, t->note);
	else
		out_none(o);
}

static void print_result(const struct tier_restore *r)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "P", "partition", OUT_RIGHT },
		{ "SOURCE ID", "source_id", OUT_WIDE },
		{ "RESULT", "result", OUT_LEFT },
		{ "START", "start", OUT_RIGHT },
		{ "END", "end", OUT_RIGHT },
		{ "NEWEST RECORD", "newest_record", OUT_LEFT },
		{ "SIZE", "bytes", OUT_RIGHT },
		{ "MISSING", "missing_offsets", OUT_RIGHT },
		{ "CUT TXNS", "cut_transactions", OUT_RIGHT },
		{ "NOTE", "note", OUT_WIDE },
	};
	struct out o;

	out_begin(&o, r->cli, "TierRestoreList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < r->n_topics; i++) {
		const struct restore_target *t = &r->run.targets[i];

		for (int32_t k = 0; k < r->topics[i].stored->n_partitions; k++)
			add_row(&o, t, &r->topics[i], k);
		if (t->note)
			fprintf(stderr, "note: %s: %s\n", t->name, text_of_user(r->cli, t->note));
	}
	fputs("note: a store lacks the records after the last upload, group offsets, ACLs, and "
	      "topics that are not tiered\n",
	      stderr);
	out_end(&o);
}

static int run_restore(struct tier_restore *r)
{
	struct cli *cli = r->cli;
	int code = backup_append_probe(&r->run.cluster);

	if (code)
		return code;
	r->catalog = catalog_load(&r->context.bucket, cli_flag(cli, "cluster-id"));
	for (int i = 0; i < r->catalog.n_topics; i++)
		update_from_metadata(&r->catalog.topics[i], r->run.cluster.view.image, cli);
	code = bucket_report_failure(&r->context.bucket);
	if (!code && cli_switch(cli, "unowned"))
		code = owners_load_image(cli, &r->owners);
	code = code ? code : choose_cluster(r);
	for (int i = 0; !code && i < i32_max(cli->n_args, 1); i++)
		code = choose_topics(r, cli->n_args > 0 ? cli->args[i] : NULL);
	code = code ? code : name_targets(r);
	code = code ? code : plan_topics(r);
	code = code ? code : backup_restore_topics(&r->run);
	if (!code)
		print_result(r);
	for (int i = 0; i < r->n_topics; i++)
		for (int32_t k = 0; k < r->topics[i].stored->n_partitions; k++)
			restore_source_fini(&r->topics[i].sources[k]);
	return code;
}

int cmd_tier_restore(struct cli *cli)
{
	struct tier_restore r = { .cli = cli,
				  .run = { .cli = cli, .until_ms = INT64_MAX },
				  .context = { .cluster = &r.run.cluster,
					       .backlog_bytes = BACKLOG_BYTES } };
	const char *backlog = cli_flag(cli, "backlog");
	int64_t *bytes = &r.context.backlog_bytes;

	if (!cli_number(cli, "replication-factor", 0, &r.run.factor))
		return CLI_USAGE;
	if (backlog && ((parse_i64(str_of(backlog), bytes) &&
			 !config_unit_parse(CONFIG_SIZE, backlog, bytes)) ||
			*bytes < 0))
		return cli_fail(cli, CLI_USAGE, "--backlog %s: write a size, such as 10GB",
				backlog);
	if (cli_flag(cli, "as") && cli->n_args != 1)
		return cli_fail(cli, CLI_USAGE,
				"--as needs exactly one topic: weir tier restore TOPIC --as NAME");
	int code = backup_cluster_open(&r.run.cluster, cli);

	if (!code) {
		code = bucket_open(&r.context.bucket, cli, &r.run.cluster.view);
		code = code ? code : run_restore(&r);
		bucket_close(&r.context.bucket);
	}
	image_put(r.owners);
	backup_cluster_close(&r.run.cluster);
	return code;
}
