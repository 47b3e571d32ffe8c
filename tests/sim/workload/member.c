#include "tests/sim/workload/member.h"

#include <stdio.h>

#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/find_coordinator.h"
#include "tests/sim/check/rules.h"

#define FIND_VERSION_MAX 6

static void on_start(void *member, void *unused);
static void on_pulse(void *member);
static void on_commit(void *member);
static void on_leave(void *member, void *unused);
static bool is_idle(const void *consumer, char *why, size_t cap);
static void find(struct member *);
static void on_found(void *member, enum err, const void *reply);

static struct prng *chance(struct member *m)
{
	return &m->consumer.client.env->prng;
}

int member_version(struct member *m, int low, int high)
{
	return low + (int)prng_below(chance(m), (uint64_t)(high - low + 1));
}

/* ---- the process ---------------------------------------------------------------------------- */

struct client *member_new(struct cluster *c, const struct member_options *o)
{
	struct member *m = mem_alloc(sizeof(*m));
	char name[16];
	int n = 0;

	while (member_find(c, (snprintf(name, sizeof(name), "m%d", n), name)))
		n++;
	m->number = n;
	m->o = *o;
	m->speech = o->speech ? o->speech : &member_classic;
	m->consumer.is_member = true;
	consumer_init(&m->consumer, c, name);
	m->consumer.client.is_idle = is_idle;
	machine_kill(m->consumer.client.machine);
	member_start(m);
	return &m->consumer.client;
}

static struct member *member_at(const struct cluster *c, int n)
{
	for (int i = 0; i < c->n_clients; i++)
		if (c->client[i]->is_idle == is_idle && n-- == 0)
			return CONTAINER_OF(c->client[i], struct member, consumer.client);
	return NULL;
}

struct member *member_find(const struct cluster *c, const char *name)
{
	struct member *m;

	for (int n = 0; (m = member_at(c, n)); n++)
		if (strcmp(m->consumer.client.machine->name, name) == 0)
			break;
	return m;
}

void member_start(struct member *m)
{
	struct client *c = &m->consumer.client;

	if (machine_runs(c->machine)) {
		m->is_awaited = m->is_leaving;
		return;
	}
	machine_start(c->machine);
	client_forget(c);
	c->patience_us = m->o.rebalance_ms * 1000 + ASK_TIMEOUT_US;
	consumer_forget(&m->consumer);
	m->coordinator = -1;
	m->is_asking = m->is_leaving = m->is_awaited = m->fetching.is_on = m->committing.is_on =
		false;
	m->id[0] = '\0';
	timer_init(&m->pulse, on_pulse, m);
	timer_init(&m->commit, on_commit, m);
	member_begin_anew(m);
	actor_do(&c->machine->actor[0], on_start, m, NULL);
}

static void on_start(void *arg, void *unused)
{
	struct member *m = arg;

	(void)unused;
	client_start(&m->consumer.client);
	timer_after_ms(m->consumer.client.env, &m->commit, m->o.commit_ms);
	member_later(m, 0);
}

static void on_commit(void *arg)
{
	struct member *m = arg;

	timer_after_ms(m->consumer.client.env, &m->commit, m->o.commit_ms);
	member_commit(m);
}

void member_kill(struct member *m)
{
	if (machine_runs(m->consumer.client.machine))
		machine_kill(m->consumer.client.machine);
}

void member_leave(struct member *m)
{
	actor_do(&m->consumer.client.machine->actor[0], on_leave, m, NULL);
}

static void on_leave(void *arg, void *unused)
{
	struct member *m = arg;

	(void)unused;
	m->is_leaving = true;
	member_commit(m);
	if (m->coordinator >= 0 && m->id[0])
		m->speech->leave(m);
	else
		member_is_gone(m);
}

static void die(void *member, void *unused)
{
	struct member *m = member;

	(void)unused;
	member_kill(m);
	if (m->is_awaited)
		member_start(m);
}

void member_is_gone(struct member *m)
{
	machine_at(m->consumer.client.machine, 0, die, m, NULL);
}

static bool is_any(const struct part_set *p)
{
	static const struct part_set none;

	return memcmp(p, &none, sizeof(none)) != 0;
}

static bool is_idle(const void *consumer, char *why, size_t cap)
{
	const struct member *m =
		CONTAINER_OF((const struct consumer *)consumer, const struct member, consumer);

	if (m->stage != MEMBER_IN || m->generation != m->o.group->generation ||
	    is_any(&m->lacks_offset) || m->committing.is_on) {
		snprintf(why, cap, "%s is in generation %d of %d, stage %d%s",
			 m->consumer.client.machine->name, m->generation, m->o.group->generation,
			 m->stage, is_any(&m->lacks_offset) ? ", and waits for offsets" : "");
		return false;
	}
	return sim_group_is_done(m->o.group, why, cap);
}

/* ---- the coordinator ------------------------------------------------------------------------ */

void member_later(struct member *m, int64_t ms)
{
	struct env *env = m->consumer.client.env;

	timer_after_ms(env, &m->pulse, ms);
}

static void on_pulse(void *arg)
{
	struct member *m = arg;

	if (m->is_asking || m->is_leaving)
		return;
	if (m->coordinator < 0) {
		find(m);
		return;
	}
	if (m->stage == MEMBER_IN && is_any(&m->lacks_offset) && !m->fetching.is_on)
		member_fetch_offsets(m);
	m->speech->go_on(m);
}

static void find(struct member *m)
{
	struct client *c = &m->consumer.client;
	struct str key = str_of(m->o.group->name);
	struct find_coordinator_request q;
	int version = member_version(m, 0, FIND_VERSION_MAX);

	schema_init(&find_coordinator_request_schema, &q);
	q.key = key;
	q.coordinator_keys = &key;
	q.n_coordinator_keys = 1;
	m->is_asking = true;
	client_ask(c, (int)prng_below(chance(m), (uint64_t)c->cluster->n_brokers),
		   API_FIND_COORDINATOR, version, &q, on_found, m);
}

static void on_found(void *arg, enum err e, const void *reply)
{
	const struct find_coordinator_response *r = reply;
	struct member *m = arg;
	bool is_list = !e && r->n_coordinators > 0;
	int code = e ? 0 : is_list ? r->coordinators[0].error_code : r->error_code;

	m->is_asking = false;
	if (!e && code != KERR_NONE && code != KERR_COORDINATOR_NOT_AVAILABLE)
		story_fail(EXIT_SAFETY, "a group's coordinator is refused: %s", kerr_text(code));
	if (!e && code == KERR_NONE)
		m->coordinator = (is_list ? r->coordinators[0].node_id : r->node_id) - 1;
	member_later(m, m->coordinator < 0 ? RETRY_MS : 0);
}

void member_ask(struct member *m, enum api_key key, int version, const void *request, asked *done)
{
	struct client *c = &m->consumer.client;

	m->is_asking = true;
	m->asked_us = env_mono_us(c->env);
	m->asked_epoch = sim_group_epoch(m->o.group, m->coordinator);
	m->newest = m->o.group->generation;
	client_ask(c, m->coordinator + SIM_BROKERS_MAX, key, version, request, done, m);
}

struct str member_instance(const struct member *m)
{
	return m->o.is_static ? str_of(m->consumer.client.machine->name) : (struct str){ 0 };
}

/* Whoever led the group's partition from the question to the answer knows what is true. */
static bool is_true(const struct member *m)
{
	return m->coordinator >= 0 && m->asked_epoch >= 0 &&
	       sim_group_epoch(m->o.group, m->coordinator) == m->asked_epoch;
}

/* Others wait for it as long as they would for an answer to "join again". */
static bool is_there(const struct member *m)
{
	int64_t patience_us = 1000 * (i32_min(m->o.session_ms, m->o.rebalance_ms) - 1);

	return !m->is_leaving && machine_runs(m->consumer.client.machine) && m->known_us > 0 &&
	       m->consumer.client.cluster->world->now_us < m->known_us + patience_us;
}

static void check_forgotten(const struct member *m)
{
	int64_t ago_us = m->consumer.client.cluster->world->now_us - m->known_us;

	if (is_true(m) && is_there(m))
		rule_broken(58, "%s: %s was there %lld ms ago", m->o.group->name,
			    m->consumer.client.machine->name, (long long)ago_us / 1000);
}

bool member_is_refused(struct member *m, enum err e, int16_t code, const char *what)
{
	if (!e && code == KERR_NONE) {
		if (m->stage == MEMBER_IN && is_true(m))
			m->known_us = m->asked_us;
		return false;
	}
	m->says_all = true;
	if (e || code == KERR_NOT_COORDINATOR || code == KERR_COORDINATOR_NOT_AVAILABLE) {
		m->coordinator = -1;
		member_later(m, e ? 0 : RETRY_MS);
	} else if (code == KERR_COORDINATOR_LOAD_IN_PROGRESS ||
		   code == KERR_UNRELEASED_INSTANCE_ID) {
		member_later(m, RETRY_MS);
	} else if (code == KERR_UNKNOWN_MEMBER_ID || code == KERR_FENCED_INSTANCE_ID) {
		if (code == KERR_UNKNOWN_MEMBER_ID)
			check_forgotten(m);
		m->id[0] = '\0';
		member_begin_anew(m);
		member_later(m, 0);
	} else if (code == KERR_ILLEGAL_GENERATION || code == KERR_FENCED_MEMBER_EPOCH ||
		   code == KERR_GROUP_ID_NOT_FOUND) { /* the last: it is a classic group since */
		member_begin_anew(m);
		member_later(m, 0);
	} else if (code == KERR_REBALANCE_IN_PROGRESS) {
		m->stage = MEMBER_OUT;
		member_later(m, 0);
	} else {
		story_fail(EXIT_SAFETY, "%s was refused to a member: %s", what, kerr_text(code));
	}
	return true;
}

/* ---- partitions ----------------------------------------------------------------------------- */

/* Offsets that are on their way are of partitions that it had. */
void member_give_up(struct member *m)
{
	memset(m->consumer.is_mine, 0, sizeof(m->consumer.is_mine));
	m->lacks_offset = (struct part_set){ 0 };
	m->share = (struct share){ .generation = -1 };
	m->n_given++;
}

void member_begin_anew(struct member *m)
{
	member_give_up(m);
	m->stage = MEMBER_OUT;
	m->generation = -1;
	m->known_us = 0;
}

static bool may_meet(const struct member *m, const struct member *o)
{
	return o != m && o->o.group == m->o.group && o->share.generation <= m->generation &&
	       is_there(o);
}

/* 51: whoever had it before has let go of it, or was silent for long enough.  An answer may be late
 * itself: then others have it since. */
static void check_alone(const struct member *m, const struct part_set *p)
{
	const struct cluster *c = m->consumer.client.cluster;
	const struct member *o;

	for (int n = 0; (o = member_at(c, n)); n++)
		for (int t = 0; may_meet(m, o) && t < c->n_topics; t++)
			for (int i = 0; i < SIM_PARTITIONS_MAX; i++)
				if (p->has[t][i] && o->consumer.is_mine[t][i])
					rule_broken(51, "%s: m%d is given %s-%d, and m%d reads it",
						    m->o.group->name, m->number, c->topic[t].name,
						    i, o->number);
}

void member_give(struct member *m, const struct part_set *p)
{
	check_alone(m, p);
	sim_group_assigned(m->o.group, m->number, m->generation, p);
	for (int t = 0; t < SIM_TOPICS_MAX; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++) {
			m->lacks_offset.has[t][i] = p->has[t][i] && !m->consumer.is_mine[t][i];
			m->consumer.is_mine[t][i] &= p->has[t][i];
		}
	m->share.had = *p;
	m->share.generation = m->generation;
	m->n_given++;
	m->n_rebalances++;
	m->stage = MEMBER_IN;
	m->known_us = m->asked_us;
	m->beat_us = env_mono_us(m->consumer.client.env);
}
