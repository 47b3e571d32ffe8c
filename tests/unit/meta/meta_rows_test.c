#include "common/meta/meta_rows.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define ROWS_MAX 3000
#define VERSIONS 4

struct numbered {
	struct meta_row row;
	int32_t number;
};
struct version {
	struct meta_rows *table;
	int32_t numbers[ROWS_MAX], n;
};

static void insert_number(struct meta_rows **table, int32_t at, int32_t number)
{
	struct numbered *row = meta_row_new(sizeof(*row));

	row->number = number;
	meta_rows_insert(table, at, &row->row);
}

static void change_version(struct version *v, struct prng *prng, bool grows, int32_t number)
{
	int32_t at = (int32_t)prng_below(prng, (uint64_t)v->n + 1);
	size_t tail = (size_t)(v->n - at) * sizeof(*v->numbers);

	if (grows && v->n < ROWS_MAX) {
		insert_number(&v->table, at, number);
		memmove(v->numbers + at + 1, v->numbers + at, tail);
		v->numbers[at] = number;
		v->n++;
	} else if (at < v->n) {
		meta_rows_remove(&v->table, at);
		memmove(v->numbers + at, v->numbers + at + 1, tail - sizeof(*v->numbers));
		v->n--;
	}
}

static void check_version(const struct version *v)
{
	EXPECT_EQ(meta_rows_n(v->table), v->n);
	for (int32_t i = 0; i < v->n && !test_failed(); i++)
		EXPECT_EQ(((const struct numbered *)meta_rows_at(v->table, i))->number,
			  v->numbers[i]);
}

TEST(a_change_is_seen_by_its_own_version_alone)
{
	static struct version versions[VERSIONS];
	struct prng prng;

	prng_seed(&prng, 1);
	for (int32_t step = 0; step < 40000 && !test_failed(); step++) {
		bool grows = prng_below(&prng, 10) < (step / 10000 % 2 == 0 ? 8u : 1u);

		change_version(&versions[0], &prng, grows, step);
		if (step % 97 != 0)
			continue;
		struct version *kept = &versions[1 + prng_below(&prng, VERSIONS - 1)];
		check_version(kept);
		meta_rows_put(kept->table);
		*kept = versions[0];
		(void)meta_rows_get(kept->table);
	}
	for (int i = 0; i < VERSIONS; i++) {
		check_version(&versions[i]);
		meta_rows_put(versions[i].table);
	}
}

TEST(a_change_of_a_large_shared_table_copies_a_few_nodes)
{
	struct meta_rows *table = NULL, *before;
	uint64_t calls;

	for (int32_t i = 0; i < 100000; i++)
		insert_number(&table, i, i);
	before = meta_rows_get(table);
	calls = mem_calls();
	insert_number(&table, 50000, -1);
	EXPECT(mem_calls() - calls <= 10);
	meta_rows_put(before);
	meta_rows_put(table);
}

static int compare_number(const void *row, const void *number)
{
	return ((const struct numbered *)row)->number - *(const int32_t *)number;
}

TEST(a_search_gives_the_row_or_its_place)
{
	struct meta_rows *table = NULL;

	for (int32_t n = 0; n < ROWS_MAX && !test_failed(); n++) {
		for (int32_t key = n % 100 == 0 ? -1 : 2 * n - 1; key < 2 * n; key++) {
			int32_t at;
			const void *row = meta_rows_find(table, compare_number, &key, &at);

			EXPECT_EQ(at, (key + 1) / 2);
			EXPECT(row == (key % 2 == 0 ? meta_rows_at(table, at) : NULL));
		}
		insert_number(&table, n, 2 * n);
	}
	meta_rows_put(table);
}
