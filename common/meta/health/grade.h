/* grade.h - the outcome of every check: ok, failed (warning or critical), or unknown.
 *
 * Ok needs a recent observation of everything that the check covers.  Evidence that is stale,
 * hidden by ACLs, unreachable or not compared gives unknown, always with the reason. */
#pragma once

/* Nagios' plugin codes, too.  Their order is not that of their severity: use grade_combine. */
enum grade { GRADE_OK, GRADE_WARNING, GRADE_CRITICAL, GRADE_UNKNOWN };

/* Returns the worse one.  Unknown may hide anything, so only critical is worse. */
enum grade grade_combine(enum grade, enum grade);
const char *grade_text(enum grade); /* "ok", "warning", "critical", "unknown" */
