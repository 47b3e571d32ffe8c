/* unplug.c - see unplug.h. */
#include "tests/sim/faults/unplug.h"

#include "tests/sim/world/disk.h"

#define STOP_POLL_US 10000

/* The next process may open other copies than the last one had. */
static void expect_other_logs(struct cluster *c, int broker)
{
	c->broker[broker]->machine->losses++;
	check_expect_rot(c, broker);
	for (int t = 0; t < c->n_topics; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++)
			c->topic[t].truth[i].views[broker].is_restored = true;
}

void unplug_dir(struct cluster *c, int broker, int dir)
{
	story_tell(c->world, "---- %s's directory %s is removed ----",
		   c->broker[broker]->machine->name, sim_log_dir(dir));
	c->broker[broker]->unplugged |= 1u << dir;
	expect_other_logs(c, broker);
}

void unplug_return_dirs(struct cluster *c, int broker)
{
	nemesis_tell(c->broker[broker]->machine, "gets its log directories back");
	c->broker[broker]->unplugged = 0;
	expect_other_logs(c, broker);
}

static void restart_with_all_dirs(void *cluster, void *broker)
{
	struct sim_node *node = broker;

	if (!node->unplugged)
		return;
	if (sim_node_runs(node))
		sim_node_kill(node);
	unplug_return_dirs(cluster, node->id - 1);
	nemesis_bring_up(node, NULL);
}

static void unplug_when_down(void *x, void *y)
{
	struct nemesis *n = x;
	const struct fault *fault = y;
	struct cluster *c = n->cluster;
	struct sim_node *node = c->broker[fault->node[1] - '1'];

	if (n->is_over || (sim_node_runs(node) && !node->is_stopping))
		return;
	if (sim_node_runs(node)) {
		world_at(c->world, c->world->now_us + STOP_POLL_US, unplug_when_down, n, y);
		return;
	}
	if (!node->unplugged && !n->is_suspended && nemesis_may_lose(n, node)) {
		unplug_dir(c, node->id - 1, (int)(fault->n / 2 % node->n_log_dirs));
		world_at(c->world, c->world->now_us + fault->for_us, restart_with_all_dirs, c,
			 node);
	}
	nemesis_bring_up(node, NULL);
}

bool unplug_strike(struct strike *k)
{
	if (k->node->n_log_dirs < 2 || k->node->unplugged || k->node->is_stopping ||
	    k->machine->state != MACHINE_UP || !disk_is_sound(k->machine->disk))
		return false;
	if (k->fault->n % 2 == 1)
		sim_node_stop(k->node);
	else
		sim_node_kill(k->node);
	unplug_when_down(k->nemesis, (void *)(uintptr_t)k->fault);
	return true;
}

void unplug_heal(struct cluster *c)
{
	for (int i = 0; i < c->n_brokers; i++)
		restart_with_all_dirs(c, c->broker[i]);
}
