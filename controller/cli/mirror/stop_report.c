#include "controller/cli/mirror/stop_report.h"

#include <stdio.h>

void stop_report_begin(struct stop_report *r, struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "CHECK", "check", OUT_LEFT },
		{ "RESULT", "result", OUT_LEFT },
		{ "SUBJECT", "subject", OUT_LEFT },
		{ "DETAIL", "detail", OUT_LEFT },
	};

	*r = (struct stop_report){ 0 };
	out_begin(&r->out, cli, "MirrorSourceCheckList", columns, ARRAY_LEN(columns));
}

void stop_report_begin_check(struct stop_report *r, const char *check)
{
	r->check = check;
	r->check_grade = GRADE_OK;
}

void stop_report_add_row(struct stop_report *r, int code, struct str subject, const char *detail)
{
	enum grade grade = code == CLI_OK ? GRADE_OK : GRADE_UNKNOWN;

	if (code == CLI_UNSAFE)
		grade = GRADE_CRITICAL;
	else if (!r->unknown_code)
		r->unknown_code = code;
	r->check_grade = grade_combine(r->check_grade, grade);
	r->grade = grade_combine(r->grade, grade);
	out_z(&r->out, r->check);
	r->out.color = code ? OUT_RED : OUT_PLAIN;
	out_z(&r->out, grade == GRADE_CRITICAL ? "failed" : grade_text(grade));
	out_str(&r->out, subject);
	out_z(&r->out, detail);
}

void stop_report_end_check(struct stop_report *r, struct str covered)
{
	if (r->check_grade == GRADE_OK)
		stop_report_add_row(r, CLI_OK, (struct str){ 0 }, covered.at);
}

int stop_report_end(struct stop_report *r)
{
	struct cli *cli = r->out.cli;

	out_end(&r->out);
	if (r->grade == GRADE_CRITICAL)
		return cli_fail(cli, CLI_UNSAFE, "no: the source is still needed");
	if (r->grade != GRADE_OK)
		return cli_fail(cli, (enum cli_exit)r->unknown_code,
				"unknown: keep the source until everything can be checked");
	if (out_is_for_people(cli))
		puts("yes: the source can be stopped");
	return CLI_OK;
}
