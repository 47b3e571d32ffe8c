/* Due partitions and woken sessions of two shards, against a model that scans tables. */
#include "broker/core/partition/fetch_changes.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"

enum { SHARDS = 2, SESSIONS = 6, PARTITIONS = 4, KEYS = 4, STEPS = 4000, SEEDS = 100 };

struct model_member {
	struct fetch_partition *real; /* NULL: not in the session */
	struct fetch_ask ask;
	uint64_t key; /* 0: not watched */
	enum { IDLE, DUE, DRAINED } state;
	int64_t drained_to;
};
struct model_session {
	struct fetch_session *real;
	struct model_member members[PARTITIONS];
	int shard;
	bool is_woken;
};
struct model {
	struct prng prng;
	struct fetch_sessions *shards[SHARDS];
	struct model_session sessions[SESSIONS];
	int n_saved_reads, n_wakeups;
};

static int draw_below(struct model *m, int n)
{
	return (int)prng_below(&m->prng, (uint64_t)n);
}

static struct fetch_changes *get_changes(const struct model *m, int shard)
{
	return fetch_sessions_get_changes(m->shards[shard]);
}

static void replace_session(struct model *m, struct model_session *s)
{
	if (s->real)
		fetch_session_close(s->real);
	*s = (struct model_session){ .shard = draw_below(m, SHARDS) };
	s->real = fetch_session_create(m->shards[s->shard], true, draw_below(m, 3) == 0, 1, 0);
}

static void move_session(struct model *m, struct model_session *s)
{
	EXPECT(fetch_session_detach(m->shards[s->shard], s->real->id) == s->real);
	s->shard = (s->shard + 1) % SHARDS;
	fetch_session_attach(m->shards[s->shard], s->real, 0);
	s->is_woken = false;
	for (int i = 0; i < PARTITIONS; i++)
		s->members[i].key = 0;
}

static void request_member(struct model *m, struct model_session *s, struct model_member *p)
{
	int new_epoch = draw_below(m, 8);

	p->ask.partition = (int32_t)(p - s->members);
	p->ask.fetch_offset = draw_below(m, 2);
	p->ask.current_leader_epoch += new_epoch == 0;
	p->ask.last_fetched_epoch += new_epoch == 1;
	p->real = fetch_session_add(s->real, &p->ask);
	if (p->state == IDLE || new_epoch <= 1)
		p->state = DUE;
}

/* An earlier fetch may still respond with the member. */
static void forget_member(struct model_session *s, struct model_member *p)
{
	fetch_session_pin(s->real);
	fetch_session_forget(s->real, &p->ask);
	fetch_changes_make_due(p->real);
	fetch_session_unpin(s->real);
	*p = (struct model_member){ 0 };
}

static void change_member(struct model *m, struct model_session *s)
{
	struct model_member *p = &s->members[draw_below(m, PARTITIONS)];
	int choice = draw_below(m, 10);

	if (!p->real || choice < 3) {
		request_member(m, s, p);
	} else if (choice < 6) {
		p->key = 1 + prng_below(&m->prng, KEYS);
		fetch_changes_watch(get_changes(m, s->shard), p->real, p->key);
	} else if (choice < 9) {
		p->drained_to = draw_below(m, 2);
		p->state = p->state == IDLE && !s->real->is_follower ? DRAINED : DUE;
		fetch_changes_note_drained(p->real, p->drained_to);
	} else {
		forget_member(s, p);
	}
}

static void note_change(struct model *m, int shard, bool is_for_followers)
{
	uint64_t key = 1 + prng_below(&m->prng, KEYS);

	fetch_changes_note(get_changes(m, shard), key, is_for_followers);
	for (struct model_session *s = m->sessions; s < m->sessions + SESSIONS; s++)
		for (int i = 0; i < PARTITIONS; i++) {
			if (s->shard != shard || s->real->is_follower != is_for_followers ||
			    s->members[i].key != key)
				continue;
			s->members[i].state = DUE;
			s->is_woken |= s->real->waiter != NULL;
		}
}

static void check_due(struct model *m, struct model_session *s)
{
	int n_pops[PARTITIONS] = { 0 };
	const struct fetch_partition *due;

	for (int i = 0; i <= PARTITIONS && (due = fetch_changes_pop_due(s->real)); i++)
		n_pops[due->ask.partition]++;
	for (int i = 0; i < PARTITIONS; i++) {
		struct model_member *p = &s->members[i];
		bool is_saved = p->state == DRAINED && p->drained_to == p->ask.fetch_offset;

		EXPECT_EQ(n_pops[i], p->state != IDLE && !is_saved);
		m->n_saved_reads += is_saved;
		p->state = IDLE;
	}
}

static void check_waiters(struct model *m, int shard)
{
	int n_pops[SESSIONS] = { 0 };
	struct model_session *s;

	for (int i = 0; i <= SESSIONS && (s = fetch_changes_pop_waiter(get_changes(m, shard))); i++)
		n_pops[s - m->sessions]++;
	for (int i = 0; i < SESSIONS; i++) {
		s = &m->sessions[i];
		EXPECT_EQ(n_pops[i], s->shard == shard && s->is_woken && s->real->waiter);
		s->is_woken &= s->shard != shard;
		m->n_wakeups += n_pops[i];
	}
}

static void take_step(struct model *m)
{
	struct model_session *s = &m->sessions[draw_below(m, SESSIONS)];
	int choice = draw_below(m, 100);

	if (choice < 50)
		change_member(m, s);
	else if (choice < 65)
		note_change(m, s->shard, s->real->is_follower);
	else if (choice < 82)
		check_due(m, s);
	else if (choice < 90)
		check_waiters(m, s->shard);
	else if (choice < 97)
		s->real->waiter = s->real->waiter ? NULL : s;
	else if (choice < 99)
		move_session(m, s);
	else
		replace_session(m, s);
}

TEST(exactly_the_changed_partitions_are_due_and_their_sessions_woken)
{
	for (int seed = 1; seed <= SEEDS && !test_failed(); seed++) {
		struct model m = { 0 };

		prng_seed(&m.prng, (uint64_t)seed);
		for (int i = 0; i < SHARDS; i++)
			m.shards[i] = fetch_sessions_new(SESSIONS, prng_u64(&m.prng));
		for (int i = 0; i < SESSIONS; i++)
			replace_session(&m, &m.sessions[i]);
		for (int i = 0; i < STEPS && !test_failed(); i++)
			take_step(&m);
		EXPECT(m.n_saved_reads > 0 && m.n_wakeups > 0);
		if (test_failed())
			FAIL("seed %d", seed);
		for (int i = 0; i < SHARDS; i++)
			fetch_sessions_free(m.shards[i]); /* asserts that the index is empty */
	}
}
