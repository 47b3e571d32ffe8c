#include "broker/coord/group/conf.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/meta/config/group_conf.h"
#include "common/meta/topic_diff.h"

struct consumer_conf coord_conf_of(const struct coord *c, struct str group)
{
	const struct broker_conf *conf = c->p->shard->broker->conf;
	struct group_conf own = group_conf_of(c->p->shard->image, group);
	int32_t session_ms = own.session_ms ? own.session_ms : conf->consumer_session_ms;
	int32_t heartbeat_ms = own.heartbeat_ms ? own.heartbeat_ms : conf->consumer_heartbeat_ms;

	return (struct consumer_conf){ .session_ms = session_ms,
				       /* a group may have one of the two as its own */
				       .heartbeat_ms = i32_min(heartbeat_ms, session_ms / 2),
				       .is_heartbeat_set = own.heartbeat_ms > 0,
				       .assignment_ms = own.assignment_ms >= 0
								? own.assignment_ms
								: conf->consumer_assignment_ms,
				       .enforces_acls =
					       conf->authorizer.n > 0 && !conf->authz_report_only,
				       .authz = { conf->super_users, conf->allow_everyone },
				       .size_max = conf->consumer_size_max,
				       .policy = conf->consumer_policy,
				       .assignors = conf->consumer_assignors };
}

/* Counts the topics that were created or given more partitions.  Deletions are counted as they
 * happen: an id can come back, also under another name. */
uint64_t coord_topics_version(struct coord *c)
{
	const struct image *im = c->p->shard->image;
	struct group_shard *all = c->shared;
	struct topic_diff d = { .before = all->topics, .after = im->topics };

	if (all->topics != im->topics) {
		while (topic_diff_next(&d))
			all->n_topic_changes +=
				!d.was || !d.is || d.was->n_partitions != d.is->n_partitions;
		meta_rows_put(all->topics);
		all->topics = meta_rows_get(im->topics);
	}
	return 2 * all->n_topic_changes + 1;
}

static uint64_t count_acl_changes(struct group_shard *all, const struct image *im)
{
	if (all->acls != im->acls) {
		meta_rows_put(all->acls);
		all->acls = meta_rows_get(im->acls);
		all->n_acl_changes++;
	}
	return all->n_acl_changes;
}

struct consumer_now coord_now(struct coord *c, const struct consumer_conf *conf)
{
	uint64_t n_acl_changes = count_acl_changes(c->shared, c->p->shard->image);

	return (struct consumer_now){ .ms = env_mono_ms(c->env),
				      .wall_ms = env_wall_ms(c->env),
				      .image = c->p->shard->image,
				      .topics = coord_topics_version(c) +
						2 * n_acl_changes, /* odd, so never 0 */
				      .conf = conf };
}
