/* What a group has committed, beside a plain table of the same. */
#include "broker/core/group/offsets.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

enum { TOPICS = 3, PARTITIONS = 40, STEPS = 20000 };
static const char *const names[TOPICS] = { "a", "orders", "orders-2" };
static const char *const words[] = { "", "x", "somewhat longer than that" };

/* Neighbours, and numbers that no topic has but a client may ask for. */
static int32_t number(int i)
{
	return i < PARTITIONS / 2 ? i : i % 2 ? INT32_MAX - i : -i;
}

struct table {
	int64_t offset[TOPICS][PARTITIONS]; /* -1: none */
	const char *word[TOPICS][PARTITIONS];
};

static void compare(const struct offsets *o, const struct table *want)
{
	int32_t n = 0, n_walked = 0;

	for (int t = 0; t < TOPICS; t++)
		for (int p = 0; p < PARTITIONS; p++) {
			const struct offset_entry *e = offsets_find(o, str_of(names[t]), number(p));
			EXPECT_EQ(e ? e->offset : -1, want->offset[t][p]);
			if (!e)
				continue;
			n++;
			EXPECT_EQ(e->partition, number(p));
			EXPECT(str_eq(e->metadata, str_of(want->word[t][p])));
		}
	STRMAP_FOR (slot, &o->topics)
		OFFSETS_FOR (e, slot->value) {
			const struct offsets_topic *t = slot->value;
			EXPECT(e == offsets_find(o, t->name, e->partition));
			n_walked++;
		}
	EXPECT_EQ(o->n, n);
	EXPECT_EQ(n_walked, n);
}

TEST(offsets_come_and_go_like_the_rows_of_a_table)
{
	struct table want;
	struct offsets o;
	struct prng p;

	prng_seed(&p, 7);
	offsets_init(&o, 7);
	memset(want.offset, 0xff, sizeof(want.offset));
	for (int i = 0; i < STEPS; i++) {
		int t = (int)prng_below(&p, TOPICS), at = (int)prng_below(&p, PARTITIONS);
		const char *word = words[prng_below(&p, ARRAY_LEN(words))];

		if (prng_below(&p, 5) < 2 + (uint32_t)(i / 1000 % 2)) {
			want.offset[t][at] = -1;
			offsets_remove(&o, str_of(names[t]), number(at));
		} else {
			want.offset[t][at] = i;
			want.word[t][at] = word;
			offsets_put(
				&o, str_of(names[t]), number(at),
				&(struct offset_entry){ .offset = i, .metadata = str_of(word) });
		}
		if (i % 97 == 0)
			compare(&o, &want);
	}
	offsets_fini(&o);
}
