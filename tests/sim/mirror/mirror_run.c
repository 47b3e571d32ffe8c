/* mirror_run.c - see mirror_run.h.
 *
 *   copy under faults -> promote, fail over, or neither -> reverse -> copy the other way ... */
#include "tests/sim/mirror/mirror_run.h"

#include <stdio.h>

#include "common/base/text.h"
#include "tests/sim/mirror/site_faults.h"
#include "tests/sim/mirror/site_operator.h"

#define ROUNDS_MAX 3

static bool happens(struct sites *all, int one_in)
{
	return sites_draw(all, 1, one_in) == 1;
}

/* A tombstone must live longer than a replica needs to have it on its disk. */
static struct site_options draw_options(struct prng *p)
{
	struct site_options o = { .controllers = prng_chance(p, 1, 4) ? 3 : 1 };

	o.shards = 1 + (int)prng_below(p, 2);
	o.follows_deletions = prng_chance(p, 1, 3);
	o.tombstone_ms = prng_chance(p, 1, 3) ? 1000 + (int64_t)prng_below(p, 4000) : 0;
	o.is_synced = o.tombstone_ms > 0;
	o.link_us = (int64_t)prng_below(p, prng_chance(p, 1, 2) ? 80 * MS : MS);
	o.bytes_per_second = prng_chance(p, 1, 6) ? 100000 : 0;
	return o;
}

static void trim_source(struct sites *all)
{
	int kind = happens(all, 3) ? UNCLEAN : PLAIN;
	struct site_log *l =
		&all->source->log[kind * SITE_PARTITIONS + sites_draw(all, 0, SITE_PARTITIONS - 1)];
	const struct partition *p = site_log_leader(l);

	if (p)
		operator_trim(l,
			      i64_max(0, p->replica.high_watermark -
						 (happens(all, 3) ? 0 : sites_draw(all, 0, 30))));
}

static void copy_under_faults(struct sites *all)
{
	bool is_paused = false;

	site_faults_begin(all, sites_draw(all, 2, 12) * SECOND);
	while (all->world->now_us < all->faults_until_us) {
		world_run(all->world, sites_draw(all, 100, 1000) * MS);
		if (happens(all, 4))
			trim_source(all);
		if (happens(all, 3))
			operator_repair(all);
		if (happens(all, is_paused ? 4 : 16)) {
			is_paused = !is_paused;
			operator_order(all->copy, is_paused ? ORDER(PAUSE) : ORDER(RESUME));
		}
	}
	if (is_paused)
		operator_order(all->copy, ORDER(RESUME));
}

/* Often the promotion begins too early, while clients still write. */
static void promote(struct sites *all)
{
	if (happens(all, 2)) {
		operator_order(all->copy, ORDER(PROMOTE));
		world_run(all->world, sites_draw(all, 0, 6000) * MS);
	}
	all->source->cluster->is_quiet = true;
	operator_promote(all);
}

/* Returns false if the run ends with this switch. */
static bool switch_sites(struct sites *all, struct text *told)
{
	int64_t way = sites_draw(all, 0, 2);

	if (!happens(all, 4))
		site_faults_begin(all, sites_draw(all, 1, 12) * SECOND);
	if (way == 0) {
		text_printf(told, " promote");
		promote(all);
	} else if (way == 1) {
		text_printf(told, " failover");
		if (happens(all, 2))
			site_cut_link(all, sites_draw(all, 1, 10) * SECOND);
		world_run(all->world, sites_draw(all, 0, 1000) * MS);
		operator_fail_over(all);
	}
	if (way < 2) {
		world_run(all->world, sites_draw(all, 0, 3000) * MS);
		if (happens(all, 2))
			return false;
	}
	text_printf(told, way < 2 ? " rejoin" : " reverse");
	operator_reverse(all);
	return true;
}

static void play_rounds(struct sites *all, struct text *told)
{
	world_run(all->world, sites_draw(all, 500, 3000) * MS);
	if (happens(all, 3))
		trim_source(all);
	if (happens(all, 2))
		site_faults_begin(all, 2 * SECOND);
	operator_create_mirror(all);
	for (int round = 1;; round++) {
		copy_under_faults(all);
		if (round == ROUNDS_MAX || (round > 1 && happens(all, 2)))
			break;
		if (happens(all, 3))
			operator_verify(all);
		if (!switch_sites(all, told)) {
			operator_try_site(all->copy);
			return;
		}
	}
	operator_try_site(all->source);
	operator_verify(all);
}

void mirror_run_play(uint64_t seed, bool is_loud, bool is_brief, struct outcome *o)
{
	struct cluster *first = cluster_new(seed);
	struct site_options options = draw_options(&first->chance);
	char switches[80];
	struct sites *all;
	struct text told;

	story_begin(first->world, is_loud);
	text_init(&told, switches, sizeof(switches));
	all = sites_open(first, &options);
	all->fault_pause_us = sites_draw(all, 200, 1500) * MS;
	all->fault_kinds = (unsigned)prng_u64(&all->chance);
	all->fault_kinds |= (unsigned)prng_u64(&all->chance);
	play_rounds(all, &told);
	o->hash = all->world->hash;
	o->n_acked = all->n_acked;
	o->n_faults = all->n_faults;
	o->virtual_us = all->world->now_us;
	if (!is_brief)
		printf("seed %llu:%s; %llu events, %.1f s, %lld faults, %lld batches acked, %lld "
		       "partitions resumed, hash %016llx\n",
		       (unsigned long long)seed, switches, (unsigned long long)all->world->n_events,
		       (double)o->virtual_us / SECOND, (long long)o->n_faults,
		       (long long)o->n_acked, (long long)all->n_repairs,
		       (unsigned long long)o->hash);
	sites_close(all);
	cluster_free(first);
	story_begin(NULL, is_loud);
}
