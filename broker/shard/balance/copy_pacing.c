/* copy_pacing.c - see copy_pacing.h. */
#include "broker/shard/balance/copy_pacing.h"

#include <stdatomic.h>

#include "broker/shard/base/shard.h"

#define PERIOD_MS 500
#define IDLE_PERIOD_MS 1000

struct produce_times { /* of all shards, since the start */
	int64_t n[METRIC_TIMES], sum_us;
};
struct copy_pacing {
	struct broker *broker;
	_Atomic int64_t limit;
	struct throttle throttles[COPY_DIRECTIONS];
	_Atomic int64_t copied_bytes[COPY_DIRECTIONS], lag_ms; /* in this period */
	/* shard 0's */
	struct timer timer;
	struct copy_rate rate;
	struct produce_times seen;
	int64_t seen_ms;
};

static void measure_produces(struct copy_pacing *c, struct copy_period *out)
{
	struct produce_times was = c->seen, *now = &c->seen;
	int64_t n = 0, slower = 0;
	int place = METRIC_TIMES - 1;

	*now = (struct produce_times){ 0 };
	for (int s = 0; s < c->broker->n_shards; s++) {
		const struct metric_times *t = &c->broker->shards[s]->counts.requests[API_PRODUCE];

		for (int i = 0; i < METRIC_TIMES; i++)
			now->n[i] += metric_read(&t->n[i]);
		now->sum_us += metric_read(&t->sum_us);
	}
	for (int i = 0; i < METRIC_TIMES; i++)
		n += now->n[i] - was.n[i];
	while (place > 0 && (slower += now->n[place] - was.n[place]) <= n / 100)
		place--;
	out->signal_us[COPY_SIGNAL_PRODUCE_MEAN] = n > 0 ? (now->sum_us - was.sum_us) / n : -1;
	out->signal_us[COPY_SIGNAL_PRODUCE_P99] =
		n > 0 ? metric_time_max(i32_min(place, METRIC_TIMES - 2)) : -1;
}

static void end_period(void *arg)
{
	struct copy_pacing *c = arg;
	struct env *env = c->broker->shards[0]->env;
	int64_t now_ms = env_mono_ms(env);
	struct copy_period period = { .ms = i64_max(now_ms - c->seen_ms, 1) };

	c->seen_ms = now_ms;
	for (int i = 0; i < COPY_DIRECTIONS; i++) {
		int64_t bytes = atomic_exchange(&c->copied_bytes[i], 0);

		period.copied_bytes = i64_max(period.copied_bytes, bytes);
	}
	measure_produces(c, &period);
	period.signal_us[COPY_SIGNAL_FOLLOWER_LAG] = atomic_exchange(&c->lag_ms, 0) * 1000;
	copy_rate_adapt(&c->rate, &period);
	atomic_store(&c->limit, c->rate.limit);
	timer_after_ms(env, &c->timer, period.copied_bytes > 0 ? PERIOD_MS : IDLE_PERIOD_MS);
}

struct copy_pacing *copy_pacing_new(struct broker *b)
{
	struct copy_pacing *c = mem_alloc(sizeof(*c));

	c->broker = b;
	copy_rate_init(&c->rate);
	atomic_store(&c->limit, c->rate.limit);
	timer_init(&c->timer, end_period, c);
	return c;
}

void copy_pacing_free(struct copy_pacing *c)
{
	mem_free(c);
}

void copy_pacing_start(struct copy_pacing *c)
{
	struct env *env = c->broker->shards[0]->env;

	c->seen_ms = env_mono_ms(env);
	timer_after_ms(env, &c->timer, IDLE_PERIOD_MS);
}

void copy_pacing_stop(struct copy_pacing *c)
{
	timer_clear(c->broker->shards[0]->env, &c->timer);
}

int64_t copy_pacing_get_limit(const struct copy_pacing *c)
{
	return atomic_load(&c->limit);
}

/* ---- one partition --------------------------------------------------------------------------- */

void copy_pacing_adopt(struct partition *p, const struct image_partition *ip)
{
	uint32_t paced = ip->move_goal ? image_mask_adding(ip) : 0;

	if (paced != p->paced)
		p->replica_backlog = (struct copy_backlog){ 0 };
	p->paced = paced;
}

/* Produces wait for a replica that has caught up, and for any while too few are in sync. */
bool copy_pacing_limits_replica(const struct partition *p, int32_t broker)
{
	const struct replica *r = &p->replica;

	return p->paced && (p->paced & replica_mask_of(r, &broker, 1)) &&
	       !replica_is_awaited(r, broker, env_mono_ms(p->shard->env)) &&
	       replica_isr_count(r) >= replica_min_isr(r);
}

int64_t copy_pacing_get_wait_us(const struct partition *p, enum copy_direction d, int64_t backlog)
{
	const struct copy_pacing *c = p->shard->broker->copy_pacing;

	if (copy_backlog_is_free(d == COPY_BETWEEN_DISKS ? &p->disk_backlog : &p->replica_backlog,
				 backlog))
		return 0;
	return throttle_wait_us(&c->throttles[d], copy_pacing_get_limit(c),
				env_mono_us(p->shard->env));
}

int32_t copy_pacing_limit_piece(const struct partition *p, int32_t max_bytes)
{
	return throttle_piece(copy_pacing_get_limit(p->shard->broker->copy_pacing), max_bytes);
}

void copy_pacing_charge(struct partition *p, enum copy_direction d, int64_t backlog,
			int64_t records, int64_t bytes)
{
	struct copy_pacing *c = p->shard->broker->copy_pacing;

	bytes = copy_backlog_charge(d == COPY_BETWEEN_DISKS ? &p->disk_backlog
							    : &p->replica_backlog,
				    backlog, records, bytes);
	atomic_fetch_add(&c->copied_bytes[d], bytes);
	throttle_take(&c->throttles[d], copy_pacing_get_limit(c), env_mono_us(p->shard->env),
		      bytes);
}

/* A follower lags if it still lacks records that were there at its previous fetch. */
void copy_pacing_note_fetch(const struct partition *p, int32_t follower, int64_t offset,
			    int64_t now_ms)
{
	const struct replica *r = &p->replica;
	const struct replica_peer *peer = replica_peer_of(r, follower);

	if (!peer || offset >= peer->leader_end_at_fetch || peer->caught_up_ms == TIME_NEVER ||
	    !(r->isr & replica_mask_of(r, &follower, 1)))
		return;
	copy_pacing_note_lag(p->shard, i64_min(now_ms - peer->caught_up_ms, r->lag_max_ms));
}

/* If two shards race for the maximum, the smaller lag may win for one period. */
void copy_pacing_note_lag(const struct shard *s, int64_t lag_ms)
{
	struct copy_pacing *c = s->broker->copy_pacing;

	if (lag_ms > atomic_load(&c->lag_ms))
		atomic_store(&c->lag_ms, lag_ms);
}
