/* consumer_migration.c - JoinGroup, SyncGroup, Heartbeat and LeaveGroup in groups of the new protocol: clients
 * of both live together while an application is upgraded, one process after the other. */
#include "broker/coord/group/conf.h"
#include "broker/coord/group/join_refusal.h"
#include "broker/coord/group/consumer_state.h"
#include "broker/core/group/consumer_classic.h"
#include "common/wire/schema.h"
#include "kafka/heartbeat.h"
#include "kafka/join_group.h"
#include "kafka/leave_group.h"
#include "kafka/sync_group.h"

/* What could not be written was not done: the answer says this, and nothing else. */
#define ANSWER(api)                                                                                \
	static void answer_##api(struct coord_request *a, enum kerr e)                             \
	{                                                                                          \
		struct api##_response *out = a->out;                                               \
		if (e != KERR_NONE) {                                                              \
			schema_init(&api##_response_schema, out);                                  \
			out->error_code = (int16_t)e;                                              \
		}                                                                                  \
		coord_respond(a, KERR_NONE);                                                       \
	}

ANSWER(join_group)
ANSWER(sync_group)
ANSWER(heartbeat)
ANSWER(leave_group)

/* There is no leader: nobody but the coordinator assigns. */
void coord_next_join(struct coord_group *g, struct coord_request *a, struct classic_join *j)
{
	struct join_group_response *out = a->out;
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);
	const struct classic_rules *rules = &g->at->home->rules;
	const struct consumer_member *m = NULL;

	if (j->session_ms < rules->session_min_ms || j->session_ms > rules->session_max_ms)
		j->error = KERR_INVALID_SESSION_TIMEOUT;
	else
		consumer_join(g->next, &now, j, &m);
	if (j->error != KERR_NONE)
		coord_tell_refused_next(&g->core, &conf, j);
	out->error_code = (int16_t)j->error;
	out->member_id = j->error == KERR_MEMBER_ID_REQUIRED ? j->new_id : j->member_id;
	if (m) {
		out->generation_id = m->epoch;
		out->protocol_type = STR("consumer");
		out->protocol_name = arena_str(a->arena, consumer_protocol_name(m));
		out->member_id = arena_str(a->arena, m->id);
		out->leader = STR("");
	}
	coord_next_save(g, a, answer_join_group);
}

void coord_next_sync(struct coord_group *g, struct coord_request *a, const struct classic_sync *s)
{
	struct sync_group_response *out = a->out;
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);
	struct str assignment = { 0 };
	enum kerr e = consumer_sync(g->next, &now, s, a->arena, &assignment);

	out->error_code = (int16_t)e;
	if (e == KERR_NONE) {
		out->protocol_type = STR("consumer");
		out->protocol_name = s->protocol;
		out->assignment = assignment;
	}
	coord_next_save(g, a, answer_sync_group);
}

void coord_next_heartbeat(struct coord_group *g, struct coord_request *a)
{
	const struct heartbeat_request *in = a->in;
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);

	((struct heartbeat_response *)a->out)->error_code = (int16_t)consumer_heartbeat(
		g->next, &now, in->member_id, in->group_instance_id, in->generation_id);
	coord_next_save(g, a, answer_heartbeat);
}

/* Operators remove members of both protocols by it. */
void coord_next_leave(struct coord_group *g, struct coord_request *a)
{
	const struct leave_group_request *in = a->in;
	struct leave_group_response *out = a->out;

	if (a->version < 3) {
		out->error_code =
			(int16_t)consumer_leave(g->next, in->member_id, (struct str){ 0 });
	} else {
		out->members =
			schema_new(&leave_group_response_member_schema, a->arena, in->n_members);
		out->n_members = in->n_members;
	}
	for (int32_t i = 0; i < out->n_members; i++) {
		const struct leave_group_request_member *m = &in->members[i];
		out->members[i].member_id = m->member_id;
		out->members[i].group_instance_id = m->group_instance_id;
		out->members[i].error_code =
			(int16_t)consumer_leave(g->next, m->member_id, m->group_instance_id);
	}
	coord_next_save(g, a, answer_leave_group);
}
