/* classic_group.c - the members of a classic group, their sessions, and what they ask
 * between rebalances. */
#include "broker/core/group/classic_priv.h"

#include <stdio.h>

#define PENDING_MAX 10000 /* ids given out and not used yet: whoever asks for more waits */

struct pending {
	struct list node;
	int64_t deadline_ms;
	struct str id; /* `bytes` */
	char bytes[];
};

static enum kerr heartbeat(struct group *, const struct group_event *, const struct group_now *);
static enum kerr leave(struct group *, const struct group_event *, const struct group_now *);
static enum kerr may_commit(struct group *, const struct group_event *);
static void tick(struct group *, const struct group_now *);
static void expire_pending(struct group *, const struct group_now *);
static void expire_sessions(struct group *, const struct group_now *);
static void end_phase(struct group *, const struct group_now *);
static void free_protocols(struct group_member *);

void group_effects_init(struct group_effects *fx)
{
	*fx = (struct group_effects){ .error = KERR_NONE };
	list_init(&fx->joined);
	list_init(&fx->synced);
}

void group_init(struct group *g, struct str id, const struct group_rules *rules, uint64_t seed)
{
	*g = (struct group){
		.id = id, .rules = rules, .wake_ms = INT64_MAX, .phase_ms = INT64_MAX
	};
	list_init(&g->members);
	list_init(&g->pending);
	strmap_init(&g->by_id, seed);
	strmap_init(&g->by_instance, seed);
	strmap_init(&g->pending_by_id, seed);
}

void group_step(struct group *g, const struct group_event *ev, struct group_effects *fx)
{
	struct group_now now = { ev->now_ms, ev->wall_ms, fx };

	switch (ev->kind) {
	case GROUP_EV_JOIN: group_join_step(g, ev->join, &now); break;
	case GROUP_EV_SYNC: group_sync_step(g, ev->sync, &now); break;
	case GROUP_EV_HEARTBEAT: fx->error = heartbeat(g, ev, &now); break;
	case GROUP_EV_LEAVE: fx->error = leave(g, ev, &now); break;
	case GROUP_EV_COMMIT:
	case GROUP_EV_TXN_COMMIT: fx->error = may_commit(g, ev); break;
	case GROUP_EV_TICK: tick(g, &now); break;
	case GROUP_EV_REBALANCE:
		group_rebalance(g, &now, "no member of the consumer protocol is left",
				LIST_FIRST(&g->members, struct group_member, node));
		break;
	case GROUP_EV_STORED:
		group_stored_step(g, ev->stored.number, ev->stored.error, &now);
		break;
	}
	ASSERT((g->state == GROUP_EMPTY) == (g->by_id.n == 0) || g->state == GROUP_PREPARING);
}

void group_close(struct group *g, enum kerr e, struct group_effects *fx)
{
	LIST_FOR (m, &g->members, struct group_member, node)
		group_remove(g, m, e, fx);
	LIST_FOR (p, &g->pending, struct pending, node)
		group_forget_pending(g, p->id);
	strmap_fini(&g->pending_by_id);
	group_set_text(&g->protocol_type, (struct str){ 0 });
	group_set_text(&g->protocol, (struct str){ 0 });
	strmap_fini(&g->by_id);
	strmap_fini(&g->by_instance);
}

/* ---- requests of members --------------------------------------------------------------------- */

/* While the leader assigns, members are alive as ever; while others join, this one shall, too. */
static enum kerr heartbeat(struct group *g, const struct group_event *ev,
			   const struct group_now *now)
{
	struct group_member *m;
	enum kerr e = group_find(g, ev->member.id, ev->member.instance, &m);

	if (e != KERR_NONE)
		return e;
	if (ev->member.generation != g->generation)
		return KERR_ILLEGAL_GENERATION;
	group_touch(g, m, now->ms);
	return g->state == GROUP_PREPARING ? KERR_REBALANCE_IN_PROGRESS : KERR_NONE;
}

/* Without an id, but with an instance: an operator removes a static member. */
static enum kerr leave(struct group *g, const struct group_event *ev, const struct group_now *now)
{
	struct group_member *m;
	enum kerr e = KERR_NONE;

	if (ev->member.id.n == 0 && !str_null(ev->member.instance))
		m = strmap_find(&g->by_instance, ev->member.instance);
	else if (group_forget_pending(g, ev->member.id)) {
		group_look(g, now);
		return KERR_NONE;
	} else
		e = group_find(g, ev->member.id, ev->member.instance, &m);
	if (e != KERR_NONE || !m)
		return e != KERR_NONE ? e : KERR_UNKNOWN_MEMBER_ID;
	group_rebalance(g, now, "a member left", m);
	group_remove(g, m, KERR_UNKNOWN_MEMBER_ID, now->fx);
	group_look(g, now);
	return KERR_NONE;
}

/* Who names no generation is no member: an operator, or a consumer that assigns itself. */
static enum kerr may_commit(struct group *g, const struct group_event *ev)
{
	struct group_member *m;
	enum kerr e;

	if (ev->member.generation < 0 && g->state == GROUP_EMPTY)
		return KERR_NONE;
	if (ev->member.generation < 0 && ev->member.id.n == 0 && str_null(ev->member.instance))
		return KERR_UNKNOWN_MEMBER_ID;
	if ((e = group_find(g, ev->member.id, ev->member.instance, &m)) != KERR_NONE)
		return e;
	if (ev->member.generation != g->generation)
		return KERR_ILLEGAL_GENERATION;
	if (g->state == GROUP_COMPLETING && ev->kind == GROUP_EV_COMMIT)
		return KERR_REBALANCE_IN_PROGRESS;
	group_touch(g, m, ev->now_ms);
	return KERR_NONE;
}

enum kerr group_find(const struct group *g, struct str id, struct str instance,
		     struct group_member **out)
{
	struct group_member *m = *out = strmap_find(&g->by_id, id);
	const struct group_member *known;

	if (str_null(instance))
		return m ? KERR_NONE : KERR_UNKNOWN_MEMBER_ID;
	known = strmap_find(&g->by_instance, instance);
	if (!known)
		return KERR_UNKNOWN_MEMBER_ID;
	return known == m ? KERR_NONE : KERR_FENCED_INSTANCE_ID;
}

/* ---- time ------------------------------------------------------------------------------------ */

/* Deadlines only move away between ticks, so the earliest is looked for here and nowhere else. */
static void tick(struct group *g, const struct group_now *now)
{
	g->wake_ms = INT64_MAX;
	expire_pending(g, now);
	expire_sessions(g, now);
	if (g->phase_ms <= now->ms)
		end_phase(g, now);
	group_wake_at(g, g->phase_ms);
	group_look(g, now);
}

static void expire_pending(struct group *g, const struct group_now *now)
{
	LIST_FOR (p, &g->pending, struct pending, node) {
		if (p->deadline_ms > now->ms)
			group_wake_at(g, p->deadline_ms);
		else
			group_forget_pending(g, p->id);
	}
}

/* Who waits here is alive; but one that is new, and gone, would make all others wait for it. */
static void expire_sessions(struct group *g, const struct group_now *now)
{
	LIST_FOR (m, &g->members, struct group_member, node) {
		if (m->deadline_ms <= now->ms && (m->join || m->sync) && !m->is_new)
			m->deadline_ms = now->ms + m->session_ms;
		if (m->deadline_ms > now->ms) {
			group_wake_at(g, m->deadline_ms);
			continue;
		}
		group_rebalance(g, now, "a member was silent for its session timeout", m);
		group_remove(g, m, KERR_UNKNOWN_MEMBER_ID, now->fx);
	}
}

/* Joining: goes on without those who are missing.  Syncing: who did not ask for its assignment
 * does not know it, and its partitions would rest. */
static void end_phase(struct group *g, const struct group_now *now)
{
	g->phase_ms = INT64_MAX;
	if (g->state == GROUP_PREPARING) {
		group_end_joining(g, now);
		return;
	}
	LIST_FOR (m, &g->members, struct group_member, node) {
		if (m->has_synced)
			continue;
		group_rebalance(g, now, "a member did not fetch its assignment in time", m);
		group_remove(g, m, KERR_UNKNOWN_MEMBER_ID, now->fx);
	}
}

void group_wake_at(struct group *g, int64_t ms)
{
	g->wake_ms = i64_min(g->wake_ms, ms);
}

void group_touch(struct group *g, struct group_member *m, int64_t now_ms)
{
	m->deadline_ms = now_ms + m->session_ms;
	group_wake_at(g, m->deadline_ms);
}

/* ---- members --------------------------------------------------------------------------------- */

struct group_member *group_add(struct group *g, const struct group_join *j, struct str id)
{
	struct group_member *m = mem_alloc(sizeof(*m));

	group_set_text(&m->id, id);
	group_set_text(&m->instance, j->instance);
	group_set_text(&m->client_id, j->client_id);
	group_set_text(&m->client_host, j->client_host);
	m->session_ms = j->session_ms;
	m->rebalance_ms = j->rebalance_ms;
	group_set_protocols(m, j->protocols, j->n_protocols);
	list_push_back(&g->members, &m->node);
	strmap_put(&g->by_id, m->id, m);
	if (!str_null(m->instance))
		strmap_put(&g->by_instance, m->instance, m);
	if (!g->leader)
		g->leader = m;
	return m;
}

void group_remove(struct group *g, struct group_member *m, enum kerr e, struct group_effects *fx)
{
	group_answer_join(m, e, fx);
	group_answer_sync(m, e, fx);
	list_remove(&m->node);
	strmap_remove(&g->by_id, m->id);
	if (!str_null(m->instance))
		strmap_remove(&g->by_instance, m->instance);
	if (g->leader == m)
		g->leader = LIST_FIRST(&g->members, struct group_member, node);
	group_set_text(&m->id, (struct str){ 0 });
	group_set_text(&m->instance, (struct str){ 0 });
	group_set_text(&m->client_id, (struct str){ 0 });
	group_set_text(&m->client_host, (struct str){ 0 });
	group_set_text(&m->assignment, (struct str){ 0 });
	free_protocols(m);
	mem_free(m);
}

void group_set_protocols(struct group_member *m, const struct group_protocol *p, int32_t n)
{
	free_protocols(m);
	m->protocols = mem_alloc(sizeof(*p) * (size_t)i32_max(n, 1));
	m->n_protocols = n;
	for (int32_t i = 0; i < n; i++) {
		group_set_text(&m->protocols[i].name, p[i].name);
		group_set_text(&m->protocols[i].metadata, p[i].metadata);
	}
}

static void free_protocols(struct group_member *m)
{
	for (int32_t i = 0; i < m->n_protocols; i++) {
		group_set_text(&m->protocols[i].name, (struct str){ 0 });
		group_set_text(&m->protocols[i].metadata, (struct str){ 0 });
	}
	mem_free(m->protocols);
	m->protocols = NULL;
	m->n_protocols = 0;
}

/* An empty text stays empty, and null null. */
void group_set_text(struct str *to, struct str from)
{
	char *at = NULL;

	if (!str_null(from)) {
		at = mem_alloc(from.n + 1);
		memcpy(at, from.at, from.n);
	}
	mem_free((void *)(uintptr_t)to->at);
	*to = (struct str){ at, from.n };
}

bool group_forget_pending(struct group *g, struct str id)
{
	struct pending *p = strmap_remove(&g->pending_by_id, id);

	if (!p)
		return false;
	list_remove(&p->node);
	mem_free(p);
	return true;
}

bool group_await(struct group *g, struct str id, int64_t deadline_ms)
{
	struct pending *p;

	if (g->pending_by_id.n >= PENDING_MAX)
		return false;
	p = mem_alloc(sizeof(*p) + id.n);
	memcpy(p->bytes, id.at, id.n);
	p->id = (struct str){ p->bytes, id.n };
	p->deadline_ms = deadline_ms;
	list_push_back(&g->pending, &p->node);
	strmap_put(&g->pending_by_id, p->id, p);
	group_wake_at(g, deadline_ms);
	return true;
}

/* ---- answers --------------------------------------------------------------------------------- */

void group_answer_join(struct group_member *m, enum kerr e, struct group_effects *fx)
{
	struct group_join *j = m->join;

	if (!j)
		return;
	m->join = NULL;
	j->error = e;
	j->member = e == KERR_NONE ? m : NULL;
	list_push_back(&fx->joined, &j->node);
}

void group_answer_sync(struct group_member *m, enum kerr e, struct group_effects *fx)
{
	struct group_sync *s = m->sync;

	if (!s)
		return;
	m->sync = NULL;
	s->error = e;
	s->member = e == KERR_NONE ? m : NULL;
	list_push_back(&fx->synced, &s->node);
}

void group_store(struct group *g, struct group_effects *fx)
{
	fx->store = ++g->n_stores;
}

void group_set_state(struct group *g, enum group_state s, const struct group_now *now)
{
	g->state = s;
	g->since_ms = now->wall_ms;
}

/* ---- questions ------------------------------------------------------------------------------- */

int32_t group_size(const struct group *g)
{
	return (int32_t)g->by_id.n;
}

/* What its members say and are told. */
size_t group_bytes(const struct group *g)
{
	size_t n = 0;

	LIST_FOR (m, &g->members, struct group_member, node) {
		n += m->id.n + m->instance.n + m->client_id.n + m->client_host.n + m->assignment.n;
		for (int32_t i = 0; i < m->n_protocols; i++)
			n += m->protocols[i].name.n + m->protocols[i].metadata.n;
	}
	return n;
}

bool group_is_blank(const struct group *g)
{
	return g->state == GROUP_EMPTY && g->generation == 0 && g->pending_by_id.n == 0;
}

const struct group_member *group_member(const struct group *g, struct str id)
{
	return strmap_find(&g->by_id, id);
}

struct str group_metadata(const struct group *g, const struct group_member *m)
{
	for (int32_t i = 0; i < m->n_protocols; i++)
		if (str_eq(m->protocols[i].name, g->protocol))
			return m->protocols[i].metadata;
	return (struct str){ 0 };
}

const char *group_state_name(const struct group *g)
{
	static const char *const names[] = { [GROUP_EMPTY] = "Empty",
					     [GROUP_PREPARING] = "PreparingRebalance",
					     [GROUP_COMPLETING] = "CompletingRebalance",
					     [GROUP_STABLE] = "Stable" };

	return names[g->state];
}
