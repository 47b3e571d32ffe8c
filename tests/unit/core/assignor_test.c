/* Who reads what: fair shares, few moves, and co-partitioned topics side by side. */
#include "broker/core/group/assignor.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "tests/lib/test.h"

#include <stdio.h>

enum { MEMBERS = 12, TOPICS = 6 };

struct stage {
	struct assign a;
	struct arena arena;
	struct assign_member members[MEMBERS];
	struct partition_set had[MEMBERS];
	int32_t topics[TOPICS], reads[MEMBERS][TOPICS];
	char ids[MEMBERS][4];
};

static void set_up(struct stage *s, int32_t members, const int32_t *topics, int32_t n_topics)
{
	memset(s, 0, sizeof(*s));
	arena_init(&s->arena, 1 << 24);
	for (int32_t m = 0; m < members; m++) {
		snprintf(s->ids[m], sizeof(s->ids[m]), "%c", 'a' + m);
		for (int32_t t = 0; t < n_topics; t++)
			s->reads[m][t] = t;
		s->members[m] = (struct assign_member){ .id = str_of(s->ids[m]),
							.topics = s->reads[m],
							.n_topics = n_topics,
							.had = &s->had[m] };
	}
	memcpy(s->topics, topics, sizeof(*topics) * (size_t)n_topics);
	s->a = (struct assign){ s->members, members, s->topics, n_topics, &s->arena };
}

/* What was given is what they had, the next time.  How many moved from one to another. */
static int share_out(struct stage *s, const char *name)
{
	int moved = 0;

	assignor_named(str_of(name))(&s->a);
	for (int32_t m = 0; m < s->a.n_members; m++)
		for (int32_t k = 0; k < s->a.n_members; k++)
			for (int32_t i = 0; k != m && i < s->members[m].gets.n; i++)
				moved += partition_set_have(&s->had[k], s->members[m].gets.v[i]);
	for (int32_t m = 0; m < s->a.n_members; m++)
		partition_set_move(&s->had[m], &s->members[m].gets);
	return moved;
}

static void tear_down(struct stage *s)
{
	for (int32_t m = 0; m < MEMBERS; m++)
		partition_set_free(&s->had[m]);
	arena_fini(&s->arena);
}

static const char *text(const struct partition_set *p)
{
	static char out[4][100];
	static int at;
	struct text t;

	at = (at + 1) % 4;
	text_init(&t, out[at], sizeof(out[at]));
	for (int32_t i = 0; i < p->n; i++)
		text_printf(&t, "%s%d-%d", i ? " " : "", p->v[i].topic, p->v[i].number);
	return out[at];
}

/* Each once, all of them, only to who reads them. */
static bool is_whole(const struct stage *s)
{
	int32_t n = 0, want = 0;

	for (int32_t t = 0; t < s->a.n_topics; t++) {
		bool is_read = false;
		for (int32_t m = 0; m < s->a.n_members; m++)
			for (int32_t i = 0; i < s->members[m].n_topics; i++)
				is_read |= s->members[m].topics[i] == t;
		want += is_read ? s->topics[t] : 0;
	}
	for (int32_t m = 0; m < s->a.n_members; m++) {
		n += s->had[m].n;
		for (int32_t k = 0; k < m; k++)
			if (partition_set_meet(&s->had[m], &s->had[k]))
				return false;
		for (int32_t i = 0; i < s->had[m].n; i++) {
			bool is_read = false;
			for (int32_t t = 0; t < s->members[m].n_topics; t++)
				is_read |= s->members[m].topics[t] == s->had[m].v[i].topic;
			if (!is_read)
				return false;
		}
	}
	return n == want;
}

TEST(uniform_moves_only_what_a_new_member_is_to_have)
{
	struct stage s;

	set_up(&s, 2, (int32_t[]){ 5, 4 }, 2);
	EXPECT_EQ(share_out(&s, "uniform"), 0);
	EXPECT_Z(text(&s.had[0]), "0-0 0-1 0-2 0-3 0-4");
	EXPECT_Z(text(&s.had[1]), "1-0 1-1 1-2 1-3");
	EXPECT_EQ(share_out(&s, "uniform"), 0);
	s.members[2] = (struct assign_member){
		.id = STR("c"), .topics = s.reads[0], .n_topics = 2, .had = &s.had[2]
	};
	s.a.n_members = 3;
	EXPECT_EQ(share_out(&s, "uniform"), 3);
	EXPECT_EQ(s.had[0].n, 3);
	EXPECT_EQ(s.had[2].n, 3);
	tear_down(&s);
}

TEST(range_gives_equal_numbers_to_one_member_and_static_members_come_first)
{
	struct stage s;

	set_up(&s, 3, (int32_t[]){ 4, 4 }, 2);
	s.members[2].instance = STR("i");
	(void)share_out(&s, "range");
	EXPECT_Z(text(&s.had[2]), "0-0 0-1 1-0 1-1");
	EXPECT_Z(text(&s.had[0]), "0-2 1-2");
	EXPECT_Z(text(&s.had[1]), "0-3 1-3");
	tear_down(&s);
}

TEST(who_reads_less_gets_more_of_it)
{
	struct stage s;

	set_up(&s, 2, (int32_t[]){ 4, 4 }, 2);
	s.members[1].n_topics = 1; /* topic 0 alone */
	(void)share_out(&s, "uniform");
	EXPECT_Z(text(&s.had[1]), "0-0 0-1 0-2 0-3");
	EXPECT_Z(text(&s.had[0]), "1-0 1-1 1-2 1-3");
	tear_down(&s);
}

TEST(there_are_two_assignors)
{
	EXPECT(assignor_named(STR("uniform")) != NULL);
	EXPECT(assignor_named(STR("sticky")) == NULL);
}

static void any_members(struct stage *s, struct prng *p)
{
	int32_t n = 1 + (int32_t)prng_below(p, TOPICS), topics[TOPICS];
	bool is_same = prng_chance(p, 1, 2);

	for (int32_t t = 0; t < n; t++)
		topics[t] = (int32_t)prng_below(p, 9);
	set_up(s, 1 + (int32_t)prng_below(p, MEMBERS), topics, n);
	for (int32_t m = 0; m < s->a.n_members && !is_same; m++) {
		s->members[m].n_topics = 0;
		for (int32_t t = 0; t < n; t++)
			if (prng_chance(p, 1, 2))
				s->reads[m][s->members[m].n_topics++] = t;
	}
}

TEST(whoever_reads_whatever_all_is_given_once_and_stays)
{
	for (uint64_t seed = 1; seed <= 3000; seed++) {
		const char *name = seed % 3 ? "uniform" : "range";
		struct stage s;
		struct prng p;

		prng_seed(&p, seed);
		any_members(&s, &p);
		(void)share_out(&s, name);
		if (!is_whole(&s) || share_out(&s, name) != 0 || !is_whole(&s))
			FAIL("seed %llu", (unsigned long long)seed);
		tear_down(&s);
	}
}
