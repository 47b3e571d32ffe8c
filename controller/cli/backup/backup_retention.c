/* backup_retention.c - see backup_retention.h. */
#include "controller/cli/backup/backup_retention.h"

#include "common/base/map.h"

#include <time.h>

#define DAY_S 86400
#define EPOCH_WEEKDAY 3 /* 1970 began on a Thursday, and weeks begin on Monday */

static int64_t find_period(enum keep_rule rule, int64_t time_ms)
{
	time_t seconds = i64_max(time_ms, 0) / 1000;
	struct tm tm;

	if (rule == KEEP_DAILY)
		return seconds / DAY_S;
	if (rule == KEEP_WEEKLY)
		return (seconds / DAY_S + EPOCH_WEEKDAY) / 7;
	return gmtime_r(&seconds, &tm) ? 12ll * tm.tm_year + tm.tm_mon : -1;
}

static void select_by_period(enum keep_rule rule, int64_t count, struct backup_generation *v, int n)
{
	struct map periods;

	map_init(&periods, 0);
	for (int i = n - 1; i >= 0 && periods.n < count; i--) {
		uint64_t period = (uint64_t)find_period(rule, v[i].time_ms);

		if (v[i].is_partial || map_find(&periods, period))
			continue;
		map_put(&periods, period, &v[i]);
		v[i].rules |= 1u << rule;
	}
	map_fini(&periods);
}

bool backup_retention_has_rules(const struct backup_policy *policy)
{
	for (int rule = 0; rule < KEEP_RULES; rule++)
		if (policy->counts[rule] > 0)
			return true;
	return false;
}

void backup_retention_select(const struct backup_policy *policy, struct backup_generation *v, int n)
{
	int64_t left =
		backup_retention_has_rules(policy) ? i64_max(policy->counts[KEEP_LAST], 1) : n;

	for (int i = n - 1; i >= 0; i--) {
		v[i].rules = left > 0 ? 1u << KEEP_LAST : 0;
		left -= !v[i].is_partial;
	}
	for (enum keep_rule rule = KEEP_DAILY; rule < KEEP_RULES; rule++)
		select_by_period(rule, policy->counts[rule], v, n);
}
