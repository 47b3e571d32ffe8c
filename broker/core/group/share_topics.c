/* share_topics.c - the topics of a share group, and the stage of each partition's state.
 *
 *   unused -> initializing -> initialized -> (the topic is deleting) -> unused
 *
 * A deleted topic may return from the trash.  Its entry therefore stays for a while, with all
 * partitions initializing: the owner then checks whether their state has survived. */
#include "broker/core/group/share_priv.h"
#include "common/base/order.h"

#include <stdlib.h>

#define REVIEW_MS 60000 /* also a group without requests notices deleted topics */
#define MISSING_MS ((int64_t)7 * 24 * 3600 * 1000)
#define MISSING_MAX 1000

/* ---- entries --------------------------------------------------------------------------------- */

static struct str make_key(const struct uuid *id)
{
	return (struct str){ (const char *)id->b, sizeof(id->b) };
}

struct share_group_entry *share_group_find_topic(const struct share_group *g, struct uuid id)
{
	return strmap_find(&g->topics_by_id, make_key(&id));
}

struct share_group_entry *share_group_add_topic(struct share_group *g, struct uuid id)
{
	struct share_group_entry *t = share_group_find_topic(g, id);
	int32_t n = g->n_topics;

	if (t)
		return t;
	while (g->first_free < n && g->topics[g->first_free])
		g->first_free++;
	if (g->first_free == n && (n & (n - 1)) == 0) /* full at every power of two */
		g->topics = (struct share_group_entry **)mem_grow(
			(void *)g->topics,
			sizeof(struct share_group_entry *) * (size_t)i32_max(2 * n, 1));
	g->n_topics += g->first_free == n;
	t = g->topics[g->first_free] = mem_alloc(sizeof(*t));
	t->id = id;
	t->number = g->first_free;
	t->missing_ms = INT64_MAX;
	member_set_text(&t->name, STR(""));
	strmap_put(&g->topics_by_id, make_key(&t->id), t);
	return t;
}

void share_group_free_topic(struct share_group *g, struct share_group_entry *t)
{
	strmap_remove(&g->topics_by_id, make_key(&t->id));
	g->topics[t->number] = NULL;
	g->first_free = i32_min(g->first_free, t->number);
	member_set_text(&t->name, (struct str){ 0 });
	mem_free(t->stages);
	mem_free(t);
}

static void mark_referenced(const struct share_group *g, const struct partition_set *set)
{
	for (int32_t i = 0; i < set->n; i++)
		g->topics[set->v[i].topic]->is_referenced = true;
}

void share_group_free_unused_topics(struct share_group *g)
{
	LIST_FOR (m, &g->members, struct share_group_member, node) {
		mark_referenced(g, &m->target);
		mark_referenced(g, &m->assigned);
	}
	LIST_FOR (s, &g->subscriptions, struct share_group_subscription, node)
		for (int32_t i = 0; i < s->n_topics; i++)
			g->topics[s->topics[i]]->is_referenced = true;
	for (int32_t i = 0; i < g->n_topics; i++) {
		struct share_group_entry *t = g->topics[i];

		if (t && !t->is_referenced && !share_group_has_state(t))
			share_group_free_topic(g, t);
		else if (t)
			t->is_referenced = false;
	}
}

/* ---- stages ---------------------------------------------------------------------------------- */

static enum share_stage get_stage(const struct share_group_entry *t, int32_t partition)
{
	return partition < t->n_stages ? t->stages[partition] : SHARE_STAGE_UNUSED;
}

void share_group_reserve_stages(struct share_group_entry *t, int32_t n)
{
	if (n <= t->n_stages)
		return;
	t->stages = mem_grow(t->stages, (size_t)n);
	memset(t->stages + t->n_stages, SHARE_STAGE_UNUSED, (size_t)(n - t->n_stages));
	t->n_stages = n;
}

void share_group_set_stage(struct share_group *g, struct share_group_entry *t, int32_t partition,
			   enum share_stage stage)
{
	enum share_stage old = get_stage(t, partition);

	if (stage == old)
		return;
	share_group_reserve_stages(t, i32_max(partition + 1, t->n_partitions));
	t->stages[partition] = (uint8_t)stage;
	t->n_initializing +=
		(stage == SHARE_STAGE_INITIALIZING) - (old == SHARE_STAGE_INITIALIZING);
	t->n_initialized += (stage == SHARE_STAGE_INITIALIZED) - (old == SHARE_STAGE_INITIALIZED);
	g->changes |= SHARE_CHANGED_PARTITIONS;
	g->has_state_work |= stage == SHARE_STAGE_INITIALIZING;
	g->is_stale = true;
}

void share_group_forget_state(struct share_group *g, struct share_group_entry *t)
{
	for (int32_t p = 0; p < t->n_stages; p++)
		share_group_set_stage(g, t, p, SHARE_STAGE_UNUSED);
	if (t->is_deleting)
		g->changes |= SHARE_CHANGED_PARTITIONS;
	t->is_deleting = false;
	g->is_stale = true;
}

static void copy_metadata(struct share_group *g, struct share_group_entry *t,
			  const struct image_topic *from)
{
	if (!str_eq(t->name, from->name)) { /* it is new, or was restored under another name */
		member_set_text(&t->name, from->name);
		g->changes |= share_group_has_state(t) ? SHARE_CHANGED_PARTITIONS : 0;
		g->is_stale = true;
	}
	if (t->n_partitions != from->n_partitions)
		g->is_stale = g->has_state_work = true;
	t->n_partitions = from->n_partitions;
	t->missing_ms = INT64_MAX;
}

static void request_partition(struct share_group *g, struct share_group_entry *t, int32_t partition)
{
	if (!t->is_deleting && get_stage(t, partition) == SHARE_STAGE_UNUSED)
		share_group_set_stage(g, t, partition, SHARE_STAGE_INITIALIZING);
}

void share_group_request_state(struct share_group *g, const struct image_topic *topic,
			       int32_t partition)
{
	struct share_group_entry *t = share_group_add_topic(g, topic->id);

	copy_metadata(g, t, topic);
	request_partition(g, t, partition);
}

void share_group_confirm_state(struct share_group *g, struct uuid topic, int32_t partition)
{
	struct share_group_entry *t = share_group_find_topic(g, topic);

	if (t && partition < t->n_partitions && get_stage(t, partition) == SHARE_STAGE_INITIALIZING)
		share_group_set_stage(g, t, partition, SHARE_STAGE_INITIALIZED);
}

static void invalidate_subscriptions(struct share_group *g)
{
	LIST_FOR (s, &g->subscriptions, struct share_group_subscription, node)
		s->is_resolved = false;
	g->is_resolved = false;
}

void share_group_begin_deletion(struct share_group *g, struct share_group_entry *t)
{
	share_group_forget_state(g, t);
	t->is_deleting = true;
	g->changes |= SHARE_CHANGED_PARTITIONS;
	g->has_state_work = true;
}

void share_group_end_deletion(struct share_group *g, struct uuid topic)
{
	struct share_group_entry *t = share_group_find_topic(g, topic);

	if (!t || !t->is_deleting)
		return;
	share_group_forget_state(g, t);
	invalidate_subscriptions(g); /* a member may have subscribed to it meanwhile */
}

/* ---- metadata -------------------------------------------------------------------------------- */

static void review_topic(struct share_group *g, struct share_group_entry *t,
			 const struct share_group_now *now)
{
	const struct image_topic *found = image_topic_by_id(now->image, t->id);

	if (found) {
		copy_metadata(g, t, found);
		for (int32_t p = t->n_partitions; p < t->n_stages; p++)
			share_group_set_stage(g, t, p, SHARE_STAGE_UNUSED);
		return;
	}
	t->n_partitions = 0;
	t->missing_ms = i64_min(t->missing_ms, now->ms);
	for (int32_t p = 0; p < t->n_stages && t->n_initialized > 0; p++)
		if (t->stages[p] == SHARE_STAGE_INITIALIZED)
			share_group_set_stage(g, t, p, SHARE_STAGE_INITIALIZING);
	if (now->ms - t->missing_ms >= MISSING_MS)
		share_group_forget_state(g, t);
}

/* Returns false if the group has no more than MISSING_MAX deleted topics. */
static bool forget_oldest_missing(struct share_group *g)
{
	struct share_group_entry *oldest = NULL;
	int32_t n = 0;

	for (int32_t i = 0; i < g->n_topics; i++) {
		struct share_group_entry *t = g->topics[i];

		if (!share_group_has_state(t) || t->missing_ms == INT64_MAX)
			continue;
		n++;
		if (!oldest || t->missing_ms < oldest->missing_ms)
			oldest = t;
	}
	if (n > MISSING_MAX)
		share_group_forget_state(g, oldest);
	return n > MISSING_MAX;
}

static void resolve_subscription(struct share_group *g, struct share_group_subscription *s,
				 const struct image *image)
{
	s->topics = mem_grow(s->topics, sizeof(*s->topics) * (size_t)(s->n_names + 1));
	s->n_topics = 0;
	for (int32_t i = 0; i < s->n_names; i++) {
		const struct image_topic *found = image_topic_named(image, s->names[i]);
		struct share_group_entry *t;

		if (!found)
			continue;
		t = share_group_add_topic(g, found->id);
		copy_metadata(g, t, found);
		if (t->n_initializing + t->n_initialized < t->n_partitions)
			for (int32_t p = 0; p < t->n_partitions; p++)
				request_partition(g, t, p);
		s->topics[s->n_topics++] = t->number;
	}
	qsort(s->topics, (size_t)s->n_topics, sizeof(*s->topics), compare_i32s);
	s->is_resolved = true;
}

void share_group_follow_topics(struct share_group *g, const struct share_group_now *now)
{
	if (g->topics_seen != now->topics)
		invalidate_subscriptions(g);
	if (g->topics_seen != now->topics || now->ms >= g->review_ms) {
		g->topics_seen = now->topics;
		g->review_ms = now->ms + REVIEW_MS;
		for (int32_t i = 0; i < g->n_topics; i++)
			if (g->topics[i])
				review_topic(g, g->topics[i], now);
		while (forget_oldest_missing(g))
			continue;
	}
	g->wake_ms = i64_min(g->wake_ms, g->review_ms);
	if (g->is_resolved)
		return;
	LIST_FOR (s, &g->subscriptions, struct share_group_subscription, node)
		if (!s->is_resolved)
			resolve_subscription(g, s, now->image);
	g->is_resolved = true;
}
