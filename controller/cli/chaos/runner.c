/* runner.c - see runner.h.
 *
 * One fault is active at a time, and the next one waits until the cluster has recovered.  A fault
 * is undone in the function that injects it; an interruption only shortens the waits. */
#include "controller/cli/chaos/runner.h"

#include "common/base/prng.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/chaos/check/check.h"
#include "controller/cli/chaos/faults/hook.h"
#include "controller/cli/chaos/health_sampler.h"
#include "controller/cli/chaos/inspection.h"
#include "controller/cli/chaos/provenance.h"
#include "controller/cli/chaos/schedule.h"
#include "controller/cli/chaos/testbed/testbed.h"
#include "controller/cli/chaos/workload/workload.h"
#include "controller/cli/client/bootstrap.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/rdkafka_client.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define MOVE_INTERVAL_MS 700
#define SKIP_PAUSE_MS 200
#define SKIPS_MAX 10 /* after which a fault gets no overtime */
#define EFFECT_PROBE_MS 500
#define FIRST_HEALTH_MS 10000
#define CALM_US (CHECK_ALARM_US + CHECK_SAMPLE_GAP_US)
#define CALM_PROBE_MS 1000
#define CALM_STALL_US 10000000 /* longer than a rebalance */
#define TARGET_WAIT_MS 30000
#define FINAL_READ_MS 120000 /* and 1 ms for every ten records */
#define PROBE_PAUSE_MS 200
#define DEFAULT_REPLICATION_FACTOR 3

static const char *get_path(struct chaos_run *run, const char *name)
{
	return arena_printf(&run->cli->mem, "%s/%s", run->dir, name).at;
}

/* ---- waiting --------------------------------------------------------------------------------- */

static bool must_stop(struct chaos_run *run)
{
	return run->has_problem || run_get_interruption() || !workload_is_running(run->workload);
}

/* A fault may be the reason for a refusal, so only a run without any move has a problem. */
static void reassign_if_due(struct chaos_run *run)
{
	struct text why;

	if (!run->plan->reassigns || cli_now_ms() < run->next_move_ms)
		return;
	text_init(&why, run->move_error, sizeof(run->move_error));
	run->n_moves += probe_reassign_partition(&run->probe,
						 run->seed + (uint64_t)run->n_moves_tried++, &why);
	run->next_move_ms = cli_now_ms() + MOVE_INTERVAL_MS;
}

static void run_load_until(struct chaos_run *run, int64_t until_ms, bool has_fault)
{
	while (cli_now_ms() < until_ms && !must_stop(run)) {
		reassign_if_due(run);
		run_tick(run, until_ms - cli_now_ms());
		if (!has_fault)
			inspection_restart_crashed_nodes(run);
	}
}

/* It is no problem if the wait was cut short, or if the operator has left a cable unplugged. */
static void require_recovery(struct chaos_run *run, const char *after)
{
	char reason[RUN_TEXT_BYTES];
	struct text why;

	text_init(&why, reason, sizeof(reason));
	run->phase = "waiting for recovery";
	if (!workload_is_running(run->workload) || run_await_recovery(run, &why))
		return;
	if (run_find_down_node(run))
		inspection_restart_crashed_nodes(run);
	else if (run_get_interruption() || (!run->bed && !run->plan->n_faults))
		run_print(run, "the cluster has not recovered: %s", reason);
	else
		run_record_problem(run, "the cluster did not recover within %s after %s: %s",
				   text_of_duration(run->cli, run->plan->recovery_timeout_ms),
				   after, reason);
}

/* An alarm can be ascribed to a fault only if health had none before. */
static void await_first_health(struct chaos_run *run)
{
	int64_t deadline_ms = cli_now_ms() + FIRST_HEALTH_MS;

	run->phase = "waiting for health";
	while (!run->progress.health_us[HISTORY_OK] && cli_now_ms() < deadline_ms &&
	       !must_stop(run))
		run_tick(run, deadline_ms - cli_now_ms());
}

/* Health covers all topics, so an alarm is right while any of them still catches up. */
static bool is_cluster_calm(struct chaos_run *run)
{
	struct probe probe = run->probe;
	char reason[RUN_TEXT_BYTES];
	struct text why;

	text_init(&why, reason, sizeof(reason));
	probe.checks_all_topics = true;
	return !workload_find_stalled(run->workload, &run->progress,
				      history_now_us() - CALM_STALL_US) &&
	       probe_is_recovered(&probe, &why);
}

/* Holds the next fault back until the alarm ends, or until the checker can call it false. */
static void await_alarm_end(struct chaos_run *run)
{
	int64_t deadline_ms = cli_now_ms() + run->plan->recovery_timeout_ms + CALM_US / 1000;
	struct history_event calm = { .kind = HISTORY_CALM };

	run->phase = "waiting for health";
	calm.began_us = calm.at_us = history_now_us();
	while (run->progress.health_us[HISTORY_OK] <= run->undone_us) {
		if (calm.at_us - calm.began_us >= CALM_US || cli_now_ms() >= deadline_ms ||
		    must_stop(run) || run_find_down_node(run)) {
			calm.outcome = HISTORY_UNKNOWN;
			break;
		}
		run_tick(run, CALM_PROBE_MS);
		if (history_now_us() - calm.at_us < CALM_PROBE_MS * 1000)
			continue;
		if (!is_cluster_calm(run) || history_now_us() - calm.at_us > CHECK_SAMPLE_GAP_US)
			calm.began_us = history_now_us();
		calm.at_us = history_now_us();
	}
	run_record(run, calm);
}

/* ---- one fault ------------------------------------------------------------------------------- */

struct active_fault {
	const struct schedule_step *step;
	struct probe_target target;
	struct injection injection;
	struct hook_call hook;
	struct text detail;
	char detail_bytes[RUN_TEXT_BYTES];
};

static struct local_node *find_local_node(struct chaos_run *run, int32_t id)
{
	struct local *local = run->bed ? testbed_get_local(run->bed) : NULL;

	for (int i = 0; local && i < local->n_nodes; i++)
		if (local->nodes[i].id == id)
			return &local->nodes[i];
	return NULL;
}

static const char *const *make_hook_variables(struct chaos_run *run, const struct active_fault *f)
{
	const struct probe_target *t = &f->target;
	const struct local_node *node = f->injection.fault.node;
	struct arena *mem = &run->cli->mem;
	const char *variables[] = {
		arena_printf(mem, "WEIR_CHAOS_FAULT=%s", f->step->fault->name).at,
		arena_printf(mem, "WEIR_CHAOS_NODE=%d", t->id).at,
		arena_printf(mem, "WEIR_CHAOS_ROLE=%s", t->is_broker ? "broker" : "controller").at,
		arena_printf(mem, "WEIR_CHAOS_HOST=%s", t->host).at,
		arena_printf(mem, "WEIR_CHAOS_PORT=%d", t->port).at,
		arena_printf(mem, "WEIR_CHAOS_TOPIC=%s", t->topic ? t->topic : "").at,
		arena_printf(mem, "WEIR_CHAOS_PARTITION=%d", t->partition).at,
		node ? arena_printf(mem, "WEIR_CHAOS_PID=%d", (int)node->pid).at
		     : "WEIR_CHAOS_PID=",
		NULL,
	};

	return memcpy(arena_must(mem, sizeof(variables)), variables, sizeof(variables));
}

/* A busy cluster may lack a leader or an active controller for a moment. */
static bool await_target(struct chaos_run *run, struct active_fault *f)
{
	bool is_hidden = f->step->target == TARGET_CONTROLLER && !run->probe.has_quorum;
	int64_t deadline_ms = cli_now_ms() + (is_hidden ? 0 : TARGET_WAIT_MS);

	for (;;) {
		text_init(&f->detail, f->detail_bytes, sizeof(f->detail_bytes));
		if (probe_find_target(&run->probe, f->step->target, f->step->seed, &f->target,
				      &f->detail))
			return true;
		if (cli_now_ms() >= deadline_ms || must_stop(run))
			return false;
		run_tick(run, deadline_ms - cli_now_ms());
	}
}

static enum fault_result inject_fault(struct chaos_run *run, struct active_fault *f)
{
	const struct plan_fault *entry = f->step->fault;
	struct fault *fault = &f->injection.fault;

	f->injection.run = run;
	*fault = (struct fault){ .bed = run->bed,
				 .local = run->bed ? testbed_get_local(run->bed) : NULL,
				 .node = find_local_node(run, f->target.id),
				 .topic = f->target.topic,
				 .partition = f->target.partition,
				 .seed = f->step->seed,
				 .detail = &f->detail };
	if (entry->type)
		return fault->node ? entry->type->inject(fault) : FAULT_SKIPPED;
	f->hook = (struct hook_call){ .hook = entry->hook,
				      .variables = make_hook_variables(run, f),
				      .log_path = get_path(run, "hooks.log"),
				      .timeout_ms = run->plan->hook_timeout_ms };
	return hook_inject(&f->hook, &f->detail) ? FAULT_DONE : FAULT_FAILED;
}

/* "broker 2, leader of weir-chaos-...-0" */
static const char *describe_target(struct chaos_run *run, const struct active_fault *f)
{
	const struct local_node *node = f->injection.fault.node;
	const struct probe_target *t = &f->target;
	struct text line;

	if (f->step->fault->type && f->step->fault->type->needs & FAULT_NEEDS_STORE)
		return "all brokers";
	text_init(&line, arena_must(&run->cli->mem, RUN_TEXT_BYTES), RUN_TEXT_BYTES);
	text_printf(&line, "%s %d", t->is_broker ? "broker" : "controller",
		    node ? node->id : t->id);
	if (f->step->target == TARGET_LEADER)
		text_printf(&line, " (a leader)");
	if (f->step->target == TARGET_CONTROLLER)
		text_printf(&line, " (active)");
	if (f->detail.n)
		text_printf(&line, ": %s", f->detail.at);
	return line.at;
}

static void undo_fault(struct chaos_run *run, struct active_fault *f)
{
	const struct plan_fault *entry = f->step->fault;

	text_init(&f->detail, f->detail_bytes, sizeof(f->detail_bytes));
	if (entry->hook ? hook_undo(&f->hook, &f->detail)
			: entry->type->undo(&f->injection.fault) != FAULT_FAILED)
		return;
	run_record_problem(run, "%s may still be active on node %d, because its undo failed: %s",
			   entry->name, f->target.id, f->detail.at);
}

static bool has_cluster_changed(struct chaos_run *run, int64_t epoch_sum)
{
	char reason[RUN_TEXT_BYTES];
	struct text why;

	text_init(&why, reason, sizeof(reason));
	return !probe_is_recovered(&run->probe, &why) || run->probe.epoch_sum != epoch_sum;
}

/* A hook's exit code does not show that it reached its target.  False: nothing has changed. */
static bool await_hook_effect(struct chaos_run *run, int64_t until_ms)
{
	int64_t epoch_sum = run->probe.epoch_sum;

	while (!has_cluster_changed(run, epoch_sum)) {
		if (cli_now_ms() >= until_ms || must_stop(run))
			return false;
		run_load_until(run, i64_min(until_ms, cli_now_ms() + EFFECT_PROBE_MS), true);
	}
	return true;
}

static struct fault_coverage *get_coverage(struct chaos_run *run, const struct schedule_step *step)
{
	return &run->coverage[step->fault - run->plan->faults];
}

static void run_fault(struct chaos_run *run, const struct schedule_step *step, int64_t end_ms)
{
	struct active_fault f = { .step = step };
	const char *name = run->phase = step->fault->name;
	bool was_healthy = run->progress.health_us[HISTORY_OK] > run->undone_us;
	bool has_target = await_target(run, &f);
	struct history_event event = { .kind = HISTORY_FAULT,
				       .at_us = history_now_us(),
				       .fault = run->n_faults++,
				       .name = str_of(name) };
	enum fault_result result = has_target ? inject_fault(run, &f) : FAULT_SKIPPED;
	struct history_event end = { .kind = HISTORY_FAULT_END, .fault = event.fault };
	int64_t until_ms = i64_min(end_ms, cli_now_ms() + step->fault_ms);

	event.outcome = result == FAULT_DONE      ? HISTORY_OK
			: result == FAULT_SKIPPED ? HISTORY_FAILED
						  : HISTORY_UNKNOWN;
	run->n_injected += result != FAULT_SKIPPED;
	get_coverage(run, step)->is_injected |= result != FAULT_SKIPPED;
	get_coverage(run, step)->n_skipped += result == FAULT_SKIPPED;
	event.text = str_of(result == FAULT_DONE ? describe_target(run, &f) : f.detail.at);
	run_record(run, event);
	if (result == FAULT_SKIPPED) {
		run_print(run, "%s skipped: %s", name, f.detail.at);
		run_load_until(run, cli_now_ms() + SKIP_PAUSE_MS, false);
		return;
	}
	if (result == FAULT_FAILED) {
		run_record_problem(run, "%s failed: %s", name, f.detail.at);
		if (step->fault->hook)
			undo_fault(run, &f);
		return;
	}
	run_print(run, "%s %s", name, event.text.at);
	if (step->fault->hook && !await_hook_effect(run, until_ms))
		end.flags = HISTORY_UNNOTICED;
	run_load_until(run, until_ms, true);
	undo_fault(run, &f);
	run_record(run, end);
	run->undone_us = history_now_us();
	if (!must_stop(run))
		require_recovery(run, name);
	if (must_stop(run))
		return;
	run_print(run, "  undone; recovered in %s",
		  text_of_duration(run->cli, (history_now_us() - run->undone_us) / 1000));
	if (was_healthy)
		await_alarm_end(run);
}

static bool is_fault_due(const struct fault_coverage *coverage)
{
	return !coverage->is_injected && coverage->n_skipped < SKIPS_MAX;
}

static bool is_any_fault_due(const struct chaos_run *run)
{
	for (int i = 0; i < run->plan->n_faults; i++)
		if (is_fault_due(&run->coverage[i]))
			return true;
	return false;
}

static void run_schedule(struct chaos_run *run)
{
	int64_t end_ms = cli_now_ms() + run->plan->duration_ms;
	int64_t latest_ms = end_ms + run->plan->overtime_ms;
	struct schedule_step step;

	if (run->plan->n_faults == 0) {
		run->phase = "watching; Ctrl-C ends the run";
		run_load_until(run, end_ms, false);
		return;
	}
	require_recovery(run, "the start");
	for (int32_t i = 0;
	     i <= HISTORY_ID_MAX && schedule_get_step(run->plan, run->seed, i, &step); i++) {
		int64_t until_ms = is_fault_due(get_coverage(run, &step)) ? latest_ms : end_ms;

		run->phase = "no fault";
		run_load_until(run, i64_min(until_ms, cli_now_ms() + step.quiet_ms), false);
		if (cli_now_ms() >= (is_any_fault_due(run) ? latest_ms : end_ms) || must_stop(run))
			return;
		if (cli_now_ms() < until_ms)
			run_fault(run, &step, until_ms);
	}
}

/* ---- the start ------------------------------------------------------------------------------- */

static bool enables_unclean_election(const char *const *pairs)
{
	for (; *pairs; pairs++)
		if (strcasecmp(*pairs, "unclean.leader.election.enable=true") == 0)
			return true;
	return false;
}

static void record_settings(struct chaos_run *run)
{
	const struct chaos_plan *plan = run->plan;
	struct arena *mem = &run->cli->mem;

	provenance_record(run);
	run_record_info(run, "plan", run->plan_name);
	run_record_info(run, "seed", arena_printf(mem, "%" PRIu64, run->seed).at);
	run_record_info(run, "cluster",
			run->bed ? arena_printf(mem, "local, %d brokers and %d controllers",
						plan->n_brokers, plan->n_controllers)
					   .at
				 : run->address);
	run_record_info(run, "acks", plan->acks == 1 ? "1" : "all");
	run->allows_loss = plan->acks == 1 || enables_unclean_election(plan->topic_configs) ||
			   enables_unclean_election(plan->node_options);
	if (run->allows_loss)
		run_record_info(run, "allow", "loss");
	if (run->bed) {
		run_record_info(run, "testbed", testbed_describe(run->bed));
		run_record_info(run, "logs", get_path(run, "cluster"));
	}
}

static int start_testbed(struct chaos_run *run)
{
	const struct chaos_plan *plan = run->plan;
	/* Compaction must happen within a short run, and the locks and members of share groups must
	 * expire.  The plan's options come later, and win. */
	static const char *const defaults[] = {
		"log.cleaner.backoff.ms=500",
		"group.share.min.record.lock.duration.ms=1000",
		"group.share.record.lock.duration.ms=2000",
		"group.share.min.heartbeat.interval.ms=500",
		"group.share.heartbeat.interval.ms=500",
		"group.share.min.session.timeout.ms=3000",
		"group.share.session.timeout.ms=3000",
	};
	size_t n_defaults = plan->workloads & WORKLOAD_QUEUE ? ARRAY_LEN(defaults) : 1;
	const char *options[ARRAY_LEN(defaults) + ARRAY_LEN(plan->node_options)];
	struct testbed_conf conf = { .dir = get_path(run, "cluster"),
				     .n_brokers = plan->n_brokers,
				     .n_controllers = plan->n_controllers,
				     .needs = plan->is_tiered ? FAULT_NEEDS_STORE : 0,
				     .options = options,
				     .avoids_namespaces = run->avoids_namespaces };

	memcpy(options, defaults, sizeof(defaults));
	memcpy(options + n_defaults, plan->node_options, sizeof(plan->node_options));
	for (int i = 0; i < plan->n_faults; i++)
		conf.needs |= plan->faults[i].type ? plan->faults[i].type->needs : 0;
	/* Credentials in the environment are for another cluster. */
	if (!client_conf_use(run->cli, NULL))
		return CLI_FAILED;
	return testbed_start(run->cli, &conf, &run->bed);
}

/* With a silent broker a run fails anyway, but minutes later, and it leaves its topics behind. */
static int await_brokers(struct chaos_run *run, struct text *why)
{
	int64_t deadline_ms = cli_now_ms() + run->plan->recovery_timeout_ms;
	struct probe probe = { .cli = run->cli, .bootstrap = run->address };

	while (!probe_is_recovered(&probe, why)) {
		if (cli_now_ms() >= deadline_ms || run_get_interruption())
			return cli_fail(run->cli, CLI_UNREACHABLE,
					"a broker does not respond: %s; see weir cluster health",
					why->at);
		cli_sleep_ms(PROBE_PAUSE_MS);
	}
	return CLI_OK;
}

static int connect_cluster(struct chaos_run *run)
{
	struct probe *probe = &run->probe;
	char reason[RUN_TEXT_BYTES];
	struct text why;
	int code;

	if ((code = run->address ? bootstrap_check_cluster(run->cli, NULL) : start_testbed(run)))
		return code;
	text_init(&why, reason, sizeof(reason));
	*probe = (struct probe){ .cli = run->cli,
				 .bootstrap =
					 run->bed ? testbed_get_bootstrap(run->bed) : run->address,
				 .replication_factor = run->plan->replication_factor,
				 .checks_all_topics = run->bed != NULL };
	if (!probe_start(probe, &why))
		return cli_fail(run->cli, CLI_UNREACHABLE, "no broker responds: %s", reason);
	if (run->bed) { /* a broker that has just started may not know of all nodes yet */
		probe->n_brokers = run->plan->n_brokers;
		probe->has_quorum = true;
	}
	if (!probe->replication_factor)
		probe->replication_factor = i32_min(DEFAULT_REPLICATION_FACTOR, probe->n_brokers);
	return run->bed ? CLI_OK : await_brokers(run, &why);
}

/* Returns the plan's workloads without those that the cluster cannot run. */
static uint32_t choose_workloads(struct chaos_run *run)
{
	uint32_t kinds = run->plan->workloads;
	const char *obstacle = NULL;

	if (kinds & WORKLOAD_QUEUE)
		obstacle = workload_find_queue_obstacle(run->cli,
							run->bed ? run->probe.bootstrap : NULL);
	if (!obstacle)
		return kinds;
	run_record_info(run, "queue", arena_printf(&run->cli->mem, "skipped: %s", obstacle).at);
	run_print(run, "the queue workload is skipped: %s", obstacle);
	return kinds & ~(uint32_t)WORKLOAD_QUEUE;
}

/* The names do not follow from the seed: two runs with one seed may share a cluster. */
static int start_workload(struct chaos_run *run, uint32_t kinds)
{
	const struct chaos_plan *plan = run->plan;
	struct probe *probe = &run->probe;
	struct workload_conf conf = { .bootstrap = run->bed ? probe->bootstrap : NULL,
				      .history_path = run->history_path,
				      .kinds = kinds | (plan->is_tiered ? WORKLOAD_TIERING : 0),
				      .seed = run->seed,
				      .acks = plan->acks,
				      .rate = plan->rate,
				      .partitions = plan->partitions,
				      .replication_factor = probe->replication_factor,
				      .topic_configs = plan->topic_configs };
	struct prng random;
	int code;

	prng_seed(&random, (uint64_t)time_now_ms() << 22 ^ (uint64_t)getpid());
	conf.prefix =
		arena_printf(&run->cli->mem, "weir-chaos-%08x", (uint32_t)prng_u64(&random)).at;
	run_record_info(run, "prefix", conf.prefix);
	if ((code = workload_start(run->cli, &conf, &run->workload)))
		return code;
	while (probe->n_topics < PROBE_TOPICS_MAX &&
	       (probe->topics[probe->n_topics] =
			workload_get_topic(run->workload, probe->n_topics)))
		probe->n_topics++;
	run_record_info(run, "start-up", text_of_duration(run->cli, cli_now_ms() - run->began_ms));
	run_print(run, "the workload runs at %d records/s on the topics %s-*", plan->rate,
		  conf.prefix);
	return CLI_OK;
}

/* ---- the end --------------------------------------------------------------------------------- */

/* "kill@leader, stop (skipped)"; empty if every fault of the plan was injected. */
static const char *list_missing_faults(struct chaos_run *run)
{
	struct text list;

	text_init(&list, arena_must(&run->cli->mem, RUN_TEXT_BYTES), RUN_TEXT_BYTES);
	for (int i = 0; i < run->plan->n_faults; i++) {
		const struct plan_fault *fault = &run->plan->faults[i];

		if (run->coverage[i].is_injected)
			continue;
		text_printf(&list, "%s%s", list.n ? ", " : "", fault->name);
		if (fault->target != TARGET_UNSET)
			text_printf(&list, "@%s", chaos_get_target_name(fault->target));
		if (run->coverage[i].n_skipped)
			text_printf(&list, " (skipped)");
	}
	return list.at;
}

/* A run that has not done what its plan asks must not pass.  Ctrl-C is the usual end of one that
 * only watches. */
static void record_shortfall(struct chaos_run *run)
{
	const char *cause = run_get_interruption(), *missing = list_missing_faults(run);

	if (*missing)
		run_record_info(run, "not-injected", missing);
	if (cause)
		run_record_info(run, "interrupted", cause);
	if (cause && (run->plan->n_faults || strcmp(cause, "SIGINT") != 0))
		run_record_info(run, "incomplete", "the run was interrupted");
	else if (run->plan->n_faults && !run->n_injected && !run->has_problem)
		run_record_info(run, "incomplete",
				run->n_faults ? "all faults were skipped"
					      : "the run ended before its first fault; run longer");
	else if (*missing && !run->has_problem)
		run_record_info(
			run, "incomplete",
			arena_printf(&run->cli->mem, "the run never injected %s", missing).at);
}

/* Each move disturbs the replicas, so this workload's recovery is checked only once. */
static void require_last_move(struct chaos_run *run)
{
	int64_t deadline_ms = cli_now_ms() + run->plan->recovery_timeout_ms;
	int32_t n_before = run->n_moves;

	while (run->n_moves == n_before && !must_stop(run)) {
		run_load_until(run, cli_now_ms() + PROBE_PAUSE_MS, false);
		if (run->n_moves == n_before && cli_now_ms() >= deadline_ms)
			run_record_problem(run, "reassignments fail after the last fault: %s",
					   run->move_error);
	}
}

/* On an existing cluster health may be unavailable: it may be Kafka, or the user may lack ACLs. */
static void finish_sampling(struct chaos_run *run)
{
	const int64_t *sampled_us = run->progress.health_us;
	int64_t deadline_ms = cli_now_ms() + run->plan->recovery_timeout_ms;

	while ((run->bed || run->health_program) && !sampled_us[HISTORY_OK] &&
	       !sampled_us[HISTORY_FAILED] && !run->has_problem) {
		if (cli_now_ms() >= deadline_ms || must_stop(run)) {
			run_record_info(run, "incomplete", "health never gave a verdict");
			break;
		}
		run_tick(run, PROBE_PAUSE_MS);
	}
	health_sampler_stop(run);
}

/* The producers still run, so segments close and leave the disks even in a short run. */
static void record_local_starts(struct chaos_run *run)
{
	int64_t deadline_ms = cli_now_ms() + run->plan->recovery_timeout_ms;

	for (int32_t i = 0; i < run->probe.n_topics * run->plan->partitions; i++) {
		struct history_event event = { .kind = HISTORY_LOCAL_START,
					       .topic = i / run->plan->partitions,
					       .partition = i % run->plan->partitions };
		const char *topic = run->probe.topics[event.topic];

		if (!workload_is_tiered(run->workload, event.topic))
			continue;
		run->phase = "waiting for records to leave the disks";
		while ((event.offset =
				probe_get_local_start(&run->probe, topic, event.partition)) <= 0 &&
		       cli_now_ms() < deadline_ms && !must_stop(run))
			run_tick(run, PROBE_PAUSE_MS);
		if (event.offset > 0)
			run_record(run, event);
		else if (!must_stop(run))
			run_record_info(run, "incomplete",
					arena_printf(&run->cli->mem,
						     "no record of %s-%d was only in the store",
						     topic, event.partition)
						.at);
	}
}

static void finish_workload(struct chaos_run *run)
{
	bool had_problem = run->has_problem;

	if (run->plan->reassigns && run->n_moves)
		require_last_move(run);
	record_shortfall(run);
	if (!workload_is_running(run->workload))
		run_record_problem(run, "the workload ended before the run");
	if (run->plan->reassigns)
		run_record_info(run, "reassignments",
				arena_printf(&run->cli->mem, "%d", run->n_moves).at);
	if (run->n_moves_tried && !run->n_moves)
		run_record_problem(run, "no reassignment was accepted: %s", run->move_error);
	inspection_restart_crashed_nodes(run);
	if (!had_problem)
		require_recovery(run, "the last fault");
	if (run->stall && !run->has_problem)
		run_record_info(run, "incomplete",
				arena_printf(&run->cli->mem, "at the end, %s", run->stall).at);
	record_local_starts(run);
	finish_sampling(run);
	run_print(run, "reading all records back");
	if (workload_finish(run->workload, FINAL_READ_MS + run->progress.n_acknowledged / 10))
		run_record_problem(run, "the workload did not complete its final read");
	inspection_compare_replicas(run);
	inspection_restart_crashed_nodes(run);
	inspection_scan_logs(run);
	run_record(run, (struct history_event){ .kind = HISTORY_END });
}

static int record_run(struct chaos_run *run)
{
	int code = connect_cluster(run);
	uint32_t kinds;

	if (code)
		return code;
	run->history = history_open_writer(run->history_path);
	if (!run->history)
		return cli_fail(run->cli, CLI_FAILED, "%s: %s", run->history_path, strerror(errno));
	record_settings(run);
	if (run->bed)
		run_print(run, "started %d brokers and %d controllers; %s", run->plan->n_brokers,
			  run->plan->n_controllers, testbed_describe(run->bed));
	kinds = choose_workloads(run);
	if (!(kinds & ~(uint32_t)WORKLOAD_DELETION)) {
		run_record_info(run, "incomplete",
				"the queue workload was skipped, and the plan has no other");
		run_record(run, (struct history_event){ .kind = HISTORY_END });
	} else if (!(code = start_workload(run, kinds))) {
		health_sampler_start(run);
		if (run->plan->n_faults)
			await_first_health(run);
		run_schedule(run);
		finish_workload(run);
	}
	run_clear_status(run);
	if (!history_close_writer(run->history) && !code)
		code = cli_fail(
			run->cli, CLI_FAILED,
			"%s could not be written; is its disk full? Choose another with --dir",
			run->history_path);
	return code;
}

int runner_execute(struct chaos_run *run)
{
	const char *term = getenv("TERM");
	bool keeps_data = run->keeps_data;
	int code;

	run->history_path = get_path(run, "history");
	run->began_ms = run->shown_ms = cli_now_ms();
	run->is_terminal = isatty(STDERR_FILENO) && term && strcmp(term, "dumb") != 0;
	run_catch_interruptions();
	run_print(run, "plan %s, seed %" PRIu64 ", files in %s", run->plan_name, run->seed,
		  run->dir);
	code = record_run(run);
	if (!code) {
		code = verdict_check_file(run->cli, run->history_path,
					  get_path(run, "report.html"));
		keeps_data |= code != CLI_OK;
		fflush(stdout);
	} else if (code == CLI_FAILED) {
		code = CLI_PARTLY; /* 1 is kept for anomalies */
	}
	workload_free(run->workload, run->keeps_data || run->bed);
	testbed_stop(run->bed, keeps_data);
	return code;
}
