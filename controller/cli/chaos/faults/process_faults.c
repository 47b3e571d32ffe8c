/* process_faults.c - faults that kill, stop or pause the processes of the local cluster. */
#include "controller/cli/chaos/run_state.h"
#include "controller/cli/chaos/testbed/testbed.h"

#include <signal.h>

#define ELECTION_WAIT_MS 12000 /* longer than the session timeout that an unclean election awaits */
#define SOLE_COPY_MS 700       /* for which only the leader receives records */
#define SOLE_COPY_MAX_MS 5000

static struct injection *get_injection(struct fault *f)
{
	return CONTAINER_OF(f, struct injection, fault);
}

static uint64_t get_node_bit(const struct fault *f, const struct local_node *node)
{
	return UINT64_C(1) << (node - f->local->nodes);
}

/* A node that had ended by itself is not marked, so that the runner reports its crash. */
static bool end_node(struct fault *f, struct local_node *node, int signal_number)
{
	struct injection *injection = get_injection(f);
	int64_t timeout_ms = injection->run->plan->recovery_timeout_ms;

	if (!local_signal(f->local, node, signal_number)) {
		text_printf(f->detail, "%s %d was not running", node->role, node->id);
		return false;
	}
	injection->stopped_nodes |= get_node_bit(f, node);
	if (local_wait_end(f->local, node, cli_now_ms() + timeout_ms))
		return true;
	text_printf(f->detail, "%s %d did not exit within recovery.timeout", node->role, node->id);
	local_signal(f->local, node, SIGKILL);
	local_wait_end(f->local, node, cli_now_ms() + timeout_ms);
	return false;
}

static enum fault_result start_stopped_nodes(struct fault *f)
{
	struct injection *injection = get_injection(f);
	enum fault_result result = FAULT_DONE;

	for (struct local_node *n = f->local->nodes; n < f->local->nodes + f->local->n_nodes; n++) {
		if ((injection->stopped_nodes & get_node_bit(f, n)) &&
		    testbed_start_node(f->bed, n)) {
			text_printf(f->detail, "%s %d cannot be started", n->role, n->id);
			result = FAULT_FAILED;
		}
	}
	injection->stopped_nodes = 0;
	return result;
}

static enum fault_result abandon_fault(struct fault *f)
{
	(void)start_stopped_nodes(f);
	return FAULT_FAILED;
}

static enum fault_result kill_node(struct fault *f)
{
	return end_node(f, f->node, SIGKILL) ? FAULT_DONE : abandon_fault(f);
}

static enum fault_result stop_node(struct fault *f)
{
	return end_node(f, f->node, SIGTERM) ? FAULT_DONE : abandon_fault(f);
}

/* No election follows, so the metadata keeps naming a dead leader. */
static enum fault_result kill_with_controllers(struct fault *f)
{
	for (struct local_node *n = f->local->nodes; n < f->local->nodes + f->local->n_nodes; n++)
		if (!n->is_broker && !end_node(f, n, SIGKILL))
			return abandon_fault(f);
	return kill_node(f);
}

/* The runner finds a node that has crashed, whether or not it was to be paused. */
static enum fault_result pause_node(struct fault *f)
{
	local_signal(f->local, f->node, SIGSTOP);
	return FAULT_DONE;
}

static enum fault_result resume_node(struct fault *f)
{
	local_signal(f->local, f->node, SIGCONT);
	return FAULT_DONE;
}

/* The last node stays down for the fault's duration, and undo starts it. */
static enum fault_result restart_all_nodes(struct fault *f)
{
	struct chaos_run *run = get_injection(f)->run;
	int first = (int)(f->node - f->local->nodes), n = f->local->n_nodes;

	for (int i = 0;; i++) {
		if (!end_node(f, &f->local->nodes[(first + i) % n], SIGTERM))
			return abandon_fault(f);
		if (i + 1 == n || run_get_interruption()) {
			text_printf(f->detail, "%d nodes in turn", i + 1);
			return FAULT_DONE;
		}
		if (start_stopped_nodes(f) != FAULT_DONE)
			return FAULT_FAILED;
		if (!run_await_recovery(run, f->detail))
			return run_get_interruption() ? FAULT_DONE : FAULT_FAILED;
	}
}

/* ---- faults that leave the leader with the only copy of some records ------------------------- */

struct replica_set {
	struct local_node *leader, *followers[LOCAL_NODES_MAX];
	int n_followers;
};

static bool has_leader(const struct fault *f, const struct probe_partition *part)
{
	(void)f;
	return part->leader >= 0;
}

static bool is_leader_alone(const struct fault *f, const struct probe_partition *part)
{
	return part->leader == f->node->id && part->n_in_sync == 1;
}

static bool is_leader_replaced(const struct fault *f, const struct probe_partition *part)
{
	return part->leader >= 0 && part->leader != f->node->id;
}

/* Returns the last state that was seen.  Safe settings may keep the awaited one from ever coming,
 * so a timeout is no failure. */
static struct probe_partition await_partition(struct fault *f,
					      bool (*is_reached)(const struct fault *,
								 const struct probe_partition *))
{
	struct chaos_run *run = get_injection(f)->run;
	int64_t deadline_ms = cli_now_ms() + ELECTION_WAIT_MS;
	struct probe_partition part = { .leader = -1 };

	while (f->topic &&
	       !(probe_describe_partition(&run->probe, f->topic, f->partition, &part) &&
		 is_reached(f, &part)) &&
	       cli_now_ms() < deadline_ms && !run_get_interruption())
		run_tick(run, deadline_ms - cli_now_ms());
	return part;
}

/* The target becomes the leader of the fault's partition. */
static bool find_replicas(struct fault *f, struct replica_set *set)
{
	struct probe_partition part = await_partition(f, has_leader);

	*set = (struct replica_set){ 0 };
	for (struct local_node *n = f->local->nodes; n < f->local->nodes + f->local->n_nodes; n++) {
		if (n->id == part.leader)
			set->leader = n;
		for (int32_t i = 0; i < part.n_replicas; i++)
			if (n->id == part.replicas[i] && n->id != part.leader)
				set->followers[set->n_followers++] = n;
	}
	if (!set->leader || set->n_followers == 0) {
		text_printf(f->detail, "it needs a partition with a leader and a follower");
		return false;
	}
	f->node = set->leader;
	return true;
}

/* Where loss is allowed the leader acknowledges alone, which takes longer on a busy machine. */
static void await_records(struct chaos_run *run)
{
	int64_t began_ms = cli_now_ms(), wanted;

	run_tick(run, 0);
	wanted = run->allows_loss ? run->progress.n_acknowledged + run->plan->rate / 4 : 0;
	while (cli_now_ms() <
	       began_ms + (run->progress.n_acknowledged < wanted ? SOLE_COPY_MAX_MS : SOLE_COPY_MS))
		run_tick(run, SOLE_COPY_MS);
}

static enum fault_result kill_unreplicated_leader(struct fault *f)
{
	struct replica_set set;
	bool is_killed;

	if (!find_replicas(f, &set))
		return FAULT_SKIPPED;
	for (int i = 0; i < set.n_followers; i++)
		local_signal(f->local, set.followers[i], SIGSTOP);
	await_records(get_injection(f)->run);
	is_killed = end_node(f, set.leader, SIGKILL);
	for (int i = 0; i < set.n_followers; i++)
		local_signal(f->local, set.followers[i], SIGCONT);
	return is_killed ? FAULT_DONE : abandon_fault(f);
}

static enum fault_result kill_last_in_sync(struct fault *f)
{
	struct injection *injection = get_injection(f);
	struct replica_set set;
	enum fault_result result;

	if (!find_replicas(f, &set))
		return FAULT_SKIPPED;
	for (int i = 0; i < set.n_followers; i++)
		if (!end_node(f, set.followers[i], SIGKILL))
			return abandon_fault(f);
	await_partition(f, is_leader_alone);
	await_records(injection->run);
	if (!end_node(f, set.leader, SIGKILL))
		return abandon_fault(f);
	injection->stopped_nodes &= ~get_node_bit(f, set.leader);
	result = start_stopped_nodes(f);
	injection->stopped_nodes = get_node_bit(f, set.leader);
	return result == FAULT_DONE ? FAULT_DONE : abandon_fault(f);
}

/* If the old leader came back first, it would lead again and lose nothing. */
static enum fault_result start_replaced_leader(struct fault *f)
{
	await_partition(f, is_leader_replaced);
	return start_stopped_nodes(f);
}

const struct fault_type process_faults[] = {
	{ "kill", "kill the node with SIGKILL", .inject = kill_node, .undo = start_stopped_nodes },
	{ "stop", "stop the node with SIGTERM", .inject = stop_node, .undo = start_stopped_nodes },
	{ "pause", "freeze the node with SIGSTOP", .inject = pause_node, .undo = resume_node },
	{ "rolling-restart", "restart every node in turn, and wait for recovery after each",
	  .inject = restart_all_nodes, .undo = start_stopped_nodes },
	{ "kill-unreplicated",
	  "freeze a partition's followers, kill its leader, resume the followers",
	  .is_for_brokers_only = true, .inject = kill_unreplicated_leader,
	  .undo = start_replaced_leader },
	{ "kill-last-in-sync",
	  "kill a partition's followers, then its leader; start the followers first",
	  .is_for_brokers_only = true, .inject = kill_last_in_sync, .undo = start_replaced_leader },
	{ "kill-with-controllers", "kill all controllers, then the broker",
	  .is_for_brokers_only = true, .inject = kill_with_controllers,
	  .undo = start_stopped_nodes },
	{ 0 },
};
