/* expire.c - offsets that nobody comes back for, and those of topics that are no more.
 *
 * The clock starts when the last member has left, or with the commit where that was later or
 * nobody ever was a member.  What a live group reads never expires. */
#include "broker/coord/write.h"
#include "broker/coord/look.h"
#include "broker/shard/discard.h"
#include "broker/shard/partition.h"
#include "broker/shard/shard.h"
#include "common/base/log.h"

struct sweep {
	struct str topic; /* all of it; null: what has expired at now_ms */
	int64_t now_ms, retention_ms;
};

static void on_expiry(void *arg);
static void sweep(struct coord *, const struct sweep *);
static void sweep_group(struct coord_group *, const struct sweep *);
static int32_t goes(const struct coord_group *, const struct offsets_topic *, const struct sweep *,
		    struct coord_change *);

void coord_expire_start(struct coord *c)
{
	timer_init(&c->expiry, on_expiry, c);
	timer_after_ms(c->env, &c->expiry, c->p->shard->broker->conf->offsets_check_ms);
}

static void on_expiry(void *arg)
{
	struct coord *c = arg;

	if (discard_is_allowed(c->p, DISCARD_EXPIRED))
		sweep(c,
		      &(struct sweep){ .now_ms = env_wall_ms(c->env),
				       .retention_ms =
					       c->p->shard->retention.v[RETENTION_OFFSETS_MINUTES] *
					       60000 });
	coord_expire_start(c);
}

void coord_topic_gone(struct coord *c, struct str topic)
{
	sweep(c, &(struct sweep){ .topic = topic });
}

/* What is removed goes when that is committed: no map changes while it is walked here. */
static void sweep(struct coord *c, const struct sweep *s)
{
	STRMAP_FOR (slot, &c->groups)
		sweep_group(slot->value, s);
}

/* Counted first: most groups have nothing to lose. */
static void sweep_group(struct coord_group *g, const struct sweep *s)
{
	struct coord_change *change;
	size_t texts = 0;
	int32_t n = 0;
	bool is_over;

	if (str_null(s->topic) && g->n_writes > 0)
		return; /* a newer commit may be under way: the next round */
	STRMAP_FOR (slot, &g->offsets.topics) {
		n += goes(g, slot->value, s, NULL);
		texts += slot->key.n;
	}
	is_over = str_null(s->topic) && n == g->offsets.n && coord_group_is_empty(g) &&
		  g->core.pending_by_id.n == 0 && g->n_writes == 0;
	if (n == 0 && !is_over)
		return;
	change = coord_change_new(g, n, texts);
	STRMAP_FOR (slot, &g->offsets.topics)
		(void)goes(g, slot->value, s, change);
	if (is_over)
		coord_change_end_group(change);
	log_info("group", is_over ? "expired" : "offsets removed", F_STR("group", g->id),
		 F_I64("offsets", n), F_STR("deleted_topic", s->topic));
	coord_change_go(change, NULL, NULL);
}

/* How many of the topic's offsets; with a change they are removed. */
static int32_t goes(const struct coord_group *g, const struct offsets_topic *t,
		    const struct sweep *s, struct coord_change *change)
{
	bool is_there = image_topic_named(g->at->p->shard->image, t->name) != NULL;
	struct str name = { 0 };
	int32_t n = 0;

	if (str_null(s->topic) ? is_there && coord_group_reads(g, t->name)
			       : !str_eq(s->topic, t->name))
		return 0;
	OFFSETS_FOR (e, t) {
		if (str_null(s->topic) && is_there &&
		    coord_expires_ms(&g->core, e, s->retention_ms) > s->now_ms)
			continue;
		if (change && n == 0)
			name = coord_change_text(change, t->name);
		if (change)
			coord_change_remove(change, name, e->partition);
		n++;
	}
	return n;
}

/* Connect's workers and the like keep their offsets as long as there is one. */
int64_t coord_expires_ms(const struct group *g, const struct offset_entry *e, int64_t retention_ms)
{
	int64_t from = e->committed_ms;

	if (e->expires_ms >= 0)
		return e->expires_ms;
	if (!str_null(g->protocol_type) && g->state == GROUP_EMPTY)
		from = i64_max(from, g->since_ms);
	else if (!str_null(g->protocol_type) &&
		 !(g->state == GROUP_STABLE && str_eq(g->protocol_type, STR("consumer"))))
		return INT64_MAX;
	return from > INT64_MAX - retention_ms ? INT64_MAX : from + retention_ms;
}
