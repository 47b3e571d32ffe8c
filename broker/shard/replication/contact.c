/* contact.c - see contact.h. */
#include "broker/shard/replication/contact.h"

#include <stdatomic.h>

#include "broker/shard/base/ctl.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/replication/follow_priv.h"

#define TICK_MS 250
#define PAUSE_MS 1000     /* between two ticks; less than it takes to replace a silent leader */
#define FETCH_LATE_MS 500 /* with the long poll, the same */
#define CHECK_EVERY_MS 1000

struct check_mail {
	struct mail mail;
	struct shard *zero;
	Weir__LookAt request;
};

static void on_check_mail(struct mail *mail)
{
	struct check_mail *m = CONTAINER_OF(mail, struct check_mail, mail);
	struct ctl_line *ctl = m->zero->broker->ctl;

	if (!m->zero->is_stopping && ctl && ctl->check_broker)
		ctl->check_broker(ctl, &m->request);
	mem_free(m);
}

static int64_t get_fetch_interval_ms(const struct shard *s)
{
	return s->broker->conf->fetch_wait_ms + FETCH_LATE_MS;
}

static void check_silent_leader(const struct follow *f)
{
	const struct shard *s = f->shard;
	int64_t overdue_ms = peer_get_silence_ms(f->remote) - get_fetch_interval_ms(s);
	const struct image_broker *leader;
	struct check_mail *m;

	if (overdue_ms < 0 || overdue_ms % CHECK_EVERY_MS >= TICK_MS)
		return;
	leader = image_broker(s->image, f->broker);
	if (!leader || leader->is_fenced)
		return;
	m = mem_alloc(sizeof(*m));
	m->mail.fn = on_check_mail;
	m->zero = s->broker->shards[0];
	weir__look_at__init(&m->request);
	m->request.id = leader->id;
	m->request.broker_epoch = leader->epoch;
	env_post(m->zero->env, &m->mail);
}

static bool is_tick_overdue(const struct shard *s, int64_t now_ms)
{
	return now_ms - s->contact_timer.at_us / 1000 >= PAUSE_MS - TICK_MS;
}

static void on_tick(void *arg)
{
	struct shard *s = arg;
	int64_t now_ms = env_mono_ms(s->env);

	if (is_tick_overdue(s, now_ms) || atomic_load(&s->broker->is_isolated))
		s->absent_ms = now_ms;
	MAP_FOR (slot, &s->follows) {
		struct follow *f = slot->value;

		if (!f->has_streamed)
			check_silent_leader(f);
		f->has_streamed = false;
	}
	timer_after_ms(s->env, &s->contact_timer, TICK_MS);
}

void contact_start_watch(struct shard *s)
{
	timer_init(&s->contact_timer, on_tick, s);
	timer_after_ms(s->env, &s->contact_timer, TICK_MS);
}

/* A successor comes from the ISR and stops fetching, so recent fetches confirm the leadership.
 * Those that arrive right after a pause or an isolation do not: they may have been queued, one
 * behind the long poll of another.  Sockets are read before the overdue tick runs. */
bool contact_may_be_deposed(const struct partition *p, int64_t now_ms)
{
	const struct shard *s = p->shard;
	const struct replica *r = &p->replica;
	int64_t interval_ms = get_fetch_interval_ms(s);
	int64_t absent_ms =
		s->contact_timer.set && is_tick_overdue(s, now_ms) ? now_ms : s->absent_ms;

	for (int32_t i = 0; i < r->n_peers; i++) {
		const struct replica_peer *peer = &replica_peers(r)[i];

		if (peer->id == r->self || !(replica_maximal_isr(r) >> i & 1))
			continue;
		if (peer->caught_up_ms + peer->unseen_ms < now_ms - interval_ms ||
		    (absent_ms > 0 && peer->caught_up_ms < absent_ms + interval_ms))
			return true;
	}
	return false;
}
