/* check_end.c - what must be true when all faults are over and all work is done. */
#include <malloc.h>
#include <stdio.h>

#include "broker/boot.h"
#include "broker/coord/coord_priv.h"
#include "broker/shard/base/shard.h"
#include "tests/sim/check/check.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/net.h"
#include "tests/sim/workload/table.h"
#include "tests/sim/check/shares.h"
#include "tests/sim/check/txns.h"

#define BYTES_GROWTH_MAX (128 << 10)
#define SCRUB_MS_MAX 5000
#define FILES_GROWTH_MAX 2

static void check_replica_at_end(struct spot *);
static void check_places(struct spot *);

void check_end(struct cluster *c)
{
	image_check(c->decided);
	sim_txns_check_end(c);
	sim_shares_check_end(c);
	for (int b = 0; b < c->n_brokers; b++)
		check_machine(c, c->broker[b]->machine);
	for (int t = 0; t < c->n_topics; t++)
		for (int i = 0; i < c->topic[t].n_partitions; i++) {
			check_open_promises(&c->topic[t], i);
			check_candidates(c, &c->topic[t], i);
			for (int b = 0; b < c->n_brokers; b++) {
				struct spot s;

				if (spot_at(&s, c, b, &c->topic[t], i) &&
				    (!s.p->conf.is_compacted || is_table(c, s.topic)))
					check_replica_at_end(&s);
			}
		}
}

static void check_table_copy_at_end(const struct spot *s)
{
	if (s->p->replica.role != REPLICA_LEADER && !check_table_copy(s))
		spot_broken(s, 65, "it cannot be compared with its leader");
}

static void check_replica_at_end(struct spot *s)
{
	const struct replica *r = &s->p->replica;

	if (r->high_watermark != s->truth->n || r->log_end != s->truth->n)
		spot_broken(s, 3, "the high watermark is %lld, the end %lld, committed is %lld",
			    (long long)r->high_watermark, (long long)r->log_end,
			    (long long)s->truth->n);
	if (!is_table(s->c, s->topic))
		check_bytes(s);
	else if (s->topic->is_unclean)
		check_table_copy_at_end(s);
	else
		check_table_whole(s);
	check_index(s, true);
	check_places(s);
}

/* 56.  A backup that was written over the disk may bring a second copy back, which is kept. */
static void check_places(struct spot *s)
{
	const struct sim_node *node = s->c->broker[s->broker];
	char path[64];

	for (int i = 0; i < SIM_LOG_DIRS_MAX; i++) {
		bool is_there;

		snprintf(path, sizeof(path), "%s/%s-%d", sim_log_dir(i), s->topic->name, s->number);
		is_there = disk_has_below(node->machine->disk, path);
		if (i == s->p->dir ? !is_there : is_there && !s->c->was_overwritten[s->broker])
			spot_broken(s, 56, "it is served from %s, and %s is %s",
				    sim_log_dir(s->p->dir), path, is_there ? "there" : "not there");
	}
}

/* A member's question, or what a coordinator has written for one. */
static bool coordinator_waits(const struct partition *p)
{
	const struct coord *c = p->coord;

	return c &&
	       (!list_empty(&c->waiting) || !list_empty(&c->gathered) || !list_empty(&c->writes));
}

bool cluster_waits(struct cluster *c, char *why, size_t cap)
{
	for (int b = 0; b < c->n_brokers; b++)
		for (int t = 0; t < c->n_topics; t++)
			for (int i = 0; i < c->topic[t].n_partitions; i++) {
				const struct partition *p = cluster_replica(c, b, &c->topic[t], i);

				if (!p ||
				    (list_empty(&p->waits) && list_empty(&p->deletes) &&
				     !p->replica.is_pending && !p->move && !coordinator_waits(p)))
					continue;
				snprintf(why, cap, "%s-%d on broker %d: %s has no end",
					 c->topic[t].name, i, b + 1,
					 p->move                 ? "a move"
					 : p->replica.is_pending ? "an AlterPartition"
								 : "a request");
				return true;
			}
	return false;
}

/* ---- rest ----------------------------------------------------------------------------------- */

static bool is_scrubbing(const struct cluster *c)
{
	for (int b = 0; b < c->n_brokers; b++) {
		const struct boot *boot = c->broker[b]->broker;

		for (int i = 0; boot && i < boot->broker.n_shards; i++)
			for (int dir = 0; dir < DISKS_MAX; dir++)
				if (boot->broker.shards[i]->scrubber.dirs[dir].run)
					return true;
	}
	return false;
}

/* A sanitizer has an allocator of its own, of which the C library knows nothing. */
size_t __sanitizer_get_current_allocated_bytes(void) __attribute__((weak));

static size_t heap_bytes(void)
{
	return __sanitizer_get_current_allocated_bytes ? __sanitizer_get_current_allocated_bytes()
						       : mallinfo2().uordblks;
}

/* A scrub never rests, and has files open while it reads: so between two of them. */
struct rest rest_measure(const struct cluster *c)
{
	struct rest rest = { 0 };

	for (int ms = 0; ms < SCRUB_MS_MAX && is_scrubbing(c); ms++)
		world_run(c->world, 1000);
	rest.bytes = (int64_t)heap_bytes();
	LIST_FOR (conn, &c->world->conns, struct conn, in_world) /* the world keeps them all */
		rest.bytes -= (int64_t)sizeof(*conn);
	for (int i = 0; i < c->world->n_machines; i++) {
		rest.files += disk_files_open(c->world->machine[i]->disk);
		rest.bytes -= disk_memory(c->world->machine[i]->disk); /* compaction writes on */
	}
	return rest;
}

void rest_compare(const struct cluster *c, struct rest before)
{
	struct rest now = rest_measure(c);

	if (now.files > before.files + FILES_GROWTH_MAX)
		rule_broken(55, "%lld files were open, now %lld", (long long)before.files,
			    (long long)now.files);
	if (now.bytes > before.bytes + BYTES_GROWTH_MAX)
		rule_broken(55, "%lld bytes were in use, now %lld", (long long)before.bytes,
			    (long long)now.bytes);
}
