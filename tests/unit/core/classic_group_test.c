/* The classic group: who may start a rebalance, who leads, what becomes of those who
 * are missing. */
#include "broker/core/group/classic_group.h"
#include "common/base/arena.h"
#include "kafka/group_record.h"
#include "tests/lib/test.h"

#include <stdio.h>

enum { SESSION = 10000, REBALANCE = 60000, DELAY = 200 };

static const struct classic_rules rules = {
	.session_min_ms = 6000, .session_max_ms = 1800000, .size_max = 4, .initial_delay_ms = DELAY
};

/* One group and its clients, each with a JoinGroup and a SyncGroup of its own. */
struct client {
	struct classic_join join;
	struct classic_sync sync;
	struct classic_protocol protocol;
	struct classic_assignment assignments[4];
	char id[32], new_id[32];
	int joined, synced; /* answers */
};
struct stage {
	struct classic_group group;
	int64_t now;
	uint32_t store; /* the last that was asked for */
	const char *cause;
	int n_stores;
};

static void set_up(struct stage *s)
{
	*s = (struct stage){ .now = 1000 };
	classic_init(&s->group, STR("g"), &rules, 1);
}

static void carry_out(struct stage *s, struct classic_effects *fx)
{
	LIST_FOR (j, &fx->joined, struct classic_join, node) {
		struct client *c = CONTAINER_OF(j, struct client, join);
		c->joined++;
		if (j->error == KERR_MEMBER_ID_REQUIRED)
			snprintf(c->id, sizeof(c->id), "%.*s", (int)j->new_id.n, j->new_id.at);
		else if (j->member)
			snprintf(c->id, sizeof(c->id), "%.*s", (int)j->member->id.n,
				 j->member->id.at);
	}
	LIST_FOR (y, &fx->synced, struct classic_sync, node)
		CONTAINER_OF(y, struct client, sync)->synced++;
	if (fx->store) {
		s->store = fx->store;
		s->n_stores++;
	}
	if (fx->cause)
		s->cause = fx->cause;
}

static enum kerr step(struct stage *s, struct classic_event ev)
{
	struct classic_effects fx;

	classic_effects_init(&fx);
	ev.now_ms = ev.wall_ms = s->now;
	classic_step(&s->group, &ev, &fx);
	carry_out(s, &fx);
	return fx.error;
}

static void tear_down(struct stage *s)
{
	struct classic_effects fx;

	classic_effects_init(&fx);
	classic_close(&s->group, KERR_NOT_COORDINATOR, &fx);
	carry_out(s, &fx);
}

/* Time passes, and the group is woken when it asked to be. */
static void pass(struct stage *s, int64_t ms)
{
	int64_t end = s->now + ms;

	while (s->group.wake_ms <= end) {
		s->now = i64_max(s->now, s->group.wake_ms);
		step(s, (struct classic_event){ .kind = CLASSIC_EV_TICK });
	}
	s->now = end;
}

static void join_as(struct stage *s, struct client *c, const char *instance, const char *topics)
{
	static int serial;

	snprintf(c->new_id, sizeof(c->new_id), "m%d", ++serial);
	c->protocol = (struct classic_protocol){ STR("range"), str_of(topics) };
	c->join = (struct classic_join){ .member_id = str_of(c->id),
					 .instance = str_of(instance),
					 .protocol_type = STR("consumer"),
					 .client_id = STR("c"),
					 .client_host = STR("/h"),
					 .protocols = &c->protocol,
					 .n_protocols = 1,
					 .session_ms = SESSION,
					 .rebalance_ms = REBALANCE,
					 .returns = true,
					 .knows_skip = true,
					 .new_id = str_of(c->new_id) };
	step(s, (struct classic_event){ .kind = CLASSIC_EV_JOIN, .join = &c->join });
}

/* A dynamic member is told its id first, and comes again with it (KIP-394). */
static void join(struct stage *s, struct client *c)
{
	join_as(s, c, NULL, "t");
	if (c->join.error == KERR_MEMBER_ID_REQUIRED)
		join_as(s, c, NULL, "t");
}

static void sync_with(struct stage *s, struct client *c, int n, struct client *const *all)
{
	for (int i = 0; i < n; i++)
		c->assignments[i] =
			(struct classic_assignment){ str_of(all[i]->id), str_of(all[i]->id) };
	c->sync = (struct classic_sync){ .member_id = str_of(c->id),
					 .generation = s->group.generation,
					 .assignments = c->assignments,
					 .n_assignments = n };
	step(s, (struct classic_event){ .kind = CLASSIC_EV_SYNC, .sync = &c->sync });
}

static enum kerr ask(struct stage *s, enum classic_event_kind kind, const struct client *c)
{
	return step(s, (struct classic_event){ .kind = kind,
					       .member = { .id = str_of(c->id),
							   .generation = s->group.generation } });
}

static void stored(struct stage *s, enum kerr e)
{
	step(s, (struct classic_event){ .kind = CLASSIC_EV_STORED, .stored = { s->store, e } });
}

/* a leads, both have their assignment. */
static void two_at_work(struct stage *s, struct client *a, struct client *b)
{
	struct client *const both[] = { a, b };

	memset(a, 0, sizeof(*a));
	memset(b, 0, sizeof(*b));
	set_up(s);
	join(s, a);
	join(s, b);
	pass(s, 2 * DELAY);
	sync_with(s, a, 2, both);
	sync_with(s, b, 0, NULL);
	stored(s, KERR_NONE);
	EXPECT_EQ(s->group.state, CLASSIC_STABLE);
}

TEST(the_first_members_are_waited_for_and_the_first_of_them_leads)
{
	struct client a = { 0 }, b = { 0 };
	struct client *const both[] = { &a, &b };
	struct stage s;

	set_up(&s);
	join(&s, &a);
	pass(&s, DELAY - 50);
	join(&s, &b);
	pass(&s, DELAY - 50);
	EXPECT_EQ(a.joined + b.joined, 2); /* their ids; nobody has a generation */
	pass(&s, 100);
	EXPECT_EQ(a.joined + b.joined, 4);
	EXPECT_EQ(s.group.generation, 1);
	EXPECT(s.group.leader == a.join.member);
	sync_with(&s, &b, 0, NULL);
	sync_with(&s, &a, 2, both);
	EXPECT_EQ(a.synced + b.synced, 0); /* not before it is stored */
	stored(&s, KERR_NONE);
	EXPECT_STR_EQ(b.sync.member->assignment, str_of(b.id));
	EXPECT_EQ(ask(&s, CLASSIC_EV_HEARTBEAT, &a), KERR_NONE);
	tear_down(&s);
}

TEST(whoever_joins_leaves_or_falls_silent_starts_a_rebalance_and_nobody_else)
{
	struct client a = { 0 }, b = { 0 }, c = { 0 };
	struct stage s;

	two_at_work(&s, &a, &b);
	EXPECT_EQ(ask(&s, CLASSIC_EV_HEARTBEAT, &b), KERR_NONE);
	EXPECT_EQ(ask(&s, CLASSIC_EV_COMMIT, &b), KERR_NONE);
	join_as(&s, &b, NULL, "t"); /* it lost the answer: the same again, at once */
	EXPECT_EQ(s.group.state, CLASSIC_STABLE);
	join(&s, &c);
	EXPECT_Z(s.cause, "a member joined");
	EXPECT_EQ(ask(&s, CLASSIC_EV_HEARTBEAT, &b), KERR_REBALANCE_IN_PROGRESS);
	join_as(&s, &b, NULL, "t");
	join_as(&s, &a, NULL, "t");
	EXPECT_EQ(s.group.generation, 2); /* the last one ends it: no time is waited out */
	EXPECT_EQ(ask(&s, CLASSIC_EV_LEAVE, &c), KERR_NONE);
	EXPECT_Z(s.cause, "a member left");
	tear_down(&s);

	two_at_work(&s, &a, &b);
	for (int i = 0; i < 2; i++) {
		pass(&s, SESSION / 2);
		EXPECT(i > 0 || ask(&s, CLASSIC_EV_HEARTBEAT, &a) == KERR_NONE);
	}
	EXPECT_Z(s.cause, "a member was silent for its session timeout");
	EXPECT_EQ(classic_size(&s.group), 1);
	tear_down(&s);
}

TEST(a_rebalance_goes_on_without_those_who_do_not_come)
{
	struct client a = { 0 }, b = { 0 }, c = { 0 };
	struct stage s;

	two_at_work(&s, &a, &b);
	join(&s, &c);
	for (int i = 0; i < REBALANCE / 5000; i++) { /* b is alive, and busy */
		EXPECT_EQ(ask(&s, CLASSIC_EV_HEARTBEAT, &b), KERR_REBALANCE_IN_PROGRESS);
		if (i == 0)
			join_as(&s, &a, NULL, "t");
		pass(&s, 5000);
	}
	pass(&s, 1);
	EXPECT_EQ(s.group.generation, 2);
	EXPECT_EQ(classic_size(&s.group), 2);
	EXPECT_EQ(ask(&s, CLASSIC_EV_HEARTBEAT, &b), KERR_UNKNOWN_MEMBER_ID);
	tear_down(&s);
}

TEST(what_cannot_be_stored_was_never_assigned)
{
	struct client a = { 0 }, b = { 0 };
	struct client *const both[] = { &a, &b };
	struct stage s;

	set_up(&s);
	join(&s, &a);
	join(&s, &b);
	pass(&s, 2 * DELAY);
	sync_with(&s, &b, 0, NULL);
	sync_with(&s, &a, 2, both);
	stored(&s, KERR_COORDINATOR_NOT_AVAILABLE);
	EXPECT_EQ(a.sync.error, KERR_COORDINATOR_NOT_AVAILABLE);
	EXPECT_EQ(b.sync.error, KERR_COORDINATOR_NOT_AVAILABLE);
	EXPECT_EQ(s.group.state, CLASSIC_PREPARING);
	tear_down(&s);
}

TEST(a_store_of_an_older_generation_assigns_nothing)
{
	struct client a = { 0 }, b = { 0 }, c = { 0 };
	struct client *const both[] = { &a, &b };
	struct stage s;
	uint32_t old;

	set_up(&s);
	join(&s, &a);
	join(&s, &b);
	pass(&s, 2 * DELAY);
	sync_with(&s, &a, 2, both);
	old = s.store;
	join(&s, &c);
	EXPECT_EQ(a.sync.error, KERR_REBALANCE_IN_PROGRESS);
	join_as(&s, &a, NULL, "t");
	join_as(&s, &b, NULL, "t");
	EXPECT_EQ(s.group.state, CLASSIC_COMPLETING);
	step(&s, (struct classic_event){ .kind = CLASSIC_EV_STORED, .stored = { old, KERR_NONE } });
	EXPECT_EQ(s.group.state, CLASSIC_COMPLETING);
	tear_down(&s);
}

TEST(a_static_member_that_begins_anew_keeps_its_place_without_a_rebalance)
{
	struct client a = { 0 }, b = { 0 }, again = { 0 };
	struct client *const both[] = { &a, &b };
	struct stage s;
	struct str kept;

	set_up(&s);
	join_as(&s, &a, "i1", "t");
	join_as(&s, &b, "i2", "t");
	pass(&s, 2 * DELAY);
	sync_with(&s, &a, 2, both);
	sync_with(&s, &b, 0, NULL);
	stored(&s, KERR_NONE);
	kept = b.sync.member->assignment;
	join_as(&s, &again, "i2", "t");
	EXPECT_EQ(again.joined,
		  0); /* until the new id is stored: a next coordinator must know it */
	stored(&s, KERR_NONE);
	EXPECT_EQ(again.join.error, KERR_NONE);
	EXPECT_EQ(s.group.generation, 1);
	EXPECT_STR_EQ(again.join.member->assignment, kept);
	EXPECT_EQ(step(&s, (struct classic_event){ .kind = CLASSIC_EV_HEARTBEAT,
						   .member = { str_of(b.id), STR("i2"), 1 } }),
		  KERR_FENCED_INSTANCE_ID);
	memset(&again, 0, sizeof(again));
	join_as(&s, &again, "i1", "t");
	stored(&s, KERR_NONE);
	EXPECT(again.join.skip_assignment); /* it leads, and has nothing to assign */
	tear_down(&s);
}

TEST(refusals)
{
	struct client a = { 0 }, b = { 0 }, more[4] = { 0 };
	struct stage s;

	two_at_work(&s, &a, &b);
	more[0].join = b.join;
	more[0].join.session_ms = 1;
	step(&s, (struct classic_event){ .kind = CLASSIC_EV_JOIN, .join = &more[0].join });
	EXPECT_EQ(more[0].join.error, KERR_INVALID_SESSION_TIMEOUT);
	more[0].join = b.join;
	more[0].join.protocol_type = STR("connect");
	step(&s, (struct classic_event){ .kind = CLASSIC_EV_JOIN, .join = &more[0].join });
	EXPECT_EQ(more[0].join.error, KERR_INCONSISTENT_GROUP_PROTOCOL);
	snprintf(more[1].id, sizeof(more[1].id), "nobody");
	join_as(&s, &more[1], NULL, "t");
	EXPECT_EQ(more[1].join.error, KERR_UNKNOWN_MEMBER_ID);
	a.sync.generation = 0;
	step(&s, (struct classic_event){ .kind = CLASSIC_EV_SYNC, .sync = &a.sync });
	EXPECT_EQ(a.sync.error, KERR_ILLEGAL_GENERATION);
	join_as(&s, &more[2], "i1", "t");
	join_as(&s, &more[3], "i2", "t");
	memset(&more[0], 0, sizeof(more[0]));
	join_as(&s, &more[0], "i3", "t");
	EXPECT_EQ(more[0].join.error, KERR_GROUP_MAX_SIZE_REACHED);
	tear_down(&s);
}

TEST(who_takes_the_group_over_goes_on_where_it_was)
{
	struct client a = { 0 }, b = { 0 };
	struct group_record_value saved;
	struct stage s, next;
	struct arena arena;

	two_at_work(&s, &a, &b);
	arena_init(&arena, 1 << 20);
	classic_save(&s.group, &arena, &saved);
	set_up(&next);
	classic_load(&next.group, &saved, next.now);
	EXPECT_EQ(ask(&next, CLASSIC_EV_HEARTBEAT, &a), KERR_NONE);
	EXPECT_EQ(ask(&next, CLASSIC_EV_HEARTBEAT, &b), KERR_NONE);
	EXPECT(classic_member(&next.group, str_of(a.id)) == next.group.leader);
	pass(&next, SESSION + 1); /* neither comes: their sessions end here as well */
	EXPECT_EQ(next.group.state, CLASSIC_EMPTY);
	arena_fini(&arena);
	tear_down(&s);
	tear_down(&next);
}

static bool waits(const struct stage *s, const struct client *c)
{
	const struct classic_member *m = classic_member(&s->group, str_of(c->id));

	return m && (m->join == &c->join || m->sync == &c->sync);
}

/* One client does what comes to its mind; one that waits for an answer lets time pass. */
static void do_something(struct stage *s, struct client *c, struct client *const all[4],
			 struct prng *p)
{
	if (waits(s, c)) {
		pass(s, (int64_t)prng_below(p, 3000));
		return;
	}
	switch (prng_below(p, 6)) {
	case 0: join_as(s, c, NULL, prng_below(p, 9) ? "t" : "u"); break;
	case 1: sync_with(s, c, 4, all); break;
	case 2: (void)ask(s, CLASSIC_EV_LEAVE, c); break;
	case 3: stored(s, prng_below(p, 5) ? KERR_NONE : KERR_NOT_COORDINATOR); break;
	default: (void)ask(s, CLASSIC_EV_HEARTBEAT, c); break;
	}
	if (c->join.error == KERR_UNKNOWN_MEMBER_ID)
		c->id[0] = '\0';
}

TEST(at_random_nobody_waits_for_ever)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct client v[4] = { 0 };
		struct client *const all[] = { &v[0], &v[1], &v[2], &v[3] };
		struct prng p;
		struct stage s;

		prng_seed(&p, seed);
		set_up(&s);
		for (int i = 0; i < 400; i++)
			do_something(&s, &v[prng_below(&p, 4)], all, &p);
		for (int i = 0; i < 3; i++) {
			stored(&s, KERR_NONE);
			pass(&s, 2 * REBALANCE + 300000);
		}
		for (int i = 0; i < 4; i++)
			EXPECT(!waits(&s, &v[i]));
		if (!EXPECT_EQ(s.group.state, CLASSIC_EMPTY))
			FAIL("seed %llu: members are left that nobody is",
			     (unsigned long long)seed);
		tear_down(&s);
	}
}

#define OF_T(partition) "\0\0\0\1\0\1t\0\0\0\1\0\0\0" partition
#define NO_DATA "\xff\xff\xff\xff"

/* It has joined with t-0. */
static enum classic_state after_a_restart(struct str assignment)
{
	struct client a = { 0 }, again = { 0 };
	enum classic_state state;
	struct stage s;

	set_up(&s);
	join_as(&s, &a, "web-1", "t");
	pass(&s, DELAY);
	a.protocol.metadata = STR("\0\1\0\0\0\1\0\1t" NO_DATA OF_T("\0"));
	a.join.member_id = str_of(a.id);
	step(&s, (struct classic_event){ .kind = CLASSIC_EV_JOIN, .join = &a.join });
	a.assignments[0] = (struct classic_assignment){ str_of(a.id), assignment };
	a.sync = (struct classic_sync){ .member_id = str_of(a.id),
					.generation = s.group.generation,
					.assignments = a.assignments,
					.n_assignments = 1 };
	step(&s, (struct classic_event){ .kind = CLASSIC_EV_SYNC, .sync = &a.sync });
	stored(&s, KERR_NONE);
	EXPECT_EQ(s.group.state, CLASSIC_STABLE);
	join_as(&s, &again, "web-1", "t");
	state = s.group.state;
	tear_down(&s);
	return state;
}

TEST(a_restart_between_two_cooperative_rounds_leaves_no_partition_unread)
{
	EXPECT_EQ(after_a_restart(STR("\0\1" OF_T("\0") NO_DATA)), CLASSIC_STABLE);
	EXPECT_EQ(after_a_restart(STR("\0\1" OF_T("\1") NO_DATA)), CLASSIC_COMPLETING);
}
