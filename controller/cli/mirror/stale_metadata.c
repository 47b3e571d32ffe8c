/* stale_metadata.c - see stale_metadata.h. */
#include "controller/cli/mirror/stale_metadata.h"

#define SURVEY_MS 2000 /* dead hosts delay the command by this much */

static bool is_in_doubt(const struct metadata_response *m)
{
	for (int32_t i = 0; i < m->n_topics; i++)
		if (routes_omits_replica(m, &m->topics[i]))
			return true;
	return false;
}

static bool is_later(const struct metadata_response *m, const struct metadata_response *than)
{
	bool has_later_leader = false;
	struct strmap known;

	if (!str_eq(m->cluster_id, than->cluster_id))
		return false;
	strmap_init(&known, 0);
	for (int32_t i = 0; i < than->n_topics; i++)
		if (than->topics[i].name.n > 0 && !than->topics[i].error_code)
			strmap_put(&known, than->topics[i].name, &than->topics[i]);
	for (int32_t i = 0; !has_later_leader && i < m->n_topics; i++) {
		const struct metadata_response_topic *t = &m->topics[i];
		const struct metadata_response_topic *old =
			t->name.n > 0 ? strmap_find(&known, t->name) : NULL;

		has_later_leader = old && uuid_eq(old->topic_id, t->topic_id) &&
				   routes_sum_epochs(t) > routes_sum_epochs(old);
	}
	strmap_fini(&known);
	return has_later_leader;
}

bool stale_metadata_replace(struct cli *cli, struct cluster_part *p)
{
	const struct routes *routes = cluster_get_routes(cli);
	struct metadata_response *best = p->call.out;
	struct cluster_parts others = { 0 };

	if (!is_in_doubt(best))
		return false;
	for (int32_t i = 0; i < routes->n_bootstrap; i++) {
		const struct peer_addr *at = &routes->v[i].address;

		if (at->port == p->to.port && strcmp(at->host, p->to.host) == 0)
			continue;
		cluster_add_part(cli, &others, ROUTES_NO_BROKER, p->call);
		others.v[others.n - 1].to = (struct addr){ cli_z(cli, str_of(at->host)), at->port };
	}
	cluster_send_each(cli, &others, SURVEY_MS);
	for (int i = 0; i < others.n; i++) {
		if (others.v[i].err || !is_later(others.v[i].call.out, best))
			continue;
		*best = *(const struct metadata_response *)others.v[i].call.out;
		p->to = others.v[i].to;
		cluster_prefer_broker(cli, p->to, best);
	}
	return true;
}
