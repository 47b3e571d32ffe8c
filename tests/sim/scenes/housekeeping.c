/* housekeeping.c - the jobs of one log directory hang, or a kill comes before they run. */
#include <stdatomic.h>

#include "broker/log/format/run_marker.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "kafka/describe_log_dirs.h"
#include "tests/sim/faults/unplug.h"
#include "tests/sim/scenes/lib/scene_admin.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/scene_offsets.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/disk.h"

#define ALL_JOBS ((1u << JOB_PRIORITIES) - 1)

static struct {
	struct env_ops ops;
	const struct env_ops *real;
	int dir;
	unsigned priorities;
	struct job *jobs;
} held;

static struct broker *get_broker(const struct stage *s)
{
	return &s->cluster->broker[X]->broker->broker;
}

static void submit_or_hold(struct env *env, struct job *j)
{
	if (j->disk != dirs_get_disk(held.dir) || !(held.priorities >> j->priority & 1)) {
		held.real->submit(env, j);
		return;
	}
	j->home = env;
	j->next = held.jobs;
	held.jobs = j;
}

static void set_ops(struct stage *s, const struct env_ops *ops)
{
	struct machine *m = stage_machine(s, X);

	for (int i = 0; i < m->n_actors; i++)
		m->actor[i].env.ops = ops;
}

/* Of X, from now on. */
static void hold_jobs(struct stage *s, int dir, unsigned priorities)
{
	held.real = stage_machine(s, X)->actor[0].env.ops;
	held.ops = *held.real;
	held.ops.submit = submit_or_hold;
	held.dir = dir;
	held.priorities = priorities;
	held.jobs = NULL;
	set_ops(s, &held.ops);
}

static void declare_stall(void *stage, void *unused)
{
	(void)unused;
	atomic_store(&get_broker(stage)->dirs->v[held.dir].is_stalled, true);
}

static void declare_stall_soon(struct stage *s)
{
	machine_at(stage_machine(s, X), s->cluster->world->now_us + SECOND / 2, declare_stall, s,
		   NULL);
}

static void release_jobs(struct stage *s)
{
	set_ops(s, held.real);
	atomic_store(&get_broker(s)->dirs->v[held.dir].is_stalled, false);
	while (held.jobs) {
		struct job *j = held.jobs;

		held.jobs = j->next;
		env_submit(j->home, j);
	}
}

static void kill_with_held_jobs(struct stage *s)
{
	kill_node(s, X);
	set_ops(s, held.real);
}

static void open_one_broker(struct stage *s, int log_dirs)
{
	open_stage(s,
		   &(struct staging){ .brokers = 1, .rf = 1, .min_isr = 1, .log_dirs = log_dirs });
	acked(s, "M1", ALL);
	pass_ms(s, 1000);
}

static bool has_applied_all(const struct stage *s, const char *unused)
{
	(void)unused;
	for (int i = 0; i < get_broker(s)->n_shards; i++)
		if (atomic_load(&get_broker(s)->shards[i]->applied) < s->cluster->decided->offset)
			return false;
	return true;
}

static bool has_path(const struct stage *s, const char *path)
{
	return disk_has(stage_machine(s, X)->disk, path);
}

static void a_hung_directory_holds_up_no_trim_or_removal(struct stage *s)
{
	open_one_broker(s, 2);
	add_topic(s, "other", 1);
	stage_wait(s, has_path, "/data2/other-0/partition.metadata", "the other topic");
	hold_jobs(s, 1, ALL_JOBS);
	remove_topic(s, 1);
	delete_below(s, 1);
	delete_topic(s);
	wait_gone(s, X);
	expect(s, has_path(s, "/data2/other-0/partition.metadata"), "the other removal to hang");
	release_jobs(s);
}

static void a_new_replica_avoids_a_stalled_directory(struct stage *s)
{
	open_one_broker(s, 2);
	hold_jobs(s, 1, ALL_JOBS);
	add_topic(s, "early", 1);
	declare_stall(s, NULL);
	add_topic(s, "late", 2);
	stage_wait(s, has_path, "/data/early-0/partition.metadata", "a second placement");
	stage_wait(s, has_path, "/data/late-0/partition.metadata", "the healthy directory");
	release_jobs(s);
}

static void a_hung_opening_holds_up_no_metadata(struct stage *s)
{
	open_one_broker(s, 2);
	hold_jobs(s, 1, 1u << JOB_URGENT);
	add_topic(s, "other", 1);
	expect(s, !has_applied_all(s, NULL), "the opening to be awaited");
	declare_stall(s, NULL);
	stage_wait(s, has_applied_all, "", "the metadata to be applied");
	acked(s, "M2", ALL);
	release_jobs(s);
	stage_wait(s, has_path, "/data2/other-0/partition.metadata", "the opening to end");
}

static void a_damaged_log_that_opens_late_does_not_lead(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 3, .log_dirs = 2 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	acked(s, "M3", ALL);
	flip_byte(s, X, "M2");
	for (int b = X; b <= Z; b++)
		kill_node(s, b);
	wait_no_leader(s);
	start_node(s, X);
	hold_jobs(s, 0, ALL_JOBS);
	declare_stall(s, NULL);
	pass_ms(s, 5000);
	expect(s, image_broker_active(s->cluster->decided, X + 1), "X to serve its other disk");
	hold(s, QUESTIONS, X, CONTROLLER);
	release_jobs(s);
	pass_ms(s, 500);
	expect(s, !cluster_replica(s->cluster, X, s->topic, 0), "the log to wait for its report");
	let_go(s);
	start_node(s, Y);
	start_node(s, Z);
	expect_everywhere(s, "M1 M2 M3");
}

static void take_description(void *stage, enum err e, const void *reply)
{
	const struct describe_log_dirs_response *r = reply;
	struct stage *s = stage;

	expect(s, !e && r->results[0].n_topics == 1, "the healthy directory to be described");
	s->code = r->results[1].error_code;
	s->is_done = true;
}

static void request_description(void *stage, void *unused)
{
	struct describe_log_dirs_request q = { .n_topics = -1 };
	struct stage *s = stage;

	(void)unused;
	client_ask(&s->prompt, X, API_DESCRIBE_LOG_DIRS, 4, &q, take_description, s);
}

static bool is_described(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->is_done;
}

static int describe_second_dir(struct stage *s)
{
	s->is_done = false;
	actor_do(&s->prompt.machine->actor[0], request_description, s, NULL);
	stage_wait(s, is_described, "", "the log directories");
	return s->code;
}

static void requests_do_not_hang_with_a_directory(struct stage *s)
{
	open_one_broker(s, 2);
	atomic_store(&get_broker(s)->dirs->v[1].has_strays, true);
	hold_jobs(s, 1, ALL_JOBS);
	declare_stall_soon(s);
	for (int i = 0; i < 2; i++) /* before the stall is known, and after */
		expect(s, describe_second_dir(s) == KERR_KAFKA_STORAGE_ERROR, "an error");
	release_jobs(s);
	expect(s, describe_second_dir(s) == KERR_NONE, "a description");
	hold_jobs(s, 1, ALL_JOBS);
	declare_stall_soon(s);
	for (int i = 0; i < 2; i++)
		expect(s, !can_list_trash(s, X), "no incomplete list");
	release_jobs(s);
	expect(s, can_list_trash(s, X), "a list");
}

static void a_kill_before_the_registration_is_recorded(struct stage *s)
{
	open_one_broker(s, 2);
	kill_node(s, X);
	start_node(s, X);
	hold_jobs(s, 1, 1u << JOB_READ);
	pass_ms(s, 1000);
	expect(s, atomic_load(&get_broker(s)->dirs->broker_epoch) > 0, "a registration");
	expect(s, !get_broker(s)->shards[0]->image, "no action under it");
	kill_with_held_jobs(s);
	start_node(s, X);
	hold_jobs(s, 1, 1u << JOB_READ); /* it stays fenced, so the verdict stays visible */
	pass_ms(s, 500);
	expect(s, image_broker(s->cluster->decided, X + 1)->vouched_epoch >= 0,
	       "no suspected loss");
	release_jobs(s);
	wait_leader(s, X);
	expect_log(s, X, "M1");
}

static bool has_held_job(const struct stage *s, const char *unused)
{
	(void)s;
	(void)unused;
	return held.jobs != NULL;
}

static void a_kill_before_the_position_is_saved(struct stage *s)
{
	int64_t offset;

	open_one_broker(s, 1);
	hold_jobs(s, 0, 1u << JOB_READ);
	add_topic(s, "other", 1);
	pass_ms(s, 500);
	expect(s, image_topic_named(get_broker(s)->shards[0]->image, STR("other")) != NULL,
	       "a limit on the wait");
	kill_with_held_jobs(s);
	expect(s, !has_path(s, "/data/other-0/partition.metadata"),
	       "no replica beyond the position");
	start_node(s, X);
	wait_leader(s, X);
	pass_ms(s, 1500);
	hold_jobs(s, 0, 1u << JOB_READ);
	begin_delete(s, X);
	stage_wait(s, has_held_job, "", "new metadata");
	pass_ms(s, 100);
	offset = get_broker(s)->shards[0]->image->offset;
	kill_with_held_jobs(s);
	start_node(s, X);
	expect(s, get_broker(s)->seen_at_start.offset >= offset, "no image beyond the position");
}

static void a_kill_before_a_failure_is_recorded(struct stage *s)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .log_dirs = 2 });
	acked(s, "M1", ALL);
	for (int is_stalled = 0; is_stalled < 2; is_stalled++) {
		hold_jobs(s, 0, ALL_JOBS);
		dirs_fail(get_broker(s)->dirs, 0);
		if (is_stalled)
			declare_stall(s, NULL);
		pass_ms(s, 1500);
		expect(s, has_path(s, "/data/.weir_running"), "the removal of the marker to hang");
		kill_with_held_jobs(s);
		start_node(s, X);
		expect(s, !is_stalled || dirs_are_unsure(get_broker(s)->dirs),
		       "a record of the failure");
		expect_everywhere(s, "M1");
	}
}

static bool is_opening(const struct stage *s, const char *unused)
{
	(void)unused;
	for (int i = 0; i < get_broker(s)->n_shards; i++)
		if (get_broker(s)->shards[i]->n_open_jobs > 0)
			return true;
	return false;
}

/* The opening waits until the metadata position is saved. */
static void a_stop_before_a_log_opens_keeps_its_checkpoints(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 1, .rf = 1, .min_isr = 1 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	delete_below(s, 1);
	stop_node(s, X);
	stage_machine(s, X)->job_us_more = SECOND;
	start_node(s, X);
	stage_wait(s, is_opening, "", "the opening to begin");
	stop_node(s, X);
	stage_machine(s, X)->job_us_more = 0;
	start_node(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M2");
}

/* X has run without the directory that has no replica, and starts with it again. */
static int return_outdated_dir(struct stage *s)
{
	int other;

	open_one_broker(s, 2);
	other = 1 - dir_of(s, X);
	kill_node(s, X);
	unplug_dir(s->cluster, X, other);
	start_node(s, X);
	pass_ms(s, 1000);
	wait_leader(s, X);
	kill_node(s, X);
	unplug_return_dirs(s->cluster, X);
	start_node(s, X);
	return other;
}

static bool is_vouched_for(const struct stage *s)
{
	return image_broker(s->cluster->decided, X + 1)->vouched_epoch >= 0;
}

static void kills_before_a_returned_directory_has_the_epoch(struct stage *s)
{
	int other = return_outdated_dir(s);

	for (int i = 0; i < 3; i++) {
		hold_jobs(s, other, 1u << JOB_READ);
		pass_ms(s, 1000);
		expect(s, is_vouched_for(s), "no suspected loss");
		kill_with_held_jobs(s);
		start_node(s, X);
	}
	wait_leader(s, X);
	expect_log(s, X, "M1");
}

/* X has recorded its epoch in both directories, so it may have moved a replica there. */
static void a_returned_directory_counts_once_it_has_the_epoch(struct stage *s)
{
	int other = return_outdated_dir(s);

	hold(s, METADATA, CONTROLLER, X); /* it stays fenced */
	pass_ms(s, 500);
	expect(s, is_vouched_for(s), "no suspected loss");
	expect(s, !run_marker_revoke(&stage_machine(s, X)->actor[0].env, sim_log_dir(other)),
	       "a revoked marker");
	kill_node(s, X);
	lose_held(s);
	hold(s, METADATA, CONTROLLER, X);
	start_node(s, X);
	pass_ms(s, 500);
	expect(s, !is_vouched_for(s), "a suspected loss");
	let_go(s);
	wait_leader(s, X);
}

const struct scene housekeeping_scenes[] = {
	{ "a_hung_directory_holds_up_no_trim_or_removal",
	  a_hung_directory_holds_up_no_trim_or_removal },
	{ "a_new_replica_avoids_a_stalled_directory", a_new_replica_avoids_a_stalled_directory },
	{ "a_hung_opening_holds_up_no_metadata", a_hung_opening_holds_up_no_metadata },
	{ "a_damaged_log_that_opens_late_does_not_lead",
	  a_damaged_log_that_opens_late_does_not_lead },
	{ "requests_do_not_hang_with_a_directory", requests_do_not_hang_with_a_directory },
	{ "a_kill_before_the_registration_is_recorded",
	  a_kill_before_the_registration_is_recorded },
	{ "a_kill_before_the_position_is_saved", a_kill_before_the_position_is_saved },
	{ "a_kill_before_a_failure_is_recorded", a_kill_before_a_failure_is_recorded },
	{ "a_stop_before_a_log_opens_keeps_its_checkpoints",
	  a_stop_before_a_log_opens_keeps_its_checkpoints },
	{ "kills_before_a_returned_directory_has_the_epoch",
	  kills_before_a_returned_directory_has_the_epoch },
	{ "a_returned_directory_counts_once_it_has_the_epoch",
	  a_returned_directory_counts_once_it_has_the_epoch },
	{ NULL, NULL },
};
