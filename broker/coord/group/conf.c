#include "broker/coord/group/conf.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/meta/group_conf.h"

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

/* Which topics there are, and how many partitions they have.  Deletions count, too: an id can come
 * back, also under another name. */
static uint64_t hash_topics(const struct image *im, uint64_t n_deleted)
{
	uint64_t h = 0xcbf29ce484222325u + 2 * n_deleted, id;

	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = im->topics[i];
		memcpy(&id, t->id.b, sizeof(id));
		h = (h ^ id ^ (uint64_t)t->n_partitions) * 0x100000001b3u;
		h ^= h >> 32;
	}
	return h | 1;
}

uint64_t coord_topics_hash(struct coord *c)
{
	const struct image *im = c->p->shard->image;
	struct group_shard *all = c->shared;

	if (im->offset != all->topics.offset) {
		all->topics.offset = im->offset;
		all->topics.hash = hash_topics(im, all->topics.n_deleted);
	}
	return all->topics.hash;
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
				      .topics = coord_topics_hash(c) +
						2 * n_acl_changes, /* odd, so never 0 */
				      .conf = conf };
}
