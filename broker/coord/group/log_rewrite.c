/* log_rewrite.c - keeps a group coordinator's log short: it appends the current state again and
 * deletes everything before it.  A load then takes time for the state, not for its history.
 *
 *   idle      until the log is much longer than the state; `from` is its end at that moment
 *   copy      group by group, some hundred records at a time, each group when it has no write in
 *             flight: an old offset would otherwise follow a newer one.  The commits of a busy
 *             group are paused until then
 *   truncate  when the copy is committed, the log starts at `from`
 *
 * A change of leader in between only leaves duplicate records. */
#include "broker/coord/group/commits.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"

#define LOOK_MS 1000
#define SLICE_MS 5
#define SLICE_RECORDS 500
#define SHORT_PARTS 4 /* of a segment: a log of one such part is not worth it */

static void rewrite(struct coord *);

static int64_t short_bytes(const struct coord *c)
{
	return c->p->shard->broker->conf->offsets_segment_bytes / SHORT_PARTS;
}

/* Of what was read back, as much as is still so: coordinators that change often must not let the
 * log double each time. */
static int64_t live_bytes(const struct coord *c)
{
	int64_t n = 0;

	STRMAP_FOR (slot, &groups_of(c)->by_id)
		n += ((const struct coord_group *)slot->value)->offsets.n + 1;
	return plog_bytes_between(c->p->log, 0, INT64_MAX) / i64_max(c->n_loaded, 1) *
	       i64_min(n, c->n_loaded);
}

/* What lies before `from` must be in force, or it would be lost with the cut. */
static void look(struct coord *c)
{
	const struct replica *r = &c->p->replica;

	if (plog_bytes_between(c->p->log, r->log_start, r->log_end) <=
		    groups_of(c)->rewrite.limit ||
	    r->high_watermark < r->log_end || !list_empty(&c->gathered) || !replica_has_enough(r))
		return;
	groups_of(c)->rewrite.stage = REWRITE_COPY;
	groups_of(c)->rewrite.from = r->log_end;
	groups_of(c)->rewrite.round++;
}

static void cut(struct coord *c)
{
	struct partition *p = c->p;
	int64_t was = plog_bytes_between(p->log, p->replica.log_start, p->replica.log_end);
	enum err e;

	if (p->replica.high_watermark < groups_of(c)->rewrite.end)
		return;
	groups_of(c)->rewrite.stage = REWRITE_IDLE;
	e = discard_log_start(p, groups_of(c)->rewrite.from,
			      (struct discard){ DISCARD_REWRITTEN, EVIDENCE_COMMITTED_COPY });
	if (e)
		log_warn("group",
			 "the old records of the offsets log could not be deleted; the next "
			 "rewrite retries",
			 F_Z("partition", p->dir_name), F_Z("error", err_text(e)));
	groups_of(c)->rewrite.limit =
		i64_max(short_bytes(c),
			2 * plog_bytes_between(p->log, p->replica.log_start, p->replica.log_end));
	log_info("group", "offsets log rewritten", F_Z("partition", p->dir_name),
		 F_I64("from", groups_of(c)->rewrite.from), F_I64("bytes_before", was));
}

static void on_timer(void *arg)
{
	struct coord *c = arg;

	switch (groups_of(c)->rewrite.stage) {
	case REWRITE_IDLE: look(c); break;
	case REWRITE_COPY: rewrite(c); break;
	case REWRITE_TRUNCATE: cut(c); break;
	}
	timer_after_ms(c->env, &groups_of(c)->rewrite.timer,
		       groups_of(c)->rewrite.stage == REWRITE_IDLE ? LOOK_MS : SLICE_MS);
}

void coord_rewrite_start(struct coord *c)
{
	groups_of(c)->rewrite.limit = i64_max(short_bytes(c), 2 * live_bytes(c));
	timer_init(&groups_of(c)->rewrite.timer, on_timer, c);
	timer_after_ms(c->env, &groups_of(c)->rewrite.timer, LOOK_MS);
}

/* Tried again when the log has doubled. */
void coord_rewrite_abort(struct coord *c)
{
	if (c->state != COORD_READY || groups_of(c)->rewrite.stage != REWRITE_COPY)
		return;
	groups_of(c)->rewrite.stage = REWRITE_IDLE;
	groups_of(c)->rewrite.limit =
		2 * plog_bytes_between(c->p->log, c->p->replica.log_start, c->p->replica.log_end);
}

static bool is_at_rest(const struct coord_group *g)
{
	return g->n_writes == 0 && g->type->describe(g).can_rewrite;
}

static void rewrite_group(struct coord_group *g)
{
	struct coord_change *change;
	size_t texts = 0;

	STRMAP_FOR (slot, &g->offsets.topics) {
		const struct offsets_topic *t = slot->value;
		texts += t->name.n;
		OFFSETS_FOR (e, t)
			texts += e->metadata.n;
	}
	change = coord_change_new(g, g->offsets.n, texts);
	if (g->type->describe(g).has_records)
		coord_change_group(change);
	STRMAP_FOR (slot, &g->offsets.topics) {
		const struct offsets_topic *t = slot->value;
		struct str name = coord_change_text(change, t->name);
		OFFSETS_FOR (e, t)
			coord_change_put(change, name, e->partition, e);
	}
	coord_change_go(change, NULL, NULL);
}

static void rewrite(struct coord *c)
{
	int32_t left = SLICE_RECORDS;
	bool is_over = true, is_free = false;

	STRMAP_FOR (slot, &groups_of(c)->by_id) {
		struct coord_group *g = slot->value;

		if (g->rewrite_round == groups_of(c)->rewrite.round)
			continue;
		is_over = false;
		if (!is_at_rest(g) || left <= 0) {
			g->has_paused_commits = !is_at_rest(g);
			continue;
		}
		is_free |= g->has_paused_commits;
		g->has_paused_commits = false;
		left -= g->offsets.n + 1;
		g->rewrite_round = groups_of(c)->rewrite.round;
		rewrite_group(g);
	}
	if (is_free)
		coord_release(c, KERR_NONE);
	if (!is_over || !list_empty(&c->gathered) || groups_of(c)->rewrite.stage != REWRITE_COPY)
		return;
	groups_of(c)->rewrite.stage = REWRITE_TRUNCATE;
	groups_of(c)->rewrite.end = c->p->replica.log_end;
}
