/* compat_groups.c - kafka-consumer-groups: option handling and the lists. */
#include "controller/cli/compat/compat_groups.h"
#include "common/wire/kerr.h"
#include "controller/cli/model/groups/group_delete.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

const struct flag compat_groups_flags[COMPAT_GROUPS_FLAGS] = {
	{ "list", 0, NULL, "List all consumer groups." },
	{ "describe", 0, NULL, "Describe consumer groups, with their lag." },
	{ "delete", 0, NULL, "Delete groups with their offsets." },
	{ "reset-offsets", 0, NULL, "Reset the offsets of an inactive group." },
	{ "delete-offsets", 0, NULL, "Delete a group's offsets of some topics." },
	{ "group", 0, "NAME", "The consumer group; may be repeated." },
	{ "all-groups", 0, NULL, "Apply to all consumer groups." },
	{ "topic", 0, "NAME", "A topic, or topic:0,1,2; may be repeated." },
	{ "all-topics", 0, NULL, "All topics that the group has committed." },
	{ "members", 0, NULL, "With --describe: the members." },
	{ "offsets", 0, NULL, "With --describe: offsets and lag; the default." },
	{ "state", 0, "?STATES",
	  "With --describe: the group's state; with --list: of each group." },
	{ "type", 0, "?TYPES", "With --list: the type of each group." },
	{ "verbose", 0, NULL, "With --describe: more columns." },
	{ "to-earliest", 0, NULL, "Reset to the first record." },
	{ "to-latest", 0, NULL, "Reset to the end." },
	{ "to-current", 0, NULL, "Reset to the committed offset." },
	{ "to-offset", 0, "OFFSET", "Reset to an offset." },
	{ "to-datetime", 0, "YYYY-MM-DDTHH:mm:SS.sss", "Reset to a time, in UTC." },
	{ "by-duration", 0, "PnDTnHnMnS", "Reset to this duration before now." },
	{ "shift-by", 0, "N", "Shift by this many records, forward or back." },
	{ "from-file", 0, "FILE", "Reset to the offsets in a CSV file." },
	{ "export", 0, NULL, "Print the new offsets as CSV." },
	{ "execute", 0, NULL, "Apply the reset; otherwise --reset-offsets only shows it." },
	{ "dry-run", 0, NULL, "Only show the new offsets." },
	{ "validate-regex", 0, "REGEX", "Check a regular expression." },
};

/* ---- in common ------------------------------------------------------------------------------- */

int compat_group_error(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	printf("\nError: ");
	vprintf(fmt, ap);
	putchar('\n');
	va_end(ap);
	return CLI_OK;
}

const char *compat_group_text(int code)
{
	switch (code) {
	case KERR_GROUP_ID_NOT_FOUND: return "The group id does not exist.";
	case KERR_NON_EMPTY_GROUP: return "The group is not empty.";
	case KERR_GROUP_SUBSCRIBED_TO_TOPIC:
		return "Deleting offsets of a topic is forbidden while the consumer group is "
		       "actively subscribed to it.";
	case KERR_UNKNOWN_TOPIC_OR_PARTITION:
		return "This server does not host this topic-partition.";
	default: return kerr_text(code);
	}
}

const char *compat_group_exception(struct cli *cli, int code)
{
	const char *name = code == KERR_NON_EMPTY_GROUP ? "GroupNotEmptyException"
							: compat_exception(cli, code);

	return arena_printf(&cli->mem, "org.apache.kafka.common.errors.%s: %s", name,
			    compat_group_text(code))
		.at;
}

int compat_group_check(struct cli *cli, const struct group_look *g)
{
	int code = group_check_loaded(cli, g, true);

	if (code || !g->is_share)
		return code;
	return cli_fail(cli, CLI_FAILED,
			"group %s is a share group: use weir groups or kafka-share-groups.sh",
			g->id);
}

int compat_width(int width, struct str text)
{
	return i32_max(width, (int)size_min(text.n, 1000));
}

/* ---- lists ----------------------------------------------------------------------------------- */

/* "Stable,empty", in any case. */
static bool is_in(const char *list, struct str word)
{
	for (const char *at = list; *at;) {
		size_t n = strcspn(at, ",");

		if (n == word.n && strncasecmp(at, word.at, n) == 0)
			return true;
		at += n + (at[n] == ',');
	}
	return false;
}

static const char *bad_word(struct cli *cli, const char *list, const char *const *known,
			    int n_known)
{
	for (const char *at = list; *at;) {
		size_t n = strcspn(at, ",");
		bool is_known = false;

		for (int i = 0; i < n_known; i++)
			is_known |= strlen(known[i]) == n && strncasecmp(known[i], at, n) == 0;
		if (!is_known)
			return cli_z(cli, (struct str){ at, n });
		at += n + (at[n] == ',');
	}
	return NULL;
}

/* "classic" is Classic to Kafka's tools. */
static const char *type_name(struct cli *cli, struct str type)
{
	char *out = (char *)(uintptr_t)cli_z(cli, type);

	out[0] = (char)toupper((unsigned char)out[0]);
	return out;
}

static int check_lists(struct cli *cli, const char *states, const char *types)
{
	static const char *const all_states[] = {
		"Empty",     "Reconciling", "PreparingRebalance", "Stable",
		"Assigning", "Dead",        "CompletingRebalance"
	};
	static const char *const all_types[] = { "Classic", "Consumer" };

	if (states && bad_word(cli, states, all_states, ARRAY_LEN(all_states)))
		return compat_usage(cli,
				    "Invalid state list '%s'. Valid states are: Empty, "
				    "Reconciling, PreparingRebalance, Stable, Assigning, Dead, "
				    "CompletingRebalance",
				    states);
	if (types && bad_word(cli, types, all_types, ARRAY_LEN(all_types)))
		return compat_usage(
			cli, "Invalid types list '%s'. Valid types are: Classic, Consumer", types);
	return CLI_OK;
}

/* Groups of consumers, and those that only ever committed. */
static bool is_consumer(const struct list_groups_response_group *g)
{
	return g->protocol_type.n == 0 || str_eq(g->protocol_type, STR("consumer"));
}

static int list(struct cli *cli, const struct view *v)
{
	const char *states = cli_flag(cli, "state"), *types = cli_flag(cli, "type");
	struct group_listing l;
	int width = 25, code = check_lists(cli, states, types);

	if (code)
		return code;
	group_list(cli, v, &l);
	for (int i = 0; i < l.n; i++)
		width = compat_width(width, l.v[i].said.group_id);
	if (states || types)
		printf("%-*s%s%s\n", width, "GROUP", types ? " TYPE                " : "",
		       states ? " STATE               " : "");
	for (int i = 0; i < l.n; i++) {
		const struct list_groups_response_group *g = &l.v[i].said;

		if (!is_consumer(g) || (states && *states && !is_in(states, g->group_state)) ||
		    (types && *types && !is_in(types, g->group_type)))
			continue;
		printf("%-*s", states || types ? width : 0, cli_z(cli, g->group_id));
		if (types)
			printf(" %-20s", type_name(cli, g->group_type));
		if (states)
			printf(" %-20s", cli_z(cli, g->group_state));
		putchar('\n');
	}
	return group_check_listing(cli, l.missing, CLI_FAILED);
}

/* ---- kafka-groups ---------------------------------------------------------------------------- */

const struct flag compat_group_list_flags[COMPAT_GROUP_LIST_FLAGS] = {
	{ "list", 0, NULL, "List the groups." },
	{ "consumer", 0, NULL, "Only consumer groups, including simple ones." },
	{ "group-type", 0, "TYPE", "classic, consumer, share or streams." },
	{ "protocol", 0, "PROTOCOL", "Only of this protocol type." },
	{ "share", 0, NULL, "Only share groups." },
	{ "streams", 0, NULL, "Only streams groups." },
};

static bool is_asked_for(const struct cli *cli, const struct list_groups_response_group *g)
{
	const char *type = cli_flag(cli, "group-type"), *protocol = cli_flag(cli, "protocol");

	if ((cli_switch(cli, "share") && !str_eq(g->group_type, STR("share"))) ||
	    (cli_switch(cli, "streams") && !str_eq(g->group_type, STR("streams"))) ||
	    (cli_switch(cli, "consumer") && !is_consumer(g)))
		return false;
	return (!type || is_in(type, g->group_type)) &&
	       (!protocol || str_eq(g->protocol_type, str_of(protocol)));
}

int compat_group_list(struct cli *cli)
{
	static const char *const all_types[] = { "classic", "consumer", "share", "streams" };
	const char *type = cli_flag(cli, "group-type");
	struct group_listing l;
	int width = 20, code;
	struct view v;

	if (!cli_switch(cli, "list"))
		return compat_usage(cli, "Command must include exactly one action: --list.");
	if (!cli_flag(cli, "bootstrap") && !cli_flag(cli, "controller"))
		return compat_usage(cli, "Missing required option(s) [bootstrap-server]");
	if (type && bad_word(cli, type, all_types, ARRAY_LEN(all_types))) {
		fputs("--group-type must be a valid group type.\n", stderr);
		return CLI_FAILED;
	}
	if ((code = view_load(cli, &v)))
		return CLI_FAILED;
	group_list(cli, &v, &l);
	for (int i = 0; i < l.n; i++)
		width = compat_width(width, l.v[i].said.group_id);
	printf("%-*s %-20s %-20s\n", width, "GROUP", "TYPE", "PROTOCOL");
	for (int i = 0; i < l.n; i++)
		if (is_asked_for(cli, &l.v[i].said))
			printf("%-*s %-20s %-20s \n", width, cli_z(cli, l.v[i].said.group_id),
			       type_name(cli, l.v[i].said.group_type),
			       cli_z(cli, l.v[i].said.protocol_type));
	view_fini(&v);
	return group_check_listing(cli, l.missing, CLI_FAILED);
}

/* ---- deleting -------------------------------------------------------------------------------- */

static void print_deleted(const struct compat_ids *ids, const int *errors)
{
	for (int i = 0, n = 0; i < ids->n; i++)
		if (!errors[i])
			printf("%s'%s'", n++ ? ", " : "", ids->v[i]);
}

static int delete_all(struct cli *cli, const struct compat_ids *ids)
{
	const int *errors;
	int n_failed = 0;

	if (group_delete_all(cli, ids->v, ids->n, &errors))
		return CLI_FAILED;
	for (int i = 0; i < ids->n; i++)
		n_failed += errors[i] != KERR_NONE;
	if (n_failed == 0) {
		printf("Deletion of requested consumer groups (");
		print_deleted(ids, errors);
		puts(") was successful.");
		return CLI_OK;
	}
	puts("\nError: Deletion of some consumer groups failed:");
	for (int i = 0; i < ids->n; i++)
		if (errors[i])
			printf("* Group '%s' could not be deleted due to: %s\n", ids->v[i],
			       compat_group_exception(cli, errors[i]));
	if (n_failed < ids->n) {
		printf("\nThese consumer groups were deleted successfully: ");
		print_deleted(ids, errors);
		putchar('\n');
	}
	return CLI_OK;
}

/* ---- the command line ------------------------------------------------------------------------ */

/* Returns why groups may be missing, or NULL. */
static const char *find_ids(struct cli *cli, const struct view *v, struct compat_ids *ids)
{
	struct group_listing l = { 0 };
	const char *id;

	if (cli_switch(cli, "all-groups"))
		group_list(cli, v, &l);
	ids->n = 0;
	ids->v = arena_must(&cli->mem, sizeof(*ids->v) * (size_t)(l.n + CLI_GIVEN_MAX));
	for (int i = 0; i < l.n; i++)
		if (is_consumer(&l.v[i].said))
			ids->v[ids->n++] = cli_z(cli, l.v[i].said.group_id);
	for (int i = 0; l.n == 0 && (id = cli_flag_at(cli, "group", i)); i++)
		ids->v[ids->n++] = id;
	return l.missing;
}

static int check(struct cli *cli)
{
	static const char *const actions[] = {
		"list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex"
	};
	static const char *const need_groups[] = { "describe", "delete", "reset-offsets" };
	bool has_groups = cli_flag(cli, "group") || cli_switch(cli, "all-groups");

	if (compat_count(cli, actions, ARRAY_LEN(actions)) != 1)
		return compat_usage(
			cli, "Command must include exactly one action: --list, --describe, "
			     "--delete, --reset-offsets, --delete-offsets, --validate-regex");
	if (!cli_switch(cli, "validate-regex") && !cli_flag(cli, "bootstrap") &&
	    !cli_flag(cli, "controller"))
		return compat_usage(cli, "Missing required argument \"[bootstrap-server]\"");
	for (size_t i = 0; i < ARRAY_LEN(need_groups); i++)
		if (cli_switch(cli, need_groups[i]) && !has_groups)
			return compat_usage(cli,
					    "Option [%s] takes one of these options: [all-groups], "
					    "[group]",
					    need_groups[i]);
	if (cli_switch(cli, "delete-offsets") &&
	    (!cli_flag(cli, "group") || !cli_flag(cli, "topic")))
		return compat_usage(cli,
				    "Option [delete-offsets] takes the following options: [topic], "
				    "[group]");
	return CLI_OK;
}

int compat_groups(struct cli *cli)
{
	struct compat_ids ids;
	const char *missing;
	struct view v;
	int code = check(cli);

	if (code)
		return code;
	if (cli_switch(cli, "validate-regex"))
		return compat_usage(cli, "weir checks regular expressions when a group uses them");
	if (view_load(cli, &v))
		return CLI_FAILED;
	missing = find_ids(cli, &v, &ids);
	if (cli_switch(cli, "list"))
		code = list(cli, &v);
	else if (cli_switch(cli, "describe"))
		code = compat_groups_describe(cli, &v, &ids);
	else if (cli_switch(cli, "delete"))
		code = delete_all(cli, &ids);
	else if (cli_switch(cli, "reset-offsets"))
		code = compat_groups_reset(cli, &v, &ids);
	else
		code = compat_groups_delete_offsets(cli, &v, ids.v[0]);
	view_fini(&v);
	return code ? code : group_check_listing(cli, missing, CLI_FAILED);
}
