#include "common/base/prng.h"
#include "common/meta/image.h"
#include "tests/lib/image_compare.h"
#include "tests/lib/test.h"

#define STEPS 60

static void append(struct image *im, Weir__LeaderRecord *leader)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;

	m.body_case = WEIR__METADATA_RECORD__BODY_LEADER;
	m.leader = leader;
	EXPECT_OK(image_apply(im, &m));
	im->offset++;
}

/* `by` writes the record; `im` gets it.  p NULL: an older controller, which writes no term. */
static void elect_on(struct image *im, const struct image *by, struct prng *p)
{
	Weir__LeaderRecord m = WEIR__LEADER_RECORD__INIT;
	struct arena mem;

	arena_init(&mem, 1 << 20);
	m.epoch = by->controller_epoch + 1;
	if (p)
		history_begin_term(by, prng_u64(p), &mem, &m);
	append(im, &m);
	arena_fini(&mem);
}

static void elect(struct image *im, struct prng *p)
{
	elect_on(im, im, p);
}

static void advance(struct image *im, struct prng *p)
{
	if (prng_chance(p, 1, 3))
		elect(im, p);
	else
		im->offset += 1 + (int64_t)prng_below(p, 3);
}

static void apply_record(void *im, const Weir__MetadataRecord *m)
{
	EXPECT_OK(image_apply(im, m));
}

static struct image *snapshot_of(const struct image *from)
{
	struct image *im = image_new();

	image_dump(from, apply_record, im);
	im->offset = from->offset;
	EXPECT(image_equal(im, from));
	return im;
}

/* Positions up to the backup lie in both histories, later ones in their own alone. */
TEST(a_restored_history_has_exactly_the_positions_up_to_its_backup)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct history_position seen[STEPS];
		struct image *im = image_new(), *restored = NULL, *sent;
		struct prng p;
		int backup;

		prng_seed(&p, seed);
		backup = (int)prng_below(&p, STEPS);
		elect(im, &p);
		for (int i = 0; i < STEPS; i++) {
			advance(im, &p);
			seen[i] = history_position_of(im);
			if (i == backup)
				restored = snapshot_of(im);
		}
		if (prng_chance(&p, 3, 4)) {
			elect(restored, &p);
			for (uint64_t n = prng_below(&p, STEPS); n > 0; n--)
				advance(restored, &p);
		}
		sent = snapshot_of(restored);
		for (int i = 0; i < STEPS; i++) {
			EXPECT_EQ(history_judge(im, seen[i]), HISTORY_CONTINUES);
			EXPECT_EQ(history_is_refused(history_judge(sent, seen[i])), i > backup);
		}
		image_put(im);
		image_put(restored);
		image_put(sent);
	}
}

TEST(a_position_before_the_remembered_terms_is_accepted_without_proof)
{
	struct image *im = image_new();
	struct history_position seen;
	struct prng p;

	prng_seed(&p, 1);
	elect(im, &p);
	seen = history_position_of(im);
	for (int i = 1; i < HISTORY_TERMS_MAX; i++)
		elect(im, &p);
	EXPECT_EQ(history_judge(im, seen), HISTORY_CONTINUES);
	elect(im, &p);
	EXPECT_EQ(history_judge(im, seen), HISTORY_UNPROVEN);
	EXPECT_EQ(history_judge(im, (struct history_position){ 0 }), HISTORY_UNPROVEN);
	image_put(im);
}

TEST(older_and_newer_controllers_in_any_order_are_never_refused)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct history_position seen[STEPS];
		struct image *im = image_new();
		struct prng p;

		prng_seed(&p, seed);
		for (int i = 0; i < STEPS; i++) {
			elect(im, prng_chance(&p, 1, 4) ? NULL : &p);
			im->offset += (int64_t)prng_below(&p, 3);
			if (prng_chance(&p, 1, 8)) /* an older one's snapshot */
				im->history.n_terms = 0;
			seen[i] = history_position_of(im);
			if (prng_chance(&p, 1, 4)) /* an older broker */
				seen[i].term_id = 0;
			for (int k = 0; k <= i; k++)
				EXPECT(!history_is_refused(history_judge(im, seen[k])));
		}
		im->offset = seen[STEPS - 1].offset - 1;
		EXPECT_EQ(history_judge(im, seen[STEPS - 1]), HISTORY_OLDER);
		image_put(im);
	}
}

TEST(a_recovery_replaces_only_positions_below_all_its_numbers)
{
	const struct history_position below = { 50, 5, 7, 20, 3000 };
	struct history_position above[] = { below, below, below, below };
	struct image *im = image_new(), *sent;
	struct prng p;

	prng_seed(&p, 1);
	im->history.recovered = (struct history_position){ 1000, 100, 0, 100, 10000 };
	im->offset = 1000;
	im->controller_epoch = 100;
	im->next_producer_id = 10000;
	elect(im, &p);
	sent = snapshot_of(im);
	EXPECT_EQ(history_judge(sent, below), HISTORY_RECOVERED);
	EXPECT_EQ(history_judge(sent, history_position_of(im)), HISTORY_CONTINUES);
	above[0].offset = 1001;
	above[1].epoch = 101;
	above[2].highest_epoch = 100;
	above[3].next_producer_id = 10001;
	for (size_t i = 0; i < ARRAY_LEN(above); i++)
		EXPECT(history_is_refused(history_judge(sent, above[i])));
	image_put(im);
	image_put(sent);
}

/* Two controllers led the same epoch, and raft appends the next term of one to the other's log. */
TEST(a_spliced_history_continues_neither)
{
	struct image *a = image_new(), *b;
	struct prng p, same;

	prng_seed(&p, 1);
	elect(a, &p);
	b = snapshot_of(a);
	elect(a, &p);
	elect(b, &p);
	same = p;
	elect_on(b, a, &same);
	elect(a, &p);
	EXPECT_EQ(history_judge(b, history_position_of(a)), HISTORY_DIVERGED);
	image_put(a);
	image_put(b);
}
