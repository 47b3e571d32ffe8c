/* fetch_plan.c - which partitions a fetch reads.
 *
 *   a session          forget, then add what the request names, then read all that it remembers
 *   none, may create   read what the request names and remember it
 *   none               read what the request names
 *
 * A partition that does not exist here keeps its slot with its error: clients look at all they
 * asked. */
#include "broker/api/data/fetch_plan.h"

#include "broker/client/client.h"
#include "broker/client/authz.h"
#include "common/base/mark.h"
#include "kafka/fetch.h"

/* How long plans may be sparse.  Longer with many partitions, so that the cost stays the same. */
#define SPARSE_MS 1250
#define SPARSE_MS_EACH 3
#define SPARSE_MS_MAX 5000
#define SPARSE_CONSUMER_PARTITIONS 4 /* fewer are cheaper to watch on their own shards */

static int32_t count(const struct fetch_request *);
static void take_named(struct fetch_plan *, struct req *, bool remember);
static void take_session(struct fetch_plan *, struct req *);
static void choose_sparse(struct fetch_plan *, const struct req *);
static void add_member(struct fetch_plan *, struct req *, struct fetch_partition *);
static void make_room(struct fetch_plan *, struct req *, int32_t n);
static void forget(struct fetch_plan *, const struct fetch_request *);
static void add_slot(struct fetch_plan *, struct req *, const struct fetch_ask *,
		     struct fetch_partition *);
static bool may_read(struct fetch_plan *, struct req *, const struct image_topic *,
		     const struct fetch_ask *);

/* The replica id moved into a tagged struct with version 15 (KIP-903), where the
 * broker epoch came. */
enum kerr fetch_plan_open(struct fetch_plan *plan, struct req *q)
{
	const struct fetch_request *in = q->in;
	struct fetch_sessions *cache = q->shard->api->sessions;
	struct fetch_opening open = { .id = in->session_id,
				      .epoch = q->head.api_version >= 7 ? in->session_epoch : -1,
				      .by_id = q->head.api_version >= 13,
				      .now_ms = env_mono_ms(q->shard->env) };
	enum kerr e = fetch_session_open(cache, &open);

	plan->replica = q->head.api_version >= 15 ? in->replica_state.replica_id : in->replica_id;
	plan->replica_epoch = q->head.api_version >= 15 ? in->replica_state.replica_epoch : -1;
	plan->wait_ms = in->max_wait_ms;
	if (e != KERR_NONE)
		return e;
	if (open.session) {
		plan->session = open.session;
		plan->session_id = open.session->id;
		plan->is_incremental = true;
		fetch_session_pin(plan->session);
		take_session(plan, q);
		return KERR_NONE;
	}
	if (open.may_create) {
		plan->session = fetch_session_create(cache, open.by_id, plan->replica >= 0,
						     count(in), open.now_ms);
		if (plan->session) {
			fetch_session_pin(plan->session);
			plan->session_id = plan->session->id;
		}
	}
	take_named(plan, q, plan->session != NULL);
	return KERR_NONE;
}

void fetch_plan_close(struct fetch_plan *plan)
{
	if (plan->session)
		fetch_session_unpin(plan->session);
	plan->session = NULL;
}

void fetch_plan_skip(struct fetch_plan *plan)
{
	plan->n = 0;
	plan->is_sparse = false;
	fetch_plan_owes(plan);
	if (plan->is_incremental || !plan->session)
		return;
	fetch_session_close(plan->session);
	plan->session_id = 0;
}

static int32_t count(const struct fetch_request *in)
{
	int32_t n = 0;

	for (int32_t i = 0; i < in->n_topics; i++)
		n += in->topics[i].n_partitions;
	return n;
}

static struct fetch_ask ask_of(const struct req *q, const struct fetch_request_topic *t,
			       const struct fetch_request_partition *p)
{
	bool by_id = q->head.api_version >= 13;

	return (struct fetch_ask){
		.topic_id = by_id ? t->topic_id : (struct uuid){ { 0 } },
		.topic = by_id ? (struct str){ NULL, 0 } : t->topic,
		.partition = p->partition,
		.current_leader_epoch = p->current_leader_epoch,
		.last_fetched_epoch = p->last_fetched_epoch,
		.max_bytes = p->partition_max_bytes,
		.fetch_offset = p->fetch_offset,
		.log_start = p->log_start_offset,
		.producers_from = p->producers_from,
		.stream_token = p->stream_token,
		.is_full = p->is_full,
		.is_probe = p->is_probe,
		.predates_loss = p->predates_loss,
		.was_compacted = p->was_compacted,
	};
}

/* A session that cannot hold them all is given up: the next fetch is a full one again. */
static void take_named(struct fetch_plan *plan, struct req *q, bool remember)
{
	const struct fetch_request *in = q->in;

	make_room(plan, q, count(in));
	for (int32_t i = 0; i < in->n_topics; i++)
		for (int32_t j = 0; j < in->topics[i].n_partitions; j++) {
			struct fetch_ask ask =
				ask_of(q, &in->topics[i], &in->topics[i].partitions[j]);
			struct fetch_partition *member = NULL;
			if (remember && !(member = fetch_session_add(plan->session, &ask))) {
				fetch_session_close(plan->session);
				plan->session_id = 0;
				remember = false;
			}
			add_slot(plan, q, &ask, member);
		}
}

/* In the session's order, which moves partitions that got records to the end. */
static void take_session(struct fetch_plan *plan, struct req *q)
{
	const struct fetch_request *in = q->in;

	forget(plan, in);
	for (int32_t i = 0; i < in->n_topics; i++)
		for (int32_t j = 0; j < in->topics[i].n_partitions; j++) {
			struct fetch_ask ask =
				ask_of(q, &in->topics[i], &in->topics[i].partitions[j]);
			if (!fetch_session_add(plan->session, &ask)) {
				fetch_session_close(plan->session);
				plan->session_id = 0;
			}
		}
	choose_sparse(plan, q);
	if (plan->is_sparse) {
		while (fetch_plan_take_due(plan, q))
			continue;
		return;
	}
	make_room(plan, q, plan->session->n);
	LIST_FOR (member, &plan->session->order, struct fetch_partition, node)
		add_member(plan, q, member);
}

static int32_t sparse_ms(const struct broker_conf *c, int32_t n)
{
	int64_t ms = i64_max(i64_min(SPARSE_MS, c->lag_max_ms / 8), (int64_t)n * SPARSE_MS_EACH);

	return (int32_t)i64_min(ms, i64_min(SPARSE_MS_MAX, c->lag_max_ms / 2));
}

/* A consumer that does not wait expects all records that were acknowledged before its request, and
 * their notice may be late.  The choice of a follower to read from changes without a notice. */
static bool may_be_sparse(const struct fetch_plan *plan, const struct req *q)
{
	const struct broker_conf *c = q->shard->broker->conf;
	const struct fetch_request *in = q->in;
	const struct fetch_session *s = plan->session;

	if (!q->image || s->is_follower != (plan->replica >= 0))
		return false;
	if (s->is_follower)
		return s->by_id && s->n >= c->sparse_partitions;
	return s->n >= i32_min(c->sparse_partitions, SPARSE_CONSUMER_PARTITIONS) &&
	       in->max_wait_ms > 0 && in->min_bytes > 0 &&
	       (in->rack_id.n == 0 || c->replica_selector.n == 0);
}

/* Not beside an earlier fetch of the session: what that one leaves unread is not known yet. */
static void choose_sparse(struct fetch_plan *plan, const struct req *q)
{
	const struct fetch_request *in = q->in;
	struct fetch_session *s = plan->session;
	int64_t now_ms = s->used_ms;

	plan->round = ++s->round;
	if (!may_be_sparse(plan, q) || s->pins > 1) {
		fetch_plan_owes(plan);
		return;
	}
	plan->unseen_ms = sparse_ms(q->shard->broker->conf, s->n);
	plan->is_sparse = now_ms < s->whole_at_ms && s->image_offset == q->image->offset &&
			  s->isolation_level == in->isolation_level;
	if (plan->is_sparse) {
		MARK(sparse_fetch);
		if (s->is_follower)
			plan->wait_ms = i64_min(plan->wait_ms, s->whole_at_ms - now_ms);
		return;
	}
	s->whole_at_ms = now_ms + plan->unseen_ms;
	s->image_offset = q->image->offset;
	s->isolation_level = in->isolation_level;
}

struct fetch_slot *fetch_plan_take_due(struct fetch_plan *plan, struct req *q)
{
	struct fetch_partition *member = fetch_changes_pop_due(plan->session);

	if (!member)
		return NULL;
	if (member->round != plan->round)
		add_member(plan, q, member);
	return &plan->slots[member->slot];
}

void fetch_plan_owes(struct fetch_plan *plan)
{
	if (plan->session)
		plan->session->whole_at_ms = 0;
}

static void add_member(struct fetch_plan *plan, struct req *q, struct fetch_partition *member)
{
	const struct fetch_slot *s;

	list_remove(&member->in_due);
	member->round = plan->round;
	member->slot = plan->n;
	if (plan->n == plan->cap)
		make_room(plan, q, 2 * plan->n + 4);
	add_slot(plan, q, &member->ask, member);
	s = &plan->slots[member->slot];
	if (plan->unseen_ms > 0 && s->error == KERR_NONE)
		fetch_changes_watch(fetch_sessions_get_changes(plan->session->home), member,
				    partition_key(s->topic_id, s->ask.partition));
}

static void make_room(struct fetch_plan *plan, struct req *q, int32_t n)
{
	const struct fetch_slot *old = plan->slots;

	plan->slots = ARENA_NEW(q, struct fetch_slot, n);
	plan->cap = n;
	for (int32_t i = 0; i < plan->n; i++)
		plan->slots[i] = old[i];
}

static void forget(struct fetch_plan *plan, const struct fetch_request *in)
{
	for (int32_t i = 0; i < in->n_forgotten_topics_data; i++) {
		const struct fetch_request_forgotten_topic *t = &in->forgotten_topics_data[i];
		for (int32_t j = 0; j < t->n_partitions; j++) {
			struct fetch_ask ask = { .topic_id = t->topic_id,
						 .topic = t->topic,
						 .partition = t->partitions[j] };
			fetch_session_forget(plan->session, &ask);
		}
	}
}

static void add_slot(struct fetch_plan *plan, struct req *q, const struct fetch_ask *ask,
		     struct fetch_partition *member)
{
	const struct image_topic *t = api_topic(q, ask->topic, ask->topic_id);
	struct fetch_slot *s = &plan->slots[plan->n++];

	*s = (struct fetch_slot){ .ask = *ask, .member = member };
	s->error = api_partition_known(t, ask->partition, q->head.api_version >= 13);
	if (plan->replica < 0 && !may_read(plan, q, t, ask))
		s->error = KERR_TOPIC_AUTHORIZATION_FAILED;
	if (s->error == KERR_NONE)
		s->topic_id = t->id;
}

/* A session remembers what it was asked for, and rights may go meanwhile: each fetch asks, once for
 * the neighbours of a topic. */
static bool may_read(struct fetch_plan *plan, struct req *q, const struct image_topic *t,
		     const struct fetch_ask *ask)
{
	struct str name = t ? t->name : ask->topic;

	if (!authz_applies(q) || str_null(name))
		return true;
	if (!str_eq(plan->judged, name)) {
		plan->judged = name;
		plan->may_read = authz_authorize(q, ACL_READ, ACL_TOPIC, name);
	}
	return plan->may_read;
}
