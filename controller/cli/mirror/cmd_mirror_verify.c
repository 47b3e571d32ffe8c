/* cmd_mirror_verify.c - `weir mirror verify`: one row for each partition, and one for each problem
 * of a whole topic.  verify_compare.h has the rules. */
#include "controller/cli/mirror/cmd_mirror_verify.h"

#include "common/base/text.h"
#include "common/meta/mirrors.h"
#include "controller/cli/backup/backup_progress.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/view.h"
#include "controller/cli/client/visibility.h"
#include "controller/cli/mirror/cmd_mirror.h"
#include "controller/cli/mirror/source_cluster.h"
#include "controller/cli/mirror/source_topics.h"
#include "controller/cli/mirror/verify_reader.h"
#include "kafka/weir_compaction.h"

#include <stdio.h>

#define PARTITION_STEPS 1000 /* of progress */
#define SYNC_WAIT_MS 5000    /* for new partitions and configs to arrive */
#define SYNC_POLL_MS 250

enum { CONFIG_OF_TOPIC = 1 }; /* DescribeConfigs' config_source */

struct verification {
	struct cli *cli;
	const Weir__MirrorRecord *mirror;
	struct verify_session side[VERIFY_SIDES];
	struct out out;
	struct stop_report *final; /* takes the problems instead of `out`; or NULL */
	struct backup_progress progress;
	int64_t partition_began; /* progress.done */
	int64_t rate, sync_wait_ms;
	int64_t records, bytes;
	int32_t n_same, n_empty, n_different, n_failed;
	bool has_evidence; /* a partition was compared, or is empty at the source */
	int failure_code;  /* of the first */
};

static const struct out_column columns[] = {
	{ "TOPIC", "topic", OUT_LEFT },
	{ "PARTITION", "partition", OUT_RIGHT },
	{ "RESULT", "result", OUT_LEFT },
	{ "START", "start", OUT_RIGHT },
	{ "END", "end", OUT_RIGHT },
	{ "RECORDS", "records", OUT_RIGHT | OUT_WIDE },
	{ "SIZE", "bytes", OUT_RIGHT },
	{ "LAG", "lag", OUT_RIGHT },
	{ "DIFFERENCE", "first_difference", OUT_RIGHT },
	{ "NOTE", "note", OUT_LEFT },
};

/* ---- rows ------------------------------------------------------------------------------------ */

static void add_final_row(struct verification *v, struct str topic, int32_t partition, int code,
			  const char *note)
{
	if (partition >= 0)
		topic = arena_printf(&v->cli->mem, "%s-%d", cli_z(v->cli, topic), partition);
	stop_report_add_row(v->final, code, topic, cli_z(v->cli, str_of(note)));
}

/* `partition` is -1 for the whole topic; `r` and `note` may be NULL. */
static void add_row(struct verification *v, struct str topic, int32_t partition,
		    const char *outcome, const struct verify_result *r, const char *note)
{
	bool is_different = strcmp(outcome, "different") == 0;
	bool is_problem = is_different || strcmp(outcome, "failed") == 0;

	if (v->final && is_problem)
		add_final_row(v, topic, partition, is_different ? CLI_UNSAFE : v->failure_code,
			      note);
	if (v->final)
		return;
	out_str(&v->out, topic);
	out_known(&v->out, partition);
	if (is_problem)
		v->out.color = OUT_RED;
	out_z(&v->out, outcome);
	out_known(&v->out, r ? r->start : -1);
	out_known(&v->out, r ? r->end : -1);
	out_known(&v->out, r ? r->records : -1);
	if (r)
		out_bytes(&v->out, r->bytes);
	else
		out_none(&v->out);
	out_known(&v->out, r ? r->lag : -1);
	out_known(&v->out, r ? r->offset : -1);
	if (note)
		out_z(&v->out, note);
	else
		out_none(&v->out);
}

static void add_topic_difference(struct verification *v, struct str topic, const char *note)
{
	v->n_different++;
	add_row(v, topic, -1, "different", NULL, note);
}

static void count_unknown(struct verification *v, int code)
{
	if (v->n_failed++ == 0)
		v->failure_code = code == CLI_MISSING ? CLI_PARTLY : code;
}

static void add_failure(struct verification *v, struct str topic, int32_t partition, int code,
			const char *why)
{
	count_unknown(v, code);
	add_row(v, topic, partition, "failed", NULL, why);
}

/* ---- partitions ------------------------------------------------------------------------------ */

static bool is_switched(const struct image_topic *t)
{
	return !mirror_topic_is_read_only(t);
}

static void on_source_fetched(void *arg, const struct verify_log *log, int64_t bytes)
{
	struct verification *v = arg;
	struct backup_progress *p = &v->progress;
	double share = (double)i64_max(log->position - log->start, 0) /
		       (double)i64_max(log->read_end - log->start, 1);

	p->bytes += bytes;
	p->done = v->partition_began + (int64_t)((share < 1 ? share : 1) * PARTITION_STEPS);
	backup_progress_show(p);
	if (v->rate > 0)
		cli_sleep_ms(i64_max(p->began_ms + p->bytes * 1000 / v->rate - cli_now_ms(), 0));
}

static void add_result(struct verification *v, struct str topic, int32_t partition,
		       const struct verify_result *r,
		       const struct verify_reader reader[VERIFY_SIDES])
{
	int64_t source_start = reader[VERIFY_SOURCE].log.start;
	bool has_records = source_start < reader[VERIFY_SOURCE].log.end;
	bool is_empty = r->start == r->end && (r->lag > 0 || source_start < r->start);
	const char *note = NULL;

	v->records += r->records;
	v->bytes += r->bytes;
	if (r->verdict == VERIFY_DIFFERENT) {
		v->n_different++;
		add_row(v, topic, partition, "different", r, r->why);
		return;
	}
	if (source_start < r->start)
		note = arena_printf(&v->cli->mem, "the source also has older offsets, from %lld",
				    (long long)source_start)
			       .at;
	if (note && v->final)
		add_final_row(v, topic, partition, CLI_OK, note);
	v->has_evidence |= !is_empty || !has_records;
	if (is_empty && has_records && r->lag > 0)
		count_unknown(v, CLI_PARTLY);
	v->n_empty += is_empty;
	v->n_same += !is_empty;
	add_row(v, topic, partition, is_empty ? "skipped" : "same", r,
		is_empty ? "the two sides have no offset in common" : note);
}

/* After a switch the copy has records of its own, which the rules from before do not allow. */
static bool has_state_changed(struct cli *cli, const struct image_topic *t)
{
	const struct image_topic *now;
	struct view view;
	bool has_changed;

	if (view_load_complete(cli, &view))
		return false;
	now = image_topic_by_id(view.image, t->id);
	has_changed = !now || !now->mirror || now->mirror->generation != t->mirror->generation;
	view_fini(&view);
	return has_changed;
}

/* Returns how far any replica of the copy has compacted, since replicas copy each other's holes. */
static int64_t load_compacted_end(struct cli *cli, const struct image_topic *t, int32_t partition)
{
	const struct image_ids *isr = &image_partition(t, partition)->isr;
	struct weir_compaction_request_topic topic = { .name = t->name,
						       .partitions = &partition,
						       .n_partitions = 1 };
	struct weir_compaction_request in = { .topics = &topic, .n_topics = 1 };
	struct weir_compaction_response out[IMAGE_REPLICAS_MAX];
	struct cluster_part each[IMAGE_REPLICAS_MAX];
	struct cluster_parts parts = { .v = each, .n = isr->n };
	int64_t end = 0;

	for (int32_t i = 0; i < isr->n; i++)
		each[i] = (struct cluster_part){
			.broker = isr->v[i],
			.call = requests_make_call(API_WEIR_COMPACTION, 0, &in, &out[i]),
		};
	cluster_send_each(cli, &parts, cli->timeout_ms);
	for (int32_t i = 0; i < isr->n; i++)
		if (!each[i].err && out[i].n_topics == 1 && out[i].topics->n_partitions == 1)
			end = i64_max(end, out[i].topics->partitions->compacted_to);
	return end;
}

/* Before a difference counts, the logs are compared again as ones that were once compacted. */
static struct verify_result compare_logs(struct verify_reader reader[VERIFY_SIDES],
					 const struct image_topic *t, struct verify_rules rules)
{
	struct verify_reader *source = &reader[VERIFY_SOURCE], *copy = &reader[VERIFY_COPY];
	struct verify_result strict = verify_compare(&source->log, &copy->log, &rules), r;

	if (strict.verdict != VERIFY_DIFFERENT || !strict.may_be_compaction || source->has_skipped)
		return strict;
	rules.allows_former_compaction = true;
	rules.copy_compacted_to = load_compacted_end(&copy->session->cli, t, copy->partition);
	r = verify_compare(&source->log, &copy->log, &rules);
	return source->has_skipped && r.verdict == VERIFY_SAME ? strict : r;
}

/* Records that the source took after the promotion are missing here.  After a reversal its later
 * records are copies of ours instead, which the first of them shows.  `t` is NULL for a topic that
 * this mirror has not copied. */
static void find_late_writes(struct verify_reader reader[VERIFY_SIDES], const struct image_topic *t,
			     int64_t copied_end, bool is_compacted, const char *why,
			     struct verify_result *r)
{
	struct verify_log *source = &reader[VERIFY_SOURCE].log, *copy = &reader[VERIFY_COPY].log;
	int64_t first = i64_max(copied_end, i64_max(source->start, copy->start));
	struct verify_rules rules = { .is_compacted = is_compacted,
				      .start = first,
				      .end = first + 1,
				      .key_slots_max = VERIFY_KEY_SLOTS_MAX };
	struct verify_result later;

	if (source->end <= i64_max(copied_end, source->start))
		return;
	later = t ? compare_logs(reader, t, rules) : verify_compare(source, copy, &rules);
	if (later.verdict == VERIFY_SAME && later.end > first)
		return;
	r->verdict = later.verdict == VERIFY_FAILED ? VERIFY_FAILED : VERIFY_DIFFERENT;
	r->offset = copied_end;
	r->lag = source->end - copied_end;
	r->why = why;
}

static void verify_partition(struct verification *v, const struct image_topic *t, int32_t partition,
			     bool is_compacted)
{
	const struct image_mirroring *m = &image_partition(t, partition)->mirroring;
	struct verify_rules rules = {
		.is_compacted = is_compacted,
		.has_failed_over = t->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILED_OVER,
		.start = m->gap_end,
		.end = is_switched(t) ? m->copied_end : INT64_MAX,
		.key_slots_max = VERIFY_KEY_SLOTS_MAX,
	};
	struct verify_reader reader[VERIFY_SIDES];
	const struct verify_session *failed;
	struct verify_result r;

	for (int side = 0; side < VERIFY_SIDES; side++)
		verify_reader_init(&reader[side], &v->side[side], partition);
	reader[VERIFY_SOURCE].on_fetched = on_source_fetched;
	reader[VERIFY_SOURCE].arg = v;
	reader[VERIFY_SOURCE].empty_wait_ms = is_compacted ? 0 : v->cli->timeout_ms;
	r = compare_logs(reader, t, rules);
	if (r.verdict == VERIFY_SAME &&
	    t->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_PROMOTED)
		find_late_writes(
			reader, t, m->copied_end, is_compacted,
			"the source has taken records after the promotion, which are missing here",
			&r);
	else if (r.verdict == VERIFY_SAME && v->final)
		find_late_writes(reader, t, i64_min(r.end, m->copied_end), is_compacted,
				 "the source has records that the failover left behind", &r);
	failed = &v->side[v->side[VERIFY_COPY].has_failed ? VERIFY_COPY : VERIFY_SOURCE];
	if (r.verdict == VERIFY_FAILED)
		add_failure(v, t->name, partition, failed->code, failed->why);
	else if (r.verdict == VERIFY_DIFFERENT && reader[VERIFY_SOURCE].has_skipped)
		add_failure(v, t->name, partition, CLI_UNREACHABLE,
			    "the source returns no records below its end: they are slow to read, "
			    "or removed");
	else if (r.verdict == VERIFY_DIFFERENT && has_state_changed(v->cli, t))
		add_failure(v, t->name, partition, CLI_PARTLY,
			    "the topic's state changed during the comparison: run it again");
	else
		add_result(v, t->name, partition, &r, reader);
	for (int side = 0; side < VERIFY_SIDES; side++)
		verify_reader_fini(&reader[side]);
}

/* ---- topics ---------------------------------------------------------------------------------- */

struct topic_shape {
	bool is_compacted; /* on either side */
	char differences[1024];
};

static struct str normalize_value(struct cli *cli, struct str name, struct str value)
{
	struct topic_conf conf;
	char text[128];

	topic_conf_defaults(&conf);
	topic_conf_set(&conf, name, value);
	return arena_str(&cli->mem,
			 topic_conf_text(&conf, topic_conf_row(name), text, sizeof(text)));
}

/* Defaults differ between releases, so a config counts if a side has set it for the topic.  Values
 * that Weir refuses cannot be copied, and `weir mirror describe` lists them. */
static void compare_config(struct cli *cli, const struct describe_configs_response_config *source,
			   const struct describe_configs_response_config *copy, struct text *out)
{
	char why[256];

	if ((source->config_source != CONFIG_OF_TOPIC && copy->config_source != CONFIG_OF_TOPIC) ||
	    !mirror_copies_config(source->name) || str_eq(source->name, STR(MIRROR_DELETE_DELAY)) ||
	    str_null(source->value) || str_null(copy->value) ||
	    topic_conf_check(source->name, source->value, why, sizeof(why)) ||
	    str_eq(normalize_value(cli, source->name, source->value),
		   normalize_value(cli, source->name, copy->value)))
		return;
	text_printf(out, "%s%s is %s at the source and %s in the copy", out->n ? "; " : "",
		    cli_z(cli, source->name), cli_z(cli, source->value), cli_z(cli, copy->value));
}

static bool has_compaction(const struct describe_configs_response_result *r)
{
	for (int32_t i = 0; i < r->n_configs; i++)
		if (str_eq(r->configs[i].name, STR("cleanup.policy")) && r->configs[i].value.n > 0)
			return memmem(r->configs[i].value.at, r->configs[i].value.n, "compact", 7);
	return false;
}

/* Returns the side that could not be read, or NULL. */
static struct verify_session *load_shape(struct verification *v, const struct image_topic *t,
					 struct topic_shape *shape)
{
	struct describe_configs_response_result configs[VERIFY_SIDES];
	const struct describe_configs_response_result *a = &configs[0], *b = &configs[1];
	struct text text;
	int32_t n_missing;

	for (int side = 0; side < VERIFY_SIDES; side++)
		if (!verify_session_load_topic(&v->side[side], t->name) ||
		    !verify_session_describe_configs(&v->side[side], &configs[side]))
			return &v->side[side];
	shape->is_compacted = has_compaction(a) || has_compaction(b);
	text_init(&text, shape->differences, sizeof(shape->differences));
	n_missing = v->side[VERIFY_SOURCE].n_partitions - v->side[VERIFY_COPY].n_partitions;
	if (n_missing > 0 || (n_missing < 0 && !is_switched(t)))
		text_printf(&text, "the source has %d partitions and the copy %d",
			    v->side[VERIFY_SOURCE].n_partitions, v->side[VERIFY_COPY].n_partitions);
	for (int32_t i = 0; !is_switched(t) && i < a->n_configs; i++)
		for (int32_t j = 0; j < b->n_configs; j++)
			if (str_eq(a->configs[i].name, b->configs[j].name))
				compare_config(&v->side[VERIFY_COPY].cli, &a->configs[i],
					       &b->configs[j], &text);
	return NULL;
}

/* A running mirror gets a few seconds, once in all, to bring over a recent change. */
static struct verify_session *await_shape(struct verification *v, const struct image_topic *t,
					  struct topic_shape *shape)
{
	bool is_following = !v->mirror->is_paused &&
			    t->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_ACTIVE;
	struct verify_session *failed;

	while (!(failed = load_shape(v, t, shape)) && shape->differences[0] && is_following &&
	       v->sync_wait_ms > 0) {
		cli_sleep_ms(SYNC_POLL_MS);
		v->sync_wait_ms -= SYNC_POLL_MS;
	}
	return failed;
}

static const char *explain_skip(const struct image_topic *t)
{
	switch ((int)t->mirror->state) {
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_SEALED:
		return "it is sealed: run this command on the cluster that has the copy";
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER:
		return "its failover is in progress: run this command again afterwards";
	default: return NULL;
	}
}

static void verify_topic(struct verification *v, const struct image_topic *t)
{
	struct verify_session *source = &v->side[VERIFY_SOURCE], *failed;
	struct uuid source_id = t->mirror->source_topic_id;
	int64_t topic_began = v->progress.done;
	struct topic_shape shape;
	int32_t n = 0;

	if (t->mirror->state == TOPIC_STATE(DETACHED)) {
		add_topic_difference(v, t->name, "the source's topic was deleted or replaced");
	} else if (explain_skip(t)) {
		count_unknown(v, CLI_PARTLY);
		add_row(v, t->name, -1, "skipped", NULL, explain_skip(t));
	} else if ((failed = await_shape(v, t, &shape))) {
		if (failed != source || source->code != CLI_MISSING)
			add_failure(v, t->name, -1, failed->code, failed->why);
		else if (!v->final)
			add_topic_difference(v, t->name, "the source does not have this topic");
	} else if (!uuid_is_zero(source_id) && !uuid_is_zero(source->topic_id) &&
		   !uuid_eq(source_id, source->topic_id)) {
		add_topic_difference(v, t->name,
				     "the source's topic was deleted and created again");
	} else {
		if (shape.differences[0])
			add_topic_difference(v, t->name, cli_z(v->cli, str_of(shape.differences)));
		n = i32_min(t->n_partitions, source->n_partitions);
	}
	for (int32_t i = 0; i < n; i++) {
		v->partition_began = topic_began + (int64_t)i * PARTITION_STEPS;
		verify_partition(v, t, i, shape.is_compacted);
	}
	v->progress.done = topic_began + (int64_t)t->n_partitions * PARTITION_STEPS;
}

/* ---- topics without a copy ------------------------------------------------------------------- */

/* Whether the source's partition ends with a record that this cluster has too, or is empty. */
static bool has_last_record(struct verification *v, int32_t partition)
{
	struct verify_reader reader[VERIFY_SIDES];
	struct verify_log *source = &reader[VERIFY_SOURCE].log;
	struct verify_result r = { .verdict = VERIFY_FAILED };

	for (int side = 0; side < VERIFY_SIDES; side++)
		verify_reader_init(&reader[side], &v->side[side], partition);
	if (source->load_bounds(source)) {
		r.verdict = VERIFY_SAME;
		find_late_writes(reader, NULL, source->end - 1, false, NULL, &r);
	}
	for (int side = 0; side < VERIFY_SIDES; side++)
		verify_reader_fini(&reader[side]);
	return r.verdict == VERIFY_SAME;
}

/* After a reversal the source has copies of this cluster's new topics. */
static bool is_copied_from_here(struct verification *v, const struct listed_topic *t)
{
	bool is_copy = v->mirror->is_ended && t->coverage == COVERAGE_NAME_TAKEN;

	for (int side = 0; is_copy && side < VERIFY_SIDES; side++)
		is_copy = verify_session_load_topic(&v->side[side], t->metadata->name) &&
			  v->side[side].n_partitions >= t->metadata->n_partitions;
	for (int32_t i = 0; is_copy && i < t->metadata->n_partitions; i++)
		is_copy = has_last_record(v, i);
	return is_copy;
}

static void verify_coverage(struct verification *v, const struct image *image,
			    struct cluster_probe *source)
{
	struct listed_topics all = source_topics_list(source, v->mirror, image);
	int code = source_topics_check_visible(source, v->mirror);

	for (const struct listed_topic *t = all.v; t < all.v + all.n; t++)
		if (listed_topic_lacks_copy(t) && !is_copied_from_here(v, t))
			add_topic_difference(v, t->metadata->name,
					     arena_printf(&v->cli->mem, "it has no copy: %s",
							  mirror_coverage_explain(t->coverage))
						     .at);
	if (code)
		count_unknown(v, cli_fail(v->cli, (enum cli_exit)code,
					  "%s. To compare only known topics, name them",
					  source->problem));
}

static bool has_due_topic(const struct mirror_state *m, struct cluster_probe *source)
{
	struct listed_topics all = source_topics_list(source, m->record, m->view.image);

	for (int32_t i = 0; i < all.n; i++)
		if (all.v[i].is_selected && all.v[i].coverage == COVERAGE_DUE)
			return !m->record->is_paused;
	return false;
}

/* Gives the mirror a few seconds to create the copies of new topics. */
static int await_copies(struct mirror_state *m, struct cluster_probe *source)
{
	int64_t deadline_ms = cli_now_ms() + i64_min(SYNC_WAIT_MS, m->cli->timeout_ms);
	int code = CLI_OK;

	while (!code && cli_now_ms() < deadline_ms && has_due_topic(m, source)) {
		cli_sleep_ms(SYNC_POLL_MS);
		code = mirror_state_reload(m);
		code = code ? code : mirror_state_require_record(m);
	}
	return code;
}

/* ---- the command ----------------------------------------------------------------------------- */

static int conclude(struct verification *v)
{
	struct cli *cli = v->cli;

	out_end(&v->out);
	if (v->n_different > 0)
		return cli_fail(cli, CLI_FAILED, "mirror %s differs from its source in %d %s",
				v->mirror->name, v->n_different,
				v->n_different == 1 ? "place" : "places");
	if (v->n_failed > 0)
		return cli_fail(
			cli, (enum cli_exit)v->failure_code,
			"the comparison is incomplete: %d of the topics and partitions could "
			"not be compared",
			v->n_failed);
	if (!v->has_evidence)
		return cli_fail(cli, CLI_PARTLY, "mirror %s has nothing that could be compared",
				v->mirror->name);
	if (!out_is_for_people(cli))
		return CLI_OK;
	(void)fflush(stdout);
	(void)fprintf(stderr, "no difference in %d %s (%lld records, %s)", v->n_same,
		      v->n_same == 1 ? "partition" : "partitions", (long long)v->records,
		      text_of_bytes(cli, v->bytes));
	if (v->n_empty > 0)
		(void)fprintf(stderr, "; %d had nothing to compare", v->n_empty);
	(void)fputc('\n', stderr);
	return CLI_OK;
}

static void begin_verification(struct verification *v, const struct mirror_state *m,
			       const struct cli *source, int64_t rate)
{
	const char *cluster_id = m->record->source_cluster_id;

	*v = (struct verification){ .cli = m->cli,
				    .mirror = m->record,
				    .rate = rate,
				    .sync_wait_ms = i64_min(SYNC_WAIT_MS, m->cli->timeout_ms) };
	verify_session_init(&v->side[VERIFY_SOURCE], source, "the source");
	verify_session_init(&v->side[VERIFY_COPY], m->cli, "this cluster");
	cluster_get_routes(&v->side[VERIFY_SOURCE].cli)->cluster_id =
		str_of(cluster_id ? cluster_id : "");
}

static void end_verification(struct verification *v)
{
	for (int side = 0; side < VERIFY_SIDES; side++)
		verify_session_fini(&v->side[side]);
}

/* False: the source has never responded, so every topic would say the same. */
static bool verify_topics(struct verification *v, const struct mirror_state *m)
{
	const struct verify_session *source = &v->side[VERIFY_SOURCE];
	bool is_silent = false;

	backup_progress_begin(&v->progress, v->cli, "compared");
	for (int i = 0; i < m->n_topics; i++)
		v->progress.total += (int64_t)m->topics[i].image->n_partitions * PARTITION_STEPS;
	for (int i = 0; i < m->n_topics && !is_silent; i++) {
		verify_topic(v, m->topics[i].image);
		is_silent = source->has_failed && !source->has_responded;
	}
	backup_progress_end(&v->progress);
	return !is_silent;
}

void verify_final_records(struct stop_report *report, const struct mirror_state *m,
			  const struct cli *source, int64_t rate)
{
	struct verification v;

	begin_verification(&v, m, source, rate);
	v.final = report;
	stop_report_begin_check(report, "records");
	(void)verify_topics(&v, m);
	stop_report_end_check(report,
			      arena_printf(&m->cli->mem,
					   "%lld are equal, and the source has no later ones",
					   (long long)v.records));
	end_verification(&v);
}

/* The source's list is read first: a topic that is created during the comparison does not count. */
static int verify_mirror(struct mirror_state *m, struct cli *source, int64_t rate)
{
	bool is_whole = m->cli->n_args == 1 && !m->cli->only_part;
	struct cluster_probe probe = { 0 };
	int probe_code = is_whole ? cluster_probe_open(&probe, source, m->record->source_cluster_id)
				  : CLI_OK;
	int code = is_whole && !probe_code ? await_copies(m, &probe) : CLI_OK;
	struct verification v;

	if (code)
		return code;
	begin_verification(&v, m, source, rate);
	out_begin(&v.out, v.cli, "MirrorVerificationList", columns, (int)ARRAY_LEN(columns));
	if (is_whole && !probe_code)
		verify_coverage(&v, m->view.image, &probe);
	if (verify_topics(&v, m)) {
		if (probe_code)
			count_unknown(&v, cli_fail(v.cli, (enum cli_exit)probe_code,
						   "the source does not list its topics: %s",
						   probe.problem));
		code = conclude(&v);
	} else {
		out_drop(&v.out);
		code = cli_fail(v.cli, (enum cli_exit)v.side[VERIFY_SOURCE].code, "%s",
				v.side[VERIFY_SOURCE].why);
	}
	end_verification(&v);
	return code;
}

int verify_read_rate(struct cli *cli, int64_t *rate)
{
	const char *text = cli_flag(cli, "rate");

	*rate = 0;
	if (text && !cli_rate(text, rate))
		return cli_fail(cli, CLI_USAGE, "--rate %s is not a rate: write it like 50MB/s",
				text);
	return CLI_OK;
}

int cmd_mirror_verify(struct cli *cli)
{
	struct source_cluster source = { 0 };
	struct mirror_state m = { 0 };
	int64_t rate;
	int code = verify_read_rate(cli, &rate);

	code = code ? code : mirror_state_load(cli, &m);
	if (!code && !m.record)
		code = cli_fail(cli, CLI_MISSING,
				"no mirror %s copies to this cluster: see weir mirror list",
				m.name);
	if (!code && m.record) {
		code = source_cluster_open_by_flags(cli, m.record, &source);
		code = code ? code : verify_mirror(&m, &source.cli, rate);
	}
	source_cluster_close(&source);
	mirror_state_free(&m);
	return code;
}
