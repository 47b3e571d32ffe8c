/* classic_group.c - the members of a classic group, their sessions, and their requests between
 * rebalances. */
#include "broker/core/group/classic_priv.h"

#include <stdio.h>

#define PENDING_MAX 10000 /* ids given out and not used yet: whoever asks for more waits */

struct pending {
	struct list node;
	int64_t deadline_ms;
	struct str id; /* `bytes` */
	char bytes[];
};

static enum kerr heartbeat(struct classic_group *, const struct classic_event *,
			   const struct classic_now *);
static enum kerr leave(struct classic_group *, const struct classic_event *,
		       const struct classic_now *);
static enum kerr may_commit(struct classic_group *, const struct classic_event *);
static void tick(struct classic_group *, const struct classic_now *);

void classic_effects_init(struct classic_effects *fx)
{
	*fx = (struct classic_effects){ .error = KERR_NONE };
	list_init(&fx->joined);
	list_init(&fx->synced);
}

void classic_init(struct classic_group *g, struct str id, const struct classic_rules *rules,
		  uint64_t seed)
{
	*g = (struct classic_group){
		.id = id, .rules = rules, .wake_ms = INT64_MAX, .phase_ms = INT64_MAX
	};
	list_init(&g->members);
	list_init(&g->pending);
	strmap_init(&g->by_id, seed);
	strmap_init(&g->by_instance, seed);
	strmap_init(&g->pending_by_id, seed);
}

void classic_step(struct classic_group *g, const struct classic_event *ev,
		  struct classic_effects *fx)
{
	struct classic_now now = { ev->now_ms, ev->wall_ms, fx };

	switch (ev->kind) {
	case CLASSIC_EV_JOIN: classic_join_step(g, ev->join, &now); break;
	case CLASSIC_EV_SYNC: classic_sync_step(g, ev->sync, &now); break;
	case CLASSIC_EV_HEARTBEAT: fx->error = heartbeat(g, ev, &now); break;
	case CLASSIC_EV_LEAVE: fx->error = leave(g, ev, &now); break;
	case CLASSIC_EV_COMMIT:
	case CLASSIC_EV_TXN_COMMIT: fx->error = may_commit(g, ev); break;
	case CLASSIC_EV_TICK: tick(g, &now); break;
	case CLASSIC_EV_REBALANCE:
		classic_rebalance(g, &now, "no member of the consumer protocol is left",
				  LIST_FIRST(&g->members, struct classic_member, node));
		break;
	case CLASSIC_EV_STORED:
		classic_stored_step(g, ev->stored.number, ev->stored.error, &now);
		break;
	}
	ASSERT((g->state == CLASSIC_EMPTY) == (g->by_id.n == 0) || g->state == CLASSIC_PREPARING);
}

void classic_close(struct classic_group *g, enum kerr e, struct classic_effects *fx)
{
	LIST_FOR (m, &g->members, struct classic_member, node)
		classic_remove(g, m, e, fx);
	LIST_FOR (p, &g->pending, struct pending, node)
		classic_forget_pending(g, p->id);
	strmap_fini(&g->pending_by_id);
	member_set_text(&g->protocol_type, (struct str){ 0 });
	member_set_text(&g->protocol, (struct str){ 0 });
	strmap_fini(&g->by_id);
	strmap_fini(&g->by_instance);
}

/* ---- requests of members --------------------------------------------------------------------- */

/* While the leader assigns, members are alive as ever; while others join, this one shall, too. */
static enum kerr heartbeat(struct classic_group *g, const struct classic_event *ev,
			   const struct classic_now *now)
{
	struct classic_member *m;
	enum kerr e = classic_find(g, ev->member.id, ev->member.instance, &m);

	if (e != KERR_NONE)
		return e;
	if (ev->member.generation != g->generation)
		return KERR_ILLEGAL_GENERATION;
	classic_touch(g, m, now->ms);
	return g->state == CLASSIC_PREPARING ? KERR_REBALANCE_IN_PROGRESS : KERR_NONE;
}

/* Without an id, but with an instance: an operator removes a static member. */
static enum kerr leave(struct classic_group *g, const struct classic_event *ev,
		       const struct classic_now *now)
{
	struct classic_member *m;
	enum kerr e = KERR_NONE;

	if (ev->member.id.n == 0 && !str_null(ev->member.instance))
		m = strmap_find(&g->by_instance, ev->member.instance);
	else if (classic_forget_pending(g, ev->member.id)) {
		classic_look(g, now);
		return KERR_NONE;
	} else
		e = classic_find(g, ev->member.id, ev->member.instance, &m);
	if (e != KERR_NONE || !m)
		return e != KERR_NONE ? e : KERR_UNKNOWN_MEMBER_ID;
	classic_rebalance(g, now, "a member left", m);
	classic_remove(g, m, KERR_UNKNOWN_MEMBER_ID, now->fx);
	classic_look(g, now);
	return KERR_NONE;
}

/* Who names no generation is no member: an operator, or a consumer that assigns itself. */
static enum kerr may_commit(struct classic_group *g, const struct classic_event *ev)
{
	struct classic_member *m;
	enum kerr e;

	if (ev->member.generation < 0 && g->state == CLASSIC_EMPTY)
		return KERR_NONE;
	if (ev->member.generation < 0 && ev->member.id.n == 0 && str_null(ev->member.instance))
		return KERR_UNKNOWN_MEMBER_ID;
	if ((e = classic_find(g, ev->member.id, ev->member.instance, &m)) != KERR_NONE)
		return e;
	if (ev->member.generation != g->generation)
		return KERR_ILLEGAL_GENERATION;
	if (g->state == CLASSIC_COMPLETING && ev->kind == CLASSIC_EV_COMMIT)
		return KERR_REBALANCE_IN_PROGRESS;
	classic_touch(g, m, ev->now_ms);
	return KERR_NONE;
}

enum kerr classic_find(const struct classic_group *g, struct str id, struct str instance,
		       struct classic_member **out)
{
	struct classic_member *m = *out = strmap_find(&g->by_id, id);
	const struct classic_member *known;

	if (str_null(instance))
		return m ? KERR_NONE : KERR_UNKNOWN_MEMBER_ID;
	known = strmap_find(&g->by_instance, instance);
	if (!known)
		return KERR_UNKNOWN_MEMBER_ID;
	return known == m ? KERR_NONE : KERR_FENCED_INSTANCE_ID;
}

/* ---- time ------------------------------------------------------------------------------------ */

static void expire_pending(struct classic_group *g, const struct classic_now *now)
{
	LIST_FOR (p, &g->pending, struct pending, node) {
		if (p->deadline_ms > now->ms)
			classic_wake_at(g, p->deadline_ms);
		else
			classic_forget_pending(g, p->id);
	}
}

/* Who waits here is alive; but one that is new, and gone, would make all others wait for it. */
static void expire_sessions(struct classic_group *g, const struct classic_now *now)
{
	LIST_FOR (m, &g->members, struct classic_member, node) {
		if (m->deadline_ms <= now->ms && (m->join || m->sync) && !m->is_new)
			m->deadline_ms = now->ms + m->session_ms;
		if (m->deadline_ms > now->ms) {
			classic_wake_at(g, m->deadline_ms);
			continue;
		}
		classic_rebalance(g, now, "a member was silent for its session timeout", m);
		classic_remove(g, m, KERR_UNKNOWN_MEMBER_ID, now->fx);
	}
}

/* Joining: goes on without those who are missing.  Syncing: who did not ask for its assignment
 * does not know it, and its partitions would rest. */
static void end_phase(struct classic_group *g, const struct classic_now *now)
{
	g->phase_ms = INT64_MAX;
	if (g->state == CLASSIC_PREPARING) {
		classic_end_joining(g, now);
		return;
	}
	LIST_FOR (m, &g->members, struct classic_member, node) {
		if (m->has_synced)
			continue;
		classic_rebalance(g, now, "a member did not fetch its assignment in time", m);
		classic_remove(g, m, KERR_UNKNOWN_MEMBER_ID, now->fx);
	}
}

/* Deadlines only move away between ticks, so the earliest is looked for here and nowhere else. */
static void tick(struct classic_group *g, const struct classic_now *now)
{
	g->wake_ms = INT64_MAX;
	expire_pending(g, now);
	expire_sessions(g, now);
	if (g->phase_ms <= now->ms)
		end_phase(g, now);
	classic_wake_at(g, g->phase_ms);
	classic_look(g, now);
}

void classic_wake_at(struct classic_group *g, int64_t ms)
{
	g->wake_ms = i64_min(g->wake_ms, ms);
}

void classic_touch(struct classic_group *g, struct classic_member *m, int64_t now_ms)
{
	m->deadline_ms = now_ms + m->session_ms;
	classic_wake_at(g, m->deadline_ms);
}

/* ---- members --------------------------------------------------------------------------------- */

struct classic_member *classic_add(struct classic_group *g, const struct classic_join *j,
				   struct str id)
{
	struct classic_member *m = mem_alloc(sizeof(*m));

	member_set_text(&m->id, id);
	member_set_text(&m->instance, j->instance);
	member_set_text(&m->client_id, j->client_id);
	member_set_text(&m->client_host, j->client_host);
	m->session_ms = j->session_ms;
	m->rebalance_ms = j->rebalance_ms;
	classic_set_protocols(m, j->protocols, j->n_protocols);
	list_push_back(&g->members, &m->node);
	strmap_put(&g->by_id, m->id, m);
	if (!str_null(m->instance))
		strmap_put(&g->by_instance, m->instance, m);
	if (!g->leader)
		g->leader = m;
	return m;
}

static void free_protocols(struct classic_member *m)
{
	for (int32_t i = 0; i < m->n_protocols; i++) {
		member_set_text(&m->protocols[i].name, (struct str){ 0 });
		member_set_text(&m->protocols[i].metadata, (struct str){ 0 });
	}
	mem_free(m->protocols);
	m->protocols = NULL;
	m->n_protocols = 0;
}

void classic_remove(struct classic_group *g, struct classic_member *m, enum kerr e,
		    struct classic_effects *fx)
{
	classic_answer_join(m, e, fx);
	classic_answer_sync(m, e, fx);
	list_remove(&m->node);
	strmap_remove(&g->by_id, m->id);
	if (!str_null(m->instance))
		strmap_remove(&g->by_instance, m->instance);
	if (g->leader == m)
		g->leader = LIST_FIRST(&g->members, struct classic_member, node);
	member_set_text(&m->id, (struct str){ 0 });
	member_set_text(&m->instance, (struct str){ 0 });
	member_set_text(&m->client_id, (struct str){ 0 });
	member_set_text(&m->client_host, (struct str){ 0 });
	member_set_text(&m->assignment, (struct str){ 0 });
	free_protocols(m);
	mem_free(m);
}

void classic_set_protocols(struct classic_member *m, const struct classic_protocol *p, int32_t n)
{
	free_protocols(m);
	m->protocols = mem_alloc(sizeof(*p) * (size_t)i32_max(n, 1));
	m->n_protocols = n;
	for (int32_t i = 0; i < n; i++) {
		member_set_text(&m->protocols[i].name, p[i].name);
		member_set_text(&m->protocols[i].metadata, p[i].metadata);
	}
}

bool classic_forget_pending(struct classic_group *g, struct str id)
{
	struct pending *p = strmap_remove(&g->pending_by_id, id);

	if (!p)
		return false;
	list_remove(&p->node);
	mem_free(p);
	return true;
}

bool classic_await(struct classic_group *g, struct str id, int64_t deadline_ms)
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
	classic_wake_at(g, deadline_ms);
	return true;
}

/* ---- answers --------------------------------------------------------------------------------- */

void classic_answer_join(struct classic_member *m, enum kerr e, struct classic_effects *fx)
{
	struct classic_join *j = m->join;

	if (!j)
		return;
	m->join = NULL;
	j->error = e;
	j->member = e == KERR_NONE ? m : NULL;
	list_push_back(&fx->joined, &j->node);
}

void classic_answer_sync(struct classic_member *m, enum kerr e, struct classic_effects *fx)
{
	struct classic_sync *s = m->sync;

	if (!s)
		return;
	m->sync = NULL;
	s->error = e;
	s->member = e == KERR_NONE ? m : NULL;
	list_push_back(&fx->synced, &s->node);
}

void classic_store(struct classic_group *g, struct classic_effects *fx)
{
	fx->store = ++g->n_stores;
}

void classic_set_state(struct classic_group *g, enum classic_state s, const struct classic_now *now)
{
	g->state = s;
	g->since_ms = now->wall_ms;
}

/* ---- questions ------------------------------------------------------------------------------- */

int32_t classic_size(const struct classic_group *g)
{
	return (int32_t)g->by_id.n;
}

/* What its members say and are told. */
size_t classic_bytes(const struct classic_group *g)
{
	size_t n = 0;

	LIST_FOR (m, &g->members, struct classic_member, node) {
		n += m->id.n + m->instance.n + m->client_id.n + m->client_host.n + m->assignment.n;
		for (int32_t i = 0; i < m->n_protocols; i++)
			n += m->protocols[i].name.n + m->protocols[i].metadata.n;
	}
	return n;
}

bool classic_is_blank(const struct classic_group *g)
{
	return g->state == CLASSIC_EMPTY && g->generation == 0 && g->pending_by_id.n == 0;
}

const struct classic_member *classic_member(const struct classic_group *g, struct str id)
{
	return strmap_find(&g->by_id, id);
}

struct str classic_metadata(const struct classic_group *g, const struct classic_member *m)
{
	for (int32_t i = 0; i < m->n_protocols; i++)
		if (str_eq(m->protocols[i].name, g->protocol))
			return m->protocols[i].metadata;
	return (struct str){ 0 };
}

const char *classic_state_name(const struct classic_group *g)
{
	static const char *const names[] = { [CLASSIC_EMPTY] = "Empty",
					     [CLASSIC_PREPARING] = "PreparingRebalance",
					     [CLASSIC_COMPLETING] = "CompletingRebalance",
					     [CLASSIC_STABLE] = "Stable" };

	return names[g->state];
}
