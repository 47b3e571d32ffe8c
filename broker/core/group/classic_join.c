/* classic_join.c - JoinGroup, the first half of a rebalance: collects the members, and chooses
 * the leader and the assignor.
 *
 * Everybody known has to join again before the new generation begins; who does not come within the
 * longest rebalance timeout is left out.  A static member stays: its process is
 * being restarted. */
#include "broker/core/group/classic_priv.h"

#include <stdio.h>

#define NEW_MEMBER_MS 300000 /* a client that waits longer for its first answer is gone */

static bool all_know(const struct classic_group *, struct str name);
static struct str choose_protocol(const struct classic_group *);

/* An empty group takes any kind of member; others those that share an assignor with all. */
static bool is_compatible(const struct classic_group *g, const struct classic_join *j)
{
	if (j->protocol_type.n == 0 || j->n_protocols <= 0 ||
	    j->n_protocols > CLASSIC_PROTOCOLS_MAX)
		return false;
	if (classic_size(g) == 0)
		return true;
	if (!str_eq(g->protocol_type, j->protocol_type))
		return false;
	for (int32_t i = 0; i < j->n_protocols; i++)
		if (all_know(g, j->protocols[i].name))
			return true;
	return false;
}

static enum kerr refuse(const struct classic_group *g, const struct classic_join *j)
{
	bool is_known = j->member_id.n > 0 && strmap_find(&g->by_id, j->member_id);
	size_t bytes = j->new_id.n + j->instance.n + j->client_id.n;

	if (j->session_ms < g->rules->session_min_ms || j->session_ms > g->rules->session_max_ms)
		return KERR_INVALID_SESSION_TIMEOUT;
	if (!is_known && classic_size(g) >= g->rules->size_max)
		return KERR_GROUP_MAX_SIZE_REACHED;
	if (!is_compatible(g, j))
		return KERR_INCONSISTENT_GROUP_PROTOCOL;
	for (int32_t i = 0; i < j->n_protocols; i++)
		bytes += j->protocols[i].name.n + j->protocols[i].metadata.n;
	return bytes + classic_bytes(g) > CLASSIC_BYTES_MAX ? KERR_GROUP_MAX_SIZE_REACHED
							    : KERR_NONE;
}

/* A client that asks twice has given the first request up. */
static void wait(struct classic_join *j, struct classic_member *m, const struct classic_now *now)
{
	classic_answer_join(m, KERR_REBALANCE_IN_PROGRESS, now->fx);
	m->join = j;
}

static void answer(struct classic_join *j, enum kerr e, const struct classic_now *now)
{
	j->error = e;
	j->member = NULL;
	list_push_back(&now->fx->joined, &j->node);
}

/* KIP-394: a client that gives up before its first answer would leave a member behind that nobody
 * is; so it first gets its id, and comes with that. */
static void join_new(struct classic_group *g, struct classic_join *j, const struct classic_now *now)
{
	struct classic_member *m;

	if (j->returns && str_null(j->instance)) {
		bool has_room = classic_await(g, j->new_id, now->ms + j->session_ms);

		answer(j, has_room ? KERR_MEMBER_ID_REQUIRED : KERR_GROUP_MAX_SIZE_REACHED, now);
		return;
	}
	if (classic_size(g) == 0)
		member_set_text(&g->protocol_type, j->protocol_type);
	m = classic_add(g, j, j->new_id);
	m->is_new = true;
	m->deadline_ms = now->ms + NEW_MEMBER_MS;
	classic_wake_at(g, m->deadline_ms);
	if (g->is_first && g->state == CLASSIC_PREPARING)
		g->phase_ms = i64_min(g->first_ms, now->ms + g->rules->initial_delay_ms);
	wait(j, m, now);
	classic_rebalance(g, now, "a member joined", m);
	classic_look(g, now);
}

static void answer_now(struct classic_group *g, struct classic_join *j, struct classic_member *m,
		       const struct classic_now *now)
{
	wait(j, m, now);
	classic_touch(g, m, now->ms);
	classic_answer_join(m, KERR_NONE, now->fx);
}

static bool says_the_same(const struct classic_member *m, const struct classic_join *j)
{
	if (m->n_protocols != j->n_protocols)
		return false;
	for (int32_t i = 0; i < j->n_protocols; i++)
		if (!str_eq(m->protocols[i].name, j->protocols[i].name) ||
		    !str_eq(m->protocols[i].metadata, j->protocols[i].metadata))
			return false;
	return true;
}

/* Only news need a rebalance: who merely lost its answer is told it again.  A leader that joins
 * again wants to assign anew: its topics have changed. */
static void join_again(struct classic_group *g, struct classic_join *j, struct classic_member *m,
		       const struct classic_now *now)
{
	bool is_news = !says_the_same(m, j) || (g->state == CLASSIC_STABLE && m == g->leader);

	if (g->state != CLASSIC_PREPARING && !is_news) {
		answer_now(g, j, m, now);
		return;
	}
	m->session_ms = j->session_ms;
	m->rebalance_ms = j->rebalance_ms;
	classic_set_protocols(m, j->protocols, j->n_protocols);
	wait(j, m, now);
	classic_rebalance(g, now,
			  m == g->leader ? "the leader joined again" : "a member has other topics",
			  m);
	classic_look(g, now);
}

/* KIP-345: a static member's process began anew.  It takes the place and the partitions of the one
 * before, which is fenced; a stable group goes on without a rebalance once that is stored. */
static void replace(struct classic_group *g, struct classic_join *j, struct classic_member *m,
		    const struct classic_now *now)
{
	bool was_leader = g->leader == m;
	bool is_settled = g->state == CLASSIC_STABLE && !classic_has_orphans_of(g, m);

	classic_answer_join(m, KERR_FENCED_INSTANCE_ID, now->fx);
	classic_answer_sync(m, KERR_FENCED_INSTANCE_ID, now->fx);
	strmap_remove(&g->by_id, m->id);
	member_set_text(&m->id, j->new_id);
	strmap_put(&g->by_id, m->id, m);
	m->session_ms = j->session_ms;
	m->rebalance_ms = j->rebalance_ms;
	classic_set_protocols(m, j->protocols, j->n_protocols);
	classic_touch(g, m, now->ms);
	wait(j, m, now);
	if (is_settled && str_eq(choose_protocol(g), g->protocol)) {
		classic_store(g, now->fx);
		j->stored_by = now->fx->store;
		j->skip_assignment = was_leader && j->knows_skip;
		j->hides_leadership = was_leader && !j->knows_skip;
	} else {
		classic_rebalance(g, now, "a static member restarted", m);
		classic_look(g, now);
	}
}

void classic_join_step(struct classic_group *g, struct classic_join *j,
		       const struct classic_now *now)
{
	struct classic_member *m = NULL;
	enum kerr e = refuse(g, j);

	j->stored_by = 0;
	j->skip_assignment = j->hides_leadership = false;
	if (e != KERR_NONE) {
		answer(j, e, now);
	} else if (j->member_id.n == 0) {
		m = str_null(j->instance) ? NULL : strmap_find(&g->by_instance, j->instance);
		if (m)
			replace(g, j, m, now);
		else
			join_new(g, j, now);
	} else if (classic_forget_pending(g, j->member_id)) {
		j->new_id = j->member_id;
		j->returns = false;
		join_new(g, j, now);
	} else if ((e = classic_find(g, j->member_id, j->instance, &m)) != KERR_NONE) {
		answer(j, e, now);
	} else {
		join_again(g, j, m, now);
	}
}

static bool knows(const struct classic_protocol *p, int32_t n, struct str name)
{
	for (int32_t i = 0; i < n; i++)
		if (str_eq(p[i].name, name))
			return true;
	return false;
}

static bool all_know(const struct classic_group *g, struct str name)
{
	LIST_FOR (m, &g->members, struct classic_member, node)
		if (!knows(m->protocols, m->n_protocols, name))
			return false;
	return true;
}

/* ---- a rebalance ----------------------------------------------------------------------------- */

static int32_t longest_rebalance(const struct classic_group *g)
{
	int32_t ms = 1000; /* however little its members ask for */

	LIST_FOR (m, &g->members, struct classic_member, node)
		ms = i32_max(ms, m->rebalance_ms);
	return ms;
}

/* The first members of a group mostly start together: they are waited for, so that they do not
 * make a generation each. */
void classic_rebalance(struct classic_group *g, const struct classic_now *now, const char *cause,
		       const struct classic_member *who)
{
	bool is_first = g->state == CLASSIC_EMPTY;
	int64_t longest;

	if (g->state == CLASSIC_PREPARING)
		return;
	longest = now->ms + longest_rebalance(g);
	LIST_FOR (m, &g->members, struct classic_member, node) {
		classic_answer_sync(m, KERR_REBALANCE_IN_PROGRESS, now->fx);
		if (m->join) /* it waited for a store, and is here already */
			m->join->skip_assignment = m->join->hides_leadership = false;
	}
	g->is_first = is_first && g->rules->initial_delay_ms > 0;
	g->first_ms = longest;
	g->phase_ms =
		g->is_first ? i64_min(longest, now->ms + g->rules->initial_delay_ms) : longest;
	classic_wake_at(g, g->phase_ms);
	classic_set_state(g, CLASSIC_PREPARING, now);
	now->fx->cause = cause;
	snprintf(now->fx->who, sizeof(now->fx->who), "%.*s at %.*s", (int)size_min(who->id.n, 80),
		 who->id.at, (int)size_min(who->client_host.n, 40), who->client_host.at);
}

void classic_look(struct classic_group *g, const struct classic_now *now)
{
	if (g->state != CLASSIC_PREPARING || (g->is_first && classic_size(g) > 0) ||
	    g->pending_by_id.n > 0)
		return;
	LIST_FOR (m, &g->members, struct classic_member, node)
		if (!m->join)
			return;
	classic_end_joining(g, now);
}

/* False: there are members, but nobody who could lead them. */
static bool leave_out(struct classic_group *g, const struct classic_now *now)
{
	struct classic_member *first = NULL;

	LIST_FOR (m, &g->members, struct classic_member, node) {
		if (!m->join && str_null(m->instance))
			classic_remove(g, m, KERR_UNKNOWN_MEMBER_ID, now->fx);
		else if (m->join && !first)
			first = m;
	}
	if (g->leader && !g->leader->join && first)
		g->leader = first;
	return first || classic_size(g) == 0;
}

/* Static members whose processes are all away keep the group waiting. */
void classic_end_joining(struct classic_group *g, const struct classic_now *now)
{
	g->is_first = false;
	if (!leave_out(g, now)) {
		g->phase_ms = now->ms + longest_rebalance(g);
		classic_wake_at(g, g->phase_ms);
		return;
	}
	g->generation++;
	g->assigned_by = 0;
	member_set_text(&g->protocol, choose_protocol(g));
	if (classic_size(g) == 0) {
		g->phase_ms = INT64_MAX;
		classic_set_state(g, CLASSIC_EMPTY, now);
		classic_store(g, now->fx);
		return;
	}
	g->phase_ms = now->ms + longest_rebalance(g);
	classic_wake_at(g, g->phase_ms);
	classic_set_state(g, CLASSIC_COMPLETING, now);
	LIST_FOR (m, &g->members, struct classic_member, node) {
		m->is_new = m->has_synced = false;
		member_set_text(&m->assignment, (struct str){ 0 });
		classic_touch(g, m, now->ms);
		classic_answer_join(m, KERR_NONE, now->fx);
	}
}

/* Each member votes for the first it lists of those that all know; on a draw the oldest member's
 * choice wins.  Null: there is no member. */
static struct str choose_protocol(const struct classic_group *g)
{
	const struct classic_member *first = LIST_FIRST(&g->members, struct classic_member, node);
	int32_t votes[CLASSIC_PROTOCOLS_MAX] = { 0 }, best = -1;

	if (!first)
		return (struct str){ 0 };
	for (int32_t i = 0; i < first->n_protocols; i++)
		votes[i] = all_know(g, first->protocols[i].name) ? 1 : 0;
	LIST_FOR (m, &g->members, struct classic_member, node) {
		bool has_voted = false;
		for (int32_t k = 0; k < m->n_protocols && !has_voted; k++)
			for (int32_t i = 0; i < first->n_protocols && !has_voted; i++)
				if (votes[i] > 0 &&
				    str_eq(m->protocols[k].name, first->protocols[i].name)) {
					votes[i]++;
					has_voted = true;
				}
	}
	for (int32_t i = 0; i < first->n_protocols; i++)
		if (votes[i] > 0 && (best < 0 || votes[i] > votes[best]))
			best = i;
	return best < 0 ? (struct str){ 0 } : first->protocols[best].name;
}
