/* consumer_migration.c - JoinGroup, SyncGroup, Heartbeat and LeaveGroup in a consumer group, which
 * has members of both protocols during a rolling upgrade of an application. */
#include "broker/coord/group/conf.h"
#include "broker/coord/group/join_refusal.h"
#include "broker/coord/group/consumer_type.h"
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
void coord_consumer_join(struct coord_group *g, struct coord_request *a, struct classic_join *j)
{
	struct join_group_response *out = a->out;
	struct consumer_conf conf;
	struct consumer_now now;
	const struct classic_rules *rules = &group_shard_of(g->at)->rules;
	const struct consumer_member *m = NULL;

	if (g->type->is_empty(g)) {
		coord_consumer_end(g);
		g->type->join(g, a, j);
		return;
	}
	conf = coord_conf_of(g->at, g->id);
	now = coord_now(g->at, &conf);
	if (j->session_ms < rules->session_min_ms || j->session_ms > rules->session_max_ms)
		j->error = KERR_INVALID_SESSION_TIMEOUT;
	else
		consumer_join(g->state, &now, j, &m);
	if (j->error != KERR_NONE)
		coord_log_consumer_refusal(&g->classic, &conf, j);
	out->error_code = (int16_t)j->error;
	out->member_id = j->error == KERR_MEMBER_ID_REQUIRED ? j->new_id : j->member_id;
	if (m) {
		out->generation_id = m->epoch;
		out->protocol_type = STR("consumer");
		out->protocol_name = arena_str(a->arena, consumer_protocol_name(m));
		out->member_id = arena_str(a->arena, m->id);
		out->leader = STR("");
	}
	coord_consumer_save(g, a, answer_join_group);
}

void coord_consumer_sync(struct coord_group *g, struct coord_request *a, struct classic_sync *s)
{
	struct sync_group_response *out = a->out;
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);
	struct str assignment = { 0 };
	enum kerr e = consumer_sync(g->state, &now, s, a->arena, &assignment);

	out->error_code = (int16_t)e;
	if (e == KERR_NONE) {
		out->protocol_type = STR("consumer");
		out->protocol_name = s->protocol;
		out->assignment = assignment;
	}
	coord_consumer_save(g, a, answer_sync_group);
}

void coord_consumer_heartbeat(struct coord_group *g, struct coord_request *a)
{
	const struct heartbeat_request *in = a->in;
	struct consumer_conf conf = coord_conf_of(g->at, g->id);
	struct consumer_now now = coord_now(g->at, &conf);

	((struct heartbeat_response *)a->out)->error_code = (int16_t)consumer_heartbeat(
		g->state, &now, in->member_id, in->group_instance_id, in->generation_id);
	coord_consumer_save(g, a, answer_heartbeat);
}

static enum kerr remove_member(struct coord_request *a, struct str id, struct str instance)
{
	return consumer_leave(coord_group(a->at, a->group)->state, id, instance);
}

/* Operators remove members of both protocols with it. */
void coord_consumer_leave(struct coord_group *g, struct coord_request *a)
{
	coord_remove_members(a, remove_member);
	coord_consumer_save(g, a, answer_leave_group);
}
