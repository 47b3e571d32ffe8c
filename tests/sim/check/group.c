#include "tests/sim/check/group.h"

#include <stdio.h>

#include "broker/coord/coord.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "tests/sim/check/rules.h"

struct sim_group *sim_group_new(struct cluster *c, bool is_cooperative, bool is_next)
{
	struct sim_group *g = mem_alloc(sizeof(*g));

	ASSERT(c->n_groups < SIM_GROUPS_MAX);
	snprintf(g->name, sizeof(g->name), "g%d", c->n_groups);
	g->cluster = c;
	g->is_cooperative = is_cooperative;
	g->is_next = is_next;
	memset(&g->asked, -1, sizeof(g->asked));
	memset(&g->committed, -1, sizeof(g->committed));
	memset(&g->before_cut, -1, sizeof(g->before_cut));
	c->group[c->n_groups++] = g;
	return g;
}

const struct partition *sim_coordinator_partition(const struct cluster *c, const char *group,
						  int broker)
{
	const struct sim_topic *home = cluster_find_topic(c, STR("__consumer_offsets"));
	int32_t i = coord_partition_of(str_of(group),
				       &(struct image_topic){ .n_partitions = home->n_partitions });

	return cluster_leads(c, broker, home, i) ? cluster_replica(c, broker, home, i) : NULL;
}

int32_t sim_coordinator_epoch(const struct cluster *c, const char *group, int broker)
{
	const struct partition *p = sim_coordinator_partition(c, group, broker);

	return p ? p->replica.leader_epoch : -1;
}

int32_t sim_group_epoch(const struct sim_group *g, int broker)
{
	return sim_coordinator_epoch(g->cluster, g->name, broker);
}

/* ---- generations ---------------------------------------------------------------------------- */

void sim_group_assigned(struct sim_group *g, int member, int32_t generation,
			const struct part_set *p)
{
	g->n_generations += generation > g->generation;
	g->generation = i32_max(g->generation, generation);
	for (int t = 0; t < g->cluster->n_topics; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++) {
			if (!p->has[t][i] || g->owner[t][i].generation > generation)
				continue;
			if (g->owner[t][i].generation == generation &&
			    g->owner[t][i].member != member)
				rule_broken(51, "%s: in generation %d %s-%d is m%d's and m%d's",
					    g->name, generation, g->cluster->topic[t].name, i,
					    g->owner[t][i].member, member);
			g->owner[t][i].generation = generation;
			g->owner[t][i].member = member;
		}
}

bool sim_group_has_moved(const struct sim_group *g, int member, int32_t generation, int t, int i)
{
	return g->owner[t][i].member != member && g->owner[t][i].generation > generation;
}

void sim_group_accepted(const struct sim_group *g, int32_t generation, int32_t newest,
			const char *what)
{
	if (!g->is_next && generation < newest)
		rule_broken(51, "%s: %s of generation %d counts, and %d had begun", g->name, what,
			    generation, newest);
}

/* ---- offsets -------------------------------------------------------------------------------- */

/* What goes with an unclean election, or with its topic, takes its offsets along. */
static bool is_lasting(const struct sim_topic *t)
{
	return !t->is_unclean && !t->may_go;
}

/* Not cluster_decided, which knows no partitions while no controller is active. */
static const struct image_partition *find_partition(const struct image *image,
						    const struct sim_topic *t, int i)
{
	static const struct image_partition none;
	const struct image_topic *topic = image ? image_topic_by_id(image, t->id) : NULL;
	const struct image_partition *p = topic ? image_partition(topic, i) : NULL;

	return p ? p : &none;
}

/* Markers are written, and read, while the partition recovers and its cut is not yet recorded. */
static bool may_miss_cut(const struct image_partition *known, const struct image_partition *decided)
{
	return decided->is_recovering ||
	       log_cuts_get_epoch(&known->cuts) < log_cuts_get_epoch(&decided->cuts);
}

void sim_group_commits(struct sim_group *g, int coordinator, const struct offsets_said *said)
{
	const struct cluster *c = g->cluster;
	const struct partition *home = sim_coordinator_partition(c, g->name, coordinator);
	const struct image *known = home ? home->shard->image : NULL;

	for (int t = 0; t < c->n_topics; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++) {
			int64_t offset = said->v[t][i];

			g->asked.v[t][i] = i64_max(g->asked.v[t][i], offset);
			if (may_miss_cut(find_partition(known, &c->topic[t], i),
					 find_partition(c->decided, &c->topic[t], i)))
				g->before_cut.v[t][i] = i64_max(g->before_cut.v[t][i], offset);
		}
}

/* The election of the last leader records a cut even if it loses nothing.  Members commit without a
 * leader epoch, so a coordinator whose metadata is late takes a commit for one before that cut. */
int64_t sim_group_lower_offset(const struct sim_group *g, int t, int i, int64_t offset)
{
	const struct sim_topic *topic = &g->cluster->topic[t];

	if (!topic->is_unclean && offset > g->before_cut.v[t][i])
		return offset;
	return log_cuts_lower(&find_partition(g->cluster->decided, topic, i)->cuts, 0, offset);
}

void sim_group_committed(struct sim_group *g, int t, int i, int64_t offset)
{
	g->n_commits++;
	g->committed.v[t][i] = i64_max(g->committed.v[t][i], offset);
}

void sim_group_fetched(struct sim_group *g, int t, int i, int64_t floor, int64_t offset)
{
	const struct sim_topic *topic = &g->cluster->topic[t];

	if (!is_lasting(topic))
		floor = -1;
	if (offset < sim_group_lower_offset(g, t, i, floor))
		rule_broken(50, "%s: %s-%d is committed up to %lld, a coordinator says %lld",
			    g->name, topic->name, i, (long long)floor, (long long)offset);
	if (offset > g->asked.v[t][i])
		rule_broken(59, "%s: %s-%d was read up to %lld, a coordinator says %lld", g->name,
			    topic->name, i, (long long)g->asked.v[t][i], (long long)offset);
	g->committed.v[t][i] = i64_max(g->committed.v[t][i], offset);
}

bool sim_group_is_done(const struct sim_group *g, char *why, size_t cap)
{
	for (int t = 0; t < g->cluster->n_topics; t++)
		for (int i = 0;
		     parts_are_read(&g->cluster->topic[t]) && i < g->cluster->topic[t].n_partitions;
		     i++) {
			const struct sim_topic *topic = &g->cluster->topic[t];

			if (g->owner[t][i].generation != g->generation) {
				snprintf(why, cap, "%s: nobody has %s-%d in generation %d", g->name,
					 topic->name, i, g->generation);
				return false;
			}
			if (is_lasting(topic) && topic->truth[i].n > topic->truth[i].log_start &&
			    g->committed.v[t][i] < topic->truth[i].n) {
				snprintf(why, cap, "%s: %s-%d is committed up to %lld of %lld",
					 g->name, topic->name, i, (long long)g->committed.v[t][i],
					 (long long)topic->truth[i].n);
				return false;
			}
		}
	return true;
}
