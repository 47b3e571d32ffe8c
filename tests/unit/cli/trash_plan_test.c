/* Only replicas with every committed record become holders; parts of a log join without a gap. */
#include "controller/cli/model/trash/trash_plan.h"

#include "broker/shard/trash/trash_manifest.h"
#include "common/base/prng.h"
#include "common/base/uuid_pb.h"
#include "common/meta/deleted_cuts.h"
#include "tests/lib/test.h"

#define BROKERS 3
#define COPIES_MAX 12

struct fixture {
	struct arena mem;
	struct image *image;
	Weir__TrashEntry entries[COPIES_MAX];
	struct trash_copy copies[COPIES_MAX];
	int32_t n;
};
static const struct uuid topic_id = { { 7 } };
static int32_t replicas[BROKERS] = { 1, 2, 3 };

static void set_up(struct fixture *f, int32_t fenced)
{
	*f = (struct fixture){ .image = image_new() };
	arena_init(&f->mem, 1 << 20);
	for (int32_t id = 1; id <= BROKERS; id++) {
		Weir__MetadataRecord r = WEIR__METADATA_RECORD__INIT;
		Weir__BrokerRecord b = WEIR__BROKER_RECORD__INIT;

		b.id = id;
		b.incarnation = uuid_bytes(&topic_id);
		b.has_fenced = true;
		b.fenced = id == fenced;
		r.body_case = WEIR__METADATA_RECORD__BODY_BROKER;
		r.broker = &b;
		EXPECT_EQ(image_apply(f->image, &r), ERR_OK);
	}
}

static void tear_down(struct fixture *f)
{
	arena_fini(&f->mem);
	image_put(f->image);
}

static Weir__TrashEntry *add_entry(struct fixture *f, int32_t broker, Weir__TrashReason reason,
				   int64_t start, int64_t end)
{
	Weir__TrashEntry *e = &f->entries[f->n];

	weir__trash_entry__init(e);
	e->directory = e->topic = (char *)(uintptr_t)arena_printf(&f->mem, "%d", f->n).at;
	e->reason = reason;
	e->topic_id = uuid_bytes(&topic_id);
	e->start = start;
	e->end = end;
	e->replicas = replicas;
	e->n_replicas = BROKERS;
	f->copies[f->n++] = (struct trash_copy){ broker, e };
	return e;
}

static struct trash_partition_plan plan_only_item(struct fixture *f)
{
	struct trash_item *items;

	EXPECT_EQ(trash_plan_items(&f->mem, f->copies, f->n, &items), 1);
	return trash_plan_partition(&f->mem, items, 0, f->image);
}

/* Brokers 1 to n_in_sync were in sync; the others believe they were, at an older epoch, and may
 * have longer logs. */
TEST(a_replica_that_was_out_of_sync_is_a_holder_only_with_a_warning)
{
	struct prng prng;

	prng_seed(&prng, 1);
	for (int round = 0; round < 500; round++) {
		int32_t n_in_sync = 1 + (int32_t)prng_below(&prng, BROKERS), n_usable = 0;
		int32_t fenced = (int32_t)prng_below(&prng, BROKERS + 1);
		struct trash_partition_plan plan;
		struct fixture f;

		set_up(&f, fenced);
		for (int32_t id = 1; id <= BROKERS; id++) {
			Weir__TrashEntry *e =
				add_entry(&f, id, WEIR__TRASH_REASON__TRASH_TOPIC_DELETED, 0,
					  95 + (int64_t)prng_below(&prng, 20));
			bool is_in_sync = id <= n_in_sync;

			e->epoch = is_in_sync ? 5 : 4;
			e->high_watermark = is_in_sync ? 100 : 50;
			e->complete = replicas;
			e->n_complete = is_in_sync ? (size_t)n_in_sync : BROKERS;
			n_usable += is_in_sync && id != fenced && e->end >= 100;
		}
		plan = plan_only_item(&f);
		EXPECT_EQ(plan.may_lack_records, n_usable == 0);
		EXPECT_EQ(plan.n_holders, i32_max(n_usable, 1));
		for (int32_t i = 0; i < plan.n_holders; i++) {
			EXPECT(plan.holders[i].broker != fenced);
			EXPECT(plan.holders[i].end <= plan.holders[0].end);
			EXPECT(n_usable == 0 || plan.holders[i].broker <= n_in_sync);
		}
		tear_down(&f);
	}
}

TEST(a_copy_from_an_earlier_deletion_is_no_holder)
{
	struct trash_partition_plan plan;
	struct fixture f;

	set_up(&f, 0);
	for (int32_t id = 1; id <= 2; id++) {
		Weir__TrashEntry *e =
			add_entry(&f, id, WEIR__TRASH_REASON__TRASH_TOPIC_DELETED, 0, 30 - id);

		e->epoch = id == 1 ? 3 : 3 + TRASH_EPOCH_GAP;
		e->complete = replicas;
		e->n_complete = BROKERS;
	}
	plan = plan_only_item(&f);
	EXPECT_EQ(plan.n_holders, 1);
	EXPECT_EQ(plan.holders[0].broker, 2);
	tear_down(&f);
}

TEST(incomplete_replicas_are_ranked_by_their_logs_and_not_by_their_metadata)
{
	static const struct {
		int32_t epoch, log_epoch;
		int64_t start, end;
	} better_and_worse[][2] = {
		{ { 4, 2, 0, 500 }, { 9, -1, 0, 0 } },     /* a move has just added one */
		{ { 4, 2, 0, 500 }, { 9, 2, 0, 20 } },     /* and copied a little */
		{ { 4, 3, 0, 100 }, { 9, 2, 0, 500 } },    /* a former leader's tail */
		{ { 9, -1, 900, 900 }, { 4, 2, 0, 500 } }, /* all were trimmed since */
		{ { 4 + TRASH_EPOCH_GAP, 2, 0, 20 }, { 4, 2, 0, 500 } }, /* an earlier deletion */
	};

	for (size_t i = 0; i < ARRAY_LEN(better_and_worse); i++)
		for (int32_t better = 1; better <= 2; better++) {
			struct fixture f;

			set_up(&f, 0);
			for (int32_t id = 1; id <= 2; id++) {
				int k = id != better;
				Weir__TrashEntry *e = add_entry(
					&f, id, WEIR__TRASH_REASON__TRASH_TOPIC_DELETED,
					better_and_worse[i][k].start, better_and_worse[i][k].end);

				e->epoch = better_and_worse[i][k].epoch;
				e->has_log_epoch = true;
				e->log_epoch = better_and_worse[i][k].log_epoch;
			}
			EXPECT_EQ(plan_only_item(&f).holders[0].broker, better);
			tear_down(&f);
		}
}

TEST(a_lone_entry_is_complete_only_if_the_metadata_agrees)
{
	for (int32_t n_complete = 1; n_complete <= 2; n_complete++)
		for (int32_t cut_epoch = 0; cut_epoch <= 1; cut_epoch++) {
			struct log_cuts cuts = { .n = 1, .epochs = { cut_epoch } };
			Weir__LogCuts message = log_cuts_make_message(&cuts);
			Weir__DeletedCuts deleted = WEIR__DELETED_CUTS__INIT;
			Weir__TrashEntry *e;
			struct fixture f;

			set_up(&f, 1);
			e = add_entry(&f, 2, WEIR__TRASH_REASON__TRASH_TOPIC_DELETED, 0, 30);
			e->complete = deleted.complete = replicas;
			e->n_complete = BROKERS;
			deleted.n_complete = (size_t)n_complete;
			deleted.topic_id = e->topic_id;
			deleted.cuts = &message;
			EXPECT_OK(deleted_cuts_apply(&f.image->deleted_cuts, &deleted));
			EXPECT_EQ(plan_only_item(&f).may_lack_records,
				  n_complete < 2 || cut_epoch > 0);
			tear_down(&f);
		}
}

TEST(the_epoch_of_the_log_tells_whether_it_missed_a_cut)
{
	for (int32_t log_epoch = 2; log_epoch <= 3; log_epoch++) {
		struct log_cuts cuts = { .n = 1, .epochs = { 3 }, .offsets = { 10 } };
		Weir__LogCuts message = log_cuts_make_message(&cuts);
		Weir__DeletedCuts deleted = WEIR__DELETED_CUTS__INIT;
		Weir__TrashEntry *e;
		struct fixture f;

		set_up(&f, 1);
		e = add_entry(&f, 2, WEIR__TRASH_REASON__TRASH_TOPIC_DELETED, 0, 30);
		e->epoch = 9;
		e->log_epoch = log_epoch;
		deleted.topic_id = e->topic_id;
		deleted.cuts = &message;
		EXPECT_OK(deleted_cuts_apply(&f.image->deleted_cuts, &deleted));
		EXPECT_EQ(plan_only_item(&f).holders[0].cut, log_epoch < 3 ? 10 : INT64_MAX);
		tear_down(&f);
	}
}

TEST(the_longest_run_of_trims_without_a_gap_is_restored)
{
	static const int64_t rows[][3] = { { 1, 0, 10 },  { 1, 20, 45 }, { 2, 30, 40 },
					   { 2, 10, 30 }, { 2, 12, 20 }, { 2, 41, 50 } };
	struct trash_partition_plan plan;
	struct fixture f;

	set_up(&f, 0);
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		add_entry(&f, (int32_t)rows[i][0], WEIR__TRASH_REASON__TRASH_TRIMMED, rows[i][1],
			  rows[i][2]);
	plan = plan_only_item(&f);
	EXPECT_EQ(plan.n_holders, 1);
	EXPECT_EQ(plan.holders[0].start, 10);
	EXPECT_EQ(plan.holders[0].end, 40);
	EXPECT_EQ(plan.holders[0].n_directories, 2);
	tear_down(&f);
}

TEST(entries_of_earlier_releases_keep_their_ids)
{
	struct trash_item *items;
	struct fixture f;

	set_up(&f, 0);
	add_entry(&f, 1, WEIR__TRASH_REASON__TRASH_TOPIC_DELETED, 0, 9)->has_log_epoch = true;
	add_entry(&f, 1, WEIR__TRASH_REASON__TRASH_TRIMMED, 0, 3)->time_ms = 1;
	add_entry(&f, 1, WEIR__TRASH_REASON__TRASH_TRUNCATED, 5, 9)->time_ms = 2;
	add_entry(&f, 1, WEIR__TRASH_REASON__TRASH_TRUNCATED, 5, 7)->time_ms = 3;
	f.entries[3].has_log_epoch = true;
	EXPECT_EQ(trash_plan_items(&f.mem, f.copies, f.n, &items), 4);
	EXPECT_Z(items[0].id, "7c5369a5");
	EXPECT_Z(items[1].id, "41f5b96e");
	EXPECT_Z(items[2].id, "6f3f3779");
	EXPECT(strcmp(items[2].id, items[3].id) != 0);
	tear_down(&f);
}

TEST(a_manifest_that_is_cut_or_changed_is_none)
{
	Weir__TrashEntry *whole;
	struct fixture f;
	uint8_t *at;
	size_t n;

	set_up(&f, 0);
	at = trash_manifest_encode(add_entry(&f, 1, WEIR__TRASH_REASON__TRASH_TRIMMED, 3, 9), &n);
	whole = trash_manifest_decode(at, n);
	EXPECT(whole && whole->start == 3 && whole->end == 9);
	for (size_t i = 0; i < n; i++) {
		EXPECT(!trash_manifest_decode(at, i));
		at[i] ^= 1;
		EXPECT(!trash_manifest_decode(at, n));
		at[i] ^= 1;
	}
	trash_manifest_free(whole);
	mem_free(at);
	tear_down(&f);
}
