/* The states of a mirror's topics: every transition from every state, and random histories.
 * ctlworld checks the image after each record, so no copy is writable even between two of them. */
#include "common/base/prng.h"
#include "tests/lib/test.h"
#include "tests/unit/controller/mirrorkit.h"

#define SEEDS 60
#define STEPS 250

/* A letter for each MirrorTopicState, by its number; 'o' is an ordinary topic. */
static const char letters[] = "oapdsPfFDS";

static char get_state(struct ctlworld *w)
{
	const struct image_topic *t = kit_topic(w, "t");

	return letters[t->mirror != NULL ? t->mirror->state : 0];
}

/* Starts a cluster whose topic t is in that state. */
static void reach_state(struct ctlworld *w, char state)
{
	kit_start(w);
	EXPECT_OK(kit_create_mirror(w, "m"));
	EXPECT_OK(strchr("oS", state) ? kit_create_topic(w, "t") : kit_create_copy(w, "m", "t"));
	if (state == 'S')
		EXPECT_OK(kit_alter_topic(w, "m", KIT_ACTION(SEAL), "t", NULL));
	if (state == 'p')
		EXPECT_OK(kit_alter_topic(w, "m", KIT_ACTION(PAUSE), "t", NULL));
	if (strchr("dsP", state))
		EXPECT_OK(kit_alter_topic(w, "m", KIT_ACTION(PROMOTE), "t", NULL));
	if (strchr("sP", state))
		EXPECT_OK(kit_set_state(w, "m", "t", MIRROR_STATE(STOPPING)));
	if (strchr("fF", state))
		EXPECT_OK(kit_alter_topic(w, "m", KIT_ACTION(FAIL_OVER), "t", NULL));
	if (strchr("PFD", state))
		EXPECT_OK(kit_set_state(
			w, "m", "t", (Weir__MirrorTopicState)(strchr(letters, state) - letters)));
	EXPECT_EQ(get_state(w), state);
}

/* Each row has the state afterwards for each of `letters` before; '-': refused. */
static void check_row(const char *row, bool is_operator, int what)
{
	for (int i = 0; letters[i] != '\0'; i++) {
		struct ctlworld w;
		int64_t n_log;
		int32_t code;

		reach_state(&w, letters[i]);
		n_log = w.n_log;
		code = is_operator ? kit_alter_topic(&w, "m", (Weir__AlterMirrorTopics__Action)what,
						     "t", NULL)
				   : kit_set_state(&w, "m", "t", (Weir__MirrorTopicState)what);
		if ((code != KERR_NONE ? '-' : get_state(&w)) != row[i] ||
		    (code != KERR_NONE && w.n_log != n_log))
			FAIL("request %d in state %c: code %d, state %c", what, letters[i], code,
			     get_state(&w));
		kit_end(&w);
	}
}

TEST(an_operator_can_make_exactly_these_transitions)
{
	/*         oapdsPfFDS */
	check_row("-pp-------", true, KIT_ACTION(PAUSE));
	check_row("-aaaa-----", true, KIT_ACTION(RESUME));
	check_row("-d-dsP-F--", true, KIT_ACTION(PROMOTE));
	check_row("-ffffPfFfo", true, KIT_ACTION(FAIL_OVER));
	check_row("S----S-S-S", true, KIT_ACTION(SEAL));
	check_row("o----P-F-o", true, KIT_ACTION(UNSEAL));
	check_row("-a-------a", true, KIT_ACTION(REJOIN));
}

TEST(the_manager_can_make_exactly_these_transitions)
{
	/*         oapdsPfFDS */
	check_row("---aa---a-", false, MIRROR_STATE(ACTIVE));
	check_row("----------", false, MIRROR_STATE(PAUSED));
	check_row("----d-----", false, MIRROR_STATE(DRAINING));
	check_row("---s------", false, MIRROR_STATE(STOPPING));
	check_row("----P-----", false, MIRROR_STATE(PROMOTED));
	check_row("----------", false, MIRROR_STATE(FAILING_OVER));
	check_row("------F---", false, MIRROR_STATE(FAILED_OVER));
	check_row("-DDDD-----", false, MIRROR_STATE(DETACHED));
	check_row("----------", false, MIRROR_STATE(SEALED));
}

TEST(a_mirror_is_deleted_only_when_all_its_topics_are_writable)
{
	for (int i = 0; letters[i] != '\0'; i++) {
		bool is_writable = strchr("oPF", letters[i]) != NULL;
		struct ctlworld w;

		reach_state(&w, letters[i]);
		EXPECT_EQ(kit_alter_mirror(&w, WEIR__ALTER_MIRROR__ACTION__DELETE, kit_mirror("m")),
			  is_writable ? KERR_NONE : KERR_POLICY_VIOLATION);
		EXPECT_EQ(get_state(&w), is_writable ? 'o' : letters[i]);
		EXPECT_EQ(meta_rows_n(w.ctl.image->mirrors), !is_writable);
		kit_end(&w);
	}
}

TEST(a_deleted_topic_comes_back_only_if_it_was_detached_or_the_pattern_is_given_again)
{
	for (int i = 1; letters[i] != '\0'; i++) {
		bool is_allowed = strchr("pPFD", letters[i]) != NULL;
		struct ctlworld w;

		reach_state(&w, letters[i]);
		EXPECT_EQ(kit_delete_topic(&w, "t"),
			  is_allowed ? KERR_NONE : KERR_POLICY_VIOLATION);
		if (is_allowed) {
			EXPECT_EQ(kit_create_copy(&w, "m", "t"),
				  letters[i] == 'D' ? KERR_NONE : KERR_POLICY_VIOLATION);
			EXPECT_OK(kit_alter_mirror(&w, WEIR__ALTER_MIRROR__ACTION__UPDATE,
						   kit_mirror("m")));
			EXPECT_OK(kit_create_copy(&w, "m", "t"));
		}
		kit_end(&w);
	}
}

/* ---- random histories ------------------------------------------------------------------------ */

static int32_t pick(struct prng *p, int32_t n)
{
	return (int32_t)prng_below(p, (uint64_t)n);
}

static void act_as_broker(struct ctlworld *w, struct prng *p, const char *mirror, const char *topic)
{
	const struct image_topic *t = kit_topic(w, topic);
	struct kit_change c;

	kit_prepare(w, &c, (Weir__MirrorTopicChange__Kind)(1 + pick(p, 6)), topic);
	c.create.partitions = 1 + pick(p, 4);
	c.ends[0].source_epoch = pick(p, 5000);
	c.ends[0].highest_producer_id = pick(p, 100000);
	if (c.m.kind == KIT_KIND(RAISE_EPOCHS) && t != NULL) {
		c.m.n_partitions = 1;
		(void)kit_sync_from(w, i32_max(image_partition(t, 0)->leader, 1), mirror, &c);
		return;
	}
	if (t != NULL && t->mirror != NULL && prng_chance(p, 1, 2)) {
		c.m.kind = KIT_KIND(SET_STATE);
		c.m.state = (Weir__MirrorTopicState)(t->mirror->state + 1); /* the usual next one */
	} else {
		c.m.state = (Weir__MirrorTopicState)pick(p, 11);
	}
	c.m.has_state = true;
	(void)kit_sync(w, mirror, &c);
}

static void take_step(struct ctlworld *w, struct prng *p)
{
	const char *mirror = prng_chance(p, 5, 6) ? "m" : "n", *topic = pick(p, 2) ? "t" : "u";
	Weir__MirrorPartitionOrder order = WEIR__MIRROR_PARTITION_ORDER__INIT;
	Weir__MirrorRecord record = kit_mirror(mirror);
	int32_t choice = pick(p, 20);
	bool has_topic = pick(p, 4), has_order = pick(p, 2), is_fenced = !pick(p, 3);

	order.has_truncate_offset = pick(p, 2);
	order.truncate_offset = pick(p, 3);
	order.gap_end = pick(p, 3);
	record.has_is_ended = record.has_follows_deletions = record.follows_deletions = true;
	if (choice < 9)
		act_as_broker(w, p, mirror, topic);
	else if (choice < 15)
		(void)kit_alter_topic(w, mirror, (Weir__AlterMirrorTopics__Action)(1 + pick(p, 7)),
				      has_topic ? topic : NULL, has_order ? &order : NULL);
	else if (choice < 17)
		(void)kit_alter_mirror(w, (Weir__AlterMirror__Action)(1 + pick(p, 3)), record);
	else if (choice < 18)
		(void)(pick(p, 4) ? kit_delete_topic(w, topic) : kit_create_topic(w, topic));
	else
		ctlworld_broker(w, is_fenced ? CTL_FENCE : CTL_UNFENCE, 1 + pick(p, 3), "test");
}

static void check_step(const struct image_topic *was, const struct image_topic *t)
{
	char state = letters[t->mirror != NULL ? t->mirror->state : 0];

	if (was->mirror != NULL && t->mirror != NULL && was->mirror->state != t->mirror->state)
		EXPECT(t->mirror->generation > was->mirror->generation);
	for (int32_t i = 0; i < t->n_partitions; i++)
		EXPECT_EQ(image_partition(t, i)->mirroring.is_copy, strchr("apdsD", state) != NULL);
	for (int32_t i = 0; i < was->n_partitions; i++) {
		const struct image_partition *a = image_partition(was, i),
					     *b = image_partition(t, i);

		EXPECT(b->mirroring.order_epoch >= a->mirroring.order_epoch);
		EXPECT(b->mirroring.order_epoch <= b->leader_epoch);
		if (a->mirroring.is_copy && !b->mirroring.is_copy)
			EXPECT(b->leader_epoch >= a->leader_epoch + MIRROR_EPOCH_JUMP);
		if (strchr("PF", state))
			EXPECT_EQ(b->mirroring.copied_end, 50);
	}
}

TEST(random_histories_keep_the_invariants_and_reach_every_state)
{
	int reached[sizeof(letters) - 1] = { 0 };

	for (uint64_t seed = 1; seed <= SEEDS && !test_failed(); seed++) {
		struct ctlworld w;
		struct prng p;

		kit_start(&w);
		prng_seed(&p, seed);
		for (int step = 0; step < STEPS; step++) {
			struct image *before = image_clone(w.ctl.image);

			take_step(&w, &p);
			for (int32_t i = 0; i < w.ctl.image->n_topics; i++) {
				const struct image_topic *t = image_topic_at(w.ctl.image, i);
				const struct image_topic *was = image_topic_by_id(before, t->id);

				check_step(was != NULL ? was : t, t);
				reached[t->mirror != NULL ? t->mirror->state : 0]++;
			}
			image_put(before);
		}
		kit_end(&w);
		if (test_failed())
			FAIL("seed %d", (int)seed);
	}
	for (size_t i = 0; i < ARRAY_LEN(reached); i++)
		if (reached[i] == 0)
			FAIL("state %c was never reached", letters[i]);
}
