/* leaders.c - opens and closes the share partitions of a shard, and runs those that are due. */
#include "broker/share/leaders.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "broker/share/leader.h"
#include "broker/share/status.h"

/* A session does not report the partitions that it stops fetching. */
#define USER_IDLE_MS 60000

struct session_end {
	struct mail mail;
	struct shard *to;
	struct share_member member;
	char text[];
};

struct share_leaders *leaders_of(const struct shard *s)
{
	return CONTAINER_OF(s->share_hooks, struct share_leaders, hooks);
}

/* A shard that stops may have no further turn; stop_leaders does the rest. */
void leaders_schedule(struct share_leaders *home)
{
	if (!home->shard->is_stopping)
		nudge_send(home->shard->env, &home->end_of_turn);
}

void leader_mark_due(struct share_leader *l)
{
	if (!list_empty(&l->due))
		return;
	list_push_back(&l->home->due, &l->due);
	leaders_schedule(l->home);
}

static struct str copy_text(char *to, struct str text)
{
	if (text.n > 0)
		memcpy(to, text.at, text.n);
	return (struct str){ to, text.n };
}

/* ---- members --------------------------------------------------------------------------------- */

struct share_user *leader_use(struct share_leader *l, const struct share_member *member)
{
	struct share_user *u = strmap_find(&l->users_by_id, member->id);

	if (!u) {
		u = mem_alloc(sizeof(*u) + member->id.n);
		u->id = copy_text(u->text, member->id);
		u->holder.member = ++l->home->n_members;
		list_init(&u->node);
		strmap_put(&l->users_by_id, u->id, u);
	}
	if (u->check == 0 || member->session > u->holder.session) {
		u->holder.session = member->session;
		u->check = leader_request_check(l);
	}
	u->used_ms = env_mono_ms(l->home->shard->env);
	list_remove(&u->node);
	list_push_back(&l->users, &u->node);
	return u;
}

static void remove_user(struct share_leader *l, struct share_user *u)
{
	strmap_remove(&l->users_by_id, u->id);
	list_remove(&u->node);
	mem_free(u);
}

static void remove_idle_users(struct share_leader *l, int64_t now_ms)
{
	LIST_FOR (u, &l->users, struct share_user, node) {
		if (u->used_ms > now_ms - USER_IDLE_MS)
			break;
		if (!leader_has_state(l) || !deliveries_has_locks(&l->deliveries, u->holder.member))
			remove_user(l, u);
	}
}

static void end_session(struct shard *s, const struct share_member *member)
{
	LIST_FOR (l, &leaders_of(s)->all, struct share_leader, in_shard) {
		struct share_user *u = str_eq(l->group, member->group)
					       ? strmap_find(&l->users_by_id, member->id)
					       : NULL;

		if (!u)
			continue;
		if (leader_has_state(l))
			deliveries_end_session(
				&l->deliveries,
				(struct lock_holder){ u->holder.member, member->session });
		if (u->holder.session <= member->session)
			remove_user(l, u);
		leader_mark_due(l);
	}
}

static void on_session_end(struct mail *mail)
{
	struct session_end *m = CONTAINER_OF(mail, struct session_end, mail);

	end_session(m->to, &m->member);
	mem_free(m);
}

void share_session_ended(struct shard *from, const struct share_member *member)
{
	for (int i = 0; i < from->broker->n_shards && !from->is_stopping; i++) {
		struct shard *to = from->broker->shards[i];
		struct session_end *m;

		if (to == from) {
			end_session(to, member);
			continue;
		}
		m = mem_alloc(sizeof(*m) + member->group.n + member->id.n);
		m->mail.fn = on_session_end;
		m->to = to;
		m->member.group = copy_text(m->text, member->group);
		m->member.id = copy_text(m->text + member->group.n, member->id);
		m->member.session = member->session;
		env_post(to->env, &m->mail);
	}
}

/* ---- opening and closing --------------------------------------------------------------------- */

struct share_leader *leader_find(const struct partition *p, struct str group)
{
	if (p->share)
		LIST_FOR (l, &p->share->leaders, struct share_leader, in_partition)
			if (str_eq(l->group, group))
				return l;
	return NULL;
}

static void on_timer(void *arg)
{
	struct share_leader *l = arg;

	l->is_yielding = false;
	leader_mark_due(l);
}

struct share_leader *leader_open(struct partition *p, struct str group)
{
	struct share_leader *l = mem_alloc(sizeof(*l) + group.n);

	if (!p->share) {
		p->share = mem_alloc(sizeof(*p->share));
		p->share->leader_epoch = p->replica.leader_epoch;
		list_init(&p->share->leaders);
	}
	l->home = leaders_of(p->shard);
	l->partition = p;
	l->group = copy_text(l->text, group);
	list_push_back(&l->home->all, &l->in_shard);
	list_push_back(&p->share->leaders, &l->in_partition);
	list_init(&l->due);
	list_init(&l->users);
	list_init(&l->waiters);
	list_init(&l->acks_queued);
	list_init(&l->acks_writing);
	list_init(&l->unconfirmed);
	list_init(&l->dead_letters);
	strmap_init(&l->users_by_id, p->shard->partitions.seed);
	timer_init(&l->timer, on_timer, l);
	leader_apply_conf(l);
	leader_begin_load(l);
	return l;
}

void leader_close(struct share_leader *l, enum kerr e, const char *message)
{
	struct partition *p = l->partition;
	struct share_progress progress;

	ASSERT(p);
	leader_withdraw_unconfirmed(l, e, message);
	if (share_leaders_describe(p, l->group, &progress))
		share_status_keep(p, l->group, &progress);
	calls_complete(&l->waiters, e, message);
	calls_complete(&l->acks_writing, e, message);
	calls_complete(&l->acks_queued, e, message);
	leader_drop_state(l);
	cold_read_cancel(&l->waiter);
	timer_clear(p->shard->env, &l->timer);
	list_remove(&l->in_shard);
	list_remove(&l->in_partition);
	if (list_empty(&p->share->leaders)) {
		mem_free(p->share);
		p->share = NULL;
	}
	l->partition = NULL;
	leader_mark_due(l);
}

static void free_leader(struct share_leader *l)
{
	LIST_FOR (u, &l->users, struct share_user, node)
		mem_free(u);
	strmap_fini(&l->users_by_id);
	mem_free(l);
}

/* ---- the end of the turn --------------------------------------------------------------------- */

/* A timer that is set too early only causes a run without work, so it is rarely moved. */
static void set_timer(struct share_leader *l, int64_t now_ms)
{
	int64_t at_ms = now_ms + (l->is_yielding ? 1 : USER_IDLE_MS);

	if (leader_has_state(l) && l->deliveries.next_expiry_ms <= leader_get_expiry_limit_ms(l))
		at_ms = i64_min(at_ms, l->deliveries.next_expiry_ms);
	if (l->n_dead_letter_ops > 0)
		at_ms = i64_min(at_ms, now_ms + CHECK_INTERVAL_MS);
	if (l->retry_ms > now_ms)
		at_ms = i64_min(at_ms, l->retry_ms);
	if (!l->timer.set || at_ms < l->timer.at_us / 1000)
		timer_after_ms(l->home->shard->env, &l->timer, at_ms - now_ms);
}

static void run_leader(struct share_leader *l)
{
	int64_t now_ms = env_mono_ms(l->home->shard->env);

	if (l->log_error) {
		partition_fail(l->partition, l->log_error); /* which closes it */
		return;
	}
	if (leader_has_state(l))
		deliveries_expire(&l->deliveries, i64_min(now_ms, leader_get_expiry_limit_ms(l)));
	calls_serve_waiters(l);
	remove_idle_users(l, now_ms);
	leader_send_next(l);
	if (!l->partition)
		return;
	if (list_empty(&l->users) && list_empty(&l->waiters) && !leader_has_work(l))
		leader_close(l, KERR_NONE, NULL);
	else
		set_timer(l, now_ms);
}

static void run_due(struct share_leaders *home)
{
	struct share_leader *l;

	while ((l = LIST_FIRST(&home->due, struct share_leader, due))) {
		list_remove(&l->due);
		if (l->partition)
			run_leader(l);
		else
			free_leader(l);
	}
	calls_return_finished(home);
}

static void on_end_of_turn(struct nudge *n)
{
	run_due(CONTAINER_OF(n, struct share_leaders, end_of_turn));
}

/* ---- events of partitions and of the shard --------------------------------------------------- */

static void on_moved(struct partition *p)
{
	LIST_FOR (l, &p->share->leaders, struct share_leader, in_partition) {
		if (!leader_has_state(l))
			continue;
		deliveries_set_log_start(&l->deliveries, partition_get_start(p));
		if (l->deliveries.needs_write || !list_empty(&l->waiters))
			leader_mark_due(l);
	}
}

static void leave_partition(struct partition *p, enum kerr e)
{
	while (p->share)
		leader_close(
			CONTAINER_OF(p->share->leaders.next, struct share_leader, in_partition), e,
			NULL);
}

/* Consumers keep their locks, unless another broker may have led in between. */
static void on_reelected(struct partition *p)
{
	if (p->replica.leader_epoch - 1 == p->share->leader_epoch)
		p->share->leader_epoch = p->replica.leader_epoch;
	else
		leave_partition(p, KERR_NOT_LEADER_OR_FOLLOWER);
}

static void on_image_adopted(struct share_hooks *hooks)
{
	struct share_leaders *home = CONTAINER_OF(hooks, struct share_leaders, hooks);

	LIST_FOR (l, &home->all, struct share_leader, in_shard)
		leader_apply_conf(l);
}

/* The partitions have closed their share partitions already. */
static void stop_leaders(struct share_hooks *hooks)
{
	run_due(CONTAINER_OF(hooks, struct share_leaders, hooks));
}

void share_leaders_start(struct shard *s)
{
	struct share_leaders *home = mem_alloc(sizeof(*home));

	home->hooks = (struct share_hooks){ .moved = on_moved,
					    .reelected = on_reelected,
					    .leave = leave_partition,
					    .image_adopted = on_image_adopted,
					    .stop = stop_leaders };
	home->shard = s;
	list_init(&home->all);
	list_init(&home->due);
	list_init(&home->finished);
	nudge_init(&home->end_of_turn, on_end_of_turn);
	s->share_hooks = &home->hooks;
}

void share_leaders_free(struct shard *s)
{
	struct share_leaders *home = leaders_of(s);

	ASSERT(list_empty(&home->all) && list_empty(&home->due) && list_empty(&home->finished));
	mem_free(home);
	share_status_free(s);
	s->share_hooks = NULL;
}

bool share_leaders_describe(const struct partition *p, struct str group, struct share_progress *out)
{
	const struct share_leader *l = leader_find(p, group);
	const struct deliveries *d;

	if (!l || l->stage != STAGE_READY)
		return false;
	d = &l->deliveries;
	*out = (struct share_progress){ .start_offset = deliveries_start(d),
					.n_complete = d->n_complete,
					.state_epoch = l->state_epoch,
					.n_acquired = (int32_t)i64_min(d->n_acquired, INT32_MAX),
					.n_archiving = (int32_t)i64_min(d->n_archiving, INT32_MAX),
					.n_delivered = d->counts.n_delivered,
					.n_redelivered = d->counts.n_redelivered,
					.n_accepted = d->counts.n_accepted,
					.n_rejected = d->counts.n_rejected,
					.n_released = d->counts.n_released,
					.n_expired = d->counts.n_expired,
					.n_exhausted = d->counts.n_exhausted,
					.n_dead_letters = l->n_dead_letters };
	return true;
}
