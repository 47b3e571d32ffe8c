/* member_consumer.c - the protocol in which the coordinator divides the partitions (KIP-848): one
 * question, ConsumerGroupHeartbeat, says what the member has and hears what it shall have.
 *
 * What it is to give up it gives up at once, and says so; what is new to it was let go of by
 * whoever had it. */
#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/consumer_group_heartbeat.h"
#include "tests/sim/workload/member.h"

#include <stdio.h>

#define JOINS 0
#define LEAVES (-1)
#define WILL_BE_BACK (-2) /* of a member with a name */

static void go_on(struct member *);
static void leave(struct member *);
static void beat(struct member *, int32_t epoch, asked *done);
static void on_beat(void *member, enum err, const void *reply);
static void on_left(void *member, enum err, const void *reply);

const struct member_speech member_next = { go_on, leave };

static void go_on(struct member *m)
{
	int64_t now_us = env_mono_us(m->consumer.client.env);

	if (m->stage == MEMBER_IN && now_us < m->beat_us)
		member_later(m, 1 + (m->beat_us - now_us) / 1000);
	else
		beat(m, m->stage == MEMBER_IN ? m->generation : JOINS, on_beat);
}

/* Only what is new is said.  Ids are the members' own since version 1. */
static void make_id(struct member *m)
{
	if (!m->id[0])
		snprintf(m->id, sizeof(m->id), "%s-%016llx", m->consumer.client.machine->name,
			 (unsigned long long)prng_u64(&m->consumer.client.env->prng));
}

static void beat(struct member *m, int32_t epoch, asked *done)
{
	struct consumer_group_heartbeat_request_topic_partition has[SIM_TOPICS_MAX];
	const struct cluster *c = m->consumer.client.cluster;
	bool says_all = epoch == JOINS || (epoch > JOINS && m->says_all);
	bool has_parts = epoch > JOINS && (m->says_all || m->is_changed);
	int32_t numbers[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct consumer_group_heartbeat_request q;
	struct str names[SIM_TOPICS_MAX];

	make_id(m);
	schema_init(&consumer_group_heartbeat_request_schema, &q);
	q.group_id = str_of(m->o.group->name);
	q.member_id = str_of(m->id);
	q.member_epoch = epoch;
	q.instance_id = member_instance(m);
	if (says_all) {
		q.rebalance_timeout_ms = m->o.rebalance_ms;
		q.subscribed_topic_names = names;
		q.n_subscribed_topic_names = 0;
	}
	if (says_all || has_parts) {
		q.topic_partitions = has;
		q.n_topic_partitions = 0;
	}
	for (int t = 0; t < c->n_topics; t++) {
		int32_t n = 0;

		if (!parts_are_read(&c->topic[t]))
			continue;
		if (says_all)
			names[q.n_subscribed_topic_names++] = str_of(c->topic[t].name);
		for (int32_t i = 0; i < SIM_PARTITIONS_MAX && has_parts; i++)
			if (m->share.had.has[t][i])
				numbers[t][n++] = i;
		if (n > 0)
			has[q.n_topic_partitions++] =
				(struct consumer_group_heartbeat_request_topic_partition){
					c->topic[t].id, numbers[t], n
				};
	}
	member_ask(m, API_CONSUMER_GROUP_HEARTBEAT, 1, &q, done);
}

static void read_parts(const struct cluster *c,
		       const struct consumer_group_heartbeat_response_assignment *a,
		       struct part_set *out)
{
	*out = (struct part_set){ 0 };
	for (int32_t k = 0; k < a->n_topic_partitions; k++)
		for (int t = 0; t < c->n_topics; t++)
			for (int32_t i = 0;
			     uuid_eq(a->topic_partitions[k].topic_id, c->topic[t].id) &&
			     i < a->topic_partitions[k].n_partitions;
			     i++)
				out->has[t][a->topic_partitions[k].partitions[i]] = true;
}

static void on_beat(void *arg, enum err e, const void *reply)
{
	const struct consumer_group_heartbeat_response *r = reply;
	struct member *m = arg;
	struct part_set gets = m->share.had;
	bool is_news;

	m->is_asking = false;
	if (member_is_refused(m, e, e ? 0 : r->error_code, "ConsumerGroupHeartbeat"))
		return;
	m->says_all = false;
	is_news = m->stage != MEMBER_IN || r->member_epoch != m->generation || r->assignment;
	m->is_changed = r->assignment != NULL;
	m->generation = r->member_epoch;
	if (r->assignment)
		read_parts(m->consumer.client.cluster, r->assignment, &gets);
	if (is_news)
		member_give(m, &gets);
	m->beat_us = env_mono_us(m->consumer.client.env) + r->heartbeat_interval_ms * 1000;
	if (m->is_changed)
		m->beat_us = 0; /* it says what it has now */
	consumer_read(&m->consumer);
	member_later(m, 0);
}

static void leave(struct member *m)
{
	beat(m, m->o.is_static ? WILL_BE_BACK : LEAVES, on_left);
}

static void on_left(void *arg, enum err e, const void *reply)
{
	(void)e;
	(void)reply;
	member_is_gone(arg);
}
