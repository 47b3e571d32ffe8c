/* share_group.c - the members of a share group, their subscriptions and their sessions. */
#include "broker/core/group/share_priv.h"

#include "common/base/log.h"

#define NAME_OVERHEAD_BYTES 64 /* a subscribed topic also appears in a member's assignments */

struct share_group *share_group_new(struct str id, uint64_t seed)
{
	struct share_group *g = mem_alloc(sizeof(*g));

	g->id = id;
	g->epoch = g->target_epoch = 1;
	g->changes = SHARE_CHANGED_ALL;
	list_init(&g->members);
	list_init(&g->subscriptions);
	list_init(&g->changed);
	list_init(&g->removed);
	strmap_init(&g->by_id, seed);
	strmap_init(&g->topics_by_id, seed);
	return g;
}

void share_group_free(struct share_group *g)
{
	LIST_FOR (m, &g->members, struct share_group_member, node)
		share_group_free_member(g, m);
	LIST_FOR (x, &g->removed, struct share_group_tombstone, node)
		mem_free(x);
	for (int32_t i = 0; i < g->n_topics; i++)
		if (g->topics[i])
			share_group_free_topic(g, g->topics[i]);
	mem_free((void *)g->topics);
	strmap_fini(&g->by_id);
	strmap_fini(&g->topics_by_id);
	mem_free(g);
}

/* The epoch stops at its maximum, which only a state epoch from outside can bring near. */
int32_t share_group_raise_epoch(struct share_group *g, int32_t highest)
{
	g->epoch = i32_min(i32_max(g->epoch, highest), INT32_MAX - 1) + 1;
	g->changes |= SHARE_CHANGED_EPOCH;
	g->is_stale = true;
	return g->epoch;
}

/* ---- subscriptions --------------------------------------------------------------------------- */

int64_t share_group_measure_names(const struct str *names, int32_t n)
{
	int64_t bytes = 0;

	for (int32_t i = 0; i < n; i++)
		bytes += (int64_t)names[i].n + NAME_OVERHEAD_BYTES;
	return bytes;
}

static bool have_equal_names(const struct share_group_subscription *a,
			     const struct share_group_subscription *b)
{
	if (a->n_names != b->n_names || a->bytes != b->bytes)
		return false;
	for (int32_t i = 0; i < a->n_names; i++)
		if (!str_eq(a->names[i], b->names[i]))
			return false;
	return true;
}

static void free_subscription(struct share_group_subscription *s)
{
	member_free_names(&s->names, &s->n_names);
	mem_free(s->topics);
	mem_free(s);
}

static struct share_group_subscription *find_subscription(struct share_group *g,
							  const struct str *names, int32_t n)
{
	struct share_group_subscription *s = mem_alloc(sizeof(*s));

	member_set_names(&s->names, &s->n_names, names, n);
	s->bytes = share_group_measure_names(s->names, s->n_names);
	LIST_FOR (known, &g->subscriptions, struct share_group_subscription, node)
		if (have_equal_names(known, s)) {
			free_subscription(s);
			return known;
		}
	list_push_back(&g->subscriptions, &s->node);
	g->is_resolved = false;
	return s;
}

static void release_subscription(struct share_group *g, struct share_group_subscription *s)
{
	g->subscribed_bytes -= s->bytes;
	if (--s->n_members > 0)
		return;
	list_remove(&s->node);
	free_subscription(s);
}

bool share_group_subscribe(struct share_group *g, struct share_group_member *m,
			   const struct str *names, int32_t n)
{
	struct share_group_subscription *s = find_subscription(g, names, n);

	if (s == m->subscription)
		return false;
	if (m->subscription)
		release_subscription(g, m->subscription);
	m->subscription = s;
	s->n_members++;
	g->subscribed_bytes += s->bytes;
	return true;
}

bool share_group_subscribes_to(const struct share_group *g, struct str topic)
{
	LIST_FOR (s, &g->subscriptions, struct share_group_subscription, node)
		if (member_has_name(s->names, s->n_names, topic))
			return true;
	return false;
}

/* ---- members --------------------------------------------------------------------------------- */

struct share_group_member *share_group_add_member(struct share_group *g, struct str id)
{
	struct share_group_member *m = mem_alloc(sizeof(*m));

	member_set_text(&m->id, id);
	member_set_text(&m->client_id, STR(""));
	member_set_text(&m->client_host, STR(""));
	(void)share_group_subscribe(g, m, NULL, 0);
	list_init(&m->changed);
	list_push_back(&g->members, &m->node);
	strmap_put(&g->by_id, m->id, m);
	return m;
}

void share_group_free_member(struct share_group *g, struct share_group_member *m)
{
	struct str *texts[] = { &m->id, &m->rack, &m->client_id, &m->client_host };

	strmap_remove(&g->by_id, m->id);
	list_remove(&m->changed);
	list_remove(&m->node);
	release_subscription(g, m->subscription);
	partition_set_free(&m->target);
	partition_set_free(&m->assigned);
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		member_set_text(texts[i], (struct str){ 0 });
	mem_free(m);
}

void share_group_log_member(const struct share_group *g, const struct share_group_member *m,
			    const char *event)
{
	log_info("share", event, F_STR("group", g->id), F_STR("member", m->id),
		 F_STR("client", m->client_id), F_STR("host", m->client_host),
		 F_I64("epoch", g->epoch));
}

void share_group_remove_member(struct share_group *g, struct share_group_member *m,
			       const char *event)
{
	struct share_group_tombstone *x = mem_alloc(sizeof(*x) + m->id.n);

	x->id = (struct str){ memcpy(x->text, m->id.at, m->id.n), m->id.n };
	list_push_back(&g->removed, &x->node);
	(void)share_group_raise_epoch(g, 0);
	share_group_log_member(g, m, event);
	share_group_free_member(g, m);
}

void share_group_mark_member(struct share_group *g, struct share_group_member *m, int changes)
{
	if (m->changes == 0)
		list_push_back(&g->changed, &m->changed);
	m->changes |= (uint8_t)changes;
}

int32_t share_group_split_set(const struct share_group *g, const struct partition_set *set,
			      struct arena *arena, struct share_group_run **runs)
{
	int32_t *numbers = arena_must(arena, sizeof(*numbers) * (size_t)(set->n + 1));
	int32_t n = 0;

	for (int32_t i = 0; i < set->n; i++)
		n += i == 0 || set->v[i].topic != set->v[i - 1].topic;
	*runs = arena_must(arena, sizeof(**runs) * (size_t)(n + 1));
	for (int32_t i = 0, k = -1; i < set->n; i++) {
		if (i == 0 || set->v[i].topic != set->v[i - 1].topic)
			(*runs)[++k] = (struct share_group_run){ g->topics[set->v[i].topic],
								 numbers + i, 0 };
		numbers[i] = set->v[i].number;
		(*runs)[k].n++;
	}
	return n;
}

/* ---- sessions -------------------------------------------------------------------------------- */

/* Heartbeats only postpone deadlines, so the earliest one is searched here and nowhere else. */
void share_group_tick(struct share_group *g, const struct share_group_now *now)
{
	g->wake_ms = INT64_MAX;
	LIST_FOR (m, &g->members, struct share_group_member, node) {
		if (m->deadline_ms > now->ms)
			g->wake_ms = i64_min(g->wake_ms, m->deadline_ms);
		else
			share_group_remove_member(
				g, m,
				m->is_lost ? "member removed: its connection closed"
					   : "member removed: its session timed out");
	}
}

void share_group_shorten_session(struct share_group *g, struct str member, int64_t deadline_ms)
{
	struct share_group_member *m = strmap_find(&g->by_id, member);

	if (!m || m->deadline_ms <= deadline_ms)
		return;
	m->deadline_ms = deadline_ms;
	m->is_lost = true;
	g->wake_ms = i64_min(g->wake_ms, deadline_ms);
}
