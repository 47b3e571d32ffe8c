/* verdict.c - runs the checker on a history file, and prints the verdict. */
#include "controller/cli/chaos/check/verdict.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/chaos/check/report.h"

#define OUTAGES_SHOWN_MAX 20

static const struct {
	const char *key, *title;
	enum out_color color;
	enum cli_exit code;
} statuses[] = {
	[CHECK_PASSED] = { "passed", "PASSED", OUT_GREEN, CLI_OK },
	[CHECK_ALLOWED] = { "allowed", "ALLOWED", OUT_YELLOW, CLI_OK },
	[CHECK_FAILED] = { "failed", "FAILED", OUT_RED, CLI_FAILED },
	[CHECK_INCONCLUSIVE] = { "inconclusive", "INCONCLUSIVE", OUT_YELLOW, CLI_PARTLY },
};

static const char *describe_unnoticed(struct cli *cli, int64_t n)
{
	return n ? arena_printf(&cli->mem, "; %" PRId64 " had no visible effect", n).at : "";
}

/* The verdict in a sentence; not escaped. */
static const char *summarize(struct cli *cli, const struct check_result *r)
{
	const char *list = "";

	if (r->status == CHECK_INCONCLUSIVE)
		return arena_printf(&cli->mem, "no anomaly%s was found, but %s",
				    r->n_anomalies ? " beyond the allowed ones" : "", r->incomplete)
			.at;
	if (r->status == CHECK_PASSED)
		return arena_printf(&cli->mem,
				    "no anomaly%s in %" PRId64
				    " acknowledged records and %zu fault%s%s",
				    r->n_anomalies ? " beyond the allowed ones" : "",
				    r->n_acknowledged, r->n_faults, r->n_faults == 1 ? "" : "s",
				    describe_unnoticed(cli, r->n_unnoticed))
			.at;
	for (size_t i = 0; i < r->n_anomalies; i++) {
		const struct anomaly *a = &r->anomalies[i];

		if (a->is_allowed == (r->status == CHECK_ALLOWED))
			list = arena_printf(&cli->mem, "%s%s%" PRId64 " %s", list,
					    *list ? ", " : "", a->count, a->name)
				       .at;
	}
	if (r->status == CHECK_ALLOWED)
		return arena_printf(&cli->mem, "%s, which the settings of this run allow", list).at;
	return r->incomplete ? arena_printf(&cli->mem, "%s; and %s", list, r->incomplete).at : list;
}

/* ---- for people ----------------------------------------------------------------------------- */

static void print_counts(struct cli *cli, const struct check_result *r)
{
	for (size_t i = 0; i < r->n_infos; i++)
		printf("%-18s %s\n", text_of_user_str(cli, r->infos[i].name),
		       text_of_user_str(cli, r->infos[i].text));
	printf("%-18s %" PRId64 " of %" PRId64 " records; %" PRId64 " refused, %" PRId64
	       " unknown\n",
	       "acknowledged", r->n_acknowledged, r->n_sent, r->n_failed, r->n_unknown);
	if (r->n_rolled_back)
		printf("%-18s %" PRId64 " records, of transactions that the clients aborted\n",
		       "rolled back", r->n_rolled_back);
	printf("%-18s %" PRId64 "\n", "lost", r->counts[ANOMALY_LOST]);
	printf("%-18s %" PRId64 "\n", "duplicated", r->counts[ANOMALY_DUPLICATED]);
	printf("%-18s %" PRId64 "\n", "reordered", r->counts[ANOMALY_REORDERED]);
	printf("%-18s %" PRId64 "; %" PRId64 " committed, %" PRId64 " aborted\n",
	       "torn transactions", r->counts[ANOMALY_TORN_TXN], r->n_committed, r->n_aborted);
	if (r->has_queue) {
		printf("%-18s ", "queue");
		report_write_queue_counts(stdout, &r->queue);
	}
	if (r->has_tiering)
		printf("%-18s %" PRId64 " records\n", "read from store", r->n_read_from_store);
	if (r->n_compared)
		printf("%-18s equal in %" PRId64 " of %" PRId64 " partitions\n", "replicas",
		       r->n_compared - r->counts[ANOMALY_REPLICAS_DIFFER], r->n_compared);
	if (r->n_not_compared)
		printf("%-18s not compared in %" PRId64 " partitions; %s\n", "replicas",
		       r->n_not_compared, text_of_user_str(cli, r->why_not_compared));
	else if (!r->n_compared)
		printf("%-18s not compared\n", "replicas");
	printf("%-18s %s\n", "longest outage", text_of_duration(cli, r->outage_us / 1000));
	for (size_t i = 0; i < size_min(r->n_others, OUTAGES_SHOWN_MAX); i++)
		printf("%-18s %s, after %s; no fault had been injected\n", "outage",
		       text_of_duration(cli, (r->others[i].end_us - r->others[i].at_us) / 1000),
		       text_of_duration(cli, (r->others[i].at_us - r->start_us) / 1000));
	if (r->n_others > OUTAGES_SHOWN_MAX)
		printf("%-18s and %zu more\n", "outage", r->n_others - OUTAGES_SHOWN_MAX);
}

static void print_faults(struct cli *cli, const struct check_result *r)
{
	if (r->n_injected + r->n_skipped)
		printf("\n%-24s %5s  %s\n", "FAULT", "COUNT", "LONGEST OUTAGE");
	for (size_t i = 0; i < r->n_injected; i++)
		printf("%-24s %5" PRId64 "  %s%s\n", text_of_user_str(cli, r->injected[i].type),
		       r->injected[i].count, text_of_duration(cli, r->injected[i].outage_us / 1000),
		       describe_unnoticed(cli, r->injected[i].n_unnoticed));
	for (size_t i = 0; i < r->n_skipped; i++)
		printf("%-24s %5" PRId64 "  skipped: %s\n",
		       text_of_user_str(cli, r->skipped[i].type), r->skipped[i].count,
		       text_of_user_str(cli, r->skipped[i].reason));
}

static void print_anomaly(struct cli *cli, const struct anomaly *a)
{
	printf("\n%s: %" PRId64 " (%s%s)\n",
	       text_colored(cli, a->is_allowed ? OUT_YELLOW : OUT_RED, a->name), a->count,
	       a->meaning, a->is_allowed ? "; the settings allow it" : "");
	for (int64_t i = 0; i < i64_min(a->count, ANOMALY_EXAMPLES_MAX); i++)
		printf("  %s\n", text_of_user(cli, a->examples[i]));
	if (a->count > ANOMALY_EXAMPLES_MAX)
		printf("  and %" PRId64 " more\n", a->count - ANOMALY_EXAMPLES_MAX);
}

static void print_verdict(struct cli *cli, const struct check_result *r, const char *history_path,
			  const char *report_path)
{
	print_counts(cli, r);
	printf("%-18s ", "health");
	report_write_health(stdout, r);
	if (r->health.why_unanswered && r->health.n_unanswered == r->health.n_samples)
		printf("%-18s %s\n", "", text_of_user(cli, r->health.why_unanswered));
	printf("%-18s ", "checked for");
	report_write_checked(stdout, r);
	print_faults(cli, r);
	for (size_t i = 0; i < r->n_anomalies; i++)
		print_anomaly(cli, &r->anomalies[i]);
	printf("\n%-18s %s\n", "history", text_of_user(cli, history_path));
	if (report_path)
		printf("%-18s %s\n", "report", text_of_user(cli, report_path));
	printf("%s: %s\n", text_colored(cli, statuses[r->status].color, statuses[r->status].title),
	       text_of_user(cli, summarize(cli, r)));
}

/* ---- for programs --------------------------------------------------------------------------- */

static void put_anomalies(struct json *j, const struct check_result *r)
{
	json_array(j, "anomalies");
	for (size_t i = 0; i < r->n_anomalies; i++) {
		const struct anomaly *a = &r->anomalies[i];

		json_object(j, NULL);
		json_str(j, "type", str_of(a->name));
		json_i64(j, "count", a->count);
		json_bool(j, "allowed", a->is_allowed);
		json_array(j, "examples");
		for (int64_t k = 0; k < i64_min(a->count, ANOMALY_EXAMPLES_MAX); k++)
			json_str(j, NULL, str_of(a->examples[k]));
		json_close(j);
		json_close(j);
	}
	json_close(j);
}

static void put_faults(struct json *j, const struct check_result *r)
{
	json_array(j, "faults");
	for (size_t i = 0; i < r->n_faults; i++) {
		const struct checked_fault *f = &r->faults[i];

		json_object(j, NULL);
		json_str(j, "type", f->type);
		json_str(j, "target", f->target);
		json_i64(j, "at_ms", (f->at_us - r->start_us) / 1000);
		if (f->end_us < 0)
			json_str(j, "duration_ms", (struct str){ 0 });
		else
			json_i64(j, "duration_ms", (f->end_us - f->at_us) / 1000);
		json_f64(j, "outage_ms", (double)f->outage_us / 1000);
		json_bool(j, "unnoticed", f->is_unnoticed);
		json_close(j);
	}
	json_close(j);
}

static void put_other_outages(struct json *j, const struct check_result *r)
{
	json_array(j, "other_outages");
	for (size_t i = 0; i < r->n_others; i++) {
		json_object(j, NULL);
		json_i64(j, "at_ms", (r->others[i].at_us - r->start_us) / 1000);
		json_f64(j, "outage_ms", (double)(r->others[i].end_us - r->others[i].at_us) / 1000);
		json_close(j);
	}
	json_close(j);
}

static void put_summaries(struct json *j, const char *key, const struct fault_summary *v, size_t n)
{
	json_array(j, key);
	for (size_t i = 0; i < n; i++) {
		json_object(j, NULL);
		json_str(j, "type", v[i].type);
		json_i64(j, "count", v[i].count);
		if (str_null(v[i].reason))
			json_f64(j, "longest_outage_ms", (double)v[i].outage_us / 1000);
		else
			json_str(j, "reason", v[i].reason);
		json_close(j);
	}
	json_close(j);
}

static void put_queue(struct json *j, const struct check_result *r)
{
	if (!r->has_queue) {
		json_str(j, "queue", (struct str){ 0 });
		return;
	}
	json_object(j, "queue");
	json_i64(j, "delivered", r->queue.n_delivered);
	json_i64(j, "redelivered", r->queue.n_redelivered);
	json_i64(j, "accepted", r->queue.n_accepted);
	json_i64(j, "released", r->queue.n_released);
	json_i64(j, "rejected", r->queue.n_rejected);
	json_i64(j, "dead_letters", r->queue.n_dead_letters);
	json_close(j);
}

static void put_health(struct json *j, const struct health_counts *h)
{
	json_object(j, "health");
	json_i64(j, "samples", h->n_samples);
	json_i64(j, "alarms", h->n_alarms);
	json_i64(j, "unanswered", h->n_unanswered);
	json_i64(j, "alarms_judged", h->n_alarms_judged);
	json_array(j, "compared");
	for (int i = 0; i < SUBJECT_CLUSTER; i++)
		if (h->is_compared[i])
			json_str(j, NULL, str_of(health_subject_names[i]));
	json_close(j);
	json_close(j);
}

static void print_json(struct cli *cli, const struct check_result *r, const char *history_path,
		       const char *report_path)
{
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("ChaosVerdict"));
	json_i64(&j, "version", 1);
	json_str(&j, "result", str_of(statuses[r->status].key));
	json_str(&j, "reason", str_of(r->status == CHECK_PASSED ? NULL : summarize(cli, r)));
	json_i64(&j, "sent", r->n_sent);
	json_i64(&j, "acknowledged", r->n_acknowledged);
	json_i64(&j, "failed", r->n_failed);
	json_i64(&j, "rolled_back", r->n_rolled_back);
	json_i64(&j, "unknown", r->n_unknown);
	json_i64(&j, "read", r->n_read);
	json_i64(&j, "read_from_store", r->n_read_from_store);
	json_i64(&j, "lost", r->counts[ANOMALY_LOST]);
	json_i64(&j, "duplicated", r->counts[ANOMALY_DUPLICATED]);
	json_i64(&j, "reordered", r->counts[ANOMALY_REORDERED]);
	json_i64(&j, "torn_transactions", r->counts[ANOMALY_TORN_TXN]);
	json_i64(&j, "transactions_committed", r->n_committed);
	json_i64(&j, "transactions_aborted", r->n_aborted);
	json_i64(&j, "replicas_compared", r->n_compared);
	json_i64(&j, "duration_ms", (r->end_us - r->start_us) / 1000);
	json_f64(&j, "longest_outage_ms", (double)r->outage_us / 1000);
	json_object(&j, "info");
	for (size_t i = 0; i < r->n_infos; i++)
		json_str(&j, r->infos[i].name.at, r->infos[i].text);
	json_close(&j);
	put_queue(&j, r);
	put_health(&j, &r->health);
	put_anomalies(&j, r);
	json_array(&j, "checked");
	for (size_t i = 0; i < r->n_checked; i++)
		json_str(&j, NULL, str_of(r->checked[i]));
	json_close(&j);
	put_faults(&j, r);
	put_summaries(&j, "fault_types", r->injected, r->n_injected);
	put_summaries(&j, "skipped_faults", r->skipped, r->n_skipped);
	put_other_outages(&j, r);
	json_str(&j, "history", str_of(history_path));
	json_str(&j, "report", str_of(report_path));
	json_close(&j);
	json_end(&j);
}

/* ---- files ---------------------------------------------------------------------------------- */

static bool is_same_file(const char *a, const char *b)
{
	struct stat x, y;

	return !stat(a, &x) && !stat(b, &y) && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static int write_report(struct cli *cli, const struct check_result *r, const char *path)
{
	FILE *out = fopen(path, "we");

	if (out) {
		report_write_page(out, r, statuses[r->status].title, summarize(cli, r));
		bool has_failed = ferror(out);

		if (!fclose(out) && !has_failed)
			return CLI_OK;
	}
	const char *cause = strerror(errno);

	return cli_fail(cli, CLI_USAGE, "cannot write the report %s: %s", text_of_user(cli, path),
			cause);
}

static int present_result(struct cli *cli, const struct check_result *r, const char *history_path,
			  const char *report_path)
{
	int report_code = report_path ? write_report(cli, r, report_path) : CLI_OK;

	if (cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL)
		print_json(cli, r, history_path, report_code ? NULL : report_path);
	else
		print_verdict(cli, r, history_path, report_code ? NULL : report_path);
	return statuses[r->status].code ? (int)statuses[r->status].code : report_code;
}

int verdict_check_file(struct cli *cli, const char *history_path, const char *report_path)
{
	const char *shown_path = text_of_user(cli, history_path);
	char why[512];
	struct text error;
	int code;

	if (report_path && is_same_file(history_path, report_path))
		return cli_fail(cli, CLI_USAGE,
				"the report would replace the history %s; choose another name",
				shown_path);
	text_init(&error, why, sizeof why);
	struct checker *c = checker_new();
	struct history_reader reader = { .on_event = checker_add_event,
					 .user = c,
					 .error = &error };
	enum err e = history_read_file(&reader, history_path);

	if (e && error.n)
		code = cli_fail(cli, CLI_USAGE, "%s, line %" PRId64 ": %s", shown_path, reader.line,
				why);
	else if (e)
		code = cli_fail(cli, e == ERR_NOT_FOUND ? CLI_MISSING : CLI_USAGE,
				"cannot read the history %s: %s", shown_path, err_text(e));
	else
		code = present_result(cli, checker_finish(c, reader.is_cut), history_path,
				      report_path);
	checker_free(c);
	return code;
}

int verdict_run_check(struct cli *cli)
{
	const char *path = cli->args[0];
	struct stat st;

	if (!stat(path, &st) && S_ISDIR(st.st_mode))
		path = arena_printf(&cli->mem, "%s/history", path).at;
	return verdict_check_file(cli, path, cli_flag(cli, "report"));
}

static void note_success(struct chaos_progress *p, const struct history_event *e)
{
	static const enum history_kind kinds[N_PROGRESS_ACTIVITIES] = {
		[PROGRESS_WRITE] = HISTORY_SEND,
		[PROGRESS_READ] = HISTORY_READ,
		[PROGRESS_COMMIT] = HISTORY_COMMIT,
		[PROGRESS_ACCEPT] = HISTORY_ACCEPT,
	};
	int64_t *times = p->success_us[i32_min(e->topic, PROGRESS_TOPICS - 1)];

	if (e->kind == HISTORY_COMMIT && e->offset == 0) /* of a witness, not of a member */
		return;
	for (int i = 0; i < N_PROGRESS_ACTIVITIES; i++)
		if (e->kind == kinds[i])
			times[i] = i64_max(times[i], e->began_us ? e->began_us : e->at_us);
}

static bool count_event(struct history_reader *reader, const struct history_event *e)
{
	struct chaos_progress *p = reader->user;

	if (e->outcome == HISTORY_OK)
		note_success(p, e);
	if (e->kind == HISTORY_HEALTH &&
	    str_eq(e->name, str_of(health_subject_names[SUBJECT_CLUSTER])))
		p->health_us[e->outcome] = e->began_us;
	p->n_read += e->kind == HISTORY_READ || e->kind == HISTORY_DELIVER;
	if (e->kind == HISTORY_SEND && e->outcome == HISTORY_OK) {
		p->n_acknowledged++;
		p->last_acknowledged_us = i64_max(p->last_acknowledged_us, e->at_us);
	} else if (e->kind == HISTORY_SEND) {
		p->n_failed++;
	}
	return true;
}

void verdict_update_progress(const char *history_path, struct chaos_progress *p)
{
	char why[512];
	struct text error;
	struct history_reader reader = {
		.on_event = count_event, .user = p, .position = p->position, .error = &error
	};

	text_init(&error, why, sizeof why);
	/* The counts stop at an error, which the final check reports. */
	(void)!history_read_file(&reader, history_path);
	p->position = reader.position;
}
