#include "tests/sim/scenes/lib/scene_group.h"

#include <stdio.h>

#include "broker/coord/group/group.h"
#include "broker/shard/partition/partition.h"
#include "common/wire/schema.h"
#include "kafka/offset_fetch.h"
#include "tests/sim/workload/member.h"
#include "tests/sim/scenes/lib/stage.h"

#define SESSION_MS 1000
#define REBALANCE_MS 2000
#define COMMIT_MS 50

static struct sim_topic *offsets_topic(const struct stage *s)
{
	return &s->cluster->topic[s->cluster->n_topics - 1];
}

static struct member *member(const struct stage *s, int who)
{
	char name[16];

	snprintf(name, sizeof(name), "m%d", who - A0);
	return member_find(s->cluster, name);
}

struct machine *stage_member(const struct stage *s, int who)
{
	return member(s, who)->consumer.client.machine;
}

void open_group(struct stage *s, const struct grouping *how)
{
	struct sim_group *g;

	(void)cluster_offsets_topic(s->cluster, 1, s->topic->min_isr);
	g = sim_group_new(s->cluster, how->is_cooperative, false);
	s->grouping = (struct member_options){
		.group = g,
		.session_ms = (int32_t)(how->session_ms ? how->session_ms : SESSION_MS),
		.rebalance_ms = (int32_t)(how->rebalance_ms ? how->rebalance_ms : REBALANCE_MS),
		.commit_ms = how->commit_ms ? how->commit_ms : COMMIT_MS,
		.metadata_bytes = how->metadata_bytes,
	};
}

/* ---- members -------------------------------------------------------------------------------- */

static void tell(struct stage *s, int who, const char *what)
{
	story_tell(s->cluster->world, "---- A%d %s ----", who - A0, what);
}

void member_joins(struct stage *s, bool has_name)
{
	s->grouping.is_static = has_name;
	(void)member_new(s->cluster, &s->grouping);
}

void member_dies(struct stage *s, int who)
{
	tell(s, who, "dies");
	member_kill(member(s, who));
}

void member_returns(struct stage *s, int who)
{
	tell(s, who, "is back");
	member_start(member(s, who));
}

void member_stalls(struct stage *s, int who)
{
	tell(s, who, "stands still");
	machine_pause(stage_member(s, who));
}

void member_goes_on(struct stage *s, int who)
{
	tell(s, who, "goes on");
	machine_resume(stage_member(s, who));
}

void member_says_goodbye(struct stage *s, int who)
{
	tell(s, who, "leaves");
	member_leave(member(s, who));
}

static bool are_caught_up(const struct stage *s, const char *unused)
{
	const struct member *m;
	char why[160];
	int n = 0;

	(void)unused;
	for (int i = A0; (m = member(s, i)); i++) {
		if (m->consumer.client.machine->state != MACHINE_UP)
			continue;
		if (!m->consumer.client.is_idle(&m->consumer, why, sizeof(why)))
			return false;
		n++;
	}
	return n > 0;
}

void wait_caught_up(struct stage *s)
{
	stage_wait(s, are_caught_up, "", "the group to have read all");
}

static bool has_joined(const struct stage *s, const char *who)
{
	const struct member *m = member(s, A0 + (who[0] - '0'));

	return m->stage != MEMBER_OUT && m->generation >= s->asked;
}

void wait_joined(struct stage *s, int who, int32_t generation)
{
	const char name[2] = { (char)('0' + who - A0), 0 };

	s->asked = generation;
	stage_wait(s, has_joined, name, "a new generation of member");
}

int32_t generation(struct stage *s)
{
	return s->grouping.group->generation;
}

static const struct member *owner(const struct stage *s)
{
	const struct member *m;

	for (int i = A0; (m = member(s, i)); i++)
		if (m->consumer.is_mine[0][0] && machine_runs(m->consumer.client.machine))
			break;
	return m;
}

int64_t begun_at(struct stage *s)
{
	return owner(s)->consumer.reading[0][0].first;
}

static bool has_read(const struct stage *s, const char *unused)
{
	(void)unused;
	return owner(s) && owner(s)->consumer.reading[0][0].offset >= s->asked;
}

void wait_read_up_to(struct stage *s, int64_t offset)
{
	s->asked = offset;
	stage_wait(s, has_read, "", "a member to read on");
}

/* ---- the coordinator ------------------------------------------------------------------------ */

static struct partition *home(const struct stage *s)
{
	const struct image_partition *d = cluster_decided(s->cluster, offsets_topic(s), 0);

	if (!d || d->leader < 1 || !cluster_leads(s->cluster, d->leader - 1, offsets_topic(s), 0))
		return NULL;
	return cluster_replica(s->cluster, d->leader - 1, offsets_topic(s), 0);
}

static const struct coord *coord(const struct stage *s)
{
	const struct partition *p = home(s);

	return p ? p->coord : NULL;
}

static bool is_coordinated(const struct stage *s, const char *unused)
{
	(void)unused;
	return coord(s) && coord(s)->state == COORD_READY;
}

void wait_coordinated(struct stage *s)
{
	stage_wait(s, is_coordinated, "", "a coordinator");
}

int coordinator(struct stage *s)
{
	wait_coordinated(s);
	return cluster_decided(s->cluster, offsets_topic(s), 0)->leader - 1;
}

int lose_coordinator(struct stage *s)
{
	int x = coordinator(s);
	bool was_leader = leader(s) == x;

	kill_node(s, x);
	if (was_leader)
		(void)wait_new_leader(s, x);
	return x;
}

static bool are_offsets_on(const struct stage *s, const char *unused)
{
	const struct image_partition *d = cluster_decided(s->cluster, offsets_topic(s), 0);

	(void)unused;
	return d && d->replicas.n == s->asked && d->isr.n == s->asked;
}

void wait_offsets_on(struct stage *s, int n_brokers)
{
	s->asked = n_brokers;
	stage_wait(s, are_offsets_on, "", "replicas of __consumer_offsets");
}

int64_t offsets_end(struct stage *s)
{
	wait_coordinated(s);
	return home(s)->replica.log_end;
}

int64_t offsets_start(struct stage *s)
{
	wait_coordinated(s);
	return home(s)->replica.log_start;
}

static bool is_committed(const struct stage *s, const char *unused)
{
	const struct partition *p = home(s);

	(void)unused;
	return p && p->replica.log_end > s->asked &&
	       p->replica.high_watermark == p->replica.log_end;
}

void wait_offsets_end(struct stage *s, int64_t above)
{
	s->asked = above;
	stage_wait(s, is_committed, "", "more records in __consumer_offsets");
}

bool is_tidying(struct stage *s)
{
	return coord(s) && groups_of(coord(s))->rewrite.stage != REWRITE_IDLE;
}

/* ---- what others are told of the group ------------------------------------------------------- */

static void on_told(void *stage, enum err e, const void *reply)
{
	const struct offset_fetch_response *r = reply;
	struct stage *s = stage;

	if (e || r->error_code != KERR_NONE || r->topics[0].partitions[0].error_code != KERR_NONE)
		story_fail(EXIT_SAFETY, "%s: the group's offset is refused", s->name);
	s->told = r->topics[0].partitions[0].committed_offset;
	s->is_done = true;
}

static void ask_now(void *stage, void *broker)
{
	struct stage *s = stage;
	struct offset_fetch_request_topic topic;
	struct offset_fetch_request q;
	int32_t partition = 0;

	schema_init(&offset_fetch_request_schema, &q);
	schema_init(&offset_fetch_request_topic_schema, &topic);
	topic.name = str_of(s->topic->name);
	topic.partition_indexes = &partition;
	topic.n_partition_indexes = 1;
	q.group_id = str_of(s->grouping.group->name);
	q.topics = &topic;
	q.n_topics = 1;
	client_ask(&s->patient, (int)(intptr_t)broker, API_OFFSET_FETCH, 7, &q, on_told, s);
}

void ask_committed(struct stage *s, int broker)
{
	s->is_done = false;
	actor_do(&s->patient.machine->actor[0], ask_now, s, (void *)(intptr_t)broker);
}

static bool is_told(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->is_done;
}

int64_t then_told(struct stage *s)
{
	stage_wait(s, is_told, "", "the group's offset");
	return s->told;
}
