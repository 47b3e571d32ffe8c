/* tasks.c - moves, compaction and scrubbing on broker X, while their jobs wait for a disk. */
#include <stdatomic.h>

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/compacting.h"
#include "broker/shard/tasks/move_priv.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/scene_table.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/stage.h"

#include "broker/log/state.h" /* last: its macro TIME_UNKNOWN is also a name in agreement.h */

#define ALL_DIRS (-1)
#define SHORT_HANG_MS 300
#define LONG_HANG_MS 20000

enum interruption { BY_KILL, BY_POWER_LOSS, BY_STOP, BY_ELECTION, BY_DELETION };
#define INTERRUPTIONS (BY_DELETION + 1)
typedef bool condition(const struct partition *);

static const struct partition *get_replica(const struct stage *s, int number)
{
	return cluster_replica(s->cluster, X, s->topic, number);
}

/* Event by event, because these states last for one job. */
static void run_until(struct stage *s, int number, condition *is_met)
{
	struct world *w = s->cluster->world;
	int64_t deadline_us = w->now_us + (int64_t)BOUND_US / 3;

	while (!is_met(get_replica(s, number)))
		expect(s, world_step(w, deadline_us), "the task to reach its next state");
}

static void hang_dir(struct stage *s, int dir, int64_t ms)
{
	stage_machine(s, X)->hung_disk = dirs_get_disk(dir);
	stage_machine(s, X)->hung_until_us = s->cluster->world->now_us + ms * 1000;
}

static void set_stalled(struct stage *s, int dir, bool is_stalled)
{
	atomic_store(&get_replica(s, 0)->shard->broker->dirs->v[dir].is_stalled, is_stalled);
}

static void append_apart(struct stage *s, const char *record)
{
	acked(s, record, ALL);
	pass_ms(s, 5);
}

/* X follows, so that an election can change its role at once. */
static void hand_over_to_y(struct stage *s)
{
	stop_node(s, X);
	wait_leader(s, Y);
	start_node(s, X);
	wait_whole(s);
}

/* The scene is played once for each state and interruption. */
static void interrupt_task(struct stage *s, condition *const *states, int n_states)
{
	enum interruption how = (enum interruption)(s->step % INTERRUPTIONS);

	s->has_reached_step = s->step + 1 < n_states * INTERRUPTIONS;
	run_until(s, 0, states[s->step / INTERRUPTIONS]);
	hang_dir(s, ALL_DIRS, SHORT_HANG_MS);
	switch (how) {
	case BY_KILL: kill_node(s, X); break;
	case BY_POWER_LOSS: power_off_node(s, X); break;
	case BY_STOP: stop_node(s, X); break;
	case BY_ELECTION: elect_preferred(s); break;
	case BY_DELETION: delete_topic(s); break;
	}
	pass_ms(s, 1500);
	if (how == BY_DELETION) {
		purge_trash(s, Y);
		purge_trash(s, Z);
		undelete_topic(s);
	} else if (how != BY_ELECTION) {
		start_node(s, X);
	}
	wait_whole(s);
}

/* ---- moves ----------------------------------------------------------------------------------- */

static bool is_flushing_copy(const struct partition *p)
{
	return p->move && p->move->is_busy && p->move->job.priority == JOB_BACKGROUND;
}

static bool is_appending_to_copy(const struct partition *p)
{
	return p->move && p->move->is_busy && p->move->is_flushed &&
	       p->move->job.disk == dirs_get_disk(p->move->dir);
}

static bool is_swapping(const struct partition *p)
{
	return p->is_swapping;
}

static bool is_published(const struct partition *p)
{
	return p->move && p->move->is_published;
}

static bool has_no_move(const struct partition *p)
{
	return !p->move;
}

/* Returns the target, whose first flush has not run yet. */
static int open_with_move(struct stage *s)
{
	int to;

	open_stage(s, &(struct staging){ .log_dirs = 2, .roll_ms = 1, .is_synced = true });
	append_apart(s, "M1");
	hand_over_to_y(s);
	append_apart(s, "M2");
	to = 1 - dir_of(s, X);
	hang_dir(s, to, SHORT_HANG_MS);
	begin_dir_move(s, X, to);
	run_until(s, 0, is_flushing_copy);
	return to;
}

static void a_swap_is_interrupted(struct stage *s)
{
	static condition *const states[] = { is_flushing_copy, is_swapping, is_published };

	(void)open_with_move(s);
	interrupt_task(s, states, (int)ARRAY_LEN(states));
	run_until(s, 0, has_no_move);
	acked(s, "M3", ALL);
	expect_everywhere(s, "M1 M2 M3");
	expect_one_place(s, X);
}

static void a_swap_copies_the_last_records(struct stage *s)
{
	int to = open_with_move(s);

	hang_dir(s, to, SHORT_HANG_MS);
	append_apart(s, "M3");
	run_until(s, 0, is_appending_to_copy);
	hang_dir(s, to, SHORT_HANG_MS);
	append_apart(s, "M4");
	run_until(s, 0, is_swapping);
	expect(s, move_state_of(get_replica(s, 0)).lag == 1, "the swap to begin without M4");
	wait_moved(s, X, to);
	power_off_node(s, X);
	cut_off(s, X, Y);
	cut_off(s, X, Z);
	start_node(s, X);
	wait_log(s, X, "M1 M2 M3 M4");
}

static void a_move_is_cancelled_during_its_swap(struct stage *s)
{
	int from = 1 - open_with_move(s);

	run_until(s, 0, is_swapping);
	hang_dir(s, ALL_DIRS, SHORT_HANG_MS);
	begin_dir_move(s, X, from);
	wait_moved(s, X, from);
	acked(s, "M3", ALL);
	expect_everywhere(s, "M1 M2 M3");
	expect_one_place(s, X);
}

static void a_hung_target_does_not_hold_the_partition(struct stage *s)
{
	int to = open_with_move(s);

	hang_dir(s, to, LONG_HANG_MS);
	elect_preferred(s);
	acked(s, "M3", ALL);
	begin_dir_move(s, X, 1 - to);
	expect(s, !get_replica(s, 0)->move, "the move to be cancelled at once");
	pass_ms(s, LONG_HANG_MS + 1000);
	expect_everywhere(s, "M1 M2 M3");
	expect_one_place(s, X);
}

static void no_swap_begins_during_a_stall(struct stage *s)
{
	int to = open_with_move(s);

	hang_dir(s, 1 - to, 3000);
	for (int ms = 0; ms < 2000; ms++) {
		set_stalled(s, 1 - to, true);
		pass_ms(s, 1);
		expect(s, !is_swapping(get_replica(s, 0)), "the swap to wait");
	}
	set_stalled(s, 1 - to, false);
	wait_moved(s, X, to);
	expect_everywhere(s, "M1 M2");
}

/* ---- compaction and scrubbing ---------------------------------------------------------------- */

static bool is_compacting(const struct partition *p)
{
	return p->compact && p->compact->run;
}

static bool has_begun_exchange(const struct partition *p)
{
	return p->log->exchange_end > 0;
}

static bool is_switching(const struct partition *p)
{
	return has_begun_exchange(p) && plog_is_lent(p->log);
}

static bool has_switched(const struct partition *p)
{
	return p->log->home.has_swap;
}

static void an_exchange_is_interrupted(struct stage *s)
{
	static condition *const states[] = { has_begun_exchange, is_switching, has_switched };

	s->cluster->topic_conf[3] = "min.compaction.lag.ms=500";
	open_table(s, &(struct staging){ 0 }, "delete.retention.ms=100");
	hand_over_to_y(s);
	append_apart(s, "B1");
	append_apart(s, "A1");
	append_apart(s, "A2");
	append_apart(s, "C1");
	interrupt_task(s, states, (int)ARRAY_LEN(states));
	wait_log(s, X, "B1 A2 C1");
}

/* The partition's state, such as its aborted transactions, describes the new segments.  The jobs'
 * delays differ from step to step. */
static void a_move_begins_during_an_exchange(struct stage *s)
{
	int to;

	s->has_reached_step = s->step < 20;
	s->cluster->topic_conf[3] = "min.compaction.lag.ms=500";
	open_table(s, &(struct staging){ .brokers = 1, .rf = 1, .log_dirs = 2 },
		   "delete.retention.ms=100");
	to = 1 - dir_of(s, X);
	append_apart(s, "A1");
	append_apart(s, "A2");
	append_apart(s, "B1");
	stage_machine(s, X)->job_us_more = 10000 + s->step * 1000;
	run_until(s, 0, has_begun_exchange);
	begin_dir_move(s, X, to);
	run_until(s, 0, has_no_move);
	expect(s, dir_of(s, X) == to, "the replica to have moved");
	expect_log(s, X, "A2 B1");
}

static bool is_scrubbing(const struct partition *p)
{
	return scrubbing_get_queue(p)->at == p;
}

static bool has_both_tasks(const struct partition *p)
{
	return is_scrubbing(p) && is_compacting(p);
}

/* Of the same shard as partition 0, and in the other directory. */
static int place_neighbour(struct stage *s)
{
	int number = 1, dir;

	while (get_replica(s, number)->shard != get_replica(s, 0)->shard)
		expect(s, ++number < s->topic->n_partitions, "two partitions on one shard");
	dir = 1 - get_replica(s, number)->dir;
	begin_dir_move(s, X, dir);
	wait_moved(s, X, dir);
	return number;
}

static void a_hung_directory_stops_only_its_own_tasks(struct stage *s)
{
	int other;

	s->cluster->topic_conf[3] = "min.compaction.lag.ms=1500";
	open_table(s,
		   &(struct staging){ .brokers = 1,
				      .rf = 1,
				      .log_dirs = 2,
				      .partitions = 4,
				      .is_scrubbed = true },
		   "delete.retention.ms=100");
	other = place_neighbour(s);
	pass_ms(s, 3000); /* until scrubbing is due every second */
	(void)acked_in(s, "D1", other);
	pass_ms(s, 5);
	(void)acked_in(s, "D2", other);
	pass_ms(s, 200);
	run_until(s, other, is_scrubbing);
	hang_dir(s, get_replica(s, other)->dir, 3 * (int64_t)LONG_HANG_MS);
	run_until(s, other, has_both_tasks);
	set_stalled(s, get_replica(s, other)->dir, true);
	append_apart(s, "A1");
	append_apart(s, "A2");
	append_apart(s, "B1");
	wait_log(s, X, "A2 B1");
	run_until(s, 0, is_scrubbing);
	expect(s, has_both_tasks(get_replica(s, other)), "the other directory still to hang");
}

/* After a start the times of closed segments must be read first. */
static void compaction_lags_apply_after_a_restart(struct stage *s)
{
	static const char *const records[] = { "A1", "A2", "A3", "A4", "A5", "A6", "B1" };

	s->cluster->topic_conf[0] = "cleanup.policy=compact";
	s->cluster->topic_conf[1] =
		s->step ? "min.cleanable.dirty.ratio=1" : "min.cleanable.dirty.ratio=0.01";
	s->cluster->topic_conf[2] =
		s->step ? "max.compaction.lag.ms=8000" : "min.compaction.lag.ms=8000";
	s->has_reached_step = s->step == 0;
	open_stage(s, &(struct staging){ .roll_ms = 1 });
	for (size_t i = 0; i < ARRAY_LEN(records); i++)
		append_apart(s, records[i]);
	hand_over_to_y(s);
	pass_ms(s, 2000);
	expect_log(s, X, "A1 A2 A3 A4 A5 A6 B1");
	wait_log(s, X, "A6 B1");
}

/* Each round makes the first segment larger, after the scrubber has chosen it. */
static void a_slow_scrub_is_overtaken_by_compaction(struct stage *s)
{
	static const char *const records[] = { "B1", "C1", "D1", "E1" };

	open_table(s, &(struct staging){ .brokers = 1, .rf = 1, .is_scrubbed = true },
		   "delete.retention.ms=100");
	append_apart(s, "A1");
	append_apart(s, "F1");
	for (size_t i = 0; i < ARRAY_LEN(records); i++) {
		pass_ms(s, 500);
		stage_machine(s, X)->job_us_more = SECOND / 2;
		run_until(s, 0, is_scrubbing);
		stage_machine(s, X)->job_us_more = 0;
		append_apart(s, records[i]);
		pass_ms(s, 1000);
	}
	expect(s, !get_replica(s, 0)->scrubbed.note, "no sound segment to be called corrupt");
}

static void a_failed_preparation_is_reported(struct stage *s)
{
	open_table(s, &(struct staging){ .brokers = 1, .rf = 1 }, "min.compaction.lag.ms=500");
	append_apart(s, "A1");
	append_apart(s, "A2");
	run_until(s, 0, is_compacting);
	starve(s, X, 0);
	pass_ms(s, 1000);
	expect(s, get_replica(s, 0)->compact->n_failures == 1, "one failure, and then a pause");
}

const struct scene task_scenes[] = {
	{ "a_slow_scrub_is_overtaken_by_compaction", a_slow_scrub_is_overtaken_by_compaction },
	{ "a_failed_preparation_is_reported", a_failed_preparation_is_reported },
	{ "a_swap_is_interrupted", a_swap_is_interrupted },
	{ "an_exchange_is_interrupted", an_exchange_is_interrupted },
	{ "a_move_begins_during_an_exchange", a_move_begins_during_an_exchange },
	{ "a_swap_copies_the_last_records", a_swap_copies_the_last_records },
	{ "a_move_is_cancelled_during_its_swap", a_move_is_cancelled_during_its_swap },
	{ "a_hung_target_does_not_hold_the_partition", a_hung_target_does_not_hold_the_partition },
	{ "no_swap_begins_during_a_stall", no_swap_begins_during_a_stall },
	{ "a_hung_directory_stops_only_its_own_tasks", a_hung_directory_stops_only_its_own_tasks },
	{ "compaction_lags_apply_after_a_restart", compaction_lags_apply_after_a_restart },
	{ NULL, NULL },
};
