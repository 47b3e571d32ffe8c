/* follow.c - the fetcher: its session, its requests, its partitions; states are in follow.h.
 *
 *   follow_start -> follow_note_change -> follow_ask_more -> send_fetch
 *   on_answer -> fetch_answer -> follow_apply -> take_verdict:
 *     GO_ON      the next request asks from the new log end
 *     REST       out of the session until its backoff is over
 *     WAIT       the same, until the throttle has room (KIP-73)
 *     CUT        the same, until a job has truncated the log
 *     HOLD       the same, until its log takes the response (append_queue.h)
 *     ASK_RANGE  send_range: ListOffsets for the leader's end and start -> follow_fit_range
 *     GIVE_UP    fenced: until the metadata gives another epoch
 *
 * How a truncation comes about: fill_fetch tells the epoch of our last record, the leader answers
 * with a diverging epoch, follow_apply cuts.  When the leader's connection closes: on_down, which
 * also tells the other shards (lost_peers.h); peer_client.c connects again, with a backoff, until
 * the metadata names another leader. */
#include "broker/shard/replication/follow.h"

#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/replication/follow_apply.h"
#include "broker/shard/replication/follow_priv.h"
#include "broker/shard/base/shard.h"
#include "common/base/mark.h"
#include "kafka/fetch.h"
#include "kafka/list_offsets.h"
#include "kafka/weir_replicate.h"

#define PARTITION_REST_MIN_MS 2 /* doubled before the first rest */
#define THROTTLED_MS_MAX 500
#define BULK_PAUSE_MS 5000 /* a replica that has caught up gets this long to join the ISR */
#define ANSWER_BYTES_MAX ((size_t)256 << 20)
/* Nothing of an answer for so long, beyond what a fetch may wait: the connection may have lost its
 * way, and a new one finds it.  Soon enough to be back before the leader drops us from the ISR. */
#define ANSWER_MS 5000

static struct follow *follow_of(struct shard *, int32_t broker, bool is_synced, bool is_bulk);
static bool find(void *arg, struct peer_addr *);
static void on_up(void *arg);
static void on_down(void *arg, enum err why, bool is_lost);
static void on_answer(struct peer_call *, enum err, struct reader *);
static void on_timer(void *arg);
static enum err fetch_answer(struct follow *, uint64_t number, struct reader *);
static enum err range_answer(struct follow *, bool is_start, struct reader *);
static int64_t throttled_ms(const struct partition *);
static void take_verdict(struct follow *, struct partition *, enum follow_verdict);
static void set_timer(struct follow *);

static void join_fetcher(struct partition *p, int32_t leader, bool is_synced, bool is_bulk,
			 enum follow_state state)
{
	struct following *me = &p->follow;
	struct follow *f;

	follow_stop(p); /* the last partition to leave takes the fetcher along */
	f = me->at = follow_of(p->shard, leader, is_synced, is_bulk);
	list_push_back(&f->members, &me->node);
	f->n_members++;
	me->state = state;
	follow_drop_responses(p);
	if (state == FOLLOW_BACKOFF) {
		f->has_resting = true;
		set_timer(f);
		return;
	}
	me->is_urgent = true;
	follow_note_change(p);
	follow_ask_more(f);
}

/* Idempotent for the same leader and epoch. `since` is the first request that can tell the new
 * epoch: answers to earlier ones say nothing about it. */
void follow_start(struct partition *p, int32_t leader)
{
	struct following *me = &p->follow;
	struct follow *f = me->at;
	bool is_synced = p->conf.flush_ack == TOPIC_ACK_SYNCED;

	if (f && f->broker == leader && f->is_synced == is_synced &&
	    me->epoch == p->replica.leader_epoch)
		return;
	me->epoch = p->replica.leader_epoch;
	me->needs_range = false;
	me->is_probing = !partition_is_in_sync(p, p->replica.self);
	me->comparing_since_ms = me->bulk_from_ms = 0;
	me->rest_ms = PARTITION_REST_MIN_MS;
	join_fetcher(p, leader, is_synced, false, FOLLOW_FETCHING);
}

void follow_flushed(struct partition *p)
{
	if (p->follow.at && p->follow.at->is_synced)
		follow_ask_more(p->follow.at);
}

void follow_report_start(struct partition *p)
{
	if (p->follow.state != FOLLOW_FETCHING)
		return;
	p->follow.is_urgent = true;
	follow_note_change(p);
	follow_ask_more(p->follow.at);
}

/* A broker that came back at another address; one that is gone is left to its connection. */
void follow_refresh_brokers(struct shard *s)
{
	MAP_FOR (slot, &s->follows)
		peer_retry_now(((struct follow *)slot->value)->remote);
}

/* Never 0, and from a random start, so that no token of an earlier process matches. */
static int64_t draw_stream_token(struct shard *s)
{
	return (int64_t)((s->follows.seed >> 2) + ++s->n_stream_tokens);
}

/* A stream is confirmed at once, which would not wait for a sync. */
void follow_drop_responses(struct partition *p)
{
	const struct follow *f = p->follow.at;

	if (!f)
		return;
	p->follow.since = f->n_asked + 1;
	p->follow.stream_token = 0;
	if (!f->is_synced && p->shard->broker->conf->streams_replicas)
		p->follow.stream_token = draw_stream_token(p->shard);
}

void follow_report_space(struct shard *s)
{
	MAP_FOR (slot, &s->follows)
		follow_ask_more(slot->value);
}

static struct follow *follow_of(struct shard *s, int32_t broker, bool is_synced, bool is_bulk)
{
	struct peer_conf conf = { .broker = broker,
				  .area = "follow",
				  .name = STR("follower"),
				  .patience_ms = s->broker->conf->fetch_wait_ms + ANSWER_MS,
				  .find = find,
				  .up = on_up,
				  .down = on_down };
	struct follow *f = map_find(&s->follows, follow_key(broker, is_synced, is_bulk));

	if (f)
		return f;
	f = mem_alloc(sizeof(*f));
	f->shard = s;
	f->broker = broker;
	f->is_synced = is_synced;
	f->is_bulk = is_bulk;
	for (int i = 0; i < ASKED_KINDS; i++) {
		f->asked[i].follow = f;
		f->asked[i].call.done = on_answer;
	}
	list_init(&f->members);
	list_init(&f->changes);
	timer_init(&f->timer, on_timer, f);
	arena_init(&f->arena, ANSWER_BYTES_MAX);
	map_put(&s->follows, follow_key(broker, is_synced, is_bulk), f);
	f->remote = peer_client_new(s->env, &conf, f);
	return f;
}

/* ---- the connection -------------------------------------------------------------------------- */

static bool find(void *arg, struct peer_addr *at)
{
	const struct follow *f = arg;

	return broker_addr(f->shard->broker, f->shard->image, f->broker, at);
}

static void on_up(void *arg)
{
	struct follow *f = arg;

	lost_peers_remove(f->shard, f->broker);
	follow_ask_more(f);
	set_timer(f);
}

static void on_down(void *arg, enum err why, bool is_lost)
{
	struct follow *f = arg;

	(void)why;
	if (is_lost)
		lost_peers_add(f->shard, f->broker);
	timer_clear(f->shard->env, &f->timer);
	f->is_ranging = false;
	follow_end_session(f);
}

/* Without an answer: on_down says the rest. */
static void on_answer(struct peer_call *call, enum err e, struct reader *r)
{
	struct follow_ask *a = CONTAINER_OF(call, struct follow_ask, call);
	struct follow *f = a->follow;

	if (e)
		return;
	f->is_working = true;
	e = a < &f->asked[ASKED_END] ? fetch_answer(f, a->number, r)
				     : range_answer(f, a == &f->asked[ASKED_START], r);
	f->is_working = false;
	if (f->is_over) {
		follow_free(f);
		return;
	}
	arena_reset(&f->arena);
	if (e) {
		peer_restart(f->remote, e);
		return;
	}
	follow_ask_more(f);
	set_timer(f);
}

static void on_timer(void *arg)
{
	struct follow *f = arg;
	int64_t now_ms = env_mono_ms(f->shard->env);

	LIST_FOR (p, &f->members, struct partition, follow.node)
		if (p->follow.state == FOLLOW_BACKOFF && p->follow.retry_ms <= now_ms) {
			if ((p->follow.retry_ms = now_ms + throttled_ms(p)) > now_ms)
				continue;
			p->follow.state = FOLLOW_FETCHING;
			p->follow.is_urgent = true;
			follow_note_change(p);
		}
	follow_ask_more(f);
	set_timer(f);
}

/* How long the throttle holds this replica back; looked at again and again, as its rate may change.
 */
static int64_t throttled_ms(const struct partition *p)
{
	const struct shard *s = p->shard;
	int64_t wait_us =
		partition_throttles(p, p->replica.self)
			? throttle_wait_us(&s->broker->follower_throttle,
					   s->dynamic.follower_throttle, env_mono_us(s->env))
			: 0;

	if (copy_pacing_limits_replica(p, p->replica.self))
		wait_us = i64_max(wait_us, copy_pacing_get_wait_us(p, COPY_FROM_LEADER, 0));
	return i64_min((wait_us + 999) / 1000, THROTTLED_MS_MAX);
}

/* Wakes for the earliest backoff. */
static void set_timer(struct follow *f)
{
	int64_t at_ms = INT64_MAX;

	if (!peer_is_up(f->remote) || !f->has_resting)
		return;
	LIST_FOR (p, &f->members, struct partition, follow.node)
		if (p->follow.state == FOLLOW_BACKOFF)
			at_ms = i64_min(at_ms, p->follow.retry_ms);
	f->has_resting = at_ms != INT64_MAX;
	if (!f->has_resting)
		timer_clear(f->shard->env, &f->timer);
	else
		timer_after_ms(f->shard->env, &f->timer,
			       i64_max(0, at_ms - env_mono_ms(f->shard->env)));
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* ---- answers --------------------------------------------------------------------------------- */

static void resume_member(struct append_waiter *, struct str records);

static struct held_response *hold_member(struct follow *f, struct partition *p)
{
	struct held_response *h = p->follow.held = mem_alloc(sizeof(*h));

	h->p = p;
	h->queued.retry = resume_member;
	f->n_held++;
	take_verdict(f, p, FOLLOW_HOLD);
	(void)append_queue_admits(p, &h->queued);
	append_queue_park(p, &h->queued, 0);
	return h;
}

static void apply_response(struct follow *f, struct partition *p, uint64_t number,
			   const struct fetch_response_partition *r)
{
	struct append_waiter probe = { 0 };
	enum follow_verdict v = append_queue_admits(p, &probe) ? follow_apply(p, r) : FOLLOW_HOLD;
	struct held_response *h;

	if (v != FOLLOW_HOLD) {
		take_verdict(f, p, v);
		return;
	}
	h = hold_member(f, p);
	h->number = number;
	h->response = *r;
	h->response.producers = NULL; /* the next request asks for them again */
	if (r->records.n > 0)
		append_queue_keep(&h->queued, (struct str){ (const char *)r->records.at,
							    (size_t)r->records.n });
}

static void resume_member(struct append_waiter *w, struct str records)
{
	struct held_response *h = CONTAINER_OF(w, struct held_response, queued);
	struct partition *p = h->p;
	struct follow *f = p->follow.at;

	p->follow.held = NULL;
	p->follow.state = FOLLOW_FETCHING;
	p->follow.is_urgent = true;
	f->n_held--;
	f->is_working = true;
	h->response.records.at = (const uint8_t *)records.at;
	if (h->number >= p->follow.since && h->response.records.n <= (int64_t)records.n)
		apply_response(f, p, h->number, &h->response);
	else
		take_verdict(f, p, p->appends.shortage ? FOLLOW_REST : FOLLOW_GO_ON);
	f->is_working = false;
	mem_free(h);
	if (f->is_over) {
		follow_free(f);
		return;
	}
	follow_ask_more(f);
	if (p->follow.state == FOLLOW_BACKOFF && !p->follow.held)
		set_timer(f);
}

bool follow_store_streamed(struct partition *p, const struct weir_replicate_request_partition *in)
{
	struct fetch_response_partition r = { .high_watermark = in->high_watermark,
					      .log_start_offset = -1,
					      .diverging_epoch = { EPOCH_NONE, OFFSET_NONE } };
	struct follow *f = p->follow.at;

	if (p->follow.state != FOLLOW_FETCHING || in->token == 0 ||
	    in->token != p->follow.stream_token || in->base_offset > p->replica.log_end)
		return false;
	if (in->end_offset > p->replica.log_end)
		r.records = in->records;
	f->has_streamed = f->is_working = true;
	apply_response(f, p, p->follow.since, &r);
	f->is_working = false;
	if (f->is_over) {
		follow_free(f);
		return false;
	}
	if (p->follow.state == FOLLOW_FETCHING && p->replica.log_end >= in->end_offset)
		return true;
	follow_ask_more(f);
	set_timer(f);
	return false;
}

/* The other members may have waited for its flush. */
void follow_pause(struct partition *p)
{
	if (p->follow.state != FOLLOW_FETCHING || p->follow.held)
		return;
	(void)hold_member(p->follow.at, p);
	follow_ask_more(p->follow.at);
}

/* After a response for this member. */
static void choose_fetcher(struct partition *p, const struct fetch_response_partition *r)
{
	struct following *me = &p->follow;
	struct follow *f = me->at;
	bool is_behind =
		p->replica.log_end < r->high_watermark && !partition_is_in_sync(p, p->replica.self);
	int64_t now_ms;

	if (r->error_code != KERR_NONE || r->diverging_epoch.epoch != EPOCH_NONE)
		return;
	if (me->state != FOLLOW_FETCHING &&
	    (me->state != FOLLOW_BACKOFF || me->retry_ms == INT64_MAX))
		return; /* it waits for its log */
	me->is_probing = false;
	if (is_behind == f->is_bulk)
		return;
	now_ms = env_mono_ms(f->shard->env);
	if (f->is_bulk)
		me->bulk_from_ms = now_ms + BULK_PAUSE_MS;
	else if (now_ms < me->bulk_from_ms)
		return;
	MARK(follower_changes_fetcher);
	join_fetcher(p, f->broker, f->is_synced, is_behind, me->state);
}

/* A session that the leader has forgotten is begun anew; any other top-level error ends the
 * connection. */
static enum err fetch_answer(struct follow *f, uint64_t number, struct reader *r)
{
	struct fetch_response out;
	struct shard *s = f->shard;
	enum err e = schema_decode(&fetch_response_schema, FETCH_VERSION, r, &f->arena, &out);
	int32_t n_appends = 0;
	int64_t bytes = 0;

	if (e)
		return e;
	if (out.error_code != KERR_NONE) {
		follow_end_session(f);
		return out.error_code == KERR_FETCH_SESSION_ID_NOT_FOUND ||
				       out.error_code == KERR_INVALID_FETCH_SESSION_EPOCH
			       ? ERR_OK
			       : ERR_INVALID;
	}
	if (f->session_id == 0 && out.session_id != 0) {
		f->session_id = out.session_id;
		f->session_epoch = 1;
	}
	for (int32_t i = 0; i < out.n_responses; i++)
		for (int32_t j = 0; j < out.responses[i].n_partitions; j++) {
			const struct fetch_response_partition *one =
				&out.responses[i].partitions[j];
			struct partition *p =
				partition_find(s, out.responses[i].topic_id, one->partition_index);
			/* Not ours any more, or asked in an earlier epoch: whatever it says is void
			 * (KAFKA-13207, KAFKA-18723). */
			if (!p || p->follow.at != f || p->follow.state != FOLLOW_FETCHING ||
			    p->follow.held || number < p->follow.since)
				continue;
			if (one->records.n > 0) {
				follow_move_last(p);
				n_appends++;
				bytes += one->records.n;
			}
			apply_response(f, p, number, one);
			if (p->follow.at == f)
				choose_fetcher(p, one);
			if (f->is_over)
				return ERR_OK;
		}
	fetch_linger_note_response(&f->linger, n_appends, bytes);
	return ERR_OK;
}

/* GO_ON keeps the partition in the session; everything else takes it out until it may ask again. */
static void take_verdict(struct follow *f, struct partition *p, enum follow_verdict v)
{
	const struct broker_conf *c = p->shard->broker->conf;

	switch (v) {
	case FOLLOW_GO_ON: follow_note_change(p); return;
	case FOLLOW_REST:
		/* Often the leader has only not heard yet that it is the leader. */
		p->follow.rest_ms = i64_min(2 * p->follow.rest_ms, c->fetch_backoff_ms);
		p->follow.retry_ms = env_mono_ms(f->shard->env) + p->follow.rest_ms;
		p->follow.state = FOLLOW_BACKOFF;
		break;
	case FOLLOW_ASK_RANGE:
		p->follow.needs_range = true;
		f->has_ranging = true;
		p->follow.retry_ms = INT64_MAX;
		p->follow.state = FOLLOW_BACKOFF;
		break;
	case FOLLOW_CUT:
		p->follow.retry_ms = INT64_MAX;
		p->follow.state = FOLLOW_BACKOFF;
		break;
	case FOLLOW_WAIT:
		p->follow.retry_ms = env_mono_ms(f->shard->env) + i64_max(1, throttled_ms(p));
		p->follow.state = FOLLOW_BACKOFF;
		break;
	case FOLLOW_HOLD:
		p->follow.retry_ms = INT64_MAX;
		p->follow.state = FOLLOW_BACKOFF;
		follow_leave_session(f, p);
		return;
	case FOLLOW_GIVE_UP: p->follow.state = FOLLOW_FAILED; break;
	case FOLLOW_DEAD: return; /* partition_fail has stopped it */
	}
	f->has_resting |= p->follow.state == FOLLOW_BACKOFF;
	follow_leave_session(f, p);
}

void follow_end_cut(struct partition *p, enum follow_verdict v)
{
	struct follow *f = p->follow.at;

	if (!f)
		return;
	p->follow.state = FOLLOW_FETCHING;
	p->follow.is_urgent = true;
	take_verdict(f, p, v);
	follow_ask_more(f);
	if (v != FOLLOW_GO_ON)
		set_timer(f);
}

/* ---- out of range: where does the leader's log end, where does it begin ---------------------- */

static enum err range_answer(struct follow *f, bool is_start, struct reader *r)
{
	struct list_offsets_response out;
	struct partition *p = partition_find(f->shard, f->ranged.topic_id, f->ranged.partition);
	enum err e =
		schema_decode(&list_offsets_response_schema, OFFSETS_VERSION, r, &f->arena, &out);
	const struct list_offsets_response_partition *one;

	if (e)
		return e;
	if (out.n_topics != 1 || out.topics[0].n_partitions != 1)
		return ERR_CORRUPT;
	one = out.topics[0].partitions;
	if (!is_start) {
		f->range_end = one->error_code == KERR_NONE ? one->offset : -1;
		return ERR_OK;
	}
	f->is_ranging = false;
	if (!p || p->follow.at != f || !p->follow.needs_range)
		return ERR_OK;
	p->follow.needs_range = false;
	if (one->error_code != KERR_NONE || f->range_end < 0) {
		take_verdict(f, p, FOLLOW_REST);
		return ERR_OK;
	}
	p->follow.state = FOLLOW_FETCHING;
	p->follow.is_urgent = true; /* it left the session while it asked */
	take_verdict(f, p, follow_fit_range(p, one->offset, f->range_end));
	return ERR_OK;
}
