/* compat_reset.c - kafka-consumer-groups --reset-offsets and --delete-offsets. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/compat/compat_groups.h"
#include "controller/cli/model/groups/offset_delete.h"
#include "controller/cli/model/groups/offset_file.h"
#include "controller/cli/model/groups/offset_plan.h"
#include "controller/cli/base/times.h"

#include <inttypes.h>
#include <stdio.h>

#define NO_ACTION                                                                                  \
	"WARN: No action will be performed as the --execute option is missing. In version 5.0, "   \
	"this command will require either --dry-run or --execute to be specified. You should add " \
	"the --dry-run option explicitly if you are scripting this command and want to keep the "  \
	"current default behavior without prompting."

/* ---- where to -------------------------------------------------------------------------------- */

static bool read_aim(struct cli *cli, struct offset_aim *aim)
{
	static const struct {
		const char *flag;
		enum offset_where where;
	} plain[] = { { "to-earliest", TO_EARLIEST },
		      { "to-latest", TO_LATEST },
		      { "to-current", TO_CURRENT } };
	const char *offset = cli_flag(cli, "to-offset"), *shift = cli_flag(cli, "shift-by"),
		   *time = cli_flag(cli, "to-datetime"), *ago = cli_flag(cli, "by-duration");

	for (size_t i = 0; i < ARRAY_LEN(plain); i++)
		if (cli_switch(cli, plain[i].flag)) {
			aim->where = plain[i].where;
			return true;
		}
	aim->where = offset ? TO_OFFSET : shift ? BY_SHIFT : TO_TIME;
	if (offset || shift)
		return !parse_i64(str_of(offset ? offset : shift), &aim->n);
	return time_read(ago ? ago : time, &aim->n);
}

static int check(struct cli *cli, struct offset_aim *aim)
{
	static const char *const aims[] = {
		"to-datetime", "from-file",  "shift-by",  "to-offset",
		"to-earliest", "to-current", "to-latest", "by-duration"
	};

	if (!cli_switch(cli, "execute") && !cli_switch(cli, "dry-run"))
		fputs(NO_ACTION "\n", stderr);
	if (compat_count(cli, aims, ARRAY_LEN(aims)) != 1)
		return compat_usage(cli, "Option '[reset-offsets]' requires one of the following "
					 "scenarios: [[to-datetime], [from-file], [shift-by], "
					 "[to-offset], [to-earliest], [to-current], [to-latest], "
					 "[by-duration]]");
	if (cli_flag(cli, "from-file"))
		return CLI_OK;
	if (!cli_flag(cli, "topic") && !cli_switch(cli, "all-topics"))
		return compat_usage(cli, "One of the reset scopes should be defined: --all-topics, "
					 "--topic.");
	return read_aim(cli, aim) ? CLI_OK : compat_usage(cli, "the reset target is malformed");
}

/* ---- which partitions ------------------------------------------------------------------------ */

/* "orders" or "orders:0,1".  False: there is no such partition. */
static bool add_topic(struct cli *cli, const struct view *v, const struct group_look *g,
		      const char *text, struct offset_plan *p)
{
	const char *colon = strrchr(text, ':');
	struct str rest = colon ? str_of(colon + 1) : (struct str){ 0 }, one;
	const struct image_topic *t = image_topic_named(
		v->image, (struct str){ text, colon ? (size_t)(colon - text) : strlen(text) });
	int32_t number;

	if (t && !colon)
		offset_plan_add_range(cli, g, t, 0, t->n_partitions, p);
	while (t && colon && str_cut(&rest, ',', &one)) {
		if (parse_i32(one, &number) || number < 0 || number >= t->n_partitions)
			return false;
		offset_plan_add_range(cli, g, t, number, 1, p);
	}
	return t != NULL;
}

static bool choose(struct cli *cli, const struct view *v, const struct group_look *g,
		   struct offset_plan *p)
{
	const char *topic;

	for (int i = 0; !cli_switch(cli, "all-topics") && (topic = cli_flag_at(cli, "topic", i));
	     i++)
		if (!add_topic(cli, v, g, topic, p))
			return false;
	return true;
}

/* ---- resetting ------------------------------------------------------------------------------- */

struct resets {
	struct group_look *groups;
	struct offset_plan *plans;
	int n;
};

static void print_csv(const struct resets *r)
{
	for (int i = 0; i < r->n; i++)
		for (int s = 0; s < r->plans[i].n; s++) {
			const struct offset_step *step = &r->plans[i].v[s];

			printf("%s%s%.*s,%d,%" PRId64 "\n", r->n > 1 ? r->groups[i].id : "",
			       r->n > 1 ? "," : "", (int)step->at.topic->name.n,
			       step->at.topic->name.at, step->at.number, step->to);
		}
	putchar('\n');
}

static void print_table(const struct resets *r)
{
	int group = 15, topic = 15;

	for (int i = 0; i < r->n; i++) {
		group = compat_width(group, str_of(r->groups[i].id));
		for (int s = 0; s < r->plans[i].n; s++)
			topic = compat_width(topic, r->plans[i].v[s].at.topic->name);
	}
	printf("\n%-*s %-*s %-10s %s", group, "GROUP", topic, "TOPIC", "PARTITION", "NEW-OFFSET");
	for (int i = 0; i < r->n; i++)
		for (int s = 0; s < r->plans[i].n; s++) {
			const struct offset_step *step = &r->plans[i].v[s];

			printf("\n%-*s %-*.*s %-10d %" PRId64, group, r->groups[i].id, topic,
			       (int)step->at.topic->name.n, step->at.topic->name.at,
			       step->at.number, step->to);
		}
	putchar('\n');
}

/* Of a time later than all records. */
static void warn_of_ends(const struct offset_aim *aim, const struct offset_plan *p)
{
	for (int i = 0; aim->where == TO_TIME && i < p->n; i++)
		if (p->v[i].to == p->v[i].at.end)
			printf("\nWarn: Partition %d from topic %.*s is empty. Falling back to "
			       "latest known offset.\n",
			       p->v[i].at.number, (int)p->v[i].at.topic->name.n,
			       p->v[i].at.topic->name.at);
}

/* CLI_PARTLY: this group cannot be moved; CLI_MISSING: there is no such topic. */
static int begin_plan(struct cli *cli, const struct view *v, const struct offset_file *file,
		      const struct group_look *g, struct offset_plan *p)
{
	const char *path = cli_flag(cli, "from-file"), *state;

	if (compat_group_check(cli, g))
		return CLI_FAILED;
	state = cli_z(cli, g->said->group_state);
	if (strcmp(state, "Empty") != 0 && strcmp(state, "Dead") != 0) {
		compat_group_error(
			"Assignments can only be reset if the group '%s' is inactive, but the "
			"current state is %s.",
			g->id, state);
		return CLI_PARTLY;
	}
	if (path ? offset_plan_add_lines(cli, v, g, path, file, p) != CLI_OK
		 : !choose(cli, v, g, p)) {
		compat_group_error(COMPAT_GROUP_FAILED "%s",
				   compat_group_text(KERR_UNKNOWN_TOPIC_OR_PARTITION));
		return CLI_MISSING;
	}
	return CLI_OK;
}

/* NULL: the step has no problem. */
static const char *describe_problem(const struct offset_step *s)
{
	if (s->code)
		return kerr_name(s->code);
	if (s->to >= 0)
		return NULL;
	return s->at.start < 0 || s->at.end < 0
		       ? "no leader returned the partition's offsets; see: weir cluster health"
		       : "the group has no offset to shift; leave this partition out of --topic";
}

/* Kafka's table has no column for errors. */
static int check_steps(struct cli *cli, const struct resets *r, const char *outcome)
{
	int code = CLI_OK;

	for (int i = 0; i < r->n; i++)
		for (int k = 0; k < r->plans[i].n; k++) {
			const struct offset_step *s = &r->plans[i].v[k];
			const char *problem = describe_problem(s);

			if (problem)
				code = cli_fail(cli, CLI_FAILED, "group %s, %s-%d: %s: %s",
						r->groups[i].id, cli_z(cli, s->at.topic->name),
						s->at.number, outcome, problem);
		}
	return code;
}

static int finish_plans(struct cli *cli, const struct view *v, const struct offset_aim *aim,
			const struct resets *r)
{
	offset_plan_resolve(cli, v, aim, r->groups, r->plans, r->n);
	/* After a partial --shift-by, a second run would shift some partitions twice. */
	if (check_steps(cli, r, "no offset was set"))
		return CLI_FAILED;
	for (int i = 0; i < r->n; i++)
		warn_of_ends(aim, &r->plans[i]);
	if (cli_switch(cli, "execute") && offset_plan_commit(cli, r->groups, r->plans, r->n))
		return CLI_FAILED;
	return check_steps(cli, r, "the offset was not set");
}

/* If begin_plan fails for a group, the groups before it are still reset. */
int compat_groups_reset(struct cli *cli, const struct view *v, const struct compat_ids *ids)
{
	struct resets r = { .plans = arena_must(&cli->mem,
						((size_t)ids->n + 1) * sizeof(*r.plans)) };
	struct offset_aim aim = { 0 };
	struct offset_file file;
	int code = check(cli, &aim);

	if (code)
		return code;
	if (cli_flag(cli, "from-file")) {
		aim.where = TO_LISTED;
		if (offset_file_read(cli, cli_flag(cli, "from-file"), &file))
			return CLI_FAILED;
	}
	r.groups = group_load_all(cli, v, ids->v, ids->n, GROUP_OFFSETS);
	for (int i = 0; !code && i < ids->n; i++) {
		r.groups[r.n] = r.groups[i];
		code = begin_plan(cli, v, &file, &r.groups[r.n], &r.plans[r.n]);
		r.n += code == CLI_OK;
		code = code == CLI_PARTLY ? CLI_OK : code;
	}
	if (finish_plans(cli, v, &aim, &r))
		return CLI_FAILED;
	if (code)
		return code == CLI_MISSING ? CLI_OK : CLI_FAILED;
	if (cli_switch(cli, "export"))
		print_csv(&r);
	else
		print_table(&r);
	return CLI_OK;
}

/* ---- deleting offsets ------------------------------------------------------------------------ */

static void print_deleted(struct cli *cli, const char *group, const struct offset_plan *p,
			  int error)
{
	bool is_whole = true;

	for (int i = 0; i < p->n; i++)
		is_whole &= p->v[i].code == 0;
	if (error)
		compat_group_error("%s", compat_group_text(error));
	else if (!is_whole)
		compat_group_error(
			"Encountered some partition-level error, see the follow-up details.");
	else
		printf("Request succeeded for deleting offsets from group %s.\n", group);
	printf("\n%-15s %-10s %-15s", "TOPIC", "PARTITION", "STATUS");
	for (int i = 0; i < p->n; i++) {
		int code = p->v[i].code;

		printf("\n%-15s %-10d ", cli_z(cli, p->v[i].at.topic->name), p->v[i].at.number);
		if (code)
			printf("Error: %s", compat_group_exception(cli, code));
		else
			printf("%-15s", "Successful");
	}
	putchar('\n');
}

int compat_groups_delete_offsets(struct cli *cli, const struct view *v, const char *group)
{
	struct offset_plan p = { 0 };
	int error = 0;
	const char *topic, *unknown = "";
	struct group_look g = *group_load_all(cli, v, &group, 1, GROUP_LAG);

	if (compat_group_check(cli, &g))
		return CLI_FAILED;
	for (int i = 0; (topic = cli_flag_at(cli, "topic", i)); i++)
		if (!add_topic(cli, v, &g, topic, &p))
			unknown = arena_printf(&cli->mem, "%s%-15s %-10s Error: %s\n", unknown,
					       topic, "-",
					       compat_group_exception(
						       cli, KERR_UNKNOWN_TOPIC_OR_PARTITION))
					  .at;
	if (offset_delete_planned(cli, &g, &p, &error))
		return CLI_FAILED;
	print_deleted(cli, group, &p, error);
	fputs(unknown, stdout);
	return CLI_OK;
}
