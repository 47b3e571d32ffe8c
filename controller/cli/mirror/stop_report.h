/* stop_report.h - the rows and the verdict of `weir mirror can-stop-source`. */
#pragma once
#include "common/meta/health/grade.h"
#include "controller/cli/base/out.h"

struct stop_report {
	struct out out;
	const char *check; /* to which rows are being added */
	enum grade check_grade, grade;
	int unknown_code; /* of the first unknown row */
};

void stop_report_begin(struct stop_report *, struct cli *);
void stop_report_begin_check(struct stop_report *, const char *check);
/* `code` is CLI_OK for a remark, CLI_UNSAFE for a failure, and else tells why the result is
 * unknown.  `subject` may be null. */
void stop_report_add_row(struct stop_report *, int code, struct str subject, const char *detail);
/* If the check has passed, adds a row that says how much it has covered. */
void stop_report_end_check(struct stop_report *, struct str covered);
/* Prints the rows and the verdict, and returns the exit code. */
must_check int stop_report_end(struct stop_report *);
