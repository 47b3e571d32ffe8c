/* mirror.c - the hard cases of mirroring, between the two sites of tests/sim/mirror/sites.h.
 *
 * The clients of both sites work on by themselves, and the ledger checks every replica. */
#include "common/meta/mirror_status.h"
#include "tests/sim/mirror/mirror_run.h"
#include "tests/sim/mirror/site_faults.h"
#include "tests/sim/mirror/site_operator.h"
#include "tests/sim/scenes/lib/stage.h"

#define WAIT_UNTIL(all, condition)                                                                 \
	for (int64_t since_us = (all)->world->now_us; !(condition);)                               \
	sites_wait(all, since_us, "never " #condition)

static struct site_log *log_of(struct site *s, int kind)
{
	return &s->log[kind * SITE_PARTITIONS];
}

static int64_t end_of(const struct site_log *l)
{
	return site_log_leader(l) ? site_log_leader(l)->replica.high_watermark : -1;
}

static bool has_open_transaction(const struct site_log *l)
{
	return site_log_leader(l) && producers_first_open(&site_log_leader(l)->producers) >= 0;
}

static struct sim_node *leader_of(const struct site_log *l)
{
	return l->site->cluster->broker[site_log_decided(l)->leader - 1];
}

static struct sites *open_mirror(struct stage *s, struct site_options options)
{
	struct sites *all = sites_open(s->cluster, &options);

	operator_create_mirror(all);
	for (int i = 0; i < SITE_LOGS; i++)
		WAIT_UNTIL(all, end_of(&all->copy->log[i]) > 0);
	return all;
}

static copy_status wait_for_state(struct site_log *l, enum mirror_partition_state state)
{
	copy_status status;

	WAIT_UNTIL(l->site->sites, operator_get_status(l, &status) && status.state == (int)state);
	return status;
}

/* Returns a partition of the copy in which a transaction stays open. */
static struct site_log *hold_transaction(struct sites *all)
{
	struct site_log *l = log_of(all->copy, PLAIN);

	for (int64_t since_us = all->world->now_us;;) {
		all->source->holds_transactions = true;
		world_run(all->world, SECOND);
		if (has_open_transaction(l))
			return l;
		all->source->holds_transactions = false;
		sites_wait(all, since_us, "no transaction is open");
	}
}

/* ---- following the source -------------------------------------------------------------------- */

static void a_source_that_lost_records_stops_its_copy(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *source = log_of(all->source, UNCLEAN), *copy = site_log_other(source);
	int64_t kept, end;
	copy_status status;

	do {
		WAIT_UNTIL(all, site_log_decided(source)->isr.n == SITE_BROKERS);
		kept = end_of(source);
		site_lose_records(source);
		world_run(all->world, SITE_LOSS_US);
	} while (!operator_get_status(copy, &status) || status.state != MIRROR_PARTITION_DIVERGED);
	expect(s, status.truncate_offset >= kept, "no more to be set aside than the source lost");
	end = end_of(copy);
	WAIT_UNTIL(all, end_of(source) > end);
	pass_ms(s, 500);
	expect(s, end_of(copy) == end, "the copy to keep its records until an operator decides");
	operator_verify(all);
	sites_close(all);
}

/* The copy is away while the source loses records and grows past the copy's end again. */
static void a_source_diverges_while_the_mirror_is_paused(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *source = log_of(all->source, UNCLEAN), *copy = site_log_other(source);

	site_lose_records(source);
	pass_ms(s, 2900);
	operator_order(all->copy, ORDER(PAUSE));
	pass_ms(s, 2500);
	WAIT_UNTIL(all, end_of(source) > end_of(copy) + 5);
	operator_order(all->copy, ORDER(RESUME));
	operator_verify(all);
	sites_close(all);
}

/* A new leader's high watermark may be below the copy's end, and a deposed one's log is. */
static void a_lagging_source_leader_is_no_divergence(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *source = log_of(all->source, PLAIN);

	site_kill(leader_of(source), SECOND);
	pass_ms(s, 2500);
	WAIT_UNTIL(all, site_log_leader(source) && site_log_decided(source)->isr.n == SITE_BROKERS);
	site_isolate(all->source, leader_of(source), 4 * SECOND);
	for (int i = 0; i < 10; i++) {
		pass_ms(s, 400);
		operator_repair(all);
	}
	operator_verify(all);
	sites_close(all);
}

/* The gap swallows the marker of a transaction that is open in the copy. */
static void the_source_trims_records_that_were_not_copied(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ .link_us = 40 * MS });
	struct site_log *copy = hold_transaction(all), *source = site_log_other(copy);
	int64_t end, start;
	copy_status status;

	operator_order(all->copy, ORDER(PAUSE));
	pass_ms(s, 300);
	end = end_of(copy);
	all->source->holds_transactions = false;
	WAIT_UNTIL(all, end_of(source) > end + 20);
	start = end_of(source) - 1; /* often inside a batch */
	operator_trim(source, start);
	operator_order(all->copy, ORDER(RESUME));
	status = wait_for_state(copy, MIRROR_PARTITION_GAP);
	expect(s, status.gap_end == start && status.log_end == end, "the gap to be reported");
	operator_resume(copy, &status);
	expect(s, operator_get_status(copy, &status) && status.state != MIRROR_PARTITION_GAP,
	       "a gap that was accepted not to be reported again");
	operator_verify(all);
	expect(s, site_log_leader(copy)->replica.log_start == 0, "the copy to keep what it had");
	sites_close(all);
}

/* The gap has at most one offset, and most often two transactions are open before it. */
static void a_gap_is_too_narrow_for_the_open_transactions(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *copy = hold_transaction(all), *source = site_log_other(copy);
	int64_t end;

	operator_order(all->copy, ORDER(PAUSE));
	pass_ms(s, 300);
	end = end_of(copy);
	all->source->holds_transactions = false;
	WAIT_UNTIL(all, end_of(source) > end + 20);
	operator_trim(source, end + 1);
	operator_order(all->copy, ORDER(RESUME));
	operator_verify(all);
	sites_close(all);
}

/* The old leader alone has copied the records that its successor then skips. */
static void a_replica_returns_with_records_of_an_accepted_gap(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *copy = log_of(all->copy, PLAIN), *source = site_log_other(copy);
	struct sim_node *old = leader_of(copy);
	copy_status status;
	int64_t end;

	operator_order(all->copy, ORDER(PAUSE));
	WAIT_UNTIL(all, end_of(source) > end_of(copy) + 20);
	for (int i = 0; i < SITE_BROKERS; i++)
		if (all->copy->cluster->broker[i] != old)
			site_cut_from_link(all->copy, all->copy->cluster->broker[i], 4 * SECOND);
	site_cut_from_peers(all->copy, old, 4 * SECOND);
	operator_order(all->copy, ORDER(RESUME));
	WAIT_UNTIL(all, site_log_leader(copy)->replica.log_end > end_of(copy));
	end = site_log_leader(copy)->replica.log_end;
	site_kill(old, 12 * SECOND);
	WAIT_UNTIL(all, end_of(source) > end + 1);
	operator_trim(source, end_of(source));
	status = wait_for_state(copy, MIRROR_PARTITION_GAP);
	expect(s, status.log_end < end && end < status.gap_end, "a log that ends in the gap");
	WAIT_UNTIL(all, (operator_resume(copy, &status), all->n_repairs > 0));
	WAIT_UNTIL(all, end_of(copy) > status.gap_end);
	end = site_log_decided(copy)->mirroring.order_epoch;
	WAIT_UNTIL(all, (operator_resume(copy, &status), all->n_repairs > 1));
	expect(s, site_log_decided(copy)->mirroring.order_epoch == end, "no second truncation");
	WAIT_UNTIL(all, site_log_decided(copy)->isr.n == SITE_BROKERS);
	operator_verify(all);
	for (int i = 0; i < SITE_BROKERS; i++) {
		const struct cluster *c = all->copy->cluster;

		expect(s,
		       plog_bytes(cluster_replica(c, i, &c->topic[PLAIN], 0)->log) ==
			       plog_bytes(site_log_leader(copy)->log),
		       "equal replicas");
	}
	sites_close(all);
}

static void a_copy_begins_inside_a_batch(struct stage *s)
{
	struct sites *all = sites_open(s->cluster, &(struct site_options){ 0 });

	pass_ms(s, 1500);
	for (struct site_log *l = all->source->log; l < all->source->log + SITE_LOGS; l++)
		if (l->kind != COMPACTED)
			operator_trim(l, i64_max(end_of(l) - 1, 0));
	operator_create_mirror(all);
	operator_verify(all);
	sites_close(all);
}

static void an_idle_copy_follows_the_sources_log_start(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ .follows_deletions = true });
	struct site_log *copy = log_of(all->copy, PLAIN), *source = site_log_other(copy);
	int64_t start;

	WAIT_UNTIL(all, end_of(source) > 10);
	operator_quiet_clients(all->source);
	start = end_of(source) / 2;
	operator_trim(source, start);
	WAIT_UNTIL(all, site_log_leader(copy)->replica.log_start >= start);
	site_kill(leader_of(copy), SECOND);
	operator_verify(all);
	expect(s, site_log_leader(copy)->replica.log_start == start, "no more to be trimmed");
	sites_close(all);
}

static void a_copy_that_missed_tombstones_stops(struct stage *s)
{
	struct sites *all =
		open_mirror(s, (struct site_options){ .tombstone_ms = 1000, .is_synced = true });

	pass_ms(s, 1000);
	operator_order(all->copy, ORDER(PAUSE));
	pass_ms(s, 6000);
	operator_order(all->copy, ORDER(RESUME));
	(void)wait_for_state(log_of(all->copy, COMPACTED), MIRROR_PARTITION_STALE);
	operator_verify(all);
	sites_close(all);
}

/* The other topics keep the session alive.  A seal begins a leader epoch, so the first response to
 * the resumed topic is an error. */
static void an_error_does_not_prove_that_a_copy_is_complete(struct stage *s)
{
	struct sites *all =
		open_mirror(s, (struct site_options){ .tombstone_ms = 1000, .is_synced = true });

	pass_ms(s, 1000);
	operator_order_topic(all->copy, ORDER(PAUSE), COMPACTED);
	pass_ms(s, 3500);
	operator_order_topic(all->source, ORDER(SEAL), COMPACTED);
	operator_order_topic(all->source, ORDER(UNSEAL), COMPACTED);
	pass_ms(s, 100);
	operator_order_topic(all->copy, ORDER(RESUME), COMPACTED);
	(void)wait_for_state(log_of(all->copy, COMPACTED), MIRROR_PARTITION_STALE);
	operator_verify(all);
	sites_close(all);
}

static void a_recreated_topic_is_not_appended_to_its_copy(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *copy = log_of(all->copy, UNCLEAN), *source = site_log_other(copy);
	int64_t end;

	operator_delete_topic(all->source, UNCLEAN);
	site_create_topic(all->source, UNCLEAN);
	end = end_of(copy);
	WAIT_UNTIL(all, end_of(source) > end && all->copy->state[UNCLEAN] == TOPIC_STATE(DETACHED));
	expect(s, end_of(copy) == end, "the copy to stay as it was");
	sites_close(all);
}

/* Each seal begins a leader epoch. */
static void the_sources_epoch_overtakes_the_copys(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *copy = log_of(all->copy, PLAIN), *source = site_log_other(copy);
	int32_t epoch = site_log_decided(copy)->leader_epoch;

	operator_quiet_clients(all->source);
	while (site_log_decided(source)->leader_epoch <= epoch) {
		operator_order(all->source, ORDER(SEAL));
		operator_order(all->source, ORDER(UNSEAL));
	}
	operator_try_site(all->source);
	operator_verify(all);
	expect(s, site_log_decided(copy)->leader_epoch > site_log_decided(source)->leader_epoch,
	       "the copy's leader epoch to be above those of its batches");
	sites_close(all);
}

/* ---- switches -------------------------------------------------------------------------------- */

/* The group at the source is always ahead of a copy that is so slow. */
static void offsets_are_clamped_to_a_slow_copy(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ .bytes_per_second = 1024 });

	pass_ms(s, 4000);
	operator_fail_over(all);
	operator_try_site(all->copy);
	sites_close(all);
}

static void a_promotion_waits_for_the_last_records(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });

	operator_order(all->copy, ORDER(PROMOTE));
	pass_ms(s, 4000);
	expect(s, !site_is_writable(all->copy, PLAIN), "no promotion while producers write");
	/* The manager still reaches the source, but one leader of the copy does not. */
	for (int i = 0; i < SITE_BROKERS; i++)
		if (i + 1 != mirror_find_manager(all->copy->cluster->decided, STR("m")))
			site_cut_from_link(all->copy, all->copy->cluster->broker[i], 7 * SECOND);
	pass_ms(s, 1000);
	operator_quiet_clients(all->source);
	operator_promote(all);
	operator_try_site(all->copy);
	sites_close(all);
}

/* Broker 1 was alone when it lost the controllers, so it lists no other broker and goes on. */
static void a_deposed_source_leader_does_not_pass_for_a_quiet_source(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *source = log_of(all->source, COMPACTED);
	struct sim_node *const *brokers = all->source->cluster->broker;

	site_kill(brokers[1], 4 * SECOND);
	site_kill(brokers[2], 4 * SECOND);
	pass_ms(s, 3900);
	site_cut_from_controllers(all->source, brokers[0], 30 * SECOND);
	WAIT_UNTIL(all, end_of(source) > end_of(site_log_other(source)));
	operator_order(all->copy, ORDER(PROMOTE));
	pass_ms(s, 15000);
	expect(s, !site_is_writable(all->copy, COMPACTED), "no promotion without the new records");
	operator_quiet_clients(all->source);
	operator_promote(all);
	sites_close(all);
}

static void a_failover_aborts_open_transactions(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *copy = hold_transaction(all);

	site_cut_link(all, 60 * SECOND);
	operator_order(all->copy, ORDER(FAIL_OVER));
	site_kill(leader_of(copy), SECOND);
	operator_fail_over(all);
	operator_try_site(all->copy);
	sites_close(all);
}

/* A replica that is away could be elected later, with records beyond the end of the switch. */
static void a_failover_waits_for_enough_replicas(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *copy = log_of(all->copy, PLAIN);
	copy_status status;

	operator_verify(all);
	operator_quiet_clients(all->source);
	for (int i = 0; i < SITE_BROKERS; i++)
		if (all->copy->cluster->broker[i] != leader_of(copy))
			site_kill(all->copy->cluster->broker[i], 8 * SECOND);
	WAIT_UNTIL(all, site_log_decided(copy)->isr.n == 1);
	operator_order(all->copy, ORDER(FAIL_OVER));
	WAIT_UNTIL(all, operator_get_status(copy, &status));
	expect(s, !status.is_settled, "no end to be final below min.insync.replicas");
	operator_fail_over(all);
	sites_close(all);
}

/* The old manager still reaches the source and the coordinator, and has not heard of the switch. */
static void a_stale_manager_overwrites_no_commit(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct cluster *c = all->copy->cluster;

	site_cut_from_controllers(
		all->copy, c->broker[mirror_find_manager(c->decided, STR("m")) - 1], 7 * SECOND);
	operator_fail_over(all);
	pass_ms(s, 4000);
	operator_try_site(all->copy);
	sites_close(all);
}

/* A leader at the source does not hear of the seal, and its clients go on. */
static void a_reversal_never_leaves_two_writable_copies(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });

	site_cut_from_controllers(all->source, leader_of(log_of(all->source, PLAIN)), 8 * SECOND);
	operator_reverse(all);
	operator_try_site(all->source);
	operator_verify(all);
	sites_close(all);
}

static void a_replica_that_was_away_sets_its_records_aside(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });

	operator_fail_over(all);
	pass_ms(s, 1500);
	site_kill(all->source->cluster->broker[0], 4 * SECOND);
	operator_reverse(all);
	operator_try_site(all->source);
	operator_verify(all);
	sites_close(all);
}

/* The copy never saw the transaction, so the log that the old source follows has no marker. */
static void a_reversal_removes_the_marker_of_a_deleted_transaction(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *copy = hold_transaction(all), *source = site_log_other(copy);
	int64_t start;

	operator_order(all->copy, ORDER(PAUSE));
	WAIT_UNTIL(all, end_of(source) > end_of(copy) + 10);
	start = end_of(source);
	operator_trim(source, start);
	operator_order(all->copy, ORDER(RESUME));
	WAIT_UNTIL(all, (operator_repair(all), end_of(copy) > start + 3));
	operator_fail_over(all);
	expect(s, has_open_transaction(source), "the transaction to outlast the failover");
	all->source->holds_transactions = false;
	operator_reverse(all);
	operator_verify(all);
	WAIT_UNTIL(all, (operator_repair(all), !has_open_transaction(source)));
	sites_close(all);
}

/* The new source deletes the offsets at which the old leader has records that nobody committed, so
 * in the copy the old epoch seems to include them. */
static void an_old_leaders_tail_lies_in_a_gap_of_the_copy(struct stage *s)
{
	struct sites *all = open_mirror(s, (struct site_options){ 0 });
	struct site_log *source = log_of(all->source, PLAIN);
	const struct partition *p = site_log_leader(source);
	struct sim_node *leader = leader_of(source);

	/* The tail is of no transaction, whose marker would begin another epoch at the source. */
	for (bool was_at_rest = false;; (void)world_step(all->world, INT64_MAX)) {
		bool has_tail = p->replica.log_end > p->replica.high_watermark;
		bool is_open = producers_first_open(&p->producers) >= 0;

		if (was_at_rest && has_tail && !is_open)
			break;
		was_at_rest = !has_tail && !is_open;
	}
	site_isolate(all->source, leader, SECOND);
	site_kill(leader, 12 * SECOND);
	operator_order(all->source, ORDER(SEAL));
	operator_promote(all);
	WAIT_UNTIL(all, end_of(site_log_other(source)) > end_of(source) + 10);
	operator_trim(site_log_other(source), end_of(source) + 8);
	operator_reverse(all);
	operator_verify(all);
	sites_close(all);
}

#define SCENE(name) { #name, name }
const struct scene mirror_scenes[] = {
	SCENE(a_source_that_lost_records_stops_its_copy),
	SCENE(a_source_diverges_while_the_mirror_is_paused),
	SCENE(a_lagging_source_leader_is_no_divergence),
	SCENE(the_source_trims_records_that_were_not_copied),
	SCENE(a_gap_is_too_narrow_for_the_open_transactions),
	SCENE(a_reversal_removes_the_marker_of_a_deleted_transaction),
	SCENE(a_replica_returns_with_records_of_an_accepted_gap),
	SCENE(a_copy_begins_inside_a_batch),
	SCENE(an_idle_copy_follows_the_sources_log_start),
	SCENE(a_copy_that_missed_tombstones_stops),
	SCENE(an_error_does_not_prove_that_a_copy_is_complete),
	SCENE(a_recreated_topic_is_not_appended_to_its_copy),
	SCENE(the_sources_epoch_overtakes_the_copys),
	SCENE(offsets_are_clamped_to_a_slow_copy),
	SCENE(a_promotion_waits_for_the_last_records),
	SCENE(a_deposed_source_leader_does_not_pass_for_a_quiet_source),
	SCENE(a_failover_aborts_open_transactions),
	SCENE(a_failover_waits_for_enough_replicas),
	SCENE(a_stale_manager_overwrites_no_commit),
	SCENE(a_reversal_never_leaves_two_writable_copies),
	SCENE(a_replica_that_was_away_sets_its_records_aside),
	SCENE(an_old_leaders_tail_lies_in_a_gap_of_the_copy),
	{ NULL, NULL },
};
