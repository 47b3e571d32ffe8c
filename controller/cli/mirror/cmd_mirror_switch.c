/* cmd_mirror_switch.c - weir mirror promote and failover. */
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/mirror/cmd_mirror.h"
#include "controller/cli/mirror/open_transactions.h"
#include "controller/cli/mirror/source_activity.h"
#include "controller/cli/mirror/switch_coverage.h"
#include "controller/cli/mirror/switch_wait.h"
#include "controller/cli/model/recheck.h"

#include <stdio.h>

#define STOPPED_SHOWN_MAX 10

struct switched_topic {
	const char *name, *state;
	struct str reason;
	struct mirror_lag lag;
};

struct switch_run {
	struct cli *cli;
	struct mirror_state m;
	bool is_failover, is_dry;
	int64_t timeout_ms;
	struct switched_topic *topics; /* by name; in cli->mem, so they outlast the state */
	int n_topics;
	struct open_transactions transactions;
	struct map shown_cautions;
	struct source_activity activity; /* its cli is NULL unless it was read */
};

/* Takes the topics' states.  A lag that is no longer reported stays as it was last known. */
static void take_topics(struct switch_run *s)
{
	const struct switched_topic *old = s->topics;
	int n_old = s->n_topics, at = 0;

	s->n_topics = s->m.n_topics;
	s->topics = arena_must(&s->cli->mem, sizeof(*s->topics) * (size_t)s->n_topics + 1);
	for (int i = 0; i < s->n_topics; i++) {
		const struct mirrored_topic *t = &s->m.topics[i];
		struct switched_topic *to = &s->topics[i];

		*to = (struct switched_topic){ t->name, mirror_state_name(t->state),
					       arena_str(&s->cli->mem, t->image->mirror->reason),
					       mirrored_topic_sum_lag(t) };
		while (at < n_old && strcmp(old[at].name, t->name) < 0)
			at++;
		if (t->state == TOPIC_STATE(PROMOTED))
			to->lag = (struct mirror_lag){ .source_age_ms = -1 };
		else if (to->lag.records < 0 && at < n_old && strcmp(old[at].name, t->name) == 0)
			to->lag = old[at].lag;
	}
}

/* ---- output ---------------------------------------------------------------------------------- */

static void print_topics(const struct switch_run *s)
{
	const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		MIRROR_LAG_COLUMNS,
		{ "SOURCE SILENT FOR", "source_age_ms",
		  OUT_RIGHT | (s->is_failover ? 0 : OUT_WIDE) },
	};
	struct out o;

	out_begin(&o, s->cli, "MirrorSwitchTopics", columns, ARRAY_LEN(columns));
	for (const struct switched_topic *t = s->topics; t < s->topics + s->n_topics; t++) {
		out_z(&o, t->name);
		out_z(&o, t->state);
		mirror_lag_add_cells(&o, t->lag);
		if (t->lag.source_age_ms < 0)
			out_none(&o);
		else
			out_duration(&o, t->lag.source_age_ms);
	}
	out_end(&o);
}

static void write_report(const struct switch_run *s)
{
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("MirrorSwitch"));
	json_i64(&j, "version", 1);
	json_str(&j, "name", str_of(s->cli->args[0]));
	json_bool(&j, "dry_run", s->is_dry);
	json_array(&j, "topics");
	for (const struct switched_topic *t = s->topics; t < s->topics + s->n_topics; t++) {
		json_object(&j, NULL);
		json_str(&j, "topic", str_of(t->name));
		json_str(&j, "state", str_of(t->state));
		json_str(&j, "reason", t->reason.n > 0 ? t->reason : (struct str){ 0 });
		mirror_lag_write_json(&j, t->lag);
		mirror_write_known(&j, "source_age_ms", t->lag.source_age_ms);
		json_close(&j);
	}
	json_close(&j);
	open_transactions_write_json(&j, s->cli, &s->transactions);
	if (s->activity.cli)
		source_activity_write_json(&j, "source", &s->activity);
	else
		json_str(&j, "source", (struct str){ 0 });
	json_close(&j);
	json_end(&j);
}

static void print_report(const struct switch_run *s)
{
	if (s->cli->format == FORMAT_JSON) {
		write_report(s);
		return;
	}
	print_topics(s);
	if (!out_is_for_people(s->cli))
		return;
	if (s->is_failover) {
		open_transactions_print(s->cli, &s->transactions);
		puts("The lag is the last one known: later records of the source are missing too.\n"
		     "A transaction that is committed here may lack partitions that had "
		     "copied none of it, or its consumer offsets.");
	}
	if (s->activity.cli)
		source_activity_print(&s->activity);
	fflush(stdout);
}

/* ---- the steps ------------------------------------------------------------------------------- */

/* A promotion that has begun is only waited for, and judged at its end. */
static int check_promotion(struct switch_run *s)
{
	int code = switch_check_not_stopped(&s->m);

	code = code ? code : mirror_state_require_visible(&s->m);
	if (code || (s->m.record->is_ended && !s->is_dry))
		return code;
	code = switch_check_noted_topics(&s->m, CLI_UNSAFE);
	if (!code && s->activity.is_reached)
		code = switch_check_listed_topics(&s->m, &s->activity.probe);
	return code;
}

/* The brokers carry it out, so the source is contacted only if the command line says how. */
static int prepare_promotion(struct switch_run *s)
{
	bool has_source = cli_flag(s->cli, "from") || cli_flag(s->cli, "source-config") ||
			  cli_flag(s->cli, "source-profile");
	int code = has_source && s->cli->n_args == 1 ? source_activity_read(&s->activity, &s->m)
						     : CLI_OK;

	code = code ? code : check_promotion(s);
	s->activity.cli = NULL; /* it will be out of date in the report */
	return code;
}

/* A failover expects that the source is gone. */
static int show_dry_run(struct switch_run *s)
{
	int code = source_activity_read(&s->activity, &s->m);

	if (code)
		return code;
	print_report(s);
	if (out_is_for_people(s->cli))
		puts("Nothing was changed.");
	code = s->is_failover ? CLI_OK : check_promotion(s);
	code = code ? code : mirror_state_require_reports(&s->m);
	if (code || s->is_failover || !s->activity.problem)
		return code;
	return cli_fail(s->cli, (enum cli_exit)s->activity.code,
			"the source could not be checked: %s", s->activity.problem);
}

static bool was_shown(const struct mirror_state *shown, const struct mirrored_topic *t)
{
	const struct image_topic *was = image_topic_by_id(shown->view.image, t->image->id);

	return was && mirror_topic_is_read_only(was) &&
	       (was->mirror->state == TOPIC_STATE(SEALED)) == (t->state == TOPIC_STATE(SEALED));
}

/* A topic that has become a copy during the prompt would be writable in both clusters. */
static int confirm_failover(const struct switch_run *s, const char *what)
{
	struct mirror_state now;
	int code = confirm(s->cli, what, s->m.name, NULL);

	if (code || cli_switch(s->cli, "yes"))
		return code;
	code = mirror_state_load(s->cli, &now);
	for (int i = 0; !code && i < now.n_topics; i++)
		if (!mirrored_topic_is_switched(&now.topics[i]) &&
		    !was_shown(&s->m, &now.topics[i]))
			code = recheck_refuse(
				s->cli,
				arena_printf(&s->cli->mem, "topic %s became %s", now.topics[i].name,
					     now.topics[i].state == TOPIC_STATE(SEALED) ? "sealed"
											: "a copy")
					.at);
	mirror_state_free(&now);
	return code;
}

static bool has_unswitched_topics(const struct mirror_state *m)
{
	for (int i = 0; i < m->n_topics; i++)
		if (!mirrored_topic_is_switched(&m->topics[i]))
			return true;
	return false;
}

/* A promotion loses nothing, so scripts need no --yes for it. */
static int ask_operator(struct switch_run *s)
{
	if (!has_unswitched_topics(&s->m) || cli_switch(s->cli, "yes") ||
	    (!s->is_failover && !confirm_is_interactive(s->cli)))
		return CLI_OK;
	if (out_is_for_people(s->cli))
		print_report(s);
	return s->is_failover ? confirm_failover(s, "fail over mirror")
			      : confirm(s->cli, "promote mirror", s->m.name, NULL);
}

static int judge_outcome(const struct switch_run *s)
{
	int code = CLI_OK, n_switched = 0;

	for (const struct mirrored_topic *t = s->m.topics; t < s->m.topics + s->m.n_topics; t++) {
		struct str reason = t->image->mirror->reason;

		if (mirrored_topic_is_switched(t))
			n_switched++;
		else if (!mirrored_topic_is_switching(t))
			code = cli_fail(s->cli, CLI_UNSAFE, "%s is %s, and still read-only: %s",
					t->name, mirror_state_name(t->state),
					reason.n > 0 ? cli_z(s->cli, reason)
						     : "see weir mirror describe");
		else if (!cli_switch(s->cli, "no-wait"))
			code = cli_fail(
				s->cli, CLI_UNREACHABLE,
				"the switch of %s is not over, and goes on; see: weir mirror "
				"describe %s",
				t->name, s->m.name);
	}
	if (code)
		return n_switched > 0 ? CLI_PARTLY : code;
	if (s->is_failover || s->cli->n_args > 1 || cli_switch(s->cli, "no-wait"))
		return mirror_state_require_visible(&s->m);
	code = mirror_state_require_reports(&s->m);
	return code ? code : switch_check_noted_topics(&s->m, CLI_PARTLY);
}

static int carry_out(struct switch_run *s, Weir__AlterMirrorTopics *orders, const char *verb)
{
	int code;

	orders->validate_only = false;
	if ((code = ask_operator(s)) || (code = mirror_send_orders(s->cli, orders, verb)))
		return code;
	if (cli_switch(s->cli, "no-wait")) {
		code = mirror_state_reload(&s->m);
	} else {
		if (!s->is_failover && out_is_for_people(s->cli))
			fprintf(stderr,
				"promoting; it goes on if this command ends, and "
				"weir mirror resume %s cancels it\n",
				s->m.name);
		code = switch_wait(&s->m, s->timeout_ms, &s->shown_cautions);
	}
	if (code)
		return code;
	take_topics(s);
	if (s->is_failover)
		open_transactions_collect(&s->transactions, &s->m);
	print_report(s);
	return judge_outcome(s);
}

static void warn_of_paused_copies(const struct mirror_state *m)
{
	int n_paused = 0;

	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		n_paused += t->state == TOPIC_STATE(PAUSED) ||
			    (t->state == TOPIC_STATE(ACTIVE) && m->record->is_paused);
	if (n_paused > 0)
		fprintf(stderr,
			"warning: copying is paused for %d of %d topics, so their configs may be "
			"out of date, and retention will apply them after the failover. If the "
			"source is reachable, first run: weir mirror resume %s\n",
			n_paused, m->n_topics, m->name);
}

static void warn_of_stopped_partitions(const struct mirror_state *m)
{
	int n = 0;

	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		for (int32_t p = 0; !mirrored_topic_is_switched(t) && p < t->image->n_partitions;
		     p++)
			if (mirror_report_is_stopped(t->reports[p]) && ++n <= STOPPED_SHOWN_MAX)
				fprintf(stderr,
					"warning: %s-%d is stopped, and fails over as it is: %s\n",
					t->name, p,
					text_of_user_str(m->cli, t->reports[p]->reason));
	if (n > STOPPED_SHOWN_MAX)
		fprintf(stderr,
			"warning: %d more partitions are stopped; see: weir mirror describe %s\n",
			n - STOPPED_SHOWN_MAX, m->name);
}

/* Records and offsets are copied separately, so a copy without lag can still lack its offsets. */
static void warn_of_uncopied_offsets(const struct mirror_state *m)
{
	bool is_unknown = !m->manager || m->manager->offsets_age_ms < 0;

	if (str_of(m->record->groups).n == 0 || !has_unswitched_topics(m) ||
	    (!is_unknown && !m->manager->has_new_copies))
		return;
	fprintf(stderr,
		"warning: %s. A consumer without a valid offset applies auto.offset.reset, which "
		"can skip records: check the groups with weir groups describe before you start "
		"their consumers here\n",
		is_unknown ? "it is unknown whether the groups' offsets were copied"
			   : "a topic began to follow after the groups' offsets were last copied");
}

/* A copy follows the configs with which a restore keeps producers away from its source. */
static void warn_of_unfinished_restores(const struct mirror_state *m)
{
	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		if (str_eq(image_topic_config(t->image, STR("max.message.bytes")), STR("0")))
			fprintf(stderr,
				"warning: %s has max.message.bytes=0, and will refuse all writes. "
				"Its source was probably being restored from a backup, so records "
				"may be missing; see: weir configs list topics/%s\n",
				t->name, t->name);
}

static int switch_topics(struct switch_run *s)
{
	const char *verb = s->is_failover ? "fail over" : "promote";
	Weir__AlterMirrorTopics *orders =
		mirror_orders_from_args(s->cli, s->is_failover ? ORDER(FAIL_OVER) : ORDER(PROMOTE));
	int code;

	orders->has_timeout_ms = orders->validate_only = true;
	orders->timeout_ms = s->timeout_ms;
	if ((code = mirror_state_require_record(&s->m)) ||
	    (code = mirror_send_orders(s->cli, orders, verb)))
		return code;
	mirror_state_read_reports(&s->m);
	switch_print_cautions(&s->m, &s->shown_cautions);
	switch_warn_of_store_problems(&s->m);
	warn_of_unfinished_restores(&s->m);
	take_topics(s);
	if (s->is_failover) {
		warn_of_paused_copies(&s->m);
		warn_of_stopped_partitions(&s->m);
		warn_of_uncopied_offsets(&s->m);
		open_transactions_collect(&s->transactions, &s->m);
		open_transactions_find_commits(&s->transactions, &s->m);
	}
	if (s->is_dry)
		return show_dry_run(s);
	if (!s->is_failover && (code = prepare_promotion(s)))
		return code;
	return carry_out(s, orders, verb);
}

/* For the day when the other cluster dies during a reversal. */
static int lift_seals(struct switch_run *s)
{
	Weir__AlterMirrorTopics *orders =
		mirror_orders_new(s->cli, s->m.name, ORDER(FAIL_OVER), s->m.n_topics);
	int code;

	take_topics(s);
	s->n_topics = 0;
	for (int i = 0; i < s->m.n_topics; i++)
		if (s->m.topics[i].state == TOPIC_STATE(SEALED)) {
			mirror_orders_add_topic(s->cli, orders, s->topics[i].name, 0);
			s->topics[s->n_topics] = s->topics[i];
			s->topics[s->n_topics++].state = s->is_dry ? "sealed" : "unsealed";
		}
	fprintf(stderr,
		"warning: a reversal has sealed these topics. If the other cluster has promoted "
		"them, both will take writes. While it is reachable, run there instead: weir "
		"mirror reverse %s --undo\n",
		s->m.name);
	if (!s->is_dry && ((code = confirm_failover(s, "lift the seal of mirror")) ||
			   (code = mirror_send_orders(s->cli, orders, "fail over"))))
		return code;
	s->is_failover = false;
	print_report(s);
	return CLI_OK;
}

static bool has_only_sealed_topics(const struct mirror_state *m)
{
	int n_sealed = 0, n_read_only = 0;

	for (int i = 0; i < m->n_topics; i++) {
		n_sealed += m->topics[i].state == TOPIC_STATE(SEALED);
		n_read_only += !mirrored_topic_is_switched(&m->topics[i]);
	}
	return n_sealed > 0 && n_sealed == n_read_only;
}

static int run_switch(struct cli *cli, bool is_failover)
{
	struct switch_run s = { .cli = cli,
				.is_failover = is_failover,
				.is_dry = cli_switch(cli, "dry-run") };
	int code;

	if (!switch_read_timeout(cli, &s.timeout_ms))
		return CLI_USAGE;
	map_init(&s.shown_cautions, 0);
	if (!(code = mirror_state_load(cli, &s.m)))
		code = is_failover && has_only_sealed_topics(&s.m) ? lift_seals(&s)
								   : switch_topics(&s);
	map_fini(&s.shown_cautions);
	source_activity_free(&s.activity);
	mirror_state_free(&s.m);
	return code;
}

int cmd_mirror_promote(struct cli *cli)
{
	return run_switch(cli, false);
}

int cmd_mirror_failover(struct cli *cli)
{
	return run_switch(cli, true);
}
