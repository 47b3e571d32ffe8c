/* classic_sync.c - SyncGroup, the second half of a rebalance: the leader's assignments are stored,
 * then handed out; and the record that they are stored in. */
#include "broker/core/group/classic_priv.h"
#include "common/base/arena.h"
#include "kafka/group_record.h"

static enum kerr refuse(const struct classic_group *g, const struct classic_sync *s,
			struct classic_member **m)
{
	enum kerr e = classic_find(g, s->member_id, s->instance, m);

	if (e != KERR_NONE)
		return e;
	if (s->generation != g->generation)
		return KERR_ILLEGAL_GENERATION;
	if (g->state == CLASSIC_PREPARING)
		return KERR_REBALANCE_IN_PROGRESS;
	if ((!str_null(s->protocol_type) && !str_eq(s->protocol_type, g->protocol_type)) ||
	    (!str_null(s->protocol) && !str_eq(s->protocol, g->protocol)))
		return KERR_INCONSISTENT_GROUP_PROTOCOL;
	return KERR_NONE;
}

/* What could not be stored was never assigned: all begin again. */
static void assigned(struct classic_group *g, enum kerr e, const struct classic_now *now)
{
	g->assigned_by = 0;
	if (e == KERR_NONE)
		classic_set_state(g, CLASSIC_STABLE, now);
	LIST_FOR (m, &g->members, struct classic_member, node) {
		if (e != KERR_NONE)
			member_set_text(&m->assignment, (struct str){ 0 });
		classic_answer_sync(m, e, now->fx);
	}
	if (e != KERR_NONE)
		classic_rebalance(g, now, "the assignments could not be stored", g->leader);
}

/* Whom the leader forgot gets nothing to do, and is told so. */
static void assign(struct classic_group *g, const struct classic_sync *s,
		   const struct classic_now *now)
{
	size_t bytes = classic_bytes(g);

	for (int32_t i = 0; i < s->n_assignments; i++)
		bytes += s->assignments[i].assignment.n;
	if (bytes > CLASSIC_BYTES_MAX) {
		assigned(g, KERR_UNKNOWN_SERVER_ERROR, now);
		return;
	}
	LIST_FOR (m, &g->members, struct classic_member, node)
		member_set_text(&m->assignment, STR(""));
	for (int32_t i = 0; i < s->n_assignments; i++) {
		struct classic_member *m = strmap_find(&g->by_id, s->assignments[i].member_id);
		if (m)
			member_set_text(&m->assignment, s->assignments[i].assignment);
	}
	classic_store(g, now->fx);
	g->assigned_by = now->fx->store;
}

void classic_sync_step(struct classic_group *g, struct classic_sync *s,
		       const struct classic_now *now)
{
	struct classic_member *m;
	enum kerr e = refuse(g, s, &m);

	if (e != KERR_NONE) {
		s->error = e;
		s->member = NULL;
		list_push_back(&now->fx->synced, &s->node);
		return;
	}
	classic_answer_sync(m, KERR_REBALANCE_IN_PROGRESS, now->fx); /* an earlier one, given up */
	m->sync = s;
	m->has_synced = true;
	classic_touch(g, m, now->ms);
	if (g->state == CLASSIC_STABLE)
		classic_answer_sync(m, KERR_NONE, now->fx);
	else if (m == g->leader && g->assigned_by == 0)
		assign(g, s, now);
}

/* Stores come back in the order in which they were asked for. */
void classic_stored_step(struct classic_group *g, uint32_t number, enum kerr e,
			 const struct classic_now *now)
{
	if (g->state == CLASSIC_COMPLETING && g->assigned_by == number)
		assigned(g, e, now);
	LIST_FOR (m, &g->members, struct classic_member, node)
		if (g->state != CLASSIC_PREPARING && m->join && m->join->stored_by > 0 &&
		    m->join->stored_by <= number)
			classic_answer_join(m, e, now->fx);
}

/* ---- the record ------------------------------------------------------------------------------ */

void classic_save(const struct classic_group *g, struct arena *a, struct group_record_value *out)
{
	schema_init(&group_record_value_schema, out);
	out->protocol_type = g->protocol_type;
	out->generation = g->generation;
	out->protocol = g->protocol;
	out->leader = g->leader ? g->leader->id : (struct str){ 0 };
	out->current_state_timestamp = g->since_ms;
	out->members = schema_new(&group_record_value_member_schema, a, classic_size(g));
	LIST_FOR (m, &g->members, struct classic_member, node)
		out->members[out->n_members++] = (struct group_record_value_member){
			.member_id = m->id,
			.group_instance_id = m->instance,
			.client_id = m->client_id,
			.client_host = m->client_host,
			.rebalance_timeout = m->rebalance_ms,
			.session_timeout = m->session_ms,
			.subscription = classic_metadata(g, m),
			.assignment = str_null(m->assignment) ? STR("") : m->assignment,
		};
}

/* NULL: it is there twice, which no writer does. */
static struct classic_member *load_member(struct classic_group *g,
					  const struct group_record_value *r,
					  const struct group_record_value_member *from)
{
	const struct classic_protocol protocol = { r->protocol, from->subscription };
	const struct classic_join as_asked = {
		.instance = from->group_instance_id,
		.client_id = from->client_id,
		.client_host = from->client_host,
		.protocols = &protocol,
		.n_protocols = str_null(r->protocol) ? 0 : 1,
		.session_ms = from->session_timeout,
		.rebalance_ms = from->rebalance_timeout < 0 ? from->session_timeout
							    : from->rebalance_timeout,
	};
	struct classic_member *m;

	if (strmap_find(&g->by_id, from->member_id) ||
	    (!str_null(from->group_instance_id) &&
	     strmap_find(&g->by_instance, from->group_instance_id)))
		return NULL;
	m = classic_add(g, &as_asked, from->member_id);
	member_set_text(&m->assignment, from->assignment);
	return m;
}

/* Of each member's assignors only the chosen one was stored: enough until it joins again. */
void classic_load(struct classic_group *g, const struct group_record_value *r, int64_t now_ms)
{
	ASSERT(classic_size(g) == 0 && g->state == CLASSIC_EMPTY);
	member_set_text(&g->protocol_type, r->protocol_type);
	member_set_text(&g->protocol, r->protocol);
	g->generation = r->generation;
	g->since_ms = r->current_state_timestamp;
	for (int32_t i = 0; i < r->n_members; i++) {
		struct classic_member *m = load_member(g, r, &r->members[i]);
		if (!m)
			continue;
		if (str_eq(m->id, r->leader))
			g->leader = m;
		m->has_synced = true;
		classic_touch(g, m, now_ms);
	}
	if (classic_size(g) > 0)
		g->state = CLASSIC_STABLE;
}
