#include "broker/api/share/sessions.h"

#include "broker/client/client.h"
#include "broker/share/share_call.h"
#include "common/base/spin.h"

struct share_sessions {
	atomic_flag busy; /* guards the table, and client->share_sessions of every connection */
	struct share_session_table *table;
};

struct interruption {
	struct mail mail;
	struct shard *to;
	uint64_t session;
};

struct share_sessions *share_sessions_new(int32_t sessions_max, uint64_t seed)
{
	struct share_sessions *all = mem_alloc(sizeof(*all));

	atomic_flag_clear(&all->busy);
	all->table = share_session_table_new(sessions_max, seed);
	return all;
}

void share_sessions_free(struct share_sessions *all)
{
	if (all)
		share_session_table_free(all->table);
	mem_free(all);
}

/* Other shards may have stopped already, and the next leaders begin without locks anyway. */
static bool is_broker_stopping(const struct shard *s)
{
	return s->clients->is_stopping || s->clients->drained;
}

static struct session_use *find_use(struct shard *s, uint64_t session)
{
	LIST_FOR (use, &s->api->session_uses, struct session_use, node)
		if (use->request.hold.number == session)
			return use;
	return NULL;
}

/* Searches anew each time, because an interrupted request can complete others. */
static void on_interruption(struct mail *mail)
{
	struct interruption *m = CONTAINER_OF(mail, struct interruption, mail);
	struct session_use *use;

	while ((use = find_use(m->to, m->session))) {
		list_remove(&use->node);
		use->interrupt(use);
	}
	mem_free(m);
}

/* A long poll on another connection would otherwise delay the release of the member's records. */
static void interrupt_displaced(struct shard *from, const struct share_session_hold *hold)
{
	if (!hold->displaced || is_broker_stopping(from))
		return;
	for (int i = 0; i < from->broker->n_shards; i++) {
		struct interruption *m = mem_alloc(sizeof(*m));

		*m = (struct interruption){ .mail.fn = on_interruption,
					    .to = from->broker->shards[i],
					    .session = hold->displaced };
		env_post(m->to->env, &m->mail);
	}
}

/* The two texts must not be those of the hold. */
static void leave_session(struct shard *s, struct share_session_hold *hold, struct str group,
			  struct str member)
{
	struct share_sessions *all = s->broker->share_sessions;
	uint64_t ended;

	spin_lock(&all->busy);
	ended = share_session_leave(all->table, hold);
	spin_unlock(&all->busy);
	if (ended && !is_broker_stopping(s))
		share_session_ended(s, &(struct share_member){ group, member, ended });
}

enum kerr session_use_begin(struct req *q, struct session_use *use)
{
	struct share_sessions *all = q->shard->broker->share_sessions;
	struct client *c = q->client;
	enum kerr e;

	if (!c->share_sessions) {
		c->share_sessions = mem_alloc(sizeof(*c->share_sessions));
		list_init(c->share_sessions);
	}
	use->request.opened = c->share_sessions;
	spin_lock(&all->busy);
	e = share_session_enter(all->table, &use->request, &q->arena);
	spin_unlock(&all->busy);
	if (e != KERR_NONE)
		return e;
	list_push_back(&q->shard->api->session_uses, &use->node);
	interrupt_displaced(q->shard, &use->request.hold);
	return KERR_NONE;
}

bool session_use_is_open(const struct req *q, const struct session_use *use)
{
	struct share_sessions *all = q->shard->broker->share_sessions;
	bool is_open;

	spin_lock(&all->busy);
	is_open = share_session_is_open(&use->request.hold);
	spin_unlock(&all->busy);
	return is_open;
}

void session_use_end(struct req *q, struct session_use *use)
{
	list_remove(&use->node);
	leave_session(q->shard, &use->request.hold, use->request.group, use->request.member);
}

static bool end_next_session(struct client *c, struct share_session_hold *hold)
{
	struct share_sessions *all = c->home->shard->broker->share_sessions;
	bool has_ended;

	spin_lock(&all->busy);
	has_ended = share_session_end_next(all->table, c->share_sessions, hold);
	spin_unlock(&all->busy);
	return has_ended;
}

void share_sessions_end_opened(struct client *c)
{
	struct share_session_hold hold;
	struct arena texts;

	if (!c->share_sessions)
		return;
	arena_init(&texts, SIZE_MAX);
	while (end_next_session(c, &hold)) {
		struct str group = arena_str(&texts, hold.group);
		struct str member = arena_str(&texts, hold.member);

		interrupt_displaced(c->home->shard, &hold);
		leave_session(c->home->shard, &hold, group, member);
		arena_reset(&texts);
	}
	arena_fini(&texts);
	mem_free(c->share_sessions);
	c->share_sessions = NULL;
}
