/* rekey.c - writes the records that hide the offsets of deleted topics and bring them back
 * (offsets_rekey.h), and makes requests wait for those records where the order matters.
 *
 * The coordinator checks all groups after loading and after a topic was deleted; a request checks
 * its own group whenever the set of topics has changed.  A round is planned from the offsets in
 * memory, so it starts only when no change of the group is in flight: its records would otherwise
 * replace a newer commit. */
#include "broker/coord/group/conf.h"
#include "broker/coord/group/commits.h"
#include "broker/core/group/offsets_rekey.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"

#define ROUND_RECORDS 4000 /* with the longest metadata they still fit into one batch */
#define SLICE_OFFSETS 5000 /* checked in one turn of the loop */
#define SLICE_MS 5
#define RETRY_MS 1000

struct rekeying {
	struct coord_group *group;
	struct coord_change *change;
};

static bool is_pending(void *arg, struct str key, int32_t partition)
{
	return coord_change_is_pending(((struct rekeying *)arg)->group, key, partition);
}

static void write_record(void *arg, struct str key, int32_t partition, const struct offset_entry *e)
{
	struct coord_change *change = ((struct rekeying *)arg)->change;

	if (e)
		coord_change_put(change, coord_change_text(change, key), partition, e);
	else
		coord_change_remove(change, coord_change_text(change, key), partition);
}

bool coord_rekey_group(struct coord_group *g)
{
	struct coord *c = g->at;
	struct rekeying r = { .group = g };
	struct offsets_rekey how = { .image = c->p->shard->image,
				     .records_max = ROUND_RECORDS,
				     .is_pending = is_pending,
				     .arg = &r };
	struct offsets_round round;

	if (g->keyed_for == coord_topics_version(c))
		return true;
	how.wall_ms = env_wall_ms(c->env);
	round = offsets_rekey(&g->offsets, &how);
	g->has_returning = round.has_returning;
	if (round.n_records == 0) {
		g->keyed_for = coord_topics_version(c);
		g->is_rekeying = false;
		return true;
	}
	if (!g->is_rekeying)
		log_info("group",
			 round.has_returning
				 ? "restoring the offsets of a topic that exists again"
				 : "hiding the offsets of deleted topics, recording topic ids",
			 F_STR("group", g->id));
	g->is_rekeying = true;
	g->keyed_for = 0;
	if (!groups_of(c)->rekey.timer.set)
		timer_after_ms(c->env, &groups_of(c)->rekey.timer, RETRY_MS);
	if (g->n_changes > 0)
		return false;
	r.change = coord_change_new(g, round.n_records, round.text_bytes);
	how.write = write_record;
	(void)offsets_rekey(&g->offsets, &how);
	coord_change_go(r.change, NULL, NULL);
	return false;
}

bool coord_rekey_delays(struct coord *c, struct coord_request *a, enum coord_access access)
{
	struct coord_group *g = coord_group(c, a->group);

	if (!g)
		return false;
	if ((coord_rekey_group(g) || (access == ACCESS_READ && !g->has_returning)) &&
	    (access != ACCESS_TRANSACTION || g->n_own_changes == 0))
		return false;
	groups_of(c)->rekey.has_waiters = true;
	coord_wait(c, a);
	return true;
}

/* Requests are retried only after progress: a retry restarts their timeout. */
static void check_groups(void *arg)
{
	struct coord *c = arg;
	uint64_t topics = coord_topics_version(c);
	int32_t left = SLICE_OFFSETS;

	STRMAP_FOR (slot, &groups_of(c)->by_id) {
		struct coord_group *g = slot->value;
		bool was_busy = g->n_changes > 0;

		if (g->keyed_for == topics)
			continue;
		if (left <= 0) {
			timer_after_ms(c->env, &groups_of(c)->rekey.timer, SLICE_MS);
			break;
		}
		if (coord_rekey_group(g) || !was_busy)
			left -= g->offsets.n + 1;
	}
	if (!groups_of(c)->rekey.has_progress)
		return;
	groups_of(c)->rekey.has_progress = groups_of(c)->rekey.has_waiters = false;
	coord_release(c, KERR_NONE);
}

void coord_rekey_start(struct coord *c)
{
	timer_init(&groups_of(c)->rekey.timer, check_groups, c);
	coord_rekey_soon(c);
}

void coord_rekey_soon(struct coord *c)
{
	if (c->state == COORD_READY)
		timer_after_ms(c->env, &groups_of(c)->rekey.timer, 0);
}

void coord_rekey_after_change(struct coord_group *g, uint64_t topics, enum kerr e)
{
	struct coord *c = g->at;

	if (e != KERR_NONE) {
		if (g->is_rekeying && c->state == COORD_READY)
			timer_after_ms(c->env, &groups_of(c)->rekey.timer, RETRY_MS);
		return;
	}
	if (topics != coord_topics_version(c))
		g->keyed_for = 0;
	groups_of(c)->rekey.has_progress |= groups_of(c)->rekey.has_waiters;
	if (g->keyed_for == 0 || g->is_rekeying || groups_of(c)->rekey.has_waiters)
		coord_rekey_soon(c);
}
