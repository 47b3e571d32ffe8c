/* findings.c - see findings.h. */
#include "common/meta/health/findings.h"

#include <stdarg.h>
#include <stdio.h>

#define SENTENCE_BYTES 800

const struct node_check_info node_checks[NODE_CHECKS] = {
	[CHECK_CERTIFICATES] = { "certificates", NULL, NULL },
	[CHECK_SETTINGS] = { "settings", "no difference between brokers is known", NULL },
	[CHECK_VERSIONS] = { "versions", NULL, NULL },
	[CHECK_SECURITY] = { "security", NULL, NULL },
	[CHECK_VOTERS] = { "voters", NULL, "quorum describe" },
	[CHECK_WRITES] = { "writes", NULL, NULL },
	[CHECK_SERVING] = { "serving", NULL, NULL },
	[CHECK_COMMITS] = { "commits", NULL, NULL },
	[CHECK_PEERS] = { "peers", NULL, "doctor" },
	[CHECK_REGISTRATIONS] = { "registrations", "no node is being refused", NULL },
	[CHECK_CONTROLLER_DISKS] = { "controller disks", NULL, "quorum describe" },
	[CHECK_CONTROLLER_SPACE] = { "controller space", NULL, NULL },
	[CHECK_REACHABILITY] = { "reachability", NULL, NULL },
	[CHECK_DISK_LATENCY] = { "disk latency", NULL, "events --type broker" },
	[CHECK_TOKEN_KEYS] = { "token keys", NULL, NULL },
	[CHECK_MIRRORS] = { "mirrors", NULL, "mirror list" },
	[CHECK_TIER] = { "tiered storage", NULL, "tier status" },
	[CHECK_REMOTE_READS] = { "remote reads", NULL, NULL },
	[CHECK_DEAD_LETTERS] = { "dead letters", NULL, NULL },
	[CHECK_AUDIT] = { "audit log", NULL, "audit --category gap" },
	[CHECK_BALANCE] = { "balance", NULL, "balancer plan" },
	[CHECK_BLOCKED_PARTITIONS] = { "blocked partitions", NULL, "txn list" },
	[CHECK_GROUPS] = { "groups", "none is known to be stuck", "groups lag" },
	[CHECK_OFFSETS] = { "committed offsets", "none is about to expire", NULL },
	[CHECK_UNREAD_RECORDS] = { "unread records", "none is known to have been deleted",
				   "groups lag -o wide" },
	[CHECK_TRANSACTIONS] = { "transactions", "coordinators report none that block consumers",
				 "txn list" },
};

Weir__NodeFindings *findings_new(struct arena *mem)
{
	Weir__NodeFindings *all = arena_must(mem, sizeof(*all));

	weir__node_findings__init(all);
	all->items = arena_must(mem, NODE_CHECKS * sizeof(*all->items));
	return all;
}

Weir__NodeFinding *findings_get(const Weir__NodeFindings *all, enum node_check check)
{
	for (size_t i = 0; all && i < all->n_items; i++)
		if (strcmp(all->items[i]->check, node_checks[check].name) == 0)
			return all->items[i];
	return NULL;
}

static Weir__NodeFinding *get_or_create(struct arena *mem, Weir__NodeFindings *all,
					enum node_check check)
{
	Weir__NodeFinding *f = findings_get(all, check);

	if (f)
		return f;
	f = all->items[all->n_items++] = arena_must(mem, sizeof(*f));
	weir__node_finding__init(f);
	f->check = (char *)(uintptr_t)node_checks[check].name;
	f->details = arena_must(mem, FINDING_TOLD_MAX * sizeof(*f->details));
	return f;
}

void findings_add(struct arena *mem, Weir__NodeFindings *all, enum node_check check,
		  enum grade grade, const char *fmt, ...)
{
	Weir__NodeFinding *f = get_or_create(mem, all, check);
	char sentence[SENTENCE_BYTES];
	va_list args;

	if (grade == GRADE_OK && f->n_details > 0)
		return;
	if (f->grade == GRADE_OK) /* a problem replaces the sentence that all is well */
		f->n_details = 0;
	f->grade = (int32_t)grade_combine((enum grade)f->grade, grade);
	f->count += grade != GRADE_OK;
	if (f->n_details == FINDING_TOLD_MAX)
		return;
	va_start(args, fmt);
	(void)vsnprintf(sentence, sizeof(sentence), fmt, args);
	va_end(args);
	f->details[f->n_details++] = (char *)(uintptr_t)arena_printf(mem, "%s", sentence).at;
}

/* `from` came over the network: its numbers are not trusted. */
void findings_merge_check(struct arena *mem, Weir__NodeFindings *all,
			  const Weir__NodeFindings *from, enum node_check check)
{
	const Weir__NodeFinding *f = findings_get(from, check);
	int32_t n = f ? (int32_t)size_min(f->n_details, FINDING_TOLD_MAX) : 0;
	Weir__NodeFinding *to;

	if (n == 0 || f->grade < GRADE_OK || f->grade > GRADE_UNKNOWN)
		return;
	for (int32_t i = 0; i < n; i++)
		findings_add(mem, all, check, (enum grade)f->grade, "%s", f->details[i]);
	to = findings_get(all, check);
	if (f->grade != GRADE_OK && f->count > n)
		to->count = (int32_t)i64_min((int64_t)to->count + f->count - n, INT32_MAX / 2);
}

void findings_merge(struct arena *mem, Weir__NodeFindings *all, const Weir__NodeFindings *from)
{
	for (enum node_check check = 0; check < NODE_CHECKS; check++)
		findings_merge_check(mem, all, from, check);
}
