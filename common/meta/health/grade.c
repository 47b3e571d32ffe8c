/* grade.c - see grade.h. */
#include "common/meta/health/grade.h"

enum grade grade_combine(enum grade a, enum grade b)
{
	if (a == GRADE_CRITICAL || b == GRADE_CRITICAL)
		return GRADE_CRITICAL;
	return a > b ? a : b;
}

const char *grade_text(enum grade g)
{
	static const char *const words[] = { "ok", "warning", "critical", "unknown" };

	return words[g];
}
