/* share_session.c - a share consumer's session with one broker: one request at a time, because
 * ShareFetch and ShareAcknowledge count the same epoch. */
#include "broker/shard/partition/partition.h"
#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/share_acknowledge.h"
#include "kafka/share_fetch.h"
#include "tests/sim/workload/share_consumer.h"

#define EPOCH_CLOSE (-1)
#define REQUEST_BYTES_MAX ((size_t)4 << 20)
#define DISCONNECT_ODDS 100 /* once in so many requests; the same for a replaced session */
#define QUIET_RECORDS 500
#define QUIET_WAIT_MS 2000

static void send_next(void *session);

static struct cluster *get_cluster(const struct sim_share_session *s)
{
	return s->consumer->client.cluster;
}

void sim_share_session_init(struct sim_share_session *s, struct sim_share_consumer *c, int broker)
{
	mem_free(s->held);
	*s = (struct sim_share_session){ .consumer = c,
					 .request = { .consumer = c->number, .broker = broker } };
	timer_init(&s->next, send_next, s);
}

static void plan_next(struct sim_share_session *s, int64_t ms)
{
	if (!s->consumer->is_scripted || s->consumer->is_leaving)
		timer_after_ms(s->consumer->client.env, &s->next, ms);
}

void sim_share_session_wake(struct sim_share_session *s)
{
	if (!s->is_in_flight && (!s->next.set || s->consumer->is_leaving))
		plan_next(s, 0);
}

/* ---- its end --------------------------------------------------------------------------------- */

static void forget_session(struct sim_share_session *s)
{
	for (int t = 0; t < SIM_TOPICS_MAX; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX && s->n_held > 0; i++)
			share_records_drop(s, t, i);
	memset(s->request.use, 0, sizeof(s->request.use));
	s->epoch = 0;
}

void sim_share_session_abandon(struct sim_share_session *s)
{
	if (s->is_in_flight && s->is_fetching)
		sim_share_note_lost_fetch(s->consumer->group, &s->request);
	s->is_in_flight = false;
	forget_session(s);
}

void sim_share_session_disconnect(struct sim_share_session *s)
{
	client_disconnect(&s->consumer->client, s->request.broker);
	forget_session(s);
}

/* ---- responses ------------------------------------------------------------------------------- */

/* Returns true if the request has failed as a whole. */
static bool handle_failure(struct sim_share_session *s, enum err e, int16_t code)
{
	if (!e && code == KERR_NONE)
		return false;
	if (!e && code != KERR_SHARE_SESSION_NOT_FOUND && code != KERR_INVALID_SHARE_SESSION_EPOCH)
		story_fail(EXIT_SAFETY, "s%d: a request of its share session failed with %s",
			   s->consumer->number, kerr_name(code));
	s->ack_error = KERR_UNKNOWN_SERVER_ERROR;
	sim_share_session_abandon(s);
	if (!e)
		sim_share_session_disconnect(s);
	plan_next(s, RETRY_MS);
	return true;
}

static int find_topic(const struct sim_share_session *s, struct uuid id)
{
	for (int t = 0; t < SIM_TOPICS_MAX; t++)
		if (uuid_eq(s->consumer->client.id[t], id))
			return t;
	story_fail(EXIT_SAFETY, "s%d: a response names an unknown topic", s->consumer->number);
}

static void handle_ack_error(struct sim_share_session *s, int topic, int partition, int16_t code)
{
	/* A new leader takes acknowledgements beyond its acquisitions for an invalid request. */
	if (code != KERR_NONE && code != KERR_INVALID_RECORD_STATE &&
	    code != KERR_INVALID_REQUEST && code != KERR_COORDINATOR_NOT_AVAILABLE &&
	    !client_retries(code))
		story_fail(EXIT_SAFETY, "s%d: an acknowledgement failed with %s",
			   s->consumer->number, kerr_name(code));
	share_records_settle(s, topic, partition, code);
}

/* Java's poll() throws on any other error. */
static void handle_fetch_error(struct sim_share_session *s, int topic, int partition, int16_t code)
{
	static const int16_t retried[] = {
		KERR_NOT_LEADER_OR_FOLLOWER,     KERR_FENCED_LEADER_EPOCH,
		KERR_UNKNOWN_TOPIC_OR_PARTITION, KERR_REPLICA_NOT_AVAILABLE,
		KERR_KAFKA_STORAGE_ERROR,        KERR_OFFSET_NOT_AVAILABLE,
		KERR_UNKNOWN_TOPIC_ID,           KERR_INCONSISTENT_TOPIC_ID,
		KERR_UNKNOWN_SERVER_ERROR,       KERR_UNKNOWN_LEADER_EPOCH,
	};
	size_t i = 0;

	while (i < ARRAY_LEN(retried) && retried[i] != code)
		i++;
	if (i == ARRAY_LEN(retried))
		story_fail(EXIT_SAFETY, "s%d: ShareFetch of %s-%d failed with %s",
			   s->consumer->number, get_cluster(s)->topic[topic].name, partition,
			   kerr_name(code));
	client_refresh(&s->consumer->client);
}

static void finish_request(struct sim_share_session *s, bool has_error)
{
	struct sim_share_consumer *c = s->consumer;
	int64_t pause_ms = 0;

	for (int k = 0; k < s->n_held; k++)
		if (s->held[k].is_sent)
			story_fail(EXIT_SAFETY, "s%d: a response omits an acknowledged partition",
				   c->number);
	s->is_in_flight = false;
	s->epoch++;
	if (s->is_closing)
		forget_session(s);
	if (!get_cluster(s)->is_quiet && !c->is_leaving && sim_share_consumer_draw(c, 4) > 0)
		pause_ms = (int64_t)sim_share_consumer_draw(c, (uint64_t)c->pause_ms);
	plan_next(s, has_error ? i64_max(pause_ms, RETRY_MS) : pause_ms);
}

static void on_fetched(void *session, enum err e, const void *reply)
{
	const struct share_fetch_response *r = reply;
	struct sim_share_session *s = session;
	bool has_error = false;
	int n_records = 0;

	if (handle_failure(s, e, e ? KERR_NONE : r->error_code))
		return;
	for (int32_t k = 0; k < r->n_responses; k++) {
		int t = find_topic(s, r->responses[k].topic_id);

		for (int32_t i = 0; i < r->responses[k].n_partitions; i++) {
			const struct share_fetch_response_partition *p =
				&r->responses[k].partitions[i];

			handle_ack_error(s, t, p->partition_index, p->acknowledge_error_code);
			has_error |= p->error_code != KERR_NONE;
			if (p->error_code != KERR_NONE)
				handle_fetch_error(s, t, p->partition_index, p->error_code);
			else
				n_records += share_records_take(s, t, p);
		}
	}
	if (s->records_max > 0 && n_records > s->records_max)
		story_fail(EXIT_SAFETY, "s%d: %d records are acquired, the limit is %d",
			   s->consumer->number, n_records, s->records_max);
	finish_request(s, has_error);
}

static void on_acknowledged(void *session, enum err e, const void *reply)
{
	const struct share_acknowledge_response *r = reply;
	struct sim_share_session *s = session;

	if (handle_failure(s, e, e ? KERR_NONE : r->error_code))
		return;
	for (int32_t k = 0; k < r->n_responses; k++) {
		int t = find_topic(s, r->responses[k].topic_id);

		for (int32_t i = 0; i < r->responses[k].n_partitions; i++)
			handle_ack_error(s, t, r->responses[k].partitions[i].partition_index,
					 r->responses[k].partitions[i].error_code);
	}
	finish_request(s, false);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* A scene may send its consumer to any broker. */
static bool is_wanted(const struct sim_share_session *s, int t, int i)
{
	const struct sim_share_consumer *c = s->consumer;

	return !uuid_is_zero(c->assigned[t][i]) && uuid_eq(c->assigned[t][i], c->client.id[t]) &&
	       (c->is_scripted || c->client.leader[t][i] == s->request.broker);
}

/* The request has an entry for every partition, until drop_unnamed removes the needless ones. */
static void begin_request(struct sim_share_session *s, struct share_fetch_request *q,
			  struct arena *arena)
{
	struct sim_share_consumer *c = s->consumer;
	const struct cluster *cluster = get_cluster(s);

	if (c->client.to[s->request.broker].conn != s->request.conn)
		forget_session(s);
	s->request.sent_us = cluster->world->now_us;
	s->request.opens_session = s->epoch == 0;
	s->is_closing = c->is_leaving && s->epoch > 0;
	arena_init(arena, REQUEST_BYTES_MAX);
	schema_init(&share_fetch_request_schema, q);
	q->group_id = str_of(c->group->name);
	q->member_id = str_of(c->id);
	q->share_session_epoch = s->is_closing ? EPOCH_CLOSE : s->epoch;
	q->n_topics = cluster->n_topics;
	q->topics = schema_new(&share_fetch_request_topic_schema, arena, q->n_topics);
	for (int t = 0; t < q->n_topics; t++) {
		q->topics[t].topic_id = c->client.id[t];
		q->topics[t].partitions = schema_new(&share_fetch_request_partition_schema, arena,
						     SIM_PARTITIONS_MAX);
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++)
			q->topics[t].partitions[i].partition_index = i;
	}
	share_records_add_acks(s, q, arena);
}

static void add_to_session(struct sim_share_session *s, int t, int i)
{
	struct sim_share_use *use = &s->request.use[t][i];

	use->is_in_session = true;
	if (use->since_us == 0)
		use->since_us = s->request.sent_us;
}

/* Keeps the partitions that have acknowledgements or, in a ShareFetch, are new to the session. */
static void drop_unnamed(struct sim_share_session *s, struct share_fetch_request *q)
{
	int32_t n_topics = 0;

	for (int t = 0; t < q->n_topics; t++) {
		struct share_fetch_request_topic topic = q->topics[t];

		for (int i = 0; i < SIM_PARTITIONS_MAX; i++) {
			bool is_new = s->is_fetching && !s->is_closing && !q->is_renew_ack &&
				      is_wanted(s, t, i) && !s->request.use[t][i].is_in_session;

			if (!is_new && topic.partitions[i].n_acknowledgement_batches == 0)
				continue;
			topic.partitions[topic.n_partitions++] = topic.partitions[i];
			if (s->is_fetching)
				add_to_session(s, t, i);
		}
		if (topic.n_partitions > 0)
			q->topics[n_topics++] = topic;
	}
	q->n_topics = n_topics;
}

static bool is_obsolete(const struct sim_share_session *s, int t, int i)
{
	return s->request.use[t][i].is_in_session && !is_wanted(s, t, i) &&
	       !share_records_are_held(s, t, i);
}

static void add_forgotten(struct sim_share_session *s, struct share_fetch_request *q,
			  struct arena *arena)
{
	q->forgotten_topics_data =
		schema_new(&share_fetch_request_forgotten_schema, arena, SIM_TOPICS_MAX);
	for (int t = 0; t < get_cluster(s)->n_topics; t++) {
		struct share_fetch_request_forgotten *f =
			&q->forgotten_topics_data[q->n_forgotten_topics_data];

		f->topic_id = s->consumer->client.id[t];
		f->partitions = arena_must(arena, sizeof(int32_t) * SIM_PARTITIONS_MAX);
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++)
			if (is_obsolete(s, t, i)) {
				f->partitions[f->n_partitions++] = i;
				s->request.use[t][i].is_in_session = false;
			}
		q->n_forgotten_topics_data += f->n_partitions > 0;
	}
}

static void send_request(struct sim_share_session *s, enum api_key key, const void *q, asked *done)
{
	struct sim_share_consumer *c = s->consumer;
	const struct cluster *cluster = get_cluster(s);
	int broker = s->request.broker;

	for (int t = 0; t < cluster->n_topics; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++) {
			struct sim_share_use *use = &s->request.use[t][i];
			const struct partition *p =
				use->is_in_session
					? cluster_replica(cluster, broker, &cluster->topic[t], i)
					: NULL;

			use->leader_epoch = p ? p->replica.leader_epoch : -1;
		}
	s->is_in_flight = true;
	client_ask(&c->client, broker, key, c->version, q, done, s);
	s->request.conn = c->client.to[broker].conn;
}

static void set_limits(struct sim_share_session *s, struct share_fetch_request *q)
{
	struct sim_share_consumer *c = s->consumer;
	bool is_quiet = get_cluster(s)->is_quiet;

	q->share_acquire_mode = c->is_record_limit;
	q->max_bytes = 0;
	s->records_max = 0;
	if (q->is_renew_ack)
		return;
	q->max_wait_ms = is_quiet && s->n_held == 0 ? QUIET_WAIT_MS : c->wait_ms;
	q->min_bytes = 1;
	q->max_bytes = is_quiet ? INT32_MAX : c->bytes_max;
	q->max_records = is_quiet ? QUIET_RECORDS : c->records_max;
	q->batch_size = 1 + (int32_t)sim_share_consumer_draw(c, (uint64_t)q->max_records);
	s->records_max = c->is_record_limit ? q->max_records : 0;
}

void sim_share_session_fetch(struct sim_share_session *s)
{
	struct share_fetch_request q;
	struct arena arena;

	s->is_fetching = true;
	begin_request(s, &q, &arena);
	add_forgotten(s, &q, &arena);
	drop_unnamed(s, &q);
	set_limits(s, &q);
	send_request(s, API_SHARE_FETCH, &q, on_fetched);
	arena_fini(&arena);
}

static void copy_acks(struct share_acknowledge_request_partition *to,
		      const struct share_fetch_request_partition *from, struct arena *arena)
{
	to->partition_index = from->partition_index;
	to->n_acknowledgement_batches = from->n_acknowledgement_batches;
	to->acknowledgement_batches = schema_new(&share_acknowledge_request_batch_schema, arena,
						 from->n_acknowledgement_batches);
	for (int32_t k = 0; k < from->n_acknowledgement_batches; k++) {
		const struct share_fetch_request_batch *b = &from->acknowledgement_batches[k];

		to->acknowledgement_batches[k] =
			(struct share_acknowledge_request_batch){ b->first_offset, b->last_offset,
								  b->acknowledge_types,
								  b->n_acknowledge_types };
	}
}

void sim_share_session_acknowledge(struct sim_share_session *s)
{
	struct share_acknowledge_request q;
	struct share_fetch_request acks;
	struct arena arena;

	s->is_fetching = false;
	begin_request(s, &acks, &arena);
	drop_unnamed(s, &acks);
	q = (struct share_acknowledge_request){
		.group_id = acks.group_id,
		.member_id = acks.member_id,
		.share_session_epoch = acks.share_session_epoch,
		.is_renew_ack = acks.is_renew_ack,
		.topics =
			schema_new(&share_acknowledge_request_topic_schema, &arena, SIM_TOPICS_MAX),
		.n_topics = acks.n_topics,
	};
	for (int32_t t = 0; t < q.n_topics; t++) {
		q.topics[t].topic_id = acks.topics[t].topic_id;
		q.topics[t].n_partitions = acks.topics[t].n_partitions;
		q.topics[t].partitions = schema_new(&share_acknowledge_request_partition_schema,
						    &arena, SIM_PARTITIONS_MAX);
		for (int32_t i = 0; i < q.topics[t].n_partitions; i++)
			copy_acks(&q.topics[t].partitions[i], &acks.topics[t].partitions[i],
				  &arena);
	}
	send_request(s, API_SHARE_ACKNOWLEDGE, &q, on_acknowledged);
	arena_fini(&arena);
}

/* ---- the next step --------------------------------------------------------------------------- */

static bool needs_fetch(const struct sim_share_session *s)
{
	for (int t = 0; t < get_cluster(s)->n_topics; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++)
			if (is_wanted(s, t, i) || is_obsolete(s, t, i))
				return true;
	return false;
}

/* A new session on the same connection leaves the locks of the old one to their timeout. */
static void maybe_end_session(struct sim_share_session *s)
{
	struct sim_share_consumer *c = s->consumer;
	uint64_t draw = get_cluster(s)->is_quiet ? DISCONNECT_ODDS
						 : sim_share_consumer_draw(c, DISCONNECT_ODDS);

	if (draw == 0)
		sim_share_session_disconnect(s);
	else if (draw == 1 || c->client.to[s->request.broker].conn != s->request.conn)
		forget_session(s);
}

static void send_next(void *session)
{
	struct sim_share_session *s = session;
	struct sim_share_consumer *c = s->consumer;
	int64_t now_us = get_cluster(s)->world->now_us, due_us;
	bool fetches;

	maybe_end_session(s);
	if (c->is_leaving && s->epoch == 0) {
		sim_share_consumer_exit_if_done(c);
		return;
	}
	due_us = share_records_find_due_us(s);
	fetches = c->is_leaving || needs_fetch(s);
	if ((due_us <= now_us || c->is_leaving) && (!fetches || sim_share_consumer_draw(c, 3) == 0))
		sim_share_session_acknowledge(s);
	else if (fetches)
		sim_share_session_fetch(s);
	else if (due_us != SHARE_NEVER_DUE)
		plan_next(s, 1 + i64_min((due_us - now_us) / 1000, c->wait_ms));
}
