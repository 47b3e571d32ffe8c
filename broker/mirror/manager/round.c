#include "broker/mirror/manager/round.h"

#include "broker/coord/coord.h"
#include "broker/mirror/core/topic_rules.h"

/* NULL: the round's image has no such topic. */
static struct round_topic **find_slot(const struct mirror_task *t, struct uuid id)
{
	const struct mirror_round *round = t->round;
	int32_t at;

	return image_locate_topic_id(t->image, id, &at) ? &round->by_index[at] : NULL;
}

struct round_topic *round_get_topic(struct mirror_task *t, const struct image_topic *copy)
{
	struct round_topic **slot = find_slot(t, copy->id);

	if (*slot)
		return *slot;
	*slot = arena_must(&t->arena, sizeof(**slot));
	(*slot)->copy = copy;
	(*slot)->version = (uint64_t)copy->mirror->generation + 1;
	for (int32_t i = 0; i < copy->n_partitions; i++) {
		const struct image_partition *p = image_partition(copy, i);
		int32_t cut_epoch = i32_max(p->mirroring.order_epoch, log_cuts_get_epoch(&p->cuts));

		(*slot)->version += (uint64_t)cut_epoch << 32;
	}
	return *slot;
}

struct round_topic *round_find_topic(const struct mirror_task *t, struct uuid id)
{
	struct round_topic **slot = find_slot(t, id);

	return slot && *slot && (*slot)->is_needed ? *slot : NULL;
}

struct round_topic *round_find_named(const struct mirror_task *t, struct str name)
{
	const struct image_topic *copy = name.n ? image_topic_named(t->image, name) : NULL;

	return copy ? round_find_topic(t, copy->id) : NULL;
}

void round_need_topic(struct mirror_task *t, struct round_topic *topic)
{
	size_t n = (size_t)topic->copy->n_partitions;
	struct mirror_round *round = t->round;

	if (topic->is_needed)
		return;
	topic->is_needed = true;
	topic->partitions = arena_must(&t->arena, sizeof(*topic->partitions) * n);
	topic->source_leaders = arena_must(&t->arena, sizeof(*topic->source_leaders) * n);
	topic->source_epochs = arena_must(&t->arena, sizeof(*topic->source_epochs) * n);
	task_list_add(&t->arena, &round->topics, topic);
}

bool round_sends_offset(const struct mirror_task *t, const struct round_topic *topic,
			const struct source_group *g, const struct mirror_offset *o)
{
	const struct mirror_round *round = t->round;
	Weir__MirrorTopicState state = topic->copy->mirror->state;

	if (o->partition >= topic->copy->n_partitions)
		return false;
	/* A failover cannot confirm the topic at the source, so it only raises clamped offsets. */
	if (round->is_failover)
		return state == TOPIC_STATE(FAILING_OVER) && o->stored >= 0 &&
		       o->stored < o->offset && !o->is_diverged;
	if (state == TOPIC_STATE(PROMOTED))
		return env_mono_ms(t->manager->env) >= g->old_coordinator_until_ms &&
		       mirror_offset_is_due(o, topic->version);
	return mirror_state_follows(state) && mirror_offset_is_due(o, topic->version);
}

void round_queue_group(struct mirror_task *t, struct source_group *g)
{
	const struct image_topic *home = image_topic_named(t->image, COORD_TOPIC);
	struct mirror_round *round = t->round;

	task_enqueue(t, &round->local_queues, home ? coord_partition_of(g->id, home) : 0, g);
}
