/* compat_describe.c - kafka-consumer-groups --describe. */
#include "controller/cli/compat/compat_groups.h"
#include "kafka/consumer_group_describe.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define WIDTH_MIN 15

struct widths {
	int group, topic, consumer, host, client, instance;
};

static void widen(struct widths *w, const struct describe_groups_response_member *m)
{
	w->consumer = compat_width(w->consumer, m->member_id);
	w->host = compat_width(w->host, m->client_host);
	w->client = compat_width(w->client, m->client_id);
	w->instance = compat_width(w->instance, m->group_instance_id);
}

static struct widths widths_of(const struct group_look *g)
{
	struct widths w = { WIDTH_MIN, WIDTH_MIN, WIDTH_MIN, WIDTH_MIN, WIDTH_MIN, 17 };

	w.group = compat_width(w.group, str_of(g->id));
	return w;
}

/* Notices go to stderr.  False: there is no such group. */
static bool tell_state(struct cli *cli, const struct group_look *g)
{
	const char *state = cli_z(cli, g->said->group_state);

	if (strcmp(state, "Dead") == 0) {
		compat_group_error(
			COMPAT_GROUP_FAILED
			"org.apache.kafka.common.errors.GroupIdNotFoundException: Group %s "
			"not found.",
			g->id);
		return false;
	}
	if (strcmp(state, "Empty") == 0)
		fprintf(stderr, "\nConsumer group '%s' has no active members.\n", g->id);
	else if (strcmp(state, "Stable") != 0)
		fprintf(stderr, "\nWarning: Consumer group '%s' is rebalancing.\n", g->id);
	return true;
}

/* ---- offsets --------------------------------------------------------------------------------- */

static const char *number(struct cli *cli, int64_t n)
{
	return n < 0 ? "-" : arena_printf(&cli->mem, "%" PRId64, n).at;
}

static int owned(const struct group_look *g, const struct describe_groups_response_member *m)
{
	int n = 0;

	for (int i = 0; i < g->n; i++)
		n += g->v[i].member == m;
	return n;
}

static void print_row(struct cli *cli, const struct group_look *g, const struct widths *w,
		      const struct group_partition *p)
{
	const struct describe_groups_response_member *m = p->member;
	int64_t lag = p->end < 0 || p->committed < 0 ? -1 : i64_max(p->end - p->committed, 0);

	printf("\n%-*s %-*s %-10d ", w->group, g->id, w->topic, cli_z(cli, p->topic->name),
	       p->number);
	if (cli_switch(cli, "verbose"))
		printf("%-15s ", number(cli, p->leader_epoch));
	printf("%-15s %-15s %-15s %-*s %-*s %s", number(cli, p->committed), number(cli, p->end),
	       number(cli, lag), w->consumer, m ? cli_z(cli, m->member_id) : "-", w->host,
	       m ? cli_z(cli, m->client_host) : "-", m ? cli_z(cli, m->client_id) : "-");
}

/* Who reads most comes first, what nobody reads last. */
static void print_offsets(struct cli *cli, const struct group_look *g)
{
	struct widths w = widths_of(g);

	for (int i = 0; i < g->n; i++) {
		w.topic = compat_width(w.topic, g->v[i].topic->name);
		if (g->v[i].member)
			widen(&w, g->v[i].member);
	}
	printf("\n%-*s %-*s %-10s ", w.group, "GROUP", w.topic, "TOPIC", "PARTITION");
	if (cli_switch(cli, "verbose"))
		printf("%-15s ", "LEADER-EPOCH");
	printf("%-15s %-15s %-15s %-*s %-*s %s", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG",
	       w.consumer, "CONSUMER-ID", w.host, "HOST", "CLIENT-ID");
	for (int n = g->n; n >= 0; n--)
		for (int32_t k = 0; k < g->said->n_members; k++)
			for (int i = 0; i < g->n && owned(g, &g->said->members[k]) == n; i++)
				if (g->v[i].member == &g->said->members[k])
					print_row(cli, g, &w, &g->v[i]);
	for (int i = 0; i < g->n; i++)
		if (!g->v[i].member)
			print_row(cli, g, &w, &g->v[i]);
	putchar('\n');
}

/* ---- members --------------------------------------------------------------------------------- */

/* "orders:0,1;payments:2" */
static const char *assignment(struct cli *cli, const struct group_look *g,
			      const struct describe_groups_response_member *m)
{
	const struct image_topic *last = NULL;
	const char *out = "";

	for (int i = 0; i < g->n; i++) {
		const struct group_partition *p = &g->v[i];

		if (p->member != m)
			continue;
		out = p->topic == last
			      ? arena_printf(&cli->mem, "%s,%d", out, p->number).at
			      : arena_printf(&cli->mem, "%s%s%.*s:%d", out, last ? ";" : "",
					     (int)p->topic->name.n, p->topic->name.at, p->number)
					.at;
		last = p->topic;
	}
	return out;
}

/* What the brokers mean it to have; "" for members that share out by themselves. */
static const char *target(struct cli *cli, const struct group_look *g, int32_t member)
{
	const struct consumer_group_describe_response_assignment *t =
		g->next ? &g->next->members[member].target_assignment : NULL;
	const char *out = "";

	for (int32_t i = 0; t && i < t->n_topic_partitions; i++)
		for (int32_t k = 0; k < t->topic_partitions[i].n_partitions; k++)
			out = k > 0 ? arena_printf(&cli->mem, "%s,%d", out,
						   t->topic_partitions[i].partitions[k])
					      .at
				    : arena_printf(&cli->mem, "%s%s%.*s:%d", out, i ? ";" : "",
						   (int)t->topic_partitions[i].topic_name.n,
						   t->topic_partitions[i].topic_name.at,
						   t->topic_partitions[i].partitions[k])
					      .at;
	return *out ? out : "-";
}

static void print_members(struct cli *cli, const struct group_look *g)
{
	bool has_instances = false, is_verbose = cli_switch(cli, "verbose");
	struct widths w = widths_of(g);
	int assigned = 20;

	for (int32_t i = 0; i < g->said->n_members; i++) {
		const struct describe_groups_response_member *m = &g->said->members[i];

		widen(&w, m);
		has_instances |= !str_null(m->group_instance_id);
		if (is_verbose)
			assigned = compat_width(assigned, str_of(assignment(cli, g, m)));
	}
	printf("\n%-*s %-*s ", w.group, "GROUP", w.consumer, "CONSUMER-ID");
	if (has_instances)
		printf("%-*s ", w.instance, "GROUP-INSTANCE-ID");
	printf("%-*s %-*s %-15s ", w.host, "HOST", w.client, "CLIENT-ID", "#PARTITIONS");
	if (is_verbose)
		printf("%-15s %-*s %-15s %-20s", "CURRENT-EPOCH", assigned, "CURRENT-ASSIGNMENT",
		       "TARGET-EPOCH", "TARGET-ASSIGNMENT");
	for (int32_t i = 0; i < g->said->n_members; i++) {
		const struct describe_groups_response_member *m = &g->said->members[i];

		printf("\n%-*s %-*s ", w.group, g->id, w.consumer, cli_z(cli, m->member_id));
		if (has_instances)
			printf("%-*s ", w.instance,
			       str_null(m->group_instance_id) ? ""
							      : cli_z(cli, m->group_instance_id));
		printf("%-*s %-*s %-15d ", w.host, cli_z(cli, m->client_host), w.client,
		       cli_z(cli, m->client_id), owned(g, m));
		if (is_verbose)
			printf("%-15s %-*s %-15s %-20s",
			       number(cli, g->next ? g->next->members[i].member_epoch : -1),
			       assigned, assignment(cli, g, m),
			       number(cli, g->next ? g->next->assignment_epoch : -1),
			       target(cli, g, i));
	}
	putchar('\n');
}

/* ---- state ----------------------------------------------------------------------------------- */

static void print_state(struct cli *cli, const struct group_look *g)
{
	struct addr address = cluster_find_address(cli, g->coordinator->id);
	const char *at = arena_printf(&cli->mem, "%s:%d  (%d)", address.host, address.port,
				      g->coordinator->id)
				 .at;
	int width = compat_width(25, str_of(at)), group = widths_of(g).group;
	bool is_verbose = cli_switch(cli, "verbose");

	printf("\n%-*s %-*s %-20s %-20s %s%s", group, "GROUP", width, "COORDINATOR (ID)",
	       "ASSIGNMENT-STRATEGY", "STATE",
	       is_verbose ? "GROUP-EPOCH     TARGET-ASSIGNMENT-EPOCH   " : "", "#MEMBERS");
	printf("\n%-*s %-*s %-20s %-20s ", group, g->id, width, at,
	       g->said->protocol_data.n > 0 ? cli_z(cli, g->said->protocol_data) : "-",
	       cli_z(cli, g->said->group_state));
	if (is_verbose)
		printf("%-15s %-25s ", number(cli, g->next ? g->next->group_epoch : -1),
		       number(cli, g->next ? g->next->assignment_epoch : -1));
	printf("%d\n", g->said->n_members);
}

int compat_groups_describe(struct cli *cli, const struct view *v, const struct compat_ids *ids)
{
	static const char *const what[] = { "members", "offsets", "state" };
	const struct group_look *groups;

	if (compat_count(cli, what, ARRAY_LEN(what)) > 1)
		return compat_usage(cli, "Option [describe] takes at most one of these options: "
					 "[members], [offsets], [state]");
	groups = group_load_all(cli, v, ids->v, ids->n, GROUP_LAG);
	for (int i = 0; i < ids->n; i++) {
		const struct group_look *g = &groups[i];

		if (compat_group_check(cli, g))
			return CLI_FAILED;
		if (!tell_state(cli, g))
			continue;
		if (cli_switch(cli, "members"))
			print_members(cli, g);
		else if (cli_switch(cli, "state"))
			print_state(cli, g);
		else if (g->n > 0)
			print_offsets(cli, g);
	}
	return CLI_OK;
}
