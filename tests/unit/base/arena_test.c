#include "common/base/arena.h"

#include "common/base/arena_merge.h"
#include "tests/lib/test.h"

TEST(memory_is_zeroed_and_aligned)
{
	struct arena a;

	arena_init(&a, 1 << 20);
	for (size_t n = 0; n < 3000; n += 37) {
		uint8_t *p = arena_alloc(&a, n);

		EXPECT_EQ((uintptr_t)p % 16, 0);
		for (size_t i = 0; i < n; i++)
			EXPECT_EQ(p[i], 0);
		memset(p, 0xff, n);
	}
	arena_fini(&a);
}

TEST(the_maximum_is_refused_not_passed)
{
	struct arena a;

	arena_init(&a, 1000);
	EXPECT(arena_alloc(&a, 600) != NULL);
	EXPECT(arena_alloc(&a, 600) == NULL);
	EXPECT(arena_alloc(&a, SIZE_MAX) == NULL);
	EXPECT(arena_alloc(&a, 300) != NULL);
	arena_reset(&a);
	EXPECT(arena_alloc(&a, 1000) != NULL);
	EXPECT(arena_alloc(&a, 1) == NULL);
	arena_fini(&a);
}

TEST(equal_requests_reach_the_heap_only_at_first)
{
	uint64_t before = 0;
	struct arena a;

	arena_init(&a, 1 << 20);
	for (int request = 0; request < 50; request++) {
		if (request == 2)
			before = mem_calls();
		for (int i = 0; i < 100; i++)
			arena_must(&a, 1000);
		arena_reset(&a);
		EXPECT_EQ(a.used_bytes, 0);
	}
	EXPECT_EQ(mem_calls(), before);
	arena_fini(&a);
}

TEST(a_loop_gives_back_what_each_round_took)
{
	struct arena a;
	struct str kept;

	for (int begun = 0; begun < 2; begun++) {
		struct arena_mark m;
		uint64_t live;

		arena_init(&a, 1 << 20);
		kept = begun ? arena_str(&a, STR("kept")) : (struct str){ 0 };
		m = arena_mark(&a);
		live = a.used_bytes;
		for (int round = 0; round < 100;
		     round++) { /* 100 times 600 kB are above the maximum */
			for (int i = 0; i < 60; i++)
				memset(arena_must(&a, 10000), 0xff, 10000);
			arena_release(&a, m);
			EXPECT_EQ(a.used_bytes, live);
		}
		EXPECT(!begun || str_eq(kept, STR("kept")));
		EXPECT_EQ(*(uint8_t *)arena_must(&a, 1), 0);
		arena_fini(&a);
	}
}

TEST(text_is_copied)
{
	char source[] = "orders";
	struct arena a;
	struct str s;

	arena_init(&a, 1 << 16);
	s = arena_str(&a, str_of(source));
	source[0] = 'x';
	EXPECT_STR(s, "orders");
	EXPECT(str_null(arena_str(&a, (struct str){ 0 })));
	EXPECT(!str_null(arena_str(&a, STR(""))));
	EXPECT_STR(arena_printf(&a, "%s-%d", "orders", 7), "orders-7");
	arena_fini(&a);
}

TEST(merged_memory_outlives_its_arena_and_is_released_with_a_mark)
{
	struct arena a, b;
	struct arena_mark mark;
	struct str first, second;

	arena_init(&a, 1 << 20);
	arena_init(&b, 1 << 20);
	first = arena_str(&b, STR("first"));
	arena_merge(&a, &b);
	mark = arena_mark(&a);
	second = arena_str(&b, STR("second"));
	arena_merge(&a, &b);
	arena_merge(&a, &b);
	arena_fini(&b);
	memset(arena_must(&a, 1008), 0xff, 1008);
	EXPECT(str_eq(second, STR("second")));
	EXPECT_EQ(a.used_bytes, 1040);
	arena_release(&a, mark);
	EXPECT(str_eq(first, STR("first")));
	EXPECT_EQ(a.used_bytes, 16);
	arena_fini(&a);
}
