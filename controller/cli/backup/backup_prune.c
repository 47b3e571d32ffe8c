/* backup_prune.c - weir backup prune, and the pruning at the end of weir backup create. */
#include "controller/cli/backup/backup_prune.h"

#include "controller/cli/backup/backup_verify.h"
#include "controller/cli/base/out.h"
#include "controller/cli/commands.h"

#include <stdio.h>

static const struct {
	const char *flag, *name;
} rules[KEEP_RULES] = {
	[KEEP_LAST] = { "keep", "last" },
	[KEEP_DAILY] = { "keep-daily", "daily" },
	[KEEP_WEEKLY] = { "keep-weekly", "weekly" },
	[KEEP_MONTHLY] = { "keep-monthly", "monthly" },
};

#define KEEP_FALLBACK (1u << KEEP_RULES) /* in `rules`: its successor is damaged */

struct prune_plan {
	struct backup_generation *v;
	int n;
};

/* ---- the policy ------------------------------------------------------------------------------ */

int backup_prune_read_policy(struct cli *cli, const Weir__BackupManifest *newest,
			     struct backup_policy *policy)
{
	*policy = (struct backup_policy){ 0 };
	for (size_t i = 0; i < KEEP_RULES; i++) {
		int64_t stored = newest && i < newest->n_keep ? newest->keep[i] : 0;

		if (cli_switch(cli, "keep-all") && cli_flag(cli, rules[i].flag))
			return cli_fail(cli, CLI_USAGE, "give either --keep-all or --%s",
					rules[i].flag);
		if (!cli_switch(cli, "keep-all") &&
		    !cli_number(cli, rules[i].flag, stored, &policy->counts[i]))
			return CLI_USAGE;
	}
	if (cli_flag(cli, "keep") && policy->counts[KEEP_LAST] == 0)
		return cli_fail(cli, CLI_USAGE, "--keep 0: at least one generation must stay");
	return CLI_OK;
}

static const char *describe_policy(struct cli *cli, const struct backup_policy *policy)
{
	const char *text = "";

	for (int i = 0; i < KEEP_RULES; i++)
		if (policy->counts[i] > 0)
			text = arena_printf(&cli->mem, "%s --%s %lld", text, rules[i].flag,
					    (long long)policy->counts[i])
				       .at;
	return *text ? text + 1 : "--keep-all";
}

static int store_policy(struct backup_dir *d, const Weir__BackupManifest *newest,
			struct backup_policy *policy)
{
	Weir__BackupManifest changed = *newest;

	if (newest->n_keep == KEEP_RULES &&
	    memcmp(newest->keep, policy->counts, sizeof(policy->counts)) == 0)
		return CLI_OK;
	changed.keep = policy->counts;
	changed.n_keep = KEEP_RULES;
	return backup_dir_replace_newest(d, &changed);
}

/* ---- pruning --------------------------------------------------------------------------------- */

static const char *find_missing_file(struct backup_dir *d, const Weir__BackupManifest *m)
{
	for (size_t i = 0; i < m->n_topics; i++)
		for (size_t k = 0; k < m->topics[i]->n_partitions; k++)
			if (!backup_dir_has_files(d, m->topics[i]->name, (int32_t)k,
						  m->topics[i]->partitions[k]))
				return arena_printf(&d->cli->mem,
						    "the newest generation lacks records of %s-%zu",
						    m->topics[i]->name, k)
					.at;
	return NULL;
}

/* Returns NULL, or the reason why nothing may be deleted. */
static const char *plan_pruning(struct backup_dir *d, const Weir__BackupManifest *newest,
				const struct backup_policy *policy, struct prune_plan *plan)
{
	struct arena *mem = &d->cli->mem;

	*plan = (struct prune_plan){ arena_must(mem, (size_t)(d->n_earlier + 1) * sizeof(*plan->v)),
				     0 };
	for (int i = 0; i < d->n_earlier && d->earlier[i] < newest->generation; i++) {
		struct arena_mark mark = arena_mark(mem);
		Weir__BackupManifest *m = NULL;
		const char *problem = backup_dir_read_manifest(d, d->earlier[i], &m);

		if (problem)
			return arena_printf(mem, "%s: %s; replace or remove that file",
					    backup_dir_manifest_path(d, d->earlier[i]), problem)
				.at;
		plan->v[plan->n++] =
			(struct backup_generation){ d->earlier[i], m->time_ms, m->is_partial, 0 };
		arena_release(mem, mark);
	}
	plan->v[plan->n++] = (struct backup_generation){ newest->generation, newest->time_ms,
							 newest->is_partial, 0 };
	backup_retention_select(policy, plan->v, plan->n);
	return NULL;
}

/* Each deletion is printed at once, so that an interrupted run has reported it too. */
static int delete_generations(struct backup_dir *d, const struct prune_plan *plan,
			      const struct backup_policy *policy)
{
	const char *reason = describe_policy(d->cli, policy);
	int code = CLI_OK;

	for (const struct backup_generation *g = plan->v; !code && g < plan->v + plan->n; g++)
		if (!g->rules && !(code = backup_dir_delete_manifest(d, g->number)))
			fprintf(stderr, "deleted generation %lld of %s (%s)\n",
				(long long)g->number, text_of_time(d->cli, g->time_ms), reason);
	return code;
}

/* Verifies the bytes that generation `later` has added since `earlier`.  If they are intact, it can
 * be restored whenever `earlier` can.  Returns NULL, or the damage. */
static const char *find_added_damage(struct backup_dir *d, const Weir__BackupManifest *newest,
				     int64_t earlier, int64_t later)
{
	Weir__BackupManifest *base = NULL, *successor = NULL;
	const char *damage = NULL;

	if (backup_dir_read_manifest(d, earlier, &base))
		base = NULL; /* in a store, another run may just have deleted it */
	if (later < newest->generation)
		damage = backup_dir_read_manifest(d, later, &successor);
	return damage ? damage : backup_find_damage(d, successor ? successor : newest, base);
}

/* Keeps each range of expired generations whose successor is damaged.  An intact newest generation
 * is no substitute, because it lacks the topics and records that were deleted since.  Sets
 * *damaged_base to the first generation of the last such range.  Returns an exit code. */
static int keep_fallbacks(struct backup_dir *d, const Weir__BackupManifest *newest,
			  struct prune_plan *plan, int64_t *damaged_base)
{
	struct backup_generation *first = NULL; /* of the range; it shares the least */
	int code = CLI_OK;

	*damaged_base = 0;
	for (struct backup_generation *g = plan->v; !code && g < plan->v + plan->n; g++) {
		struct arena_mark mark = arena_mark(&d->cli->mem);
		const char *damage;

		if (!g->rules && !first)
			first = g;
		if (!g->rules || g->is_partial || !first)
			continue;
		damage = find_added_damage(d, newest, first->number, g->number);
		if (damage && !(code = backup_dir_check_store(d))) {
			fprintf(stderr,
				"warning: generation %lld is damaged, so those before it stay, "
				"from %lld on: %s\n",
				(long long)g->number, (long long)first->number,
				text_of_user(d->cli, damage));
			*damaged_base = first->number;
			for (; first < g; first++)
				first->rules = first->rules ? first->rules : KEEP_FALLBACK;
		}
		arena_release(&d->cli->mem, mark);
		first = NULL;
	}
	return code;
}

static int fail_damaged(struct backup_dir *d, const Weir__BackupManifest *newest,
			const char *damage)
{
	int code = backup_dir_check_store(d);

	return code ? code
		    : cli_fail(d->cli, CLI_PARTLY,
			       "%s. Generation %lld cannot be restored in full; run: weir backup "
			       "create %s --full",
			       damage, (long long)newest->generation, d->path);
}

int backup_prune_after_run(struct backup_dir *d, const Weir__BackupManifest *newest,
			   const struct backup_policy *policy)
{
	const char *problem = find_missing_file(d, newest);
	struct prune_plan plan;
	int64_t damaged_base;
	int code;

	if (problem)
		return fail_damaged(d, newest, problem);
	if (!backup_retention_has_rules(policy))
		return CLI_OK;
	if ((problem = plan_pruning(d, newest, policy, &plan))) {
		if (!(code = backup_dir_check_store(d)))
			fprintf(stderr, "warning: no generation is deleted: %s\n",
				text_of_user(d->cli, problem));
		return code;
	}
	if ((code = keep_fallbacks(d, newest, &plan, &damaged_base)))
		return code;
	if (damaged_base &&
	    (problem = find_added_damage(d, newest, damaged_base, newest->generation)))
		return fail_damaged(d, newest, problem);
	if (delete_generations(d, &plan, policy))
		fputs("warning: the backup is complete, but old generations remain\n", stderr);
	return CLI_OK;
}

/* ---- the command ----------------------------------------------------------------------------- */

static void print_plan(struct cli *cli, const struct prune_plan *plan, const char *deleted)
{
	static const struct out_column columns[] = {
		{ "GENERATION", "generation", OUT_RIGHT },
		{ "TIME", "time", OUT_LEFT },
		{ "RESULT", "result", OUT_LEFT },
		{ "RULES", "rules", OUT_LEFT },
	};
	struct out o;

	out_begin(&o, cli, "BackupPruneList", columns, ARRAY_LEN(columns));
	for (const struct backup_generation *g = plan->v; g < plan->v + plan->n; g++) {
		const char *names = g->rules == KEEP_FALLBACK ? ",fallback" : "";

		for (int i = 0; i < KEEP_RULES; i++)
			if (g->rules & 1u << i)
				names = arena_printf(&cli->mem, "%s,%s", names, rules[i].name).at;
		out_i64(&o, g->number);
		out_z(&o, text_of_time(cli, g->time_ms));
		out_z(&o, g->rules ? "kept" : deleted);
		if (*names)
			out_z(&o, names + 1);
		else
			out_none(&o);
	}
	out_end(&o);
}

static bool has_deletions(const struct prune_plan *plan)
{
	for (int i = 0; i < plan->n; i++)
		if (!plan->v[i].rules)
			return true;
	return false;
}

/* The policy is stored last, because a full disk has space for it only after the deletions. */
static int prune_directory(struct backup_dir *d, bool is_dry)
{
	struct cli *cli = d->cli;
	Weir__BackupManifest *newest;
	struct backup_policy policy;
	struct prune_plan plan;
	int64_t damaged_base;
	const char *problem;
	int code;

	if ((code = backup_dir_load(d, 0, &newest)) ||
	    (code = backup_dir_check_newest(d, newest)) ||
	    (code = backup_prune_read_policy(cli, newest, &policy)))
		return code;
	if (!(problem = plan_pruning(d, newest, &policy, &plan)) &&
	    (problem = find_missing_file(d, newest)))
		problem = arena_printf(&cli->mem, "%s; back that topic up again", problem).at;
	if (!problem && !is_dry && has_deletions(&plan) && backup_find_damage(d, newest, NULL))
		problem = "the newest generation is damaged, so earlier ones may be needed; see "
			  "weir backup verify --all";
	if ((code = backup_dir_check_store(d)))
		return code;
	if (problem)
		return cli_fail(cli, CLI_UNSAFE, "%s. Nothing was changed", problem);
	if ((code = keep_fallbacks(d, newest, &plan, &damaged_base)))
		return code;
	if (!is_dry) {
		code = delete_generations(d, &plan, &policy);
		backup_dir_remove_unused(d);
	}
	if (code || (!is_dry && (code = store_policy(d, newest, &policy))))
		return code;
	print_plan(cli, &plan, is_dry ? "would be deleted" : "deleted");
	if (out_is_for_people(cli))
		printf("policy for later runs%s: %s\n", is_dry ? " (not stored by a dry run)" : "",
		       describe_policy(cli, &policy));
	return CLI_OK;
}

int cmd_backup_prune(struct cli *cli)
{
	bool is_dry = cli_switch(cli, "dry-run");
	Weir__BackupManifest *newest;
	struct backup_dir dir;
	int code = backup_dir_open(&dir, cli, cli->args[0], false);

	/* Opening it for writing at once would create a mistyped directory. */
	if (!code && !is_dry && !(code = backup_dir_load(&dir, 0, &newest))) {
		backup_dir_close(&dir);
		code = backup_dir_open(&dir, cli, cli->args[0], true);
	}
	code = code ? code : prune_directory(&dir, is_dry);
	backup_dir_close(&dir);
	return code;
}
