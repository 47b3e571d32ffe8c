/* group_kind.c - the group coordinator as a coord_kind, and the table of group types. */
#include "broker/coord/group/classic_type.h"
#include "broker/coord/group/commits.h"
#include "broker/coord/group/consumer_type.h"
#include "broker/coord/group/share_type.h"
#include "broker/shard/base/shard.h"

static const struct group_type *const types[] = { &classic_group_type, &consumer_group_type,
						  &share_group_type, NULL };

static int32_t get_replicas(const struct broker_conf *conf)
{
	return conf->offsets_replicas;
}

static void *open_shard(struct shard *s)
{
	const struct broker_conf *conf = s->broker->conf;
	struct group_shard *all = mem_alloc(sizeof(*all));

	all->types = types;
	all->rules = (struct classic_rules){ .session_min_ms = conf->group_session_min_ms,
					     .session_max_ms = conf->group_session_max_ms,
					     .size_max = conf->group_size_max,
					     .initial_delay_ms = conf->group_initial_delay_ms };
	list_init(&all->coords);
	return all;
}

static void close_shard(void *shared)
{
	struct group_shard *all = shared;

	meta_rows_put(all->topics);
	meta_rows_put(all->acls);
	mem_free(all);
}

static void on_topic_deleted(void *shared)
{
	struct group_shard *all = shared;

	all->n_topic_changes++;
	LIST_FOR (groups, &all->coords, struct group_coord, node)
		coord_rekey_soon(groups->coord);
}

static void open_coord(struct coord *c)
{
	struct group_coord *groups = groups_of(c);

	groups->coord = c;
	strmap_init(&groups->by_id, prng_u64(&c->env->prng));
	list_init(&groups->pending);
	list_push_back(&group_shard_of(c)->coords, &groups->node);
}

static void start_coord(struct coord *c)
{
	coord_rekey_start(c);
	coord_committed(c); /* the high watermark may have advanced during the load */
	coord_expire_start(c);
	if (!groups_of(c)->has_unknown_records)
		coord_rewrite_start(c);
}

static void close_coord(struct coord *c)
{
	struct group_coord *groups = groups_of(c);
	struct strmap all;

	coord_restore_stop(c);
	timer_clear(c->env, &groups->expiry);
	timer_clear(c->env, &groups->rekey.timer);
	timer_clear(c->env, &groups->rewrite.timer);
	coord_change_drop_pending(c);
	all = groups->by_id;
	strmap_init(&groups->by_id, all.seed);
	STRMAP_FOR (slot, &all)
		coord_group_drop(slot->value);
	strmap_fini(&all);
	list_remove(&groups->node);
}

const struct coord_kind group_coord_kind = {
	.topic = GROUP_TOPIC_NAME,
	.data_bytes = sizeof(struct group_coord),
	.replicas = get_replicas,
	.open_shard = open_shard,
	.close_shard = close_shard,
	.topic_deleted = on_topic_deleted,
	.open = open_coord,
	.replay = coord_replay_group_record,
	.replay_marker = coord_change_decide,
	.restore = coord_restore_groups,
	.start = start_coord,
	.marker = coord_change_on_marker,
	.append_failed = coord_rewrite_abort,
	.close = close_coord,
};
