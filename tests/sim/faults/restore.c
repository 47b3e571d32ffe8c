/* restore.c - see restore.h. */
#include "tests/sim/faults/restore.h"

#include <stdio.h>

#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/faults/strike.h"

#define STOP_POLL_US 10000

void restore_take_backup(struct cluster *c, int broker)
{
	nemesis_tell(c->broker[broker]->machine, "is backed up");
	if (c->backup[broker])
		disk_free(c->backup[broker]);
	c->backup[broker] = disk_copy(c->broker[broker]->machine->disk);
	for (int i = 0; i < c->backup[broker]->seen.n; i++) {
		struct name *copy = &c->backup[broker]->seen.v[i];

		if (copy->inode)
			copy->inode->id =
				names_find(&c->broker[broker]->machine->disk->seen, copy->path)
					->inode->id;
	}
}

static void keep_identities(struct disk *d, const struct disk *backup)
{
	for (int i = 0; i < backup->seen.n; i++)
		if (backup->seen.v[i].inode)
			names_find(&d->seen, backup->seen.v[i].path)->inode->id =
				backup->seen.v[i].inode->id;
}

void restore_broker(struct cluster *c, int broker, enum restore_method method)
{
	struct machine *m = c->broker[broker]->machine;

	ASSERT(!sim_node_runs(c->broker[broker]) && c->backup[broker]);
	nemesis_tell(m, "is restored from its backup");
	if (method == RESTORE_OVERWRITE)
		disk_overwrite(m->disk, c->backup[broker]);
	else
		disk_restore(m->disk, c->backup[broker]);
	if (method == RESTORE_ROLL_BACK)
		keep_identities(m->disk, c->backup[broker]);
	m->losses++;
	check_expect_rot(c, broker);
	c->was_overwritten[broker] |= method == RESTORE_OVERWRITE;
	for (int t = 0; t < c->n_topics; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++)
			c->topic[t].truth[i].views[broker].is_restored = true;
}

static bool has_stopped_cleanly(const struct sim_node *node, int n_dirs)
{
	char path[64];

	for (int i = 0; i < n_dirs; i++) {
		snprintf(path, sizeof(path), "%s/.kafka_cleanshutdown", sim_log_dir(i));
		if (!disk_has(node->machine->disk, path))
			return false;
	}
	return true;
}

/* The first strike takes a backup, and so does every third one.  The others end the broker, by a
 * kill or a controlled shutdown, and restore it.  A roll-back, and a copy over a broker that did
 * not stop cleanly, may leave no trace and are left to the scenes: until a follower reports it,
 * the restored leader breaks rules that hold everywhere else. */
static void restore_when_down(void *x, void *y)
{
	struct nemesis *n = x;
	const struct fault *fault = y;
	struct cluster *c = n->cluster;
	int broker = fault->node[1] - '1';
	struct sim_node *node = c->broker[broker];

	if (n->is_over || (sim_node_runs(node) && !node->is_stopping))
		return;
	if (sim_node_runs(node)) {
		world_at(c->world, c->world->now_us + STOP_POLL_US, restore_when_down, n, y);
		return;
	}
	if (nemesis_may_lose(n, node))
		restore_broker(c, broker,
			       fault->n % 4 == 3 && has_stopped_cleanly(node, n->swarm->log_dirs)
				       ? RESTORE_OVERWRITE
				       : RESTORE_REPLACE);
	world_at(c->world, c->world->now_us + fault->for_us, nemesis_bring_up, node, NULL);
}

bool restore_strike(struct strike *k)
{
	struct cluster *c = k->nemesis->cluster;
	int broker = k->node->id - 1;

	if (k->node->is_controller || !disk_is_sound(k->machine->disk) || k->node->is_stopping)
		return false;
	if (!c->backup[broker] || k->fault->n % 3 == 0) {
		restore_take_backup(c, broker);
		return true;
	}
	if (k->machine->state != MACHINE_UP)
		return false;
	if (k->fault->n % 2 == 1)
		sim_node_stop(k->node);
	else
		sim_node_kill(k->node);
	restore_when_down(k->nemesis, (void *)(uintptr_t)k->fault);
	return true;
}
