/* mirror_state.c - see mirror_state.h. */
#include "controller/cli/mirror/mirror_state.h"

#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/broker_request.h"
#include "kafka/apis.h"

#include <inttypes.h>
#include <stdlib.h>

#define STATUS_TIMEOUT_MS 5000

static bool is_in_mirror(const struct image_topic *t, const char *name)
{
	return t->mirror && str_eq(t->mirror->mirror, str_of(name));
}

static void select_topics(struct mirror_state *m, const char *const *names, int n_names)
{
	struct arena *mem = &m->cli->mem;
	struct view_walk w;

	m->record = mirror_find(m->view.image, str_of(m->name));
	m->manager = NULL;
	m->n_topics = 0;
	m->topics = arena_must(mem, sizeof(*m->topics) * (size_t)m->view.image->n_topics + 1);
	for (view_walk_init(&w, &m->view, names, n_names); view_walk_topic(&w);) {
		const struct image_topic *t = w.topic;

		if (is_in_mirror(t, m->name))
			m->topics[m->n_topics++] = (struct mirrored_topic){
				cli_z(m->cli, t->name), t, t->mirror->state,
				arena_must(mem, sizeof(mirror_report *) * (size_t)t->n_partitions)
			};
	}
}

void mirror_state_select(struct mirror_state *m, const char *name)
{
	m->name = name;
	select_topics(m, NULL, 0);
}

int mirror_state_load(struct cli *cli, struct mirror_state *m)
{
	int code;

	*m = (struct mirror_state){ .cli = cli };
	if ((code = view_load(cli, &m->view)))
		return code;
	mirror_state_select(m, cli->args[0]);
	if (!m->record && m->n_topics == 0)
		return cli_fail(cli, CLI_MISSING, "no mirror %s; see: weir mirror list", m->name);
	for (int i = 1; i < cli->n_args; i++) {
		const struct image_topic *t =
			image_topic_named(m->view.image, str_of(cli->args[i]));

		if (!t || !is_in_mirror(t, m->name))
			return cli_fail(cli, CLI_MISSING,
					"mirror %s has no topic %s; see: weir mirror describe %s",
					m->name, cli->args[i], m->name);
	}
	if (cli->n_args > 1)
		select_topics(m, cli->args + 1, cli->n_args - 1);
	return CLI_OK;
}

int mirror_state_reload(struct mirror_state *m)
{
	mirror_state_free(m);
	return mirror_state_load(m->cli, m);
}

void mirror_state_free(struct mirror_state *m)
{
	if (m->view.image)
		view_fini(&m->view);
}

int mirror_state_require_record(const struct mirror_state *m)
{
	if (m->record)
		return CLI_OK;
	return cli_fail(m->cli, CLI_FAILED,
			"this cluster is the source of mirror %s, whose reversal has sealed topics "
			"here: continue with weir mirror reverse %s at the other cluster",
			m->name, m->name);
}

/* ---- reports --------------------------------------------------------------------------------- */

static int compare_with_topic(const void *name, const void *topic)
{
	return str_cmp(*(const struct str *)name,
		       ((const struct mirrored_topic *)topic)->image->name);
}

/* A broker that has just lost a partition may still report it: the later leader epoch wins. */
static void keep_reports(struct mirror_state *m, const struct weir_mirror_status_response_topic *of)
{
	struct mirrored_topic *t = bsearch(&of->name, m->topics, (size_t)m->n_topics,
					   sizeof(*m->topics), compare_with_topic);

	for (int32_t i = 0; t && uuid_eq(t->image->id, of->topic_id) && i < of->n_partitions; i++) {
		const mirror_report *r = &of->partitions[i];

		if (image_partition(t->image, r->partition) && r->state >= 0 &&
		    r->state < MIRROR_PARTITION_STATES &&
		    (!t->reports[r->partition] ||
		     t->reports[r->partition]->leader_epoch < r->leader_epoch))
			t->reports[r->partition] = r;
	}
}

void mirror_state_read_reports(struct mirror_state *m)
{
	const struct image *image = m->view.image;
	struct weir_mirror_status_request in = { .mirror = str_of(m->name), .n_topics = -1 };
	struct weir_mirror_status_response out;
	struct kafka_call call = { API_WEIR_MIRROR_STATUS,
				   0,
				   &weir_mirror_status_request_schema,
				   &weir_mirror_status_response_schema,
				   &in,
				   &out };

	for (int32_t b = 0; m->record && b < image->n_brokers; b++) {
		if (image->brokers[b]->is_fenced ||
		    broker_request(m->cli, image->brokers[b], &call, STATUS_TIMEOUT_MS) ||
		    out.error_code)
			continue;
		for (int32_t i = 0; i < out.n_topics; i++)
			keep_reports(m, &out.topics[i]);
		for (int32_t i = 0; i < out.n_managed; i++)
			if (str_eq(out.managed[i].mirror, in.mirror))
				m->manager = &out.managed[i];
	}
}

bool mirror_report_is_stopped(const mirror_report *r)
{
	return r && r->state >= MIRROR_PARTITION_DIVERGED;
}

bool mirrored_topic_is_switched(const struct mirrored_topic *t)
{
	return !mirror_topic_is_read_only(t->image);
}

bool mirrored_topic_is_switching(const struct mirrored_topic *t)
{
	return t->state == TOPIC_STATE(DRAINING) || t->state == TOPIC_STATE(STOPPING) ||
	       t->state == TOPIC_STATE(FAILING_OVER);
}

const char *mirror_report_get_state(const mirror_report *r)
{
	static const char *const names[MIRROR_PARTITION_STATES] = { "copying",  "idle", "waiting",
								    "diverged", "gap",  "stale",
								    "invalid" };

	return r ? names[r->state] : "unknown";
}

/* ---- lag ------------------------------------------------------------------------------------- */

/* One unknown part makes the sum unknown: a partial sum would promise too much. */
static void add_lag(struct mirror_lag *sum, struct mirror_lag part)
{
	sum->records = sum->records < 0 || part.records < 0 ? -1 : sum->records + part.records;
	sum->bytes = sum->bytes < 0 || part.bytes < 0 ? -1 : sum->bytes + part.bytes;
	sum->ms = sum->ms < 0 || part.ms < 0 ? -1 : i64_max(sum->ms, part.ms);
	sum->source_age_ms = sum->source_age_ms < 0 || part.source_age_ms < 0
				     ? -1
				     : i64_max(sum->source_age_ms, part.source_age_ms);
	sum->n_partitions += part.n_partitions;
	sum->n_stopped += part.n_stopped;
	sum->n_waiting += part.n_waiting;
}

struct mirror_lag mirror_report_get_lag(const mirror_report *r)
{
	if (!r)
		return (struct mirror_lag){ -1, -1, -1, -1, .n_partitions = 1 };
	return (struct mirror_lag){ .records = r->lag_records,
				    .bytes = r->lag_bytes,
				    .ms = r->lag_ms,
				    .source_age_ms = r->source_age_ms,
				    .n_partitions = 1,
				    .n_stopped = mirror_report_is_stopped(r),
				    .n_waiting = r->state == MIRROR_PARTITION_WAITING };
}

struct mirror_lag mirrored_topic_sum_lag(const struct mirrored_topic *t)
{
	struct mirror_lag sum = { 0 };

	for (int32_t p = 0; p < t->image->n_partitions; p++)
		add_lag(&sum, mirror_report_get_lag(t->reports[p]));
	return sum;
}

struct mirror_lag mirror_state_sum_lag(const struct mirror_state *m)
{
	struct mirror_lag sum = { 0 };

	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		if (t->state < TOPIC_STATE(PROMOTED) || t->state == TOPIC_STATE(FAILING_OVER))
			add_lag(&sum, mirrored_topic_sum_lag(t));
	return sum;
}

const char *mirror_state_summarize(const struct mirror_state *m)
{
	struct mirror_lag lag = mirror_state_sum_lag(m);
	bool is_sealed = !m->record, is_switching = false;

	for (int i = 0; i < m->n_topics; i++) {
		is_sealed |= m->topics[i].state == TOPIC_STATE(SEALED);
		is_switching |= mirrored_topic_is_switching(&m->topics[i]);
	}
	if (is_sealed)
		return "sealed";
	if (lag.n_stopped > 0)
		return "stopped";
	if (is_switching)
		return "switching";
	if (m->record->is_ended && lag.n_partitions == 0)
		return "ended";
	if (m->record->is_paused)
		return "paused";
	return lag.n_waiting > 0 ? "waiting" : "active";
}

bool mirror_needs_credentials(const struct cli *cli, const Weir__MirrorRecord *record)
{
	return record->security && strcmp(record->security, "PLAINTEXT") != 0 &&
	       !cli_flag(cli, "source-config") && !cli_flag(cli, "source-profile");
}

/* ---- output ---------------------------------------------------------------------------------- */

const char *mirror_join_addresses(struct cli *cli, const Weir__MirrorRecord *record)
{
	const char *all = "";

	for (size_t i = 0; i < record->n_bootstrap; i++)
		all = arena_printf(&cli->mem, "%s%s%s", all, i ? "," : "", record->bootstrap[i]).at;
	return all;
}

void mirror_lag_add_cells(struct out *o, struct mirror_lag lag)
{
	out_known(o, lag.records);
	if (lag.bytes < 0)
		out_none(o);
	else
		out_bytes(o, lag.bytes);
	if (lag.ms < 0)
		out_none(o);
	else
		out_duration(o, lag.ms);
}

void mirror_write_known(struct json *j, const char *key, int64_t value)
{
	if (value < 0)
		json_str(j, key, (struct str){ 0 });
	else
		json_i64(j, key, value);
}

void mirror_lag_write_json(struct json *j, struct mirror_lag lag)
{
	mirror_write_known(j, "lag_records", lag.records);
	mirror_write_known(j, "lag_bytes", lag.bytes);
	mirror_write_known(j, "lag_ms", lag.ms);
}

const char *mirror_lag_format(struct cli *cli, struct mirror_lag lag)
{
	const char *text;

	if (lag.records <= 0)
		return lag.records < 0 ? "unknown" : "none";
	text = arena_printf(&cli->mem, "%" PRId64 " record%s", lag.records,
			    lag.records == 1 ? "" : "s")
		       .at;
	if (lag.bytes >= 0)
		text = arena_printf(&cli->mem, "%s, %s", text, text_of_bytes(cli, lag.bytes)).at;
	if (lag.ms >= 0)
		text = arena_printf(&cli->mem, "%s, %s", text, text_of_duration(cli, lag.ms)).at;
	return text;
}
