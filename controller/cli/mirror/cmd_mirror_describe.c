/* cmd_mirror_describe.c - weir mirror list and describe. */
#include "common/base/map.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/mirror/cmd_mirror.h"
#include "controller/cli/mirror/mirror_state.h"

#include <stdio.h>

/* ---- list ------------------------------------------------------------------------------------ */

static void add_mirror_row(struct out *o, struct mirror_state *m, const char *name)
{
	struct mirror_lag lag;
	int64_t n_partitions = 0;

	mirror_state_select(m, name);
	mirror_state_read_reports(m);
	lag = mirrored_topics_sum_lag(m->topics, m->n_topics);
	for (int i = 0; i < m->n_topics; i++)
		n_partitions += m->topics[i].image->n_partitions;
	out_z(o, name);
	o->color = lag.n_stopped ? OUT_RED : lag.n_waiting ? OUT_YELLOW : OUT_PLAIN;
	out_z(o, mirrored_topics_summarize(m->topics, m->n_topics, m->record));
	out_i64(o, m->n_topics);
	out_i64(o, n_partitions);
	out_i64(o, lag.n_stopped);
	mirror_lag_add_cells(o, lag);
	out_z(o, m->record ? mirror_join_addresses(o->cli, m->record) : NULL);
	out_z(o, m->record ? m->record->security : NULL);
	out_z(o, m->record ? m->record->source_cluster_id : NULL);
}

/* Sealed topics name a mirror that this cluster does not have yet. */
static void add_sealed_rows(struct out *o, struct mirror_state *m)
{
	const struct image *image = m->view.image;
	struct strmap seen;

	strmap_init(&seen, 1);
	for (int32_t i = 0; i < image->n_topics; i++) {
		const struct image_mirror_topic *role = image_topic_at(image, i)->mirror;

		if (!role || mirror_find(image, role->mirror) || strmap_find(&seen, role->mirror))
			continue;
		strmap_put(&seen, role->mirror, m);
		add_mirror_row(o, m, cli_z(o->cli, role->mirror));
	}
	strmap_fini(&seen);
}

static void note_hidden_topics(struct cli *cli)
{
	if (cli->is_part_told || !(cli->unseen & WEIR__HIDDEN_PART__HIDDEN_TOPICS))
		return;
	fputs("note: the state and the lag leave out topics that ACLs hide\n", stderr);
	cli->is_part_told = true;
}

int cmd_mirror_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "MIRROR", "name", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		{ "TOPICS", "topics", OUT_RIGHT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "STOPPED", "stopped", OUT_RIGHT },
		MIRROR_LAG_COLUMNS,
		{ "FROM", "from", OUT_LEFT },
		{ "SECURITY", "security", OUT_WIDE },
		{ "SOURCE CLUSTER", "source_cluster_id", OUT_WIDE },
	};
	struct mirror_state m = { .cli = cli };
	struct out o;
	int code = view_load_complete(cli, &m.view);

	if (code)
		return code;
	note_hidden_topics(cli);
	out_begin(&o, cli, "MirrorList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < meta_rows_n(m.view.image->mirrors); i++)
		add_mirror_row(&o, &m, mirror_at(m.view.image, i)->name);
	add_sealed_rows(&o, &m);
	out_end(&o);
	mirror_state_free(&m);
	return CLI_OK;
}

/* ---- describe, for people -------------------------------------------------------------------- */

static const mirror_report unreported = { .log_start = -1,
					  .high_watermark = -1,
					  .source_log_start = -1,
					  .source_end = -1,
					  .source_age_ms = -1 };

static const char *format_age(struct cli *cli, int64_t ms)
{
	return ms < 0 ? "not yet" : arena_printf(&cli->mem, "%s ago", text_of_duration(cli, ms)).at;
}

static void print_settings(const struct mirror_state *m)
{
	const Weir__MirrorRecord *r = m->record;
	struct cli *cli = m->cli;

	printf("from      %s (%s), cluster %s\n", text_of_user(cli, mirror_join_addresses(cli, r)),
	       text_of_user_str(cli, str_of(r->security)),
	       text_of_user_str(cli, str_of(r->source_cluster_id)));
	printf("topics    %s%s%s%s\n", text_of_user_str(cli, str_of(r->topics)),
	       r->excluded_topics ? "   except " : "",
	       r->excluded_topics ? text_of_user(cli, r->excluded_topics) : "",
	       r->is_ended ? "   (ended: new topics are not copied)" : "");
	printf("groups    %s\n", text_of_user_str(cli, str_of(r->groups)));
	printf("follows   ACLs: %s   quotas: %s   deletions: %s\n", r->copies_acls ? "yes" : "no",
	       r->copies_quotas ? "yes" : "no", r->follows_deletions ? "yes" : "no");
	if (r->bytes_per_second > 0)
		printf("limit     %s/s\n", text_of_bytes(cli, r->bytes_per_second));
	if (m->manager && !r->is_ended)
		printf("synced    metadata: %s   offsets of %d group%s: %s\n",
		       format_age(cli, m->manager->synced_age_ms), m->manager->groups,
		       m->manager->groups == 1 ? "" : "s",
		       format_age(cli, m->manager->offsets_age_ms));
}

static void print_topic_table(const struct mirror_state *m)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "STOPPED", "stopped", OUT_RIGHT },
		MIRROR_LAG_COLUMNS,
		{ "SINCE", "since", OUT_WIDE },
	};
	struct out o;

	out_begin(&o, m->cli, "MirrorTopicList", columns, ARRAY_LEN(columns));
	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++) {
		struct mirror_lag lag = mirrored_topic_sum_lag(t);

		out_z(&o, t->name);
		out_z(&o, mirror_state_name(t->state));
		out_i64(&o, lag.n_partitions);
		o.color = lag.n_stopped ? OUT_RED : OUT_PLAIN;
		out_i64(&o, lag.n_stopped);
		mirror_lag_add_cells(&o, lag);
		out_z(&o, text_of_time(m->cli, t->image->mirror->since_ms));
	}
	out_end(&o);
}

static void print_partition_table(const struct mirror_state *m)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT },
		{ "LEADER", "leader", OUT_RIGHT },
		{ "STATE", "state", OUT_LEFT },
		{ "START", "start", OUT_RIGHT },
		{ "END", "end", OUT_RIGHT },
		{ "SOURCE START", "source_start", OUT_RIGHT | OUT_WIDE },
		{ "SOURCE END", "source_end", OUT_RIGHT },
		MIRROR_LAG_COLUMNS,
	};
	struct out o;

	out_begin(&o, m->cli, "MirrorPartitionList", columns, ARRAY_LEN(columns));
	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		for (int32_t p = 0; p < t->image->n_partitions; p++) {
			const mirror_report *r = t->reports[p] ? t->reports[p] : &unreported;

			out_str(&o, arena_printf(&m->cli->mem, "%s-%d", t->name, p));
			out_known(&o, image_partition(t->image, p)->leader);
			o.color = mirror_report_is_stopped(r) ? OUT_RED : OUT_PLAIN;
			out_z(&o, mirrored_topic_get_state(t, p));
			out_known(&o, r->log_start);
			out_known(&o, r->high_watermark);
			out_known(&o, r->source_log_start);
			out_known(&o, r->source_end);
			mirror_lag_add_cells(&o, mirror_report_get_lag(t->reports[p]));
		}
	out_end(&o);
}

struct reason_run { /* partitions that follow each other and wait for the same reason */
	const char *first, *state;
	struct str reason;
	int32_t n;
};

static void print_run(struct cli *cli, const struct reason_run *run)
{
	if (run->n > 0)
		printf("%s%s: %s: %s\n", run->first,
		       run->n > 1 ? arena_printf(&cli->mem, " and %d more", run->n - 1).at : "",
		       run->state, text_of_user_str(cli, run->reason));
}

static void print_reasons(const struct mirror_state *m)
{
	struct reason_run run = { 0 };
	struct cli *cli = m->cli;

	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		for (int32_t p = 0; p < t->image->n_partitions; p++) {
			struct str reason = mirrored_topic_get_reason(t, p);

			if (reason.n == 0)
				continue;
			if (mirror_report_is_stopped(t->reports[p]) ||
			    !str_eq(reason, run.reason)) {
				print_run(cli, &run);
				run = (struct reason_run){
					arena_printf(&cli->mem, "%s-%d", t->name, p).at,
					mirrored_topic_get_state(t, p), reason, 0
				};
			}
			run.n++;
		}
	print_run(cli, &run);
	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		if (t->image->mirror->reason.n > 0)
			printf("%s: %s\n", t->name,
			       text_of_user_str(cli, t->image->mirror->reason));
}

/* Only the text of a switch's note does not name its subject. */
static void print_note(struct cli *cli, const struct weir_mirror_status_response_note *note)
{
	if (note->kind == MIRROR_NOTE_WAITING)
		printf("%s: waiting: ", text_of_user_str(cli, note->subject));
	else
		printf("%s: ",
		       note->kind == MIRROR_NOTE_NOT_COPIED ? "note" : mirror_note_get_kind(note));
	puts(text_of_user_str(cli, note->text));
}

static void print_description(const struct mirror_state *m)
{
	const char *state = mirrored_topics_summarize(m->topics, m->n_topics, m->record);
	struct cli *cli = m->cli;

	printf("mirror    %s: %s, lag %s\n", m->name, state,
	       mirror_lag_format(cli, mirrored_topics_sum_lag(m->topics, m->n_topics)));
	if (m->record)
		print_settings(m);
	putchar('\n');
	(cli_switch(cli, "partitions") ? print_partition_table : print_topic_table)(m);
	print_reasons(m);
	for (int32_t i = 0; m->manager && i < m->manager->n_notes; i++)
		print_note(cli, &m->manager->notes[i]);
	if (strcmp(state, "sealed") == 0)
		printf("A reversal is in progress. At the other cluster, weir mirror reverse %s "
		       "completes it, and --undo lifts the seal.\n",
		       m->name);
}

/* ---- describe, as JSON ----------------------------------------------------------------------- */

static void write_settings(struct json *j, const Weir__MirrorRecord *r)
{
	json_array(j, "from");
	for (size_t i = 0; r && i < r->n_bootstrap; i++)
		json_str(j, NULL, str_of(r->bootstrap[i]));
	json_close(j);
	json_str(j, "source_cluster_id", str_of(r ? r->source_cluster_id : NULL));
	json_str(j, "security", str_of(r ? r->security : NULL));
	if (!r) {
		json_str(j, "settings", (struct str){ 0 });
		return;
	}
	json_object(j, "settings");
	json_str(j, "topics", str_of(r->topics));
	json_str(j, "exclude_topics", str_of(r->excluded_topics));
	json_str(j, "groups", str_of(r->groups));
	json_bool(j, "acls", r->copies_acls);
	json_bool(j, "quotas", r->copies_quotas);
	json_bool(j, "follow_deletions", r->follows_deletions);
	mirror_write_known(j, "limit", r->bytes_per_second > 0 ? r->bytes_per_second : -1);
	mirror_write_known(j, "replication_factor",
			   r->replication_factor > 0 ? r->replication_factor : -1);
	json_close(j);
}

static void write_topic(struct json *j, struct cli *cli, const struct mirrored_topic *t)
{
	json_object(j, NULL);
	json_str(j, "topic", t->image->name);
	json_str(j, "state", str_of(mirror_state_name(t->state)));
	json_bool(j, "writable", mirrored_topic_is_switched(t));
	json_str(j, "since", str_of(text_of_time(cli, t->image->mirror->since_ms)));
	json_str(j, "reason", t->image->mirror->reason);
	mirror_lag_write_json(j, mirrored_topic_sum_lag(t));
	json_array(j, "partitions");
	for (int32_t p = 0; p < t->image->n_partitions; p++) {
		const mirror_report *r = t->reports[p] ? t->reports[p] : &unreported;

		json_object(j, NULL);
		json_i64(j, "partition", p);
		json_i64(j, "leader", image_partition(t->image, p)->leader);
		json_str(j, "state", str_of(mirrored_topic_get_state(t, p)));
		json_str(j, "reason", mirrored_topic_get_reason(t, p));
		mirror_write_known(j, "start", r->log_start);
		mirror_write_known(j, "end", r->high_watermark);
		mirror_write_known(j, "source_start", r->source_log_start);
		mirror_write_known(j, "source_end", r->source_end);
		mirror_write_known(j, "source_age_ms", r->source_age_ms);
		mirror_lag_write_json(j, mirror_report_get_lag(t->reports[p]));
		json_close(j);
	}
	json_close(j);
	json_close(j);
}

static void write_description(const struct mirror_state *m)
{
	const struct weir_mirror_status_response_managed *manager = m->manager;
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("MirrorDescription"));
	json_i64(&j, "version", 1);
	json_str(&j, "name", str_of(m->name));
	json_str(&j, "state", str_of(mirrored_topics_summarize(m->topics, m->n_topics, m->record)));
	write_settings(&j, m->record);
	mirror_write_known(&j, "manager",
			   m->record ? mirror_find_manager(m->view.image, str_of(m->name)) : -1);
	mirror_write_known(&j, "synced_age_ms", manager ? manager->synced_age_ms : -1);
	mirror_write_known(&j, "offsets_age_ms", manager ? manager->offsets_age_ms : -1);
	mirror_write_known(&j, "groups", manager ? manager->groups : -1);
	mirror_lag_write_json(&j, mirrored_topics_sum_lag(m->topics, m->n_topics));
	json_array(&j, "topics");
	for (int i = 0; i < m->n_topics; i++)
		write_topic(&j, m->cli, &m->topics[i]);
	json_close(&j);
	json_array(&j, "notes");
	for (int32_t i = 0; manager && i < manager->n_notes; i++) {
		json_object(&j, NULL);
		json_str(&j, "kind", str_of(mirror_note_get_kind(&manager->notes[i])));
		json_str(&j, "subject", manager->notes[i].subject);
		json_str(&j, "text", manager->notes[i].text);
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
	json_end(&j);
}

int cmd_mirror_describe(struct cli *cli)
{
	struct mirror_state m;
	int code = mirror_state_load(cli, &m);

	if (!code) {
		note_hidden_topics(cli);
		mirror_state_read_reports(&m);
		if (out_is_for_people(cli))
			print_description(&m);
		else if (cli->format == FORMAT_JSON)
			write_description(&m);
		else
			(cli_switch(cli, "partitions") ? print_partition_table
						       : print_topic_table)(&m);
	}
	mirror_state_free(&m);
	return code;
}
