/* appends.c - appends that wait for a lent log, a roll or write-back. */
#include "tests/sim/scenes/appends.h"

#include "broker/log/journal/log_journal.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/partition.h"
#include "tests/sim/faults/loans.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/stage.h"

#define HANG_MS 600 /* too short to count as a stall */

static struct partition *get_replica(const struct stage *s, int broker)
{
	return cluster_replica(s->cluster, broker, s->topic, 0);
}

static void hang_jobs(struct stage *s, int broker)
{
	stage_machine(s, broker)->hung_until_us =
		s->cluster->world->now_us + HANG_MS * INT64_C(1000);
}

static void run_on_shard(struct partition *p, happen *fn, void *arg)
{
	actor_run(actor_of(p->shard->env), fn, p, arg);
}

static void submit_loan(void *p, void *unused)
{
	(void)unused;
	loans_borrow_log(p);
}

static void lend_log(struct stage *s, int broker)
{
	hang_jobs(s, broker);
	run_on_shard(get_replica(s, broker), submit_loan, NULL);
	pass_ms(s, 10);
	expect(s, plog_is_lent(get_replica(s, broker)->log), "a stand-in");
}

static bool has_waiter(const struct stage *s, const char *broker)
{
	return !list_empty(&get_replica(s, stage_who(*broker))->appends.waiters);
}

static void wait_in_roll(struct stage *s, int n_brokers)
{
	open_stage(s, &(struct staging){ .brokers = n_brokers,
					 .rf = n_brokers,
					 .roll_ms = 100,
					 .is_synced = true });
	acked(s, "A", ALL);
	pass_ms(s, 200);
	hang_jobs(s, X);
	send_on(s, "B", 1);
	stage_wait(s, has_waiter, "X", "an append that waits");
}

static void produces_wait_in_order_for_a_lent_log(struct stage *s)
{
	open_stage(s, &(struct staging){ .partitions = 2 });
	acked_as(s, "A", 0);
	(void)acked_in(s, "P", 1);
	lend_log(s, X);
	send_on_as(s, "B", 1);
	send_on(s, "C", 1);
	send_on_as(s, "D", 2);
	(void)acked_in(s, "Q", 1);
	not_yet_acked(s, "B");
	then_acked(s, "D");
	then_acked(s, "C");
	then_acked(s, "B");
	expect_everywhere(s, "A B C D");
}

static void a_waiting_follower_delays_no_other_partition(struct stage *s)
{
	open_stage(s, &(struct staging){ .partitions = 4 });
	for (int i = 0; i < 4; i++)
		(void)acked_in(s, (const char *[]){ "A", "P", "Q", "R" }[i], i);
	lend_log(s, Y);
	send_on(s, "B", ALL);
	stage_wait(s, has_waiter, "Y", "a held response");
	for (int i = 1; i < 4; i++)
		(void)acked_in(s, (const char *[]){ "S", "T", "U" }[i - 1], i);
	not_yet_acked(s, "B");
	then_acked(s, "B");
	expect(s, s->cluster->world->now_us < stage_machine(s, Y)->hung_until_us + SECOND / 10,
	       "no wait for the end of a long poll");
}

static void a_held_response_ends_with_its_leader(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 2, .rf = 2 });
	acked(s, "A", ALL);
	lend_log(s, Y);
	acked(s, "B", 1);
	stage_wait(s, has_waiter, "Y", "a held response");
	kill_node(s, X);
	wait_leader(s, Y);
	acked(s, "C", ALL);
	expect_log(s, Y, "A C");
}

static void a_leader_stops_during_a_roll(struct stage *s)
{
	wait_in_roll(s, 3);
	stop_node(s, X);
	then_acked(s, "B"); /* passed on to the successor */
	start_node(s, X);
	wait_whole(s);
	expect_everywhere(s, "A B");
}

static bool has_rolled_in_job(const struct stage *s)
{
	return plog_segments(cluster_get_log(get_replica(s, X))) == 2;
}

static void power_fails_between_a_roll_and_its_append(struct stage *s)
{
	wait_in_roll(s, 1);
	pass_ms(s, 10);
	for (int64_t end_us = s->cluster->world->now_us + BOUND_US; !has_rolled_in_job(s);)
		expect(s, world_step(s->cluster->world, end_us), "a roll");
	power_off_node(s, X);
	start_node(s, X);
	wait_whole(s);
	pass_ms(s, 100);
	expect_everywhere(s, "A");
}

static bool has_response(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->sent->is_answered;
}

static void a_topic_is_deleted_during_a_roll(struct stage *s)
{
	wait_in_roll(s, 1);
	delete_topic(s);
	stage_wait(s, has_response, "", "a response");
	expect(s, !s->sent->err && s->sent->code != KERR_NONE, "an error code");
	pass_ms(s, 2000);
	undelete_topic(s);
	wait_whole(s);
	expect_everywhere(s, "A");
}

static void a_lent_log_is_synced_for_the_trash(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .is_synced = true });
	for (int i = 0; i < 4; i++) {
		acked(s, (const char *[]){ "A", "B", "C", "D" }[i], ALL);
		pass_ms(s, 10);
	}
	expect(s, plog_pins_journal(get_replica(s, X)->log), "records in the journal alone");
	lend_log(s, X);
	delete_topic(s);
	pass_ms(s, 2000);
	power_off_node(s, X);
	start_node(s, X);
	pass_ms(s, 3000);
	undelete_topic(s);
	wait_whole(s);
	expect_everywhere(s, "A B C D");
}

static void notify_stall(void *p, void *unused)
{
	(void)unused;
	PARTITION_NOTIFY(stalled, p);
}

static void set_stalled(struct stage *s, int broker, bool is_stalled)
{
	struct partition *p = get_replica(s, broker);

	p->shard->broker->dirs->v[p->dir].is_stalled = is_stalled;
	if (is_stalled)
		run_on_shard(p, notify_stall, NULL);
}

static void a_stall_refuses_waiting_and_new_produces(struct stage *s)
{
	wait_in_roll(s, 1);
	set_stalled(s, X, true);
	then_refused(s, "B", KERR_KAFKA_STORAGE_ERROR);
	refused(s, "C", 1, KERR_KAFKA_STORAGE_ERROR);
	set_stalled(s, X, false);
	acked(s, "D", ALL);
	expect_everywhere(s, "A D");
}

static void a_follower_pauses_during_a_stall(struct stage *s)
{
	open_stage(s, &(struct staging){ 0 });
	acked(s, "A", ALL);
	set_stalled(s, Y, true);
	acked(s, "B", 1);
	wait_log(s, Z, "A B");
	pass_ms(s, 20);
	expect_log(s, Y, "A");
	set_stalled(s, Y, false);
	wait_log(s, Y, "A B");
}

static void only_a_heavy_log_waits_for_write_back(struct stage *s)
{
	static char names[64][4];
	int n = 0;

	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .partitions = 2 });
	stop_node(s, X);
	sim_node_option(s->cluster->broker[X], "log.dir.dirty.bytes.max=4096");
	start_node(s, X);
	wait_whole(s);
	acked(s, "A", 1);
	(void)acked_in(s, "P", 1);
	hang_jobs(s, X);
	for (; n < (int)ARRAY_LEN(names) && !has_waiter(s, "X"); n++) {
		names[n][0] = (char)('A' + n / 8);
		names[n][1] = (char)('0' + n % 8);
		send_on(s, names[n], 1);
		pass_ms(s, 3);
	}
	expect(s, n > 20 && plog_bytes(get_replica(s, X)->log) < 4096, "a burst below the limit");
	(void)acked_in(s, "Q", 1);
	not_yet_acked(s, names[n - 1]);
	then_acked(s, names[n - 1]);
}

/* ---- the order of changes -------------------------------------------------------------------- */

struct traced_change {
	struct log_change change;
	struct mail deferred;
	char *trace;
	bool declines;
};

static void trace_step(struct traced_change *t, char step)
{
	t->trace[strlen(t->trace)] = step;
}

static bool begin_traced(struct log_change *c)
{
	struct traced_change *t = CONTAINER_OF(c, struct traced_change, change);

	trace_step(t, 'b');
	return !t->declines;
}

static enum err run_traced(struct log_change *c, struct plog *log)
{
	trace_step(CONTAINER_OF(c, struct traced_change, change), plog_is_lent(log) ? '?' : 'w');
	return ERR_OK;
}

static void end_traced(struct log_change *c, enum err e)
{
	trace_step(CONTAINER_OF(c, struct traced_change, change), e == ERR_CLOSED ? 'c' : 'e');
}

static void run_deferred(struct mail *m)
{
	trace_step(CONTAINER_OF(m, struct traced_change, deferred), 'd');
}

static void submit_traced(void *p, void *arg)
{
	struct traced_change *t = arg;

	t->change =
		(struct log_change){ .begin = begin_traced, .work = run_traced, .end = end_traced };
	t->deferred.fn = run_deferred;
	log_change_submit(p, &t->change);
	(void)log_change_defer(p, &t->deferred);
}

static void log_changes_run_in_order_until_a_drop(struct stage *s)
{
	char trace[32] = "";
	struct traced_change v[] = { { .trace = trace },
				     { .trace = trace, .declines = true },
				     { .trace = trace } };

	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1 });
	hang_jobs(s, X);
	for (size_t i = 0; i < ARRAY_LEN(v); i++) {
		run_on_shard(get_replica(s, X), submit_traced, &v[i]);
		pass_ms(s, 10);
	}
	pass_ms(s, 1000);
	expect(s, strcmp(trace, "bweddbcbwe") == 0, "deferred calls before the next change");
	lend_log(s, X);
	run_on_shard(get_replica(s, X), submit_traced, v);
	delete_topic(s);
	pass_ms(s, 1000);
	expect(s, strcmp(trace, "bweddbcbwedc") == 0, "no job for a dropped partition");
	undelete_topic(s);
	wait_whole(s);
}

const struct scene append_scenes[] = {
	{ "produces_wait_in_order_for_a_lent_log", produces_wait_in_order_for_a_lent_log },
	{ "a_waiting_follower_delays_no_other_partition",
	  a_waiting_follower_delays_no_other_partition },
	{ "a_held_response_ends_with_its_leader", a_held_response_ends_with_its_leader },
	{ "a_leader_stops_during_a_roll", a_leader_stops_during_a_roll },
	{ "power_fails_between_a_roll_and_its_append", power_fails_between_a_roll_and_its_append },
	{ "a_topic_is_deleted_during_a_roll", a_topic_is_deleted_during_a_roll },
	{ "a_lent_log_is_synced_for_the_trash", a_lent_log_is_synced_for_the_trash },
	{ "a_stall_refuses_waiting_and_new_produces", a_stall_refuses_waiting_and_new_produces },
	{ "a_follower_pauses_during_a_stall", a_follower_pauses_during_a_stall },
	{ "only_a_heavy_log_waits_for_write_back", only_a_heavy_log_waits_for_write_back },
	{ "log_changes_run_in_order_until_a_drop", log_changes_run_in_order_until_a_drop },
	{ NULL, NULL },
};
