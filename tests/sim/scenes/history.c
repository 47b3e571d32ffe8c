/* history.c - controllers that are restored from a backup. */
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/faults/rollback.h"
#include "tests/sim/scenes/lib/stage.h"

#define SESSIONS_MS 4000 /* long enough for a controller to fence every broker */

static const struct staging three = { .controllers = 3, .min_isr = 2 };

static struct controller_copy copy_of(struct stage *s, int who)
{
	return rollback_copy(s->cluster, who - C, false);
}

static void restore(struct stage *s, int who, struct controller_copy copy, bool is_forked)
{
	rollback_restore(s->cluster, who - C, copy, is_forked);
	start_node(s, who);
}

static const struct image *image_of(const struct stage *s, int who)
{
	return who >= C ? s->cluster->controllers[who - C]->controller->node->stable
			: s->cluster->broker[who]->broker->broker.shards[0]->image;
}

/* Afterwards another broker leads, in a later leader epoch. */
static int replace_leader(struct stage *s)
{
	int old = leader(s), next;

	kill_node(s, old);
	next = wait_new_leader(s, old);
	start_node(s, old);
	wait_isr(s, "XYZ");
	pass_ms(s, 100);
	return next;
}

static void expect_advice(struct stage *s, int who, const char *flag)
{
	char why[QUORUM_BEHIND_BYTES] = "";
	struct text t;

	text_init(&t, why, sizeof(why));
	expect(s,
	       stale_log_explain(s->cluster->controllers[who - C]->controller->node, &t) &&
		       strstr(why, "weir quorum recover") && strstr(why, flag),
	       "the controller to name the recovery command");
}

static void restore_all_and_recover(struct stage *s, int n_controllers)
{
	struct controller_copy copies[SIM_CONTROLLERS_MAX];
	int next;

	open_stage(s, &(struct staging){ .controllers = n_controllers, .min_isr = 2 });
	acked(s, "M1", ALL);
	for (int i = 0; i < n_controllers; i++)
		copies[i] = copy_of(s, C + i);
	next = replace_leader(s);
	acked(s, "M2", ALL);
	for (int i = 0; i < n_controllers; i++)
		restore(s, C + i, copies[i], true);
	pass_ms(s, SESSIONS_MS);
	expect(s, active(s) < 0, "no restored controller to decide");
	for (int i = 0; i < n_controllers; i++) {
		expect_advice(s, C + i, "--from-brokers");
		for (int32_t b = 0; b < image_of(s, C + i)->n_brokers; b++)
			expect(s, !image_of(s, C + i)->brokers[b]->is_fenced, "no broker fenced");
	}
	acked_by(s, "M3", ALL, next);
	rollback_recover(s->cluster, Z);
	wait_leader(s, next);
	wait_whole(s);
	acked(s, "M4", ALL);
	expect_everywhere(s, "M1 M2 M3 M4");
}

static void a_restored_controller_is_refused_and_recovered(struct stage *s)
{
	restore_all_and_recover(s, 1);
}

static void a_restored_quorum_is_refused_and_recovered(struct stage *s)
{
	restore_all_and_recover(s, 3);
}

/* Out of the brokers' reach it passes their offset, in the very epoch that they have seen. */
static void a_restored_controller_that_overtakes_is_refused(struct stage *s)
{
	struct controller_copy copy;
	int next;

	open_stage(s, &(struct staging){ .min_isr = 2 });
	acked(s, "M1", ALL);
	copy = copy_of(s, C);
	kill_node(s, C);
	start_node(s, C);
	pass_ms(s, 2000);
	next = leader(s);
	for (int b = X; b <= Z; b++)
		cut_off(s, b, C);
	restore(s, C, copy, true);
	pass_ms(s, SESSIONS_MS);
	expect(s,
	       image_of(s, C)->offset > image_of(s, X)->offset &&
		       image_of(s, C)->controller_epoch == image_of(s, X)->controller_epoch,
	       "a higher offset in the same epoch");
	mend_all(s);
	pass_ms(s, 2 * SESSIONS_MS);
	expect(s, active(s) < 0, "the restored controller to resign");
	acked_by(s, "M2", ALL, next);
	rollback_recover(s->cluster, X);
	wait_whole(s);
	expect_everywhere(s, "M1 M2");
}

static bool has_stray(const struct stage *s, int broker)
{
	const struct disk *d = stage_machine(s, broker)->disk;

	for (int i = 0; i < d->seen.n; i++)
		if (strstr(d->seen.v[i].path, "-stray/") && strstr(d->seen.v[i].path, ".log") &&
		    d->seen.v[i].inode->n > 0)
			return true;
	return false;
}

/* The copy has the only replica on X; it is on Y by now. */
static void restarted_brokers_keep_a_replica_that_old_metadata_lacks(struct stage *s)
{
	struct controller_copy copy;

	open_stage(s, &(struct staging){ .rf = 1 });
	acked(s, "M1", ALL);
	copy = copy_of(s, C);
	reassign(s, "Y");
	wait_gone(s, X);
	wait_leader(s, Y);
	acked(s, "M2", ALL);
	kill_node(s, C);
	for (int b = X; b <= Z; b++)
		kill_node(s, b);
	restore(s, C, copy, true);
	for (int b = X; b <= Z; b++)
		start_node(s, b);
	pass_ms(s, SESSIONS_MS);
	expect(s, !image_of(s, Y), "Y to refuse the metadata");
	expect_advice(s, C, "--accept-loss");
	s->cluster->world->after = NULL; /* the partition begins anew on X: no rule holds for it */
	rollback_recover(s->cluster, -1);
	pass_ms(s, SESSIONS_MS);
	expect(s, image_of(s, Y) != NULL, "Y to accept the recovered metadata");
	expect(s, has_stray(s, Y), "Y to keep its records");
}

/* The leader remembers how much it had, and stays the leader. */
static void a_restored_follower_catches_up(struct stage *s)
{
	struct controller_copy copy;
	int leads, restored;

	open_stage(s, &three);
	leads = wait_active(s, -1);
	restored = standby(s, leads);
	copy = copy_of(s, restored);
	(void)replace_leader(s);
	wait_whole(s);
	restore(s, restored, copy, false);
	wait_whole(s);
	expect(s, active(s) == leads, "no election");
	kill_node(s, leads);
	(void)wait_active(s, leads);
	(void)replace_leader(s);
	acked(s, "M1", ALL);
}

/* Together they are a majority, and neither has what the third one committed. */
static void a_restored_and_a_lagging_controller_elect_nobody(struct stage *s)
{
	struct controller_copy copy;
	int leads, restored, lags, next;

	open_stage(s, &three);
	leads = wait_active(s, -1);
	restored = standby(s, leads);
	lags = standby(s, restored);
	copy = copy_of(s, restored);
	kill_node(s, lags);
	next = replace_leader(s);
	kill_node(s, leads);
	restore(s, restored, copy, false);
	start_node(s, lags);
	pass_ms(s, SESSIONS_MS);
	expect(s, active(s) < 0, "no leader without the committed records");
	expect_advice(s, lags, "--from-brokers");
	acked_by(s, "M1", ALL, next);
	start_node(s, leads);
	wait_whole(s);
	acked(s, "M2", ALL);
	expect_everywhere(s, "M1 M2");
}

/* By its copy it needs nobody's vote. */
static void restore_former_sole_voter(struct stage *s, bool is_active)
{
	struct controller_copy copy;
	int sole, second, third;

	open_stage(s, &three);
	wait_whole(s);
	sole = wait_active(s, -1);
	second = standby(s, sole);
	third = standby(s, second);
	take_vote(s, second);
	take_vote(s, third);
	copy = copy_of(s, sole);
	give_vote(s, second);
	give_vote(s, third);
	if (!is_active) {
		kill_node(s, sole);
		(void)wait_active(s, sole);
		start_node(s, sole);
	}
	wait_whole(s);
	restore(s, sole, copy, false);
	pass_ms(s, SESSIONS_MS);
	wait_whole(s);
	(void)replace_leader(s);
	acked(s, "M1", ALL);
}

static void a_copy_of_a_sole_voter_does_not_elect_itself(struct stage *s)
{
	restore_former_sole_voter(s, true);
}

static void a_copy_of_a_sole_voter_follows_the_new_leader(struct stage *s)
{
	restore_former_sole_voter(s, false);
}

const struct scene history_scenes[] = {
	{ "a_restored_controller_is_refused_and_recovered",
	  a_restored_controller_is_refused_and_recovered },
	{ "a_restored_quorum_is_refused_and_recovered",
	  a_restored_quorum_is_refused_and_recovered },
	{ "a_restored_controller_that_overtakes_is_refused",
	  a_restored_controller_that_overtakes_is_refused },
	{ "restarted_brokers_keep_a_replica_that_old_metadata_lacks",
	  restarted_brokers_keep_a_replica_that_old_metadata_lacks },
	{ "a_restored_follower_catches_up", a_restored_follower_catches_up },
	{ "a_restored_and_a_lagging_controller_elect_nobody",
	  a_restored_and_a_lagging_controller_elect_nobody },
	{ "a_copy_of_a_sole_voter_does_not_elect_itself",
	  a_copy_of_a_sole_voter_does_not_elect_itself },
	{ "a_copy_of_a_sole_voter_follows_the_new_leader",
	  a_copy_of_a_sole_voter_follows_the_new_leader },
	{ 0 },
};
