/* consumer_group.c - the members of a consumer group and their timeouts. */
#include <stdio.h>

#include "broker/core/group/consumer_priv.h"

/* Of all members together, so that the group's records fit into one batch. */
#define SUBSCRIBED_BYTES_MAX ((int64_t)48 << 20)
#define NAME_LENGTH_BYTES 2

static void free_graves(struct list *);

struct consumer_group *consumer_group_new(struct str id, uint64_t seed)
{
	struct consumer_group *g = mem_alloc(sizeof(*g));

	g->id = id;
	g->epoch = 1;
	g->wake_ms = INT64_MAX;
	list_init(&g->members);
	list_init(&g->patterns);
	list_init(&g->changed);
	list_init(&g->graves);
	list_init(&g->buried);
	strmap_init(&g->by_id, seed);
	strmap_init(&g->by_instance, seed);
	strmap_init(&g->topics_by_id, seed);
	return g;
}

void consumer_group_free(struct consumer_group *g)
{
	LIST_FOR (m, &g->members, struct consumer_member, node)
		consumer_remove(g, m);
	free_graves(&g->graves);
	free_graves(&g->buried);
	for (int32_t i = 0; i < g->n_topics; i++) {
		member_set_text(&g->topics[i]->name, (struct str){ 0 });
		mem_free(g->topics[i]->owner);
		mem_free(g->topics[i]);
	}
	mem_free(g->topics);
	strmap_fini(&g->by_id);
	strmap_fini(&g->by_instance);
	strmap_fini(&g->topics_by_id);
	mem_free(g);
}

/* ---- members --------------------------------------------------------------------------------- */

struct consumer_member *consumer_add(struct consumer_group *g, struct str id, struct str instance)
{
	struct consumer_member *m = mem_alloc(sizeof(*m));

	member_set_text(&m->id, id);
	member_set_text(&m->instance, instance);
	member_set_text(&m->client_id, STR(""));
	member_set_text(&m->client_host, STR(""));
	m->settled_epoch = -1;
	m->revoke_ms = INT64_MAX;
	list_init(&m->changed);
	list_push_back(&g->members, &m->node);
	strmap_put(&g->by_id, m->id, m);
	if (!str_null(m->instance))
		strmap_put(&g->by_instance, m->instance, m);
	return m;
}

static void free_member(struct consumer_member *m)
{
	struct str *texts[] = { &m->id,          &m->instance, &m->rack,     &m->client_id,
				&m->client_host, &m->pattern,  &m->assignor, &m->principal };

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		member_set_text(texts[i], (struct str){ 0 });
	member_free_names(&m->names, &m->n_names);
	partition_set_free(&m->assigned);
	partition_set_free(&m->revoking);
	partition_set_free(&m->target);
	consumer_free_classic(m);
	mem_free(m);
}

void consumer_remove(struct consumer_group *g, struct consumer_member *m)
{
	consumer_owe(g, m->id, false);
	consumer_disown(g, m, &m->assigned);
	consumer_disown(g, m, &m->revoking);
	if (!str_null(m->pattern))
		consumer_pattern_unused(g, m->pattern);
	list_remove(&m->node);
	list_remove(&m->changed);
	strmap_remove(&g->by_id, m->id);
	if (!str_null(m->instance) && strmap_find(&g->by_instance, m->instance) == m)
		strmap_remove(&g->by_instance, m->instance);
	g->n_settled -= m->settled_epoch == g->target_epoch;
	g->n_classic -= m->classic != NULL;
	g->subscribed_bytes -= m->subscribed_bytes;
	free_member(m);
}

static int64_t measure_names(const struct str *names, int32_t n)
{
	int64_t bytes = 0;

	for (int32_t i = 0; i < n; i++)
		bytes += (int64_t)names[i].n + NAME_LENGTH_BYTES;
	return bytes;
}

bool consumer_may_subscribe(const struct consumer_group *g, const struct consumer_member *m,
			    const struct str *names, int32_t n)
{
	int64_t growth = measure_names(names, n) - (m ? m->subscribed_bytes : 0);

	return growth <= 0 || g->subscribed_bytes + growth <= SUBSCRIBED_BYTES_MAX;
}

bool consumer_set_names(struct consumer_group *g, struct consumer_member *m,
			const struct str *names, int32_t n)
{
	struct str *old = m->names;
	int32_t n_old = m->n_names;
	bool is_changed;

	m->names = NULL;
	m->n_names = 0;
	member_set_names(&m->names, &m->n_names, names, n);
	is_changed = n_old != m->n_names;
	for (int32_t i = 0; i < n_old && !is_changed; i++)
		is_changed = !str_eq(old[i], m->names[i]);
	member_free_names(&old, &n_old);
	g->subscribed_bytes -= m->subscribed_bytes;
	m->subscribed_bytes = measure_names(m->names, m->n_names);
	g->subscribed_bytes += m->subscribed_bytes;
	return is_changed;
}

void consumer_free_classic(struct consumer_member *m)
{
	for (int32_t i = 0; m->classic && i < m->classic->n_protocols; i++) {
		member_set_text(&m->classic->protocols[i].name, (struct str){ 0 });
		member_set_text(&m->classic->protocols[i].metadata, (struct str){ 0 });
	}
	if (m->classic)
		mem_free(m->classic->protocols);
	mem_free(m->classic);
	m->classic = NULL;
}

/* When the last one goes there is nothing left to share out. */
void consumer_fence(struct consumer_group *g, struct consumer_member *m, const char *cause)
{
	consumer_next_epoch(g, cause, m);
	consumer_remove(g, m);
	if (g->by_id.n > 0)
		return;
	g->target_epoch = g->epoch;
	g->target_wall_ms = 0; /* until consumer_note_empty */
	g->changes |= CHANGED_TARGET_EPOCH;
}

/* The time is stored as that of the empty assignment.  Earlier releases left the time and the hash
 * of the last real assignment there; such a group counts as empty from now. */
void consumer_note_empty(struct consumer_group *g, const struct consumer_now *now)
{
	if (g->by_id.n > 0 || consumer_is_blank(g) || (g->target_wall_ms != 0 && g->hash == 0))
		return;
	g->target_wall_ms = now->wall_ms;
	g->hash = 0;
	g->changes |= CHANGED_EPOCH | CHANGED_TARGET_EPOCH;
}

/* Another process took the place of a static member. */
void consumer_rename(struct consumer_group *g, struct consumer_member *m, struct str id)
{
	if (str_eq(m->id, id))
		return;
	consumer_owe(g, m->id, false);
	strmap_remove(&g->by_id, m->id);
	member_set_text(&m->id, id);
	strmap_put(&g->by_id, m->id, m);
	consumer_changed(g, m, CHANGED_ALL);
}

void consumer_owe(struct consumer_group *g, struct str id, bool is_pattern)
{
	struct consumer_grave *x = mem_alloc(sizeof(*x) + id.n);

	memcpy(x->text, id.at, id.n);
	x->id = (struct str){ x->text, id.n };
	x->is_pattern = is_pattern;
	list_push_back(&g->graves, &x->node);
}

static void free_graves(struct list *l)
{
	LIST_FOR (x, l, struct consumer_grave, node)
		mem_free(x);
	list_init(l);
}

void consumer_changed(struct consumer_group *g, struct consumer_member *m, int changes)
{
	list_remove(&m->changed);
	list_push_back(&g->changed, &m->changed);
	m->changes |= (uint8_t)changes;
}

void consumer_next_epoch(struct consumer_group *g, const char *cause,
			 const struct consumer_member *who)
{
	g->epoch++;
	g->changes |= CHANGED_EPOCH;
	if (g->news.cause)
		return;
	g->news.cause = cause;
	g->news.who[0] = 0;
	if (who)
		snprintf(g->news.who, sizeof(g->news.who), "%.*s at %.*s",
			 (int)size_min(who->id.n, 80), who->id.at,
			 (int)size_min(who->client_host.n, 40), who->client_host.at);
}

/* ---- time ------------------------------------------------------------------------------------ */

void consumer_wake_at(struct consumer_group *g, int64_t ms)
{
	g->wake_ms = i64_min(g->wake_ms, ms);
}

void consumer_touch(struct consumer_group *g, struct consumer_member *m, int64_t now_ms)
{
	m->deadline_ms = now_ms + m->session_ms;
	m->is_lost = false;
	consumer_wake_at(g, m->deadline_ms);
}

/* Deadlines only move away between ticks, so the earliest is looked for here and nowhere else. */
void consumer_tick(struct consumer_group *g, const struct consumer_now *now)
{
	g->wake_ms = INT64_MAX;
	LIST_FOR (m, &g->members, struct consumer_member, node) {
		if (m->deadline_ms <= now->ms)
			consumer_fence(g, m,
				       m->is_lost ? "a member's connection closed, and it did not "
						    "come back"
						  : "a member was silent for its session timeout");
		else if (m->revoke_ms <= now->ms)
			consumer_fence(g, m, "a member did not revoke its partitions in time");
		else
			consumer_wake_at(g, i64_min(m->deadline_ms, m->revoke_ms));
	}
}

void consumer_refresh(struct consumer_group *g, const struct consumer_now *now)
{
	consumer_note_empty(g, now);
	consumer_look_at_topics(g, now);
	consumer_share_out(g, now);
}

/* A process that was killed says so by its connections: the kernel closes them.  Static members
 * are expected back, and a new process needs its time. */
void consumer_lost(struct consumer_group *g, struct str member, int64_t now_ms, int32_t grace_ms)
{
	struct consumer_member *m = strmap_find(&g->by_id, member);

	if (!m || m->classic || !str_null(m->instance) || m->deadline_ms <= now_ms + grace_ms)
		return;
	m->deadline_ms = now_ms + grace_ms;
	m->is_lost = true;
	consumer_wake_at(g, m->deadline_ms);
}
