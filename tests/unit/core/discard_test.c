/* discard_test.c - the evidence that each removal requires, and that of a truncation. */
#include "broker/core/partition/discard_rule.h"
#include "broker/core/partition/divergence.h"
#include "tests/lib/test.h"

#define ALL_EVIDENCE (2 * EVIDENCE_AGREED_CONFIG - 1)

TEST(no_reason_is_enough_without_evidence_and_more_evidence_never_refuses)
{
	for (enum discard_reason r = 0; r < DISCARD_REASONS; r++) {
		EXPECT_EQ(discard_decide(r, 0), DISCARD_REFUSE);
		EXPECT(discard_decide(r, ALL_EVIDENCE) != DISCARD_REFUSE);
		for (unsigned e = 0; e <= ALL_EVIDENCE; e++) {
			if (discard_decide(r, e) == DISCARD_REFUSE)
				EXPECT(discard_missing_text(r, e)[0] != '\0');
			for (unsigned bit = 1; bit < ALL_EVIDENCE; bit *= 2)
				EXPECT(discard_decide(r, e | bit) >= discard_decide(r, e));
		}
	}
}

TEST(time_needs_the_clock_and_size_does_not)
{
	EXPECT_EQ(discard_decide(DISCARD_RETENTION_TIME, EVIDENCE_AGREED_CONFIG), DISCARD_REFUSE);
	EXPECT_EQ(discard_decide(DISCARD_EXPIRED, EVIDENCE_AGREED_CONFIG), DISCARD_REFUSE);
	EXPECT_EQ(discard_decide(DISCARD_RETENTION_SIZE, EVIDENCE_AGREED_CONFIG), DISCARD_AT_ONCE);
}

/* Replica 2 has offsets 0 to 4 of epoch 1 and 5 to 9 of epoch 3, committed below 8. */
struct rig {
	struct replica replica;
	struct epoch_cache epochs;
	struct image_partition metadata;
	struct divergence_facts facts;
};

static void init_rig(struct rig *r)
{
	*r = (struct rig){ .facts = { &r->replica, &r->epochs, &r->metadata, 0 } };
	replica_init(&r->replica, 2, 1000);
	replica_load(&r->replica, 0, 8, 10);
	epoch_cache_init(&r->epochs);
	epoch_cache_assign(&r->epochs, 1, 0);
	epoch_cache_assign(&r->epochs, 3, 5);
}

TEST(only_a_loss_accepted_after_the_records_lets_a_follower_truncate_them)
{
	struct rig r;

	init_rig(&r);
	EXPECT_EQ(divergence_evidence(&r.facts, 8), EVIDENCE_UNCOMMITTED);
	EXPECT_EQ(divergence_evidence(&r.facts, 7), 0);
	r.metadata.unverified_epoch = 4;
	EXPECT_EQ(divergence_evidence(&r.facts, 7), 0);
	EXPECT_EQ(divergence_evidence(&r.facts, 8), EVIDENCE_UNCLEAN_ELECTION);
	r.metadata.loss_epoch = 3;
	EXPECT_EQ(divergence_evidence(&r.facts, 2), 0);
	r.metadata.loss_epoch = 4;
	EXPECT_EQ(divergence_evidence(&r.facts, 2), EVIDENCE_UNCLEAN_ELECTION);
	r.metadata.elr = (struct image_ids){ .v = { 2 }, .n = 1 };
	EXPECT_EQ(divergence_evidence(&r.facts, 2), 0);
	epoch_cache_fini(&r.epochs);
}

TEST(a_leader_resigns_only_to_a_log_that_contains_its_own)
{
	struct rig r;

	init_rig(&r);
	EXPECT(!divergence_favours_follower(&r.facts, 12, 3));
	r.metadata.unverified_epoch = 5;
	epoch_cache_assign(&r.epochs, 5, 10);
	EXPECT(divergence_favours_follower(&r.facts, 12, 3));
	EXPECT(!divergence_favours_follower(&r.facts, 10, 3));
	EXPECT(!divergence_favours_follower(&r.facts, 12, 1));
	EXPECT(!divergence_favours_follower(&r.facts, 12, 4));
	r.replica.log_end = 11;
	EXPECT(!divergence_favours_follower(&r.facts, 12, 3));
	epoch_cache_fini(&r.epochs);
}

TEST(a_replica_that_is_only_behind_has_missed_no_tombstone)
{
	struct rig r;

	init_rig(&r);
	EXPECT(!divergence_missed_tombstones(&r.facts, 10, 0));
	EXPECT(divergence_missed_tombstones(&r.facts, 11, 0));
	EXPECT(!divergence_missed_tombstones(&r.facts, 11, 11));
	r.metadata.isr = (struct image_ids){ .v = { 2 }, .n = 1 };
	EXPECT(!divergence_missed_tombstones(&r.facts, 11, 0));
	epoch_cache_fini(&r.epochs);
}

TEST(a_copy_without_committed_records_may_have_missed_tombstones_of_its_source)
{
	struct rig r;

	init_rig(&r);
	EXPECT(!divergence_missed_source_tombstones(&r.facts, 8, 11));
	r.metadata.mirroring.is_copy = true;
	EXPECT(divergence_missed_source_tombstones(&r.facts, 8, 11));
	EXPECT(!divergence_missed_source_tombstones(&r.facts, 7, 11));
	EXPECT(!divergence_missed_source_tombstones(&r.facts, 8, 10));
	r.facts.checkpointed_high_watermark = 9;
	EXPECT(!divergence_missed_source_tombstones(&r.facts, 8, 11));
	r.facts.checkpointed_high_watermark = 0;
	r.metadata.elr = (struct image_ids){ .v = { 2 }, .n = 1 };
	EXPECT(!divergence_missed_source_tombstones(&r.facts, 8, 11));
	epoch_cache_fini(&r.epochs);
}
