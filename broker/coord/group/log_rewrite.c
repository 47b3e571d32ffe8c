/* log_rewrite.c - a coordinator's log is kept short: what it says is written again at its end, and
 * everything before that is deleted.  So taking over takes as long as there is state, not history.
 *
 *   start    the log is much longer than what it says; `from` is its end now
 *   rewrite  group by group, some hundred records at a time, each group when nothing of it is
 *            under way: else an old offset would stand behind a newer one.  The next commits of a
 *            busy group wait for that moment
 *   cut      when all that is committed, the log begins at `from`
 *
 * A leader that goes in between leaves records that say the same twice. */
#include "broker/coord/write.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"

#define LOOK_MS 1000
#define SLICE_MS 5
#define SLICE_RECORDS 500
#define SHORT_PARTS 4 /* of a segment: a log of one such part is not worth it */

static void on_timer(void *arg);
static void look(struct coord *);
static bool is_at_rest(const struct coord_group *);
static void rewrite(struct coord *);
static void rewrite_group(struct coord_group *);
static void cut(struct coord *);

static int64_t short_bytes(const struct coord *c)
{
	return c->p->shard->broker->conf->offsets_segment_bytes / SHORT_PARTS;
}

/* Of what was read back, as much as is still so: coordinators that change often must not let the
 * log double each time. */
static int64_t live_bytes(const struct coord *c)
{
	int64_t n = 0;

	STRMAP_FOR (slot, &c->groups)
		n += ((const struct coord_group *)slot->value)->offsets.n + 1;
	return plog_bytes_between(c->p->log, 0, INT64_MAX) / i64_max(c->n_loaded, 1) *
	       i64_min(n, c->n_loaded);
}

void coord_tidy_start(struct coord *c)
{
	c->tidy.limit = i64_max(short_bytes(c), 2 * live_bytes(c));
	timer_init(&c->tidy.timer, on_timer, c);
	timer_after_ms(c->env, &c->tidy.timer, LOOK_MS);
}

void coord_tidy_stop(struct coord *c)
{
	timer_clear(c->env, &c->tidy.timer);
}

/* Tried again when the log has doubled. */
void coord_tidy_spoilt(struct coord *c)
{
	if (c->state != COORD_READY || c->tidy.stage != TIDY_REWRITE)
		return;
	c->tidy.stage = TIDY_IDLE;
	c->tidy.limit =
		2 * plog_bytes_between(c->p->log, c->p->replica.log_start, c->p->replica.log_end);
}

static void on_timer(void *arg)
{
	struct coord *c = arg;

	switch (c->tidy.stage) {
	case TIDY_IDLE: look(c); break;
	case TIDY_REWRITE: rewrite(c); break;
	case TIDY_CUT: cut(c); break;
	}
	timer_after_ms(c->env, &c->tidy.timer, c->tidy.stage == TIDY_IDLE ? LOOK_MS : SLICE_MS);
}

/* What lies before `from` must be in force, or it would be lost with the cut. */
static void look(struct coord *c)
{
	const struct replica *r = &c->p->replica;

	if (plog_bytes_between(c->p->log, r->log_start, r->log_end) <= c->tidy.limit ||
	    r->high_watermark < r->log_end || !list_empty(&c->gathered) || !replica_has_enough(r))
		return;
	c->tidy.stage = TIDY_REWRITE;
	c->tidy.from = r->log_end;
	c->tidy.round++;
}

/* Between two generations its record is still that of the last one. */
static bool is_at_rest(const struct coord_group *g)
{
	return g->n_writes == 0 &&
	       (g->next || g->core.state == CLASSIC_STABLE || g->core.state == CLASSIC_EMPTY);
}

static void rewrite(struct coord *c)
{
	int32_t left = SLICE_RECORDS;
	bool is_over = true, is_free = false;

	STRMAP_FOR (slot, &c->groups) {
		struct coord_group *g = slot->value;

		if (g->tidied == c->tidy.round)
			continue;
		is_over = false;
		if (!is_at_rest(g) || left <= 0) {
			g->is_held = !is_at_rest(g);
			continue;
		}
		is_free |= g->is_held;
		g->is_held = false;
		left -= g->offsets.n + 1;
		g->tidied = c->tidy.round;
		rewrite_group(g);
	}
	if (is_free)
		coord_release(c, KERR_NONE);
	if (!is_over || !list_empty(&c->gathered) || c->tidy.stage != TIDY_REWRITE)
		return;
	c->tidy.stage = TIDY_CUT;
	c->tidy.end = c->p->replica.log_end;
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
	if (g->is_stored || g->next)
		coord_change_group(change);
	STRMAP_FOR (slot, &g->offsets.topics) {
		const struct offsets_topic *t = slot->value;
		struct str name = coord_change_text(change, t->name);
		OFFSETS_FOR (e, t)
			coord_change_put(change, name, e->partition, e);
	}
	coord_change_go(change, NULL, NULL);
}

static void cut(struct coord *c)
{
	struct partition *p = c->p;
	int64_t was = plog_bytes_between(p->log, p->replica.log_start, p->replica.log_end);
	enum err e;

	if (p->replica.high_watermark < c->tidy.end)
		return;
	c->tidy.stage = TIDY_IDLE;
	e = discard_log_start(p, c->tidy.from,
			      (struct discard){ DISCARD_REWRITTEN, EVIDENCE_COMMITTED_COPY });
	if (e)
		log_warn("group", "the log of offsets could not be cut; it is tried again",
			 F_Z("partition", p->dir_name), F_Z("error", err_text(e)));
	c->tidy.limit = i64_max(short_bytes(c), 2 * plog_bytes_between(p->log, p->replica.log_start,
								       p->replica.log_end));
	log_info("group", "log of offsets rewritten", F_Z("partition", p->dir_name),
		 F_I64("from", c->tidy.from), F_I64("bytes_before", was));
}
