/* cmd_backup_restore.c - weir backup restore.
 *
 *   check the names and the files -> create the topics, closed to producers and without retention
 *   -> append -> commit offsets -> open the topics -> quotas -> ACLs -> remove the marks
 *
 * The topic config RESTORE_CONFIG marks each topic with its backup and state, so every step can be
 * repeated, and a topic without the mark is never written to. */
#include "common/base/text.h"
#include "common/base/uuid_pb.h"
#include "common/meta/restoring.h"
#include "controller/cli/backup/backup_append.h"
#include "controller/cli/backup/backup_offsets.h"
#include "controller/cli/backup/backup_restore.h"
#include "controller/cli/backup/backup_rewind.h"
#include "controller/cli/backup/backup_settings.h"
#include "controller/cli/commands.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/model/restore_name.h"

#include <stdio.h>

#define CREATE_PARTITIONS_MAX 2000 /* in one request, unless one topic has more */
#define EXPIRES_SOON_MS (10 * 60 * 1000)
#define UNFINISHED_NOTE "note: the topics refuse producers until the same command has finished\n"
#define GRACE_MS (24 * 60 * 60 * 1000)

/* The configs of a topic while it is filled. */
static const struct {
	const char *name, *value;
} held_configs[] = {
	{ "cleanup.policy", "delete" },
	{ "retention.ms", "-1" },
	{ "retention.bytes", "-1" },
	{ "max.message.bytes", "0" },
};

void restore_add_note(struct restore_run *r, struct restore_target *t, struct str text)
{
	t->note = t->note ? arena_printf(&r->cli->mem, "%s; %s", t->note, text.at).at : text.at;
}

/* ---- before anything changes ----------------------------------------------------------------- */

static void add_target(struct restore_run *r, Weir__BackupTopic *source)
{
	struct restore_target *t = &r->targets[r->n_targets];
	const char *as = cli_flag(r->cli, "as");
	char id_text[UUID_TEXT];
	struct uuid id;

	for (size_t i = 0; r->cli->n_args > 1 && i < r->n_targets; i++)
		if (r->targets[i].source == source)
			return;
	r->n_targets++;
	(void)uuid_of(&source->id, &id);
	uuid_text(id, id_text);
	t->source = source;
	t->name = as ? as : source->name;
	t->origin = arena_printf(&r->cli->mem, "topic %s generation %lld of %s", id_text,
				 (long long)r->manifest->generation,
				 text_of_time(r->cli, r->manifest->time_ms))
			    .at;
}

static int choose_targets(struct restore_run *r)
{
	const Weir__BackupManifest *m = r->manifest;
	struct cli *cli = r->cli;

	r->targets = arena_must(&cli->mem, (m->n_topics + 1) * sizeof(*r->targets));
	for (size_t i = 0; cli->n_args == 1 && i < m->n_topics; i++)
		add_target(r, m->topics[i]);
	for (int i = 1; i < cli->n_args; i++) {
		Weir__BackupTopic *source = backup_topic_named(m, cli->args[i]);

		if (!source)
			return cli_fail(cli, CLI_MISSING,
					"generation %lld has no topic %s; an earlier one may: weir "
					"backup list %s",
					(long long)m->generation, cli->args[i], r->dir.path);
		add_target(r, source);
	}
	return CLI_OK;
}

/* A mark is "STATE ORIGIN[ until TIME[,AGE]]". */
static const char *mark_of(struct restore_run *r, const struct restore_target *t, const char *state)
{
	if (r->until_ms == INT64_MAX)
		return arena_printf(&r->cli->mem, "%s%s", state, t->origin).at;
	return arena_printf(&r->cli->mem, "%s%s until %s%s%s", state, t->origin,
			    text_of_time(r->cli, r->until_ms), r->age ? "," : "",
			    r->age ? r->age : "")
		.at;
}

static bool is_same_restore(struct str mark, const char *ours)
{
	struct str head;

	return str_cut(&mark, ',', &head) && str_eq(head, (struct str){ ours, strcspn(ours, ",") });
}

/* When a restore is repeated, an age such as 2h stands for the time of the first attempt. */
static void adopt_marked_time(struct restore_run *r, const struct restore_target *t)
{
	const struct image_topic *topic = image_topic_named(r->cluster.view.image, str_of(t->name));
	struct str time, mark = topic ? image_topic_config(topic, STR(RESTORE_CONFIG)) : STR("");
	int64_t ms;

	if ((str_skip_prefix(&mark, STR(RESTORE_RUNNING)) ||
	     str_skip_prefix(&mark, STR(RESTORE_DONE))) &&
	    str_skip_prefix(&mark, str_of(t->origin)) && str_skip_prefix(&mark, STR(" until ")) &&
	    str_cut(&mark, ',', &time) && str_eq(mark, str_of(r->age)) &&
	    time_read(cli_z(r->cli, time), &ms) && ms != r->until_ms) {
		r->until_ms = ms;
		fprintf(stderr, "note: --until %s is %s, as in the interrupted restore\n", r->age,
			text_of_time(r->cli, ms));
	}
}

int backup_restore_refuse_name(struct cli *cli, const char *existing_topic)
{
	return cli_fail(cli, CLI_UNSAFE,
			"topic %s exists, and a restore never overwrites; use --as for a new "
			"name, name only the other topics, or delete it. Nothing was changed",
			existing_topic);
}

static int check_target(struct restore_run *r, struct restore_target *t, int32_t n_brokers)
{
	const struct image_topic *topic = image_topic_named(r->cluster.view.image, str_of(t->name));
	struct str mark = topic ? image_topic_config(topic, STR(RESTORE_CONFIG)) : STR("");
	int code = restore_name_check(r->cli, t->source->name, t->name);

	if (code)
		return code;
	t->factor = r->factor ? (int32_t)i64_min(r->factor, INT16_MAX)
			      : i32_min(t->source->replication_factor, i32_max(n_brokers, 1));
	if (topic && is_same_restore(mark, mark_of(r, t, RESTORE_RUNNING)))
		t->state = TARGET_RUNNING;
	else if (topic && is_same_restore(mark, mark_of(r, t, RESTORE_DONE)))
		t->state = TARGET_DONE;
	else if (restore_is_running(mark))
		return cli_fail(r->cli, CLI_UNSAFE,
				"topic %s is half filled by another restore (%.*s); repeat that "
				"with its %s, or delete the topic",
				t->name, (int)mark.n, mark.at,
				r->manifest ? "--generation and --until" : "flags");
	else if (topic)
		return backup_restore_refuse_name(r->cli, t->name);
	if (topic)
		t->factor = image_factor(topic);
	if (!t->source->is_atomic)
		restore_add_note(
			r, t, STR("a transaction that committed during the backup may be partial"));
	if (t->factor < t->source->replication_factor)
		restore_add_note(r, t,
				 arena_printf(&r->cli->mem, "the replication factor was %d",
					      t->source->replication_factor));
	return CLI_OK;
}

static int check_targets(struct restore_run *r)
{
	const struct image *image = r->cluster.view.image;
	int32_t n_brokers = 0;
	int code = CLI_OK;

	for (int32_t i = 0; i < image->n_brokers; i++)
		n_brokers += image_broker_active(image, image->brokers[i]->id) &&
			     !image->brokers[i]->is_drained;
	for (size_t i = 0; r->age && i < r->n_targets; i++)
		adopt_marked_time(r, &r->targets[i]);
	for (size_t i = 0; !code && i < r->n_targets; i++)
		code = check_target(r, &r->targets[i], n_brokers);
	return code;
}

static int plan_targets(struct restore_run *r)
{
	struct arena *mem = &r->cluster.mem;
	struct backup_scan scan;
	int code = CLI_OK;

	backup_buffer_init(&scan.buffer);
	backup_progress_begin(&scan.progress, r->cli, "verified");
	for (size_t i = 0; i < r->n_targets; i++)
		scan.progress.total += backup_topic_bytes(r->targets[i].source);
	for (size_t i = 0; i < r->n_targets; i++) {
		struct restore_target *t = &r->targets[i];
		int64_t records = 0;

		t->tasks = arena_must(mem, t->source->n_partitions * sizeof(*t->tasks));
		for (int32_t k = 0; !code && (size_t)k < t->source->n_partitions; k++) {
			t->tasks[k].task = (struct backup_task){ .topic = t->name, .number = k };
			t->tasks[k].source = t->source;
			code = backup_plan_partition(&r->dir, &scan, t->source, k, r->until_ms, mem,
						     &t->tasks[k].plan);
			records += t->tasks[k].plan.records;
		}
		if (records == 0 && r->until_ms != INT64_MAX && backup_topic_bytes(t->source) > 0)
			restore_add_note(r, t,
					 STR("it is empty: every record is later than --until"));
	}
	backup_progress_end(&scan.progress);
	codec_buf_fini(&scan.buffer);
	return code;
}

/* ---- topics ---------------------------------------------------------------------------------- */

static void set_config(struct restore_run *r, struct config_list *list, const char *name,
		       const char *value)
{
	backup_config_set(&r->cli->mem, list, str_of(name), str_of(value));
}

static const char *text_of_number(struct restore_run *r, int64_t n)
{
	return arena_printf(&r->cli->mem, "%lld", (long long)n).at;
}

/* Its own, or the one that it inherited; NULL: unknown. */
static const char *saved_config(const Weir__BackupTopic *t, const char *name)
{
	const char *own = backup_config_value(t->configs, t->n_configs, name);

	return own ? own : backup_config_value(t->inherited, t->n_inherited, name);
}

static int64_t saved_number(const Weir__BackupTopic *t, const char *name)
{
	const char *text = saved_config(t, name);
	int64_t n;

	return !text || parse_i64(str_trim(str_of(text)), &n) ? -1 : n;
}

bool backup_restore_can_tier(const struct image *image)
{
	for (int32_t i = 0; i < image->n_brokers; i++)
		if (!image->brokers[i]->has_store)
			return false;
	return true;
}

/* Without a store, remote.storage.enable has no effect, so a compacted topic may have it too. */
static void fit_tiering(struct restore_run *r, struct restore_target *t, struct config_list *list)
{
	const char *enable = backup_config_value(list->v, list->n, "remote.storage.enable");
	const char *policy = saved_config(t->source, "cleanup.policy");

	if (!enable || !str_same(str_trim(str_of(enable)), STR("true")))
		return;
	if (!backup_restore_can_tier(r->cluster.view.image)) {
		restore_add_note(r, t,
				 STR("this cluster has no tiered storage, so all records stay on "
				     "the brokers' disks"));
	} else if (policy && strstr(policy, "compact")) {
		set_config(r, list, "remote.storage.enable", "false");
		restore_add_note(r, t,
				 STR("it is compacted, so remote.storage.enable is now false"));
	}
}

static Weir__CreateTopic *describe_target(struct restore_run *r, struct restore_target *t)
{
	Weir__CreateTopic *create = arena_must(&r->cli->mem, sizeof(*create));
	struct config_list configs = { 0 };

	for (size_t i = 0; i < t->source->n_configs; i++)
		set_config(r, &configs, t->source->configs[i]->name, t->source->configs[i]->value);
	for (size_t i = 0; i < ARRAY_LEN(held_configs); i++)
		set_config(r, &configs, held_configs[i].name, held_configs[i].value);
	for (size_t i = 0; i < t->held.n; i++)
		set_config(r, &configs, t->held.v[i]->name, t->held.v[i]->value);
	if (saved_number(t->source, "min.insync.replicas") > t->factor) {
		set_config(r, &configs, "min.insync.replicas", text_of_number(r, t->factor));
		restore_add_note(
			r, t,
			arena_printf(&r->cli->mem, "min.insync.replicas is now %d", t->factor));
	}
	fit_tiering(r, t, &configs);
	set_config(r, &configs, RESTORE_CONFIG, mark_of(r, t, RESTORE_RUNNING));
	weir__create_topic__init(create);
	create->name = (char *)(uintptr_t)t->name;
	create->has_partitions = create->has_replication_factor = true;
	create->partitions = (int32_t)t->source->n_partitions;
	create->replication_factor = t->factor;
	create->configs = configs.v;
	create->n_configs = configs.n;
	create->n_restored_ends = t->source->n_partitions;
	create->restored_ends = arena_must(&r->cli->mem, sizeof(int64_t) * t->source->n_partitions);
	for (size_t i = 0; i < t->source->n_partitions; i++)
		create->restored_ends[i] = t->tasks[i].plan.records_end;
	return create;
}

static int send_create(struct cli *cli, Weir__CreateTopics *create, bool validate_only)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	int code;

	create->has_validate_only = create->has_timeout_ms = true;
	create->validate_only = validate_only;
	create->timeout_ms = (int32_t)i64_min(cli->timeout_ms, INT32_MAX);
	request.body_case = WEIR__REQUEST__BODY_CREATE_TOPICS;
	request.create_topics = create;
	if ((code = link_call(cli, &request, "create topics", &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_TOPICS)
		return link_fail_unexpected(cli, "create topics");
	for (size_t i = 0; i < response->topics->n_topics; i++) {
		const Weir__TopicResult *t = response->topics->topics[i];

		if (t->code && t->message && strstr(t->message, "name: " RESTORE_CONFIG))
			return cli_fail(cli, CLI_FAILED,
					"the controller runs an older Weir that cannot restore a "
					"backup; upgrade every broker and controller first");
		if (t->code)
			return cli_fail_code(cli, t->code, str_of(t->message), "create topic %s",
					     t->name ? t->name : "?");
	}
	return CLI_OK;
}

static int create_topics(struct restore_run *r)
{
	int code = CLI_OK;

	for (size_t i = 0; !code && i < r->n_targets;) {
		Weir__CreateTopics create = WEIR__CREATE_TOPICS__INIT;

		for (size_t n = 0; i < r->n_targets; i++) {
			if (r->targets[i].state != TARGET_ABSENT)
				continue;
			n += r->targets[i].source->n_partitions;
			if (create.n_topics > 0 && n > CREATE_PARTITIONS_MAX)
				break;
			BACKUP_PUSH(&r->cli->mem, create.topics, create.n_topics,
				    describe_target(r, &r->targets[i]));
		}
		if (create.n_topics > 0)
			code = send_create(r->cli, &create, cli_switch(r->cli, "dry-run"));
	}
	return code;
}

/* A copy takes long enough for others to replace a topic, or to finish the same restore. */
static int recheck_targets(struct restore_run *r)
{
	int code = backup_cluster_reload(&r->cluster);

	for (struct restore_target *t = r->targets; !code && t < r->targets + r->n_targets; t++) {
		const struct image_topic *topic =
			image_topic_named(r->cluster.view.image, str_of(t->name));

		if (t->state == TARGET_DONE)
			continue;
		if (!topic || !uuid_eq(topic->id, t->tasks[0].task.topic_id))
			code = cli_fail(r->cli, CLI_FAILED,
					"topic %s was deleted during the restore", t->name);
		else if (!restore_is_running(image_topic_config(topic, STR(RESTORE_CONFIG))))
			t->state = TARGET_DONE;
	}
	return code;
}

static int fill_topics(struct restore_run *r)
{
	int code = backup_cluster_reload(&r->cluster);

	for (size_t i = 0; !code && i < r->n_targets; i++) {
		struct restore_target *t = &r->targets[i];
		const struct image_topic *topic =
			image_topic_named(r->cluster.view.image, str_of(t->name));

		for (size_t k = 0; t->state != TARGET_DONE && k < t->source->n_partitions; k++) {
			if (topic) /* otherwise it is reported as deleted */
				t->tasks[k].task.topic_id = topic->id;
			backup_cluster_add(&r->cluster, &t->tasks[k].task);
		}
	}
	if (code || (code = backup_append_all(&r->cluster, &r->dir)))
		return code;
	return recheck_targets(r);
}

/* The value with which the restore created the topic; NULL: none. */
static const char *find_first_value(const struct restore_target *t, const char *name)
{
	const char *held = backup_config_value(t->held.v, t->held.n, name);

	for (size_t i = 0; !held && i < ARRAY_LEN(held_configs); i++)
		if (strcmp(held_configs[i].name, name) == 0)
			held = held_configs[i].value;
	return held ? held : backup_config_value(t->source->configs, t->source->n_configs, name);
}

/* Returns the value that an operator has set since; or a null string. */
static struct str find_changed_value(const struct restore_run *r, const struct restore_target *t,
				     const char *name)
{
	const struct image_topic *topic = image_topic_named(r->cluster.view.image, str_of(t->name));
	struct str now = topic ? image_topic_config(topic, str_of(name)) : (struct str){ 0 };

	return str_eq(now, str_of(find_first_value(t, name))) ? (struct str){ 0 } : now;
}

static void keep_changed_values(struct restore_run *r, struct restore_target *t,
				struct config_list *list)
{
	for (size_t i = 0; t->state != TARGET_DONE && i < list->n; i++) {
		const char *name = list->v[i]->name;
		struct str value = find_changed_value(r, t, name);

		if (str_null(value))
			continue;
		set_config(r, list, name, cli_z(r->cli, value));
		restore_add_note(r, t,
				 arena_printf(&r->cli->mem,
					      "%s was set during the restore, and is kept", name));
	}
}

static void raise_limit(struct restore_run *r, struct restore_target *t, struct config_list *list,
			const char *name, int64_t value)
{
	if (!str_null(find_changed_value(r, t, name))) {
		restore_add_note(
			r, t,
			arena_printf(&r->cli->mem, "the new %s may delete restored records", name));
		return;
	}
	set_config(r, list, name, text_of_number(r, value));
	restore_add_note(
		r, t,
		arena_printf(
			&r->cli->mem,
			"%s is raised to %lld, or restored records would be deleted; to put it "
			"back: weir configs set topics/%s %s=%s",
			name, (long long)value, t->name, name, saved_config(t->source, name)));
}

static int64_t find_final_limit(const struct restore_run *r, const struct restore_target *t,
				const char *name)
{
	struct str changed = find_changed_value(r, t, name);
	int64_t limit;

	return str_null(changed) || parse_i64(changed, &limit) ? saved_number(t->source, name)
							       : limit;
}

/* Retention goes by the records' timestamps, which are as old as the backup and older. */
static void protect_records(struct restore_run *r, struct restore_target *t,
			    struct config_list *list)
{
	const char *policy = saved_config(t->source, "cleanup.policy");
	int64_t retention_ms = find_final_limit(r, t, "retention.ms");
	int64_t retention_bytes = find_final_limit(r, t, "retention.bytes");
	int64_t age_ms = -1, bytes = 0, now_ms = time_now_ms();

	if (cli_switch(r->cli, "keep-retention") || (policy && !strstr(policy, "delete")))
		return;
	for (size_t i = 0; i < t->source->n_partitions; i++) {
		const struct partition_plan *plan = &t->tasks[i].plan;

		age_ms = i64_max(age_ms, now_ms - plan->oldest_ms);
		bytes = i64_max(bytes, plan->bytes + (int64_t)plan->tail.n);
	}
	if (retention_ms >= 0 && age_ms >= 0 && age_ms + EXPIRES_SOON_MS > retention_ms)
		raise_limit(r, t, list, "retention.ms", age_ms + GRACE_MS);
	if (retention_bytes >= 0 && bytes > retention_bytes)
		raise_limit(r, t, list, "retention.bytes", bytes);
}

/* An inherited setting becomes the topic's own where this cluster's default is another. */
static struct config_list final_configs(struct restore_run *r, struct restore_target *t,
					const struct config_list *defaults)
{
	const Weir__BackupTopic *s = t->source;
	struct config_list list = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(held_configs); i++)
		set_config(r, &list, held_configs[i].name,
			   backup_config_value(s->configs, s->n_configs, held_configs[i].name));
	for (size_t i = 0; i < t->held.n; i++)
		set_config(r, &list, t->held.v[i]->name, saved_config(s, t->held.v[i]->name));
	for (size_t i = 0; defaults && i < s->n_inherited; i++) {
		const Weir__Config *c = s->inherited[i];

		if (!str_eq(str_of(c->value),
			    str_of(backup_config_value(defaults->v, defaults->n, c->name))))
			set_config(r, &list, c->name, c->value);
	}
	protect_records(r, t, &list);
	keep_changed_values(r, t, &list);
	set_config(r, &list, RESTORE_CONFIG, mark_of(r, t, RESTORE_DONE));
	return list;
}

static int open_topics(struct restore_run *r)
{
	struct config_change *v = arena_must(&r->cli->mem, (r->n_targets + 1) * sizeof(*v));
	struct config_list defaults = { 0 };
	size_t n = 0;
	int code;

	if (r->n_targets > 0 &&
	    (code = backup_read_defaults(&r->cluster, r->targets[0].name, &defaults)))
		return code;
	if ((code = recheck_targets(r)))
		return code;
	for (size_t i = 0; i < r->n_targets; i++)
		if (r->targets[i].state != TARGET_DONE)
			v[n++] = (struct config_change){ IMAGE_TOPIC, r->targets[i].name,
							 final_configs(r, &r->targets[i],
								       &defaults) };
	return backup_alter_configs(r->cli, v, n);
}

/* The restored ACLs may forbid it; the restore is complete all the same. */
static void remove_marks(struct restore_run *r)
{
	struct config_change *v = arena_must(&r->cli->mem, (r->n_targets + 1) * sizeof(*v));
	struct config_list list = { 0 };

	set_config(r, &list, RESTORE_CONFIG, NULL);
	for (size_t i = 0; i < r->n_targets; i++)
		v[i] = (struct config_change){ IMAGE_TOPIC, r->targets[i].name, list };
	if (backup_alter_configs(r->cli, v, r->n_targets))
		fputs("note: the restore is complete; the topics keep the config " RESTORE_CONFIG
		      ", which has no effect\n",
		      stderr);
}

int backup_restore_topics(struct restore_run *r)
{
	int code;

	if ((code = backup_cluster_reload(&r->cluster)) || (code = check_targets(r)) ||
	    (code = create_topics(r)))
		return code;
	if (cli_switch(r->cli, "dry-run")) {
		for (size_t i = 0; i < r->n_targets; i++)
			(void)final_configs(r, &r->targets[i], NULL); /* for its notes */
	} else if ((code = fill_topics(r)) || (code = open_topics(r))) {
		fputs(UNFINISHED_NOTE, stderr);
	} else {
		remove_marks(r);
	}
	return code;
}

/* ---- the rest -------------------------------------------------------------------------------- */

static bool has_lost_records(const Weir__BackupTopic *before, const Weir__BackupTopic *now)
{
	if (!now || memcmp(before->id.data, now->id.data, now->id.len) != 0)
		return true;
	for (size_t i = 0; i < size_min(before->n_partitions, now->n_partitions); i++)
		if (before->partitions[i]->start_offset < now->partitions[i]->start_offset)
			return true;
	return false;
}

/* --until only shortens the chosen generation: it cannot undo a later trim or deletion. */
static void warn_of_earlier_records(const struct restore_run *r,
				    const Weir__BackupManifest *earlier)
{
	for (size_t i = 0; earlier && i < earlier->n_topics; i++) {
		const Weir__BackupTopic *t = earlier->topics[i];
		bool is_wanted = r->cli->n_args == 1;

		for (int k = 1; k < r->cli->n_args; k++)
			is_wanted |= strcmp(r->cli->args[k], t->name) == 0;
		if (is_wanted && has_lost_records(t, backup_topic_named(r->manifest, t->name)))
			fprintf(stderr,
				"warning: records of %s were deleted before generation %lld and "
				"are not restored; --generation %lld has them\n",
				t->name, (long long)r->manifest->generation,
				(long long)earlier->generation);
	}
}

static void rewind_offsets(struct restore_run *r)
{
	const Weir__BackupManifest *earlier;

	if (r->manifest->time_ms <= r->until_ms)
		return;
	earlier = backup_rewind_find_generation(&r->dir, r->manifest->generation, r->until_ms);
	warn_of_earlier_records(r, earlier);
	warn_of_earlier_records(
		r, backup_rewind_find_next(&r->dir, r->manifest->generation, r->until_ms));
	if (cli_switch(r->cli, "no-offsets"))
		return;
	for (struct restore_target *t = r->targets; t < r->targets + r->n_targets; t++) {
		size_t n_unknown = backup_rewind_topic(&r->dir, t->source, earlier);
		size_t n = t->source->n_commits + t->source->n_share_starts;

		if (earlier && n > n_unknown)
			restore_add_note(
				r, t,
				arena_printf(&r->cli->mem,
					     "groups get their offsets of %s (generation %lld)",
					     text_of_time(r->cli, earlier->time_ms),
					     (long long)earlier->generation));
		if (n_unknown > 0)
			restore_add_note(
				r, t,
				arena_printf(
					&r->cli->mem,
					"%zu of %zu group offsets are set to the first record, "
					"because no generation before --until has them for this "
					"log; weir groups reset-offsets moves them",
					n_unknown, n));
	}
}

/* A position outside the log would fall back to auto.offset.reset, which may skip every record. */
static struct restored_commit fit_position(const struct restore_target *t,
					   const Weir__BackupCommit *saved, bool is_share)
{
	struct restored_commit c =
		backup_offsets_limit(saved, t->name, t->tasks[saved->partition].plan.records_end);

	c.offset = i64_max(c.offset, t->source->partitions[c.partition]->start_offset);
	c.is_share = is_share;
	c.is_in_use = t->state == TARGET_DONE;
	return c;
}

static int restore_offsets(struct restore_run *r)
{
	struct restored_commit *v;
	size_t n = 0;

	for (size_t i = 0; i < r->n_targets; i++)
		n += r->targets[i].source->n_commits + r->targets[i].source->n_share_starts;
	v = arena_must(&r->cluster.mem, (n + 1) * sizeof(*v));
	n = 0;
	for (const struct restore_target *t = r->targets; t < r->targets + r->n_targets; t++) {
		for (size_t i = 0; i < t->source->n_commits; i++)
			v[n++] = fit_position(t, t->source->commits[i], false);
		for (size_t i = 0; i < t->source->n_share_starts; i++)
			v[n++] = fit_position(t, t->source->share_starts[i], true);
	}
	return backup_offsets_restore(&r->cluster, v, n, &r->skipped_groups);
}

static const struct out_column columns[] = {
	{ "TOPIC", "topic", OUT_LEFT },
	{ "SOURCE", "source", OUT_LEFT | OUT_WIDE },
	{ "RESULT", "result", OUT_LEFT },
	{ "PARTITIONS", "partitions", OUT_RIGHT },
	{ "RF", "replication_factor", OUT_RIGHT },
	{ "RECORDS", "records", OUT_RIGHT },
	{ "SIZE", "bytes", OUT_RIGHT },
	{ "OPEN TXNS", "open_transactions", OUT_RIGHT },
	{ "NOTE", "note", OUT_LEFT | OUT_WIDE },
};

static void print_targets(struct restore_run *r, const char *result)
{
	struct out o;

	out_begin(&o, r->cli, "RestoredTopicList", columns, ARRAY_LEN(columns));
	for (const struct restore_target *t = r->targets; t < r->targets + r->n_targets; t++) {
		int64_t records = 0, bytes = 0, n_open = 0;

		for (size_t i = 0; i < t->source->n_partitions; i++) {
			records += t->tasks[i].plan.records;
			bytes += t->tasks[i].plan.bytes;
			n_open += t->tasks[i].plan.n_open;
		}
		out_z(&o, t->name);
		out_z(&o, t->source->name);
		out_z(&o, t->state == TARGET_DONE ? "already restored" : result);
		out_i64(&o, (int64_t)t->source->n_partitions);
		out_i64(&o, t->factor);
		out_i64(&o, records);
		out_bytes(&o, bytes);
		out_i64(&o, n_open);
		if (t->note) {
			out_z(&o, t->note);
			fprintf(stderr, "note: %s: %s\n", t->name, text_of_user(r->cli, t->note));
		} else {
			out_none(&o);
		}
	}
	out_end(&o);
}

/* A partial generation is enough only if the user chose it, or named its topics. */
static int check_generation_complete(const struct restore_run *r)
{
	if (!r->manifest->is_partial || r->cli->n_args > 1 || cli_flag(r->cli, "generation"))
		return CLI_OK;
	return cli_fail(
		r->cli, CLI_PARTLY,
		"generation %lld is partial, so earlier ones may have more topics; see: weir "
		"backup list %s",
		(long long)r->manifest->generation, r->dir.path);
}

/* A copy under a new name is usually made while the groups read the original. */
static int finish_restore(struct restore_run *r)
{
	struct cli *cli = r->cli;
	int code = CLI_OK;

	if (cli->n_args == 1 && !(code = backup_settings_restore(&r->cluster, r->manifest)) &&
	    r->skipped_groups.n_active == 0 && !cli_switch(cli, "no-acls"))
		code = backup_acls_restore(&r->cluster, r->manifest);
	if (code)
		return cli_fail(
			cli, CLI_PARTLY,
			"topics and offsets are restored; run the command again for the rest");
	if (r->skipped_groups.n_active > 0 && !cli_flag(cli, "as"))
		return cli_fail(cli, CLI_PARTLY,
				"the topics are restored; stop the groups' consumers and run the "
				"command again, or run it with --no-offsets");
	if (r->skipped_groups.n_refused > 0)
		return cli_fail(cli, CLI_PARTLY,
				"the topics are restored, but not every share group; remove the "
				"cause and run the command again, or run it with --no-offsets");
	remove_marks(r);
	return check_generation_complete(r);
}

static int run_restore(struct restore_run *r)
{
	int code;

	if ((code = choose_targets(r)) || (code = backup_append_probe(&r->cluster)) ||
	    (code = check_targets(r)) || (code = plan_targets(r)) || (code = create_topics(r)))
		return code;
	rewind_offsets(r);
	if ((code = backup_dir_check_store(&r->dir)))
		return code;
	if (cli_switch(r->cli, "dry-run")) {
		for (size_t i = 0; i < r->n_targets; i++)
			(void)final_configs(r, &r->targets[i], NULL); /* for its notes */
		print_targets(r, "would be restored");
		return check_generation_complete(r);
	}
	if ((code = fill_topics(r)) ||
	    (!cli_switch(r->cli, "no-offsets") && (code = restore_offsets(r))) ||
	    (code = open_topics(r))) {
		fputs(UNFINISHED_NOTE, stderr);
		return code;
	}
	print_targets(r, "restored");
	return finish_restore(r);
}

int cmd_backup_restore(struct cli *cli)
{
	struct restore_run r = { .cli = cli, .until_ms = INT64_MAX };
	const char *until = cli_flag(cli, "until");
	int64_t generation;
	int code;

	if (!cli_number(cli, "generation", 0, &generation) ||
	    !cli_number(cli, "replication-factor", 0, &r.factor))
		return CLI_USAGE;
	if (until && !time_read(until, &r.until_ms))
		return cli_fail(
			cli, CLI_USAGE,
			"--until %s: write a time in UTC as 2026-03-01T12:00:00, or 2h for two "
			"hours ago",
			until);
	r.age = until && !strchr(until, '-') ? until : NULL; /* every date has a hyphen */
	if (cli_flag(cli, "as") && cli->n_args != 2)
		return cli_fail(
			cli, CLI_USAGE,
			"--as needs exactly one topic: weir backup restore DIR TOPIC --as NAME");
	if (!(code = backup_dir_open(&r.dir, cli, cli->args[0], false)) &&
	    !(code = backup_dir_load(&r.dir, generation, &r.manifest)) &&
	    (generation > 0 || !(code = backup_dir_check_newest(&r.dir, r.manifest)))) {
		code = backup_cluster_open(&r.cluster, cli);
		code = code ? code : run_restore(&r);
		backup_cluster_close(&r.cluster);
	}
	backup_dir_close(&r.dir);
	return code;
}
