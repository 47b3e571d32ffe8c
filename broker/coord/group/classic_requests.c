/* classic_requests.c - JoinGroup, SyncGroup, Heartbeat and LeaveGroup.  Each goes to its group's
 * type.  In a classic group it becomes an event (classic_group.h), whose effects become responses,
 * records and timers. */
#include "broker/coord/group/classic_requests.h"

#include "broker/coord/group/stalled_rebalance.h"
#include "broker/coord/group/join_refusal.h"
#include "broker/coord/group/classic_type.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"
#include "kafka/group_record.h"
#include "kafka/heartbeat.h"
#include "kafka/join_group.h"
#include "kafka/leave_group.h"
#include "kafka/sync_group.h"

struct join_work {
	struct classic_join join;
	struct coord_request *ask;
	const struct classic_group *group;
};
struct sync_work {
	struct classic_sync sync;
	struct coord_request *ask;
};
struct store { /* of a group's record */
	struct coord_write write;
	struct coord_group *group;
	uint32_t number;
};

static void fill_join(const struct join_work *);
static void fill_sync(const struct sync_work *, const struct classic_group *);
static void store(struct coord_group *, uint32_t number);

/* ---- steps ----------------------------------------------------------------------------------- */

static void fill(struct coord_group *g, struct classic_effects *fx, struct list *asks)
{
	LIST_FOR (j, &fx->joined, struct classic_join, node) {
		struct join_work *w = CONTAINER_OF(j, struct join_work, join);
		fill_join(w);
		list_push_back(asks, &w->ask->node);
	}
	LIST_FOR (s, &fx->synced, struct classic_sync, node) {
		struct sync_work *w = CONTAINER_OF(s, struct sync_work, sync);
		fill_sync(w, &g->classic);
		list_push_back(asks, &w->ask->node);
	}
}

/* Who began a rebalance, and how long it took, is what people look for first. */
static void log_rebalance(struct coord_group *g, const struct classic_effects *fx)
{
	int64_t now = env_mono_ms(g->at->env);

	if (fx->cause) {
		g->rebalance_ms = now;
		coord_stall_watch(g);
		log_info("group", "rebalance", F_STR("group", g->id), F_Z("cause", fx->cause),
			 F_Z("member", fx->who), F_I64("generation", g->classic.generation));
	}
	if (g->rebalance_ms == 0 || g->classic.state == CLASSIC_PREPARING ||
	    g->classic.state == CLASSIC_COMPLETING)
		return;
	log_info("group", g->classic.state == CLASSIC_STABLE ? "stable" : "empty",
		 F_STR("group", g->id), F_I64("generation", g->classic.generation),
		 F_I64("members", classic_size(&g->classic)),
		 F_I64("took_ms", now - g->rebalance_ms));
	g->rebalance_ms = 0;
}

/* An answer may bring the client's next request in here before it returns: so they leave when the
 * group is done with. */
static void settle(struct coord_group *g, struct classic_effects *fx)
{
	struct list asks;

	list_init(&asks);
	log_rebalance(g, fx);
	fill(g, fx, &asks);
	if (fx->store)
		store(g, fx->store);
	coord_group_set_clock(g);
	coord_group_drop_if_unused(g);
	coord_respond_all(&asks, KERR_NONE);
}

enum kerr coord_classic_step(struct coord_group *g, struct classic_event *ev)
{
	struct classic_effects fx;

	classic_effects_init(&fx);
	ev->now_ms = env_mono_ms(g->at->env);
	ev->wall_ms = env_wall_ms(g->at->env);
	classic_step(&g->classic, ev, &fx);
	settle(g, &fx);
	return fx.error;
}

void coord_classic_reset(struct coord_group *g, enum kerr e, struct list *asks)
{
	struct classic_effects fx;

	classic_effects_init(&fx);
	classic_close(&g->classic, e, &fx);
	fill(g, &fx, asks);
	classic_init(&g->classic, g->id, &group_shard_of(g->at)->rules,
		     groups_of(g->at)->by_id.seed);
}

/* ---- JoinGroup ------------------------------------------------------------------------------- */

struct str coord_new_id(struct coord *c, struct coord_request *a, struct str whose)
{
	char id[UUID_TEXT];

	uuid_text(prng_uuid(&c->env->prng), id);
	return str_null(whose)
		       ? arena_str(a->arena, str_of(id))
		       : arena_printf(a->arena, "%.*s-%s",
				      (int)size_min(whose.n, INT16_MAX - UUID_TEXT), whose.at, id);
}

/* Below version 1 there is no rebalance timeout: the session's serves for both. */
void coord_join(struct coord *c, struct coord_request *a)
{
	const struct join_group_request *in = a->in;
	struct classic_protocol *p;
	struct coord_group *g;
	struct join_work *w;

	if (coord_wait_for_takeover(c, a))
		return;
	g = coord_group_make(c, a->group);
	w = arena_must(a->arena, sizeof(*w));
	p = arena_must(a->arena, sizeof(*p) * (size_t)i32_max(in->n_protocols, 1));
	for (int32_t i = 0; i < in->n_protocols; i++)
		p[i] = (struct classic_protocol){ in->protocols[i].name,
						  in->protocols[i].metadata };
	w->ask = a;
	w->group = &g->classic;
	w->join = (struct classic_join){
		.member_id = in->member_id,
		.instance = in->group_instance_id,
		.protocol_type = in->protocol_type,
		.client_id = a->client_id,
		.client_host = a->client_host,
		.protocols = p,
		.n_protocols = in->n_protocols,
		.session_ms = in->session_timeout_ms,
		.rebalance_ms = a->version == 0 ? in->session_timeout_ms : in->rebalance_timeout_ms,
		.returns = a->version >= 4,
		.knows_skip = a->version >= 9,
		.new_id = coord_new_id(c, a,
				       str_null(in->group_instance_id) ? a->client_id
								       : in->group_instance_id),
	};
	g->type->join(g, a, &w->join);
}

static void fill_members(struct coord_request *a, const struct classic_group *g,
			 struct join_group_response *out)
{
	out->members = schema_new(&join_group_response_member_schema, a->arena, classic_size(g));
	LIST_FOR (m, &g->members, struct classic_member, node)
		out->members[out->n_members++] = (struct join_group_response_member){
			.member_id = arena_str(a->arena, m->id),
			.group_instance_id = arena_str(a->arena, m->instance),
			.metadata = arena_str(a->arena, classic_metadata(g, m)),
		};
}

/* Copies: the reply leaves on another thread, and later. */
static void fill_join(const struct join_work *w)
{
	const struct classic_join *j = &w->join;
	const struct classic_group *g = w->group;
	struct coord_request *a = w->ask;
	struct join_group_response *out = a->out;

	out->error_code = (int16_t)j->error;
	out->member_id = j->member_id;
	if (j->error == KERR_MEMBER_ID_REQUIRED)
		out->member_id = j->new_id;
	else if (j->error != KERR_NONE)
		coord_log_classic_refusal(g, j);
	if (!j->member)
		return;
	out->generation_id = g->generation;
	out->protocol_type = arena_str(a->arena, g->protocol_type);
	out->protocol_name = arena_str(a->arena, g->protocol);
	out->member_id = arena_str(a->arena, j->member->id);
	out->leader = arena_str(a->arena, j->hides_leadership ? j->instance : g->leader->id);
	out->skip_assignment = j->skip_assignment;
	if (j->member == g->leader && !j->hides_leadership)
		fill_members(a, g, out);
}

/* ---- SyncGroup ------------------------------------------------------------------------------- */

void coord_sync(struct coord *c, struct coord_request *a)
{
	const struct sync_group_request *in = a->in;
	struct sync_group_response *out = a->out;
	struct coord_group *g = coord_group(c, a->group);
	struct classic_assignment *v;
	struct sync_work *w;

	if (coord_wait_for_takeover(c, a))
		return;
	if (!g) {
		out->error_code = KERR_UNKNOWN_MEMBER_ID;
		coord_respond(a, KERR_NONE);
		return;
	}
	w = arena_must(a->arena, sizeof(*w));
	v = arena_must(a->arena, sizeof(*v) * (size_t)i32_max(in->n_assignments, 1));
	for (int32_t i = 0; i < in->n_assignments; i++)
		v[i] = (struct classic_assignment){ in->assignments[i].member_id,
						    in->assignments[i].assignment };
	w->ask = a;
	w->sync = (struct classic_sync){ .member_id = in->member_id,
					 .instance = in->group_instance_id,
					 .protocol_type = in->protocol_type,
					 .protocol = in->protocol_name,
					 .generation = in->generation_id,
					 .assignments = v,
					 .n_assignments = in->n_assignments };
	g->type->sync(g, a, &w->sync);
}

static void fill_sync(const struct sync_work *w, const struct classic_group *g)
{
	struct coord_request *a = w->ask;
	struct sync_group_response *out = a->out;

	out->error_code = (int16_t)w->sync.error;
	if (!w->sync.member)
		return;
	out->protocol_type = arena_str(a->arena, g->protocol_type);
	out->protocol_name = arena_str(a->arena, g->protocol);
	out->assignment = arena_str(a->arena, w->sync.member->assignment);
}

/* ---- Heartbeat, LeaveGroup ------------------------------------------------------------------- */

void coord_heartbeat(struct coord *c, struct coord_request *a)
{
	struct coord_group *g = coord_group(c, a->group);

	if (g) {
		g->type->heartbeat(g, a);
		return;
	}
	((struct heartbeat_response *)a->out)->error_code = KERR_UNKNOWN_MEMBER_ID;
	coord_respond(a, KERR_NONE);
}

/* From version 3 on a request names several members, each with a result of its own. */
void coord_remove_members(struct coord_request *a, coord_remove_fn *remove_member)
{
	const struct leave_group_request *in = a->in;
	struct leave_group_response *out = a->out;

	if (a->version < 3) {
		out->error_code = (int16_t)remove_member(a, in->member_id, (struct str){ 0 });
		return;
	}
	out->members = schema_new(&leave_group_response_member_schema, a->arena, in->n_members);
	out->n_members = in->n_members;
	for (int32_t i = 0; i < in->n_members; i++) {
		const struct leave_group_request_member *m = &in->members[i];
		out->members[i].member_id = m->member_id;
		out->members[i].group_instance_id = m->group_instance_id;
		out->members[i].error_code =
			(int16_t)remove_member(a, m->member_id, m->group_instance_id);
	}
}

void coord_leave(struct coord *c, struct coord_request *a)
{
	struct coord_group *g = coord_group(c, a->group);

	(g ? g->type : &classic_group_type)->leave(g, a);
}

/* ---- what is written ------------------------------------------------------------------------- */

/* What comes after `late` finds the group in another state, and is ignored there. */
static void stored(struct coord_write *w, enum kerr e)
{
	struct store *s = CONTAINER_OF(w, struct store, write);
	struct coord_group *g = s->group;
	struct classic_event ev = { .kind = CLASSIC_EV_STORED, .stored = { s->number, e } };

	mem_free(s);
	g->is_unsaved |= e != KERR_NONE;
	if (!g->is_gone && g->at->state != COORD_GONE)
		(void)coord_classic_step(g, &ev); /* it stays: this write still counts */
	coord_group_unpin(g);
}

static void late(struct coord_write *w)
{
	struct store *s = CONTAINER_OF(w, struct store, write);

	if (!s->group->is_gone)
		(void)coord_classic_step(
			s->group,
			&(struct classic_event){
				.kind = CLASSIC_EV_STORED,
				.stored = { s->number, KERR_COORDINATOR_NOT_AVAILABLE } });
}

static void store(struct coord_group *g, uint32_t number)
{
	struct store *s = mem_alloc(sizeof(*s));

	*s = (struct store){ .write = { .done = stored, .late = late },
			     .group = g,
			     .number = number };
	classic_group_type.write_records(g);
	g->is_stored = true;
	g->n_writes++;
	coord_write(g->at, &s->write);
}
