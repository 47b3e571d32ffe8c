/* member_classic.c - the protocol in which one of the members, the leader, divides the partitions.
 *
 *   OUT -> JoinGroup -> JOINED -> SyncGroup -> IN -> Heartbeat, ... -> "join again" -> OUT
 *
 * Eager members give up all they have before they join again, cooperative ones (KIP-429) only what
 * somebody else is to get, and join once more when they have. */
#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/heartbeat.h"
#include "kafka/join_group.h"
#include "kafka/leave_group.h"
#include "kafka/sync_group.h"
#include "tests/sim/workload/member.h"

#include <stdio.h>

#define MEMBERS_MAX 16
#define BYTES_MAX ((size_t)1 << 20)
#define STATIC_VERSION 9 /* of JoinGroup: who leads after a restart is told so (KIP-814) */
#define JOIN_VERSION_MAX 9
#define SYNC_VERSION_MAX 5
#define BEAT_VERSION_MAX 4
#define LEAVE_VERSION_MAX 5

static void go_on(struct member *);
static void leave(struct member *);
static void join(struct member *);
static void on_joined(void *member, enum err, const void *reply);
static void sync_with(struct member *, const struct join_group_response *);
static void on_synced(void *member, enum err, const void *reply);
static void beat(struct member *);
static void on_beat(void *member, enum err, const void *reply);
static void on_left(void *member, enum err, const void *reply);

const struct member_speech member_classic = { go_on, leave };

/* A leader that sees other partitions than were divided has them divided again.  One that took a
 * place over cannot know what was divided before it; here the group remembers. */
static void go_on(struct member *m)
{
	int64_t due_us = m->beat_us + m->o.session_ms * 1000 / 4;
	int64_t now_us = env_mono_us(m->consumer.client.env);

	if (m->stage == MEMBER_IN && m->is_leader &&
	    m->o.group->n_parts != parts_count(m->consumer.client.cluster))
		m->stage = MEMBER_OUT;
	if (m->stage != MEMBER_IN)
		join(m);
	else if (now_us >= due_us)
		beat(m);
	else
		member_later(m, 1 + (due_us - now_us) / 1000);
}

/* ---- a rebalance ---------------------------------------------------------------------------- */

static void join(struct member *m)
{
	const struct cluster *c = m->consumer.client.cluster;
	struct join_group_request_protocol protocol;
	struct join_group_request q;
	struct arena a;

	if (!m->o.group->is_cooperative) {
		member_commit(m);
		member_give_up(m);
	}
	arena_init(&a, BYTES_MAX);
	schema_init(&join_group_request_schema, &q);
	schema_init(&join_group_request_protocol_schema, &protocol);
	protocol.name = m->o.group->is_cooperative ? STR("cooperative-sticky") : STR("range");
	protocol.metadata = parts_subscription(c, m->consumer.client.env, &a, &m->share);
	q.group_id = str_of(m->o.group->name);
	q.session_timeout_ms = m->o.session_ms;
	q.rebalance_timeout_ms = m->o.rebalance_ms;
	q.member_id = str_of(m->id);
	q.group_instance_id = member_instance(m);
	q.protocol_type = STR("consumer");
	q.protocols = &protocol;
	q.n_protocols = 1;
	member_ask(m, API_JOIN_GROUP,
		   member_version(m, m->o.is_static ? STATIC_VERSION : 2, JOIN_VERSION_MAX), &q,
		   on_joined);
	arena_fini(&a);
}

static void on_joined(void *arg, enum err e, const void *reply)
{
	const struct join_group_response *r = reply;
	struct member *m = arg;

	m->is_asking = false;
	if (!e && (r->error_code == KERR_NONE || r->error_code == KERR_MEMBER_ID_REQUIRED))
		snprintf(m->id, sizeof(m->id), "%.*s", (int)r->member_id.n, r->member_id.at);
	if (!e && r->error_code == KERR_MEMBER_ID_REQUIRED) {
		join(m);
		return;
	}
	if (member_is_refused(m, e, e ? 0 : r->error_code, "JoinGroup"))
		return;
	if (m->generation != r->generation_id || !str_eq(r->leader, r->member_id))
		m->n_divided = -1;
	m->generation = r->generation_id;
	m->stage = MEMBER_JOINED;
	m->is_leader = str_eq(r->leader, r->member_id);
	sync_with(m, r);
}

static int32_t divide(struct member *m, const struct join_group_response *r, struct arena *a,
		      struct sync_group_request_assignment *out)
{
	const struct cluster *c = m->consumer.client.cluster;
	struct share share[MEMBERS_MAX];

	ASSERT(r->n_members <= MEMBERS_MAX);
	for (int32_t i = 0; i < r->n_members; i++)
		parts_read_subscription(c, r->members[i].metadata, &share[i]);
	if (m->n_divided < 0) /* the coordinator may still store an earlier assignment */
		m->n_divided = parts_count(c);
	if (r->n_members > 0)
		parts_divide(c, share, r->n_members, m->o.group->is_cooperative);
	for (int32_t i = 0; i < r->n_members; i++)
		out[i] = (struct sync_group_request_assignment){
			r->members[i].member_id,
			parts_assignment(c, m->consumer.client.env, a, &share[i].gets),
		};
	return r->n_members;
}

static void sync_with(struct member *m, const struct join_group_response *r)
{
	struct sync_group_request_assignment assignments[MEMBERS_MAX];
	struct sync_group_request q;
	struct arena a;

	arena_init(&a, BYTES_MAX);
	schema_init(&sync_group_request_schema, &q);
	q.group_id = str_of(m->o.group->name);
	q.generation_id = m->generation;
	q.member_id = str_of(m->id);
	q.group_instance_id = member_instance(m);
	q.assignments = assignments;
	if (m->is_leader && !r->skip_assignment)
		q.n_assignments = divide(m, r, &a, assignments);
	member_ask(m, API_SYNC_GROUP, member_version(m, 3, SYNC_VERSION_MAX), &q, on_synced);
	arena_fini(&a);
}

/* What its leader worked out is gone with a failed SyncGroup: it joins again and is told anew. */
static void on_synced(void *arg, enum err e, const void *reply)
{
	const struct sync_group_response *r = reply;
	struct member *m = arg;
	struct part_set had = m->share.had, gets;
	bool has_lost = false;

	m->is_asking = false;
	if (member_is_refused(m, e, e ? 0 : r->error_code, "SyncGroup")) {
		m->stage = MEMBER_OUT;
		return;
	}
	sim_group_accepted(m->o.group, m->generation, m->newest, "an assignment");
	if (m->n_divided >= 0)
		m->o.group->n_parts = m->n_divided; /* and stored */
	parts_read_assignment(m->consumer.client.cluster, r->assignment, &gets);
	member_give(m, &gets);
	for (int t = 0; t < SIM_TOPICS_MAX; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++)
			has_lost |= had.has[t][i] && !gets.has[t][i];
	if (has_lost && m->o.group->is_cooperative)
		m->stage = MEMBER_OUT;
	consumer_read(&m->consumer);
	member_later(m, 0);
}

/* ---- between them --------------------------------------------------------------------------- */

static void beat(struct member *m)
{
	struct heartbeat_request q;

	schema_init(&heartbeat_request_schema, &q);
	q.group_id = str_of(m->o.group->name);
	q.generation_id = m->generation;
	q.member_id = str_of(m->id);
	q.group_instance_id = member_instance(m);
	member_ask(m, API_HEARTBEAT, member_version(m, 3, BEAT_VERSION_MAX), &q, on_beat);
}

static void on_beat(void *arg, enum err e, const void *reply)
{
	const struct heartbeat_response *r = reply;
	struct member *m = arg;

	m->is_asking = false;
	if (member_is_refused(m, e, e ? 0 : r->error_code, "Heartbeat"))
		return;
	m->beat_us = m->asked_us;
	member_later(m, 0);
}

static void leave(struct member *m)
{
	struct leave_group_request_member who;
	struct leave_group_request q;

	schema_init(&leave_group_request_schema, &q);
	schema_init(&leave_group_request_member_schema, &who);
	q.group_id = str_of(m->o.group->name);
	q.member_id = who.member_id = str_of(m->id);
	who.group_instance_id = member_instance(m);
	q.members = &who;
	q.n_members = 1;
	member_ask(m, API_LEAVE_GROUP, member_version(m, m->o.is_static ? 3 : 0, LEAVE_VERSION_MAX),
		   &q, on_left);
}

static void on_left(void *arg, enum err e, const void *reply)
{
	(void)e;
	(void)reply;
	member_is_gone(arg);
}
