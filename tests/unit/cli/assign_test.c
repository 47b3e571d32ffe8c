/* Every partition has one member, nobody has two more than another, and sticky ones move few. */
#include "controller/cli/model/groups/assign.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define TOPICS 4
#define PARTITIONS 40

struct fixture {
	struct assign_topic t[TOPICS];
	int32_t owners[TOPICS][PARTITIONS], before[TOPICS][PARTITIONS];
	int n;
};

static void set_up(struct fixture *f, struct prng *prng)
{
	f->n = 1 + (int)prng_below(prng, TOPICS);
	for (int i = 0; i < f->n; i++)
		f->t[i] = (struct assign_topic){ 1 + (int32_t)prng_below(prng, PARTITIONS),
						 f->owners[i] };
}

static int64_t count(const struct fixture *f, int32_t member)
{
	int64_t n = 0;

	for (int i = 0; i < f->n; i++)
		for (int32_t p = 0; p < f->t[i].n_partitions; p++)
			n += member < 0 || f->owners[i][p] == member;
	return n;
}

/* Of each topic by itself for range. */
static void check_even(const struct fixture *f, enum assignor a, int32_t members)
{
	int64_t all = count(f, -1), sum = 0;

	for (int32_t m = 0; m < members; m++) {
		int64_t n = count(f, m);

		sum += n;
		if (a != ASSIGN_RANGE)
			EXPECT(n == all / members || n == all / members + 1);
	}
	EXPECT_EQ(sum, all);
}

static int64_t moved(const struct fixture *f)
{
	int64_t n = 0;

	for (int i = 0; i < f->n; i++)
		for (int32_t p = 0; p < f->t[i].n_partitions; p++)
			n += f->owners[i][p] != f->before[i][p];
	return n;
}

TEST(everybody_gets_a_fair_share_also_after_a_change)
{
	struct prng prng;
	struct fixture f;

	prng_seed(&prng, 3);
	for (int i = 0; i < 4000 && !test_failed(); i++) {
		enum assignor a = (enum assignor)prng_below(&prng, ASSIGN_UNIFORM + 1);
		int32_t was = 1 + (int32_t)prng_below(&prng, 12);
		int32_t now = 1 + (int32_t)prng_below(&prng, 12);

		set_up(&f, &prng);
		assign(a, f.t, f.n, was);
		check_even(&f, a, was);
		memcpy(f.before, f.owners, sizeof(f.owners));
		assign_again(a, f.t, f.n, was, now);
		check_even(&f, a, now);
		if ((a == ASSIGN_STICKY || a == ASSIGN_UNIFORM) && was == now)
			EXPECT_EQ(moved(&f), 0);
		/* One more member takes its share, and nobody else gets anything new. */
		if ((a == ASSIGN_STICKY || a == ASSIGN_UNIFORM) && now == was + 1)
			EXPECT_EQ(moved(&f), count(&f, was));
	}
}

static void expect_owners(enum assignor a, const char *want)
{
	struct fixture f = { .n = 2, .t = { { 3, f.owners[0] }, { 3, f.owners[1] } } };
	char got[8];

	assign(a, f.t, f.n, 2);
	for (int i = 0; i < 6; i++)
		got[i] = (char)('0' + f.owners[i / 3][i % 3]);
	got[6] = '\0';
	EXPECT_Z(got, want);
}

/* Two topics of three partitions, two members: Kafka's documentation has this example. */
TEST(each_assignor_shares_out_in_its_own_way)
{
	expect_owners(ASSIGN_RANGE, "001001");
	expect_owners(ASSIGN_ROUNDROBIN, "010101");
	expect_owners(ASSIGN_STICKY, "010101");
	expect_owners(ASSIGN_UNIFORM, "000111");
}
