/* backup_retention.h - selects the generations that a retention policy keeps.  It does no I/O.
 *
 * The rules count periods that have a generation, not periods before now, so neither a pause in the
 * backups nor a wrong clock expires the history. */
#pragma once
#include "common/base/base.h"

/* Manifests store the counts in this order. */
enum keep_rule { KEEP_LAST, KEEP_DAILY, KEEP_WEEKLY, KEEP_MONTHLY, KEEP_RULES };

struct backup_policy {
	int64_t counts[KEEP_RULES]; /* 0: the rule is off; without any rule, everything is kept */
};

struct backup_generation {
	int64_t number, time_ms;
	bool is_partial; /* its run left out a topic */
	unsigned rules;  /* the result: a bit for each rule that keeps it; 0: it may be deleted */
};

bool backup_retention_has_rules(const struct backup_policy *);
/* Sets `rules` of the generations, which ascend by number.  The newest one and the newest complete
 * one are always kept.  Partial generations do not count towards any rule. */
void backup_retention_select(const struct backup_policy *, struct backup_generation *, int n);
