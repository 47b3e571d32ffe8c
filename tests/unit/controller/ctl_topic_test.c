#include "common/base/prng.h"
#include "tests/lib/test.h"
#include "tests/unit/controller/mirrorkit.h"

#define LENGTH_MAX 6

static bool is_taken_in_any_spelling(const struct image *im, const char *name)
{
	for (int32_t i = 0; i < im->n_topics; i++) {
		struct str other = image_topic_at(im, i)->name;
		size_t n = 0;

		while (n < other.n && name[n] &&
		       (name[n] == other.at[n] ||
			(strchr("._", name[n]) && strchr("._", other.at[n]))))
			n++;
		if (n == other.n && !name[n])
			return true;
	}
	return false;
}

TEST(names_that_differ_only_in_dots_and_underscores_collide)
{
	int32_t n_collisions = 0;
	struct ctlworld w;
	struct prng prng;

	prng_seed(&prng, 1);
	kit_start(&w);
	for (int i = 0; i < 600 && !test_failed(); i++) {
		char name[LENGTH_MAX + 2] = "t";
		enum kerr expected = KERR_NONE;

		for (uint64_t n = 1 + prng_below(&prng, LENGTH_MAX); n > 0; n--)
			name[n] = "._-a"[prng_below(&prng, 4)];
		if (image_topic_named(w.ctl.image, str_of(name)))
			expected = KERR_TOPIC_ALREADY_EXISTS;
		else if (is_taken_in_any_spelling(w.ctl.image, name))
			expected = KERR_INVALID_TOPIC_EXCEPTION;
		n_collisions += expected == KERR_INVALID_TOPIC_EXCEPTION;
		EXPECT_EQ(kit_create_topic(&w, name), expected);
	}
	EXPECT(n_collisions > 50);
	kit_end(&w);
}
