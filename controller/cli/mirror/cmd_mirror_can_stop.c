/* cmd_mirror_can_stop.c - `weir mirror can-stop-source`: everything that the source has now must be
 * here, unless an operator has left it out. */
#include "controller/cli/mirror/cmd_mirror.h"
#include "controller/cli/mirror/cmd_mirror_verify.h"
#include "controller/cli/mirror/source_activity.h"
#include "controller/cli/mirror/source_topics.h"
#include "controller/cli/mirror/verify_groups.h"

static void judge_uncopied_topic(struct stop_report *r, const struct listed_topic *t)
{
	struct str name = t->metadata->name;

	if (t->is_excluded)
		stop_report_add_row(r, CLI_OK, name, "left out by --exclude-topics");
	else if (t->coverage == COVERAGE_DELETED)
		stop_report_add_row(r, CLI_OK, name, "left out: its copy was deleted here");
	else if (t->coverage == COVERAGE_OTHER_MIRROR)
		stop_report_add_row(r, CLI_FAILED, name,
				    "another mirror has its copy: check that one, and add the name "
				    "to this one's --exclude-topics");
	else
		stop_report_add_row(r, CLI_UNSAFE, name,
				    arena_printf(&r->out.cli->mem, "it has no copy: %s",
						 t->is_selected
							 ? mirror_coverage_explain(t->coverage)
							 : "add it to --topics or --exclude-topics")
					    .at);
}

static void check_topics(struct stop_report *r, const struct mirror_state *m,
			 struct cluster_probe *source)
{
	struct listed_topics all = source_topics_list(source, m->record, m->view.image);
	int code = source_topics_check_visible(source, NULL);
	int32_t n_copied = 0;

	stop_report_begin_check(r, "topics");
	if (code)
		stop_report_add_row(r, code, STR("the source"), source->problem);
	for (int32_t i = 0; i < all.n; i++)
		if (all.v[i].coverage == COVERAGE_COPY)
			n_copied++;
		else
			judge_uncopied_topic(r, &all.v[i]);
	for (int i = 0; i < m->n_topics; i++)
		if (!mirrored_topic_is_switched(&m->topics[i]))
			stop_report_add_row(r, CLI_UNSAFE, m->topics[i].image->name,
					    "it is still read-only here: see weir mirror promote");
	stop_report_end_check(
		r, arena_printf(&m->cli->mem, "%d of %d are copied and switched", n_copied, all.n));
}

static void check_clients(struct stop_report *r, const struct source_activity *a)
{
	stop_report_begin_check(r, "clients");
	if (a->problem)
		stop_report_add_row(r, a->code, STR("the source"), a->problem);
	for (int32_t i = 0; i < a->n_growing; i++)
		stop_report_add_row(r, CLI_UNSAFE, str_of(a->growing[i].name),
				    "records still arrive at the source");
	for (int32_t i = 0; i < a->n_producers; i++)
		if (a->producers[i].has_open_transaction)
			stop_report_add_row(
				r, CLI_UNSAFE,
				str_of(name_list_format(&a->producers[i].partitions, &a->cli->mem)),
				"a transaction is open at the source");
	for (int32_t i = 0; i < a->n_groups; i++)
		stop_report_add_row(r, CLI_UNSAFE, a->groups[i].name,
				    "the group has members at the source");
	stop_report_end_check(r, STR("no writes, open transactions or group members"));
}

static int check_source(const struct mirror_state *m, struct source_activity *a, int64_t rate)
{
	struct stop_report r;

	if (!a->is_reached)
		return cli_fail(m->cli, (enum cli_exit)a->code,
				"unknown: the source cannot be checked: %s", a->problem);
	stop_report_begin(&r, m->cli);
	check_topics(&r, m, &a->probe);
	check_clients(&r, a);
	verify_groups(&r, m, &a->probe);
	if (r.grade == GRADE_OK) {
		verify_final_records(&r, m, &a->source.cli, rate);
	} else { /* it can take hours, and cannot make the answer a yes */
		stop_report_begin_check(&r, "records");
		stop_report_add_row(&r, CLI_FAILED, (struct str){ 0 },
				    "not compared until the other checks pass");
	}
	return stop_report_end(&r);
}

int cmd_mirror_can_stop_source(struct cli *cli)
{
	struct source_activity activity = { 0 };
	struct mirror_state m = { 0 };
	int64_t rate;
	int code = verify_read_rate(cli, &rate);

	code = code ? code : mirror_state_load(cli, &m);
	code = code ? code : mirror_state_require_record(&m);
	code = code ? code : source_activity_read(&activity, &m);
	code = code ? code : check_source(&m, &activity, rate);
	source_activity_free(&activity);
	mirror_state_free(&m);
	return code;
}
