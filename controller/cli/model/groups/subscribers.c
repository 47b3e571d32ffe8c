/* subscribers.c - see subscribers.h. */
#include "controller/cli/model/groups/subscribers.h"

#include "common/meta/topic_pattern.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/groups/groups.h"
#include "kafka/consumer_group_describe.h"
#include "kafka/consumer_protocol.h"

#include <stdio.h>

#define NAMES_MAX 10

static bool has_name(const struct str *names, int32_t n, struct str topic)
{
	for (int32_t i = 0; i < n; i++)
		if (str_eq(names[i], topic))
			return true;
	return false;
}

static bool matches_pattern(struct str text, struct str topic)
{
	char why[200];
	struct topic_pattern *pattern = text.n ? topic_pattern_new(text, why, sizeof(why)) : NULL;
	bool matches = pattern && topic_pattern_matches(pattern, topic);

	topic_pattern_free(pattern);
	return matches;
}

/* Every version of a classic subscription begins as the first one does. */
static bool may_subscribe(struct cli *cli, const struct group_look *g, int32_t member,
			  struct str topic)
{
	struct str metadata = g->said->members[member].member_metadata;
	struct consumer_protocol_subscription s;
	struct reader r;

	if (g->next) {
		const struct consumer_group_describe_response_member *m = &g->next->members[member];

		return has_name(m->subscribed_topic_names, m->n_subscribed_topic_names, topic) ||
		       matches_pattern(m->subscribed_topic_regex, topic);
	}
	reader_init(&r, metadata.at, metadata.n);
	(void)reader_i16(&r);
	return r.bad ||
	       schema_decode(&consumer_protocol_subscription_schema, 0, &r, &cli->mem, &s) ||
	       has_name(s.topics, s.n_topics, topic);
}

static bool may_read(struct cli *cli, const struct group_look *g, struct str topic)
{
	if (group_check_loaded(cli, g, true) != CLI_OK)
		return true;
	for (int32_t i = 0; i < g->said->n_members; i++)
		if (may_subscribe(cli, g, i, topic))
			return true;
	return false;
}

const char *subscribers_list(struct cli *cli, const struct view *v, struct str topic)
{
	const struct group_look *groups;
	const char *names = NULL, **ids;
	struct group_listing all;
	int n_active = 0;

	group_list(cli, v, &all);
	if (all.missing)
		fprintf(stderr,
			"warning: %s: not all groups could be checked for running consumers\n",
			all.missing);
	ids = arena_must(&cli->mem, sizeof(*ids) * ((size_t)all.n + 1));
	for (int i = 0; i < all.n; i++)
		if (str_eq(all.v[i].said.protocol_type, STR("consumer")) &&
		    !str_eq(all.v[i].said.group_state, STR("Empty")))
			ids[n_active++] = cli_z(cli, all.v[i].said.group_id);
	groups = group_load_all(cli, v, ids, n_active, GROUP_OFFSETS);
	for (int i = 0, n = 0; i < n_active && n < NAMES_MAX; i++)
		if (may_read(cli, &groups[i], topic)) {
			const char *name = text_of_user(cli, ids[i]);

			names = n++ ? arena_printf(&cli->mem, "%s, %s", names, name).at : name;
		}
	return names;
}
